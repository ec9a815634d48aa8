/**
 * What the backup store holds about an installation. `installations/<id>/metadata` is a line of JSON followed by a copy of
 * the metadata, which is compressed, has no secrets, and is encrypted if there is a key. `fence` says who may write.
 */

import { hash } from 'node:crypto'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import type { Clock } from '../../../base/clock.ts'
import { decompressWhole } from '../../../base/files/decompress.ts'
import { COPY_CONTEXT, type CopyKey, type Encryption } from '../../../cluster/recovery/copies.ts'
import { type Installation, readInstallationRecord } from '../../../cluster/state/installation/installation.ts'
import type { MetadataCopy } from '../../../cluster/state/installation/recovery-calls.ts'
import type { WrappedKeys } from '../../../ports/encryption/records.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { BucketDenied, getIfPresent, type ObjectStore } from '../../../ports/objects/objects.ts'

/** `names` has the `nameHash` of each table that can be restored. It is readable without the key. */
type Header = { format: 1; time: number; names: string[]; keys?: WrappedKeys }

export type StoredCopy = Header & { id: string; body: Buffer }

/** Earlier generations may not write. With a `successor`, which has taken the store over, none may. */
export type StoreFence = { generation?: number; successor?: string }

const FOLDER = 'installations/'
const copyName = (id: string) => `${FOLDER}${id}/metadata`
const fenceName = (id: string) => `${FOLDER}${id}/fence`

/** The account is left out, because a namespace can have another one until it is recovered. */
export function nameHash(table: string): string {
  return hash('sha256', table, 'hex').slice(0, 16)
}

export async function putCopy(
  store: ObjectStore,
  copy: MetadataCopy,
  names: string[],
  { current }: CopyKey,
): Promise<void> {
  const name = copyName(copy.id)
  const header: Header = { format: 1, time: copy.time, names: names.map(nameHash), keys: current?.wrapped }
  const packed = await promisify(gzip)(JSON.stringify(copy))
  await store.put(
    name,
    Buffer.concat([Buffer.from(`${JSON.stringify(header)}\n`), current?.key.encrypt(packed, name) ?? packed]),
  )
}

export async function getCopy(store: ObjectStore, id: string): Promise<StoredCopy | undefined> {
  const stored = await getIfPresent(store, copyName(id))
  const end = stored?.indexOf('\n')
  return stored && { ...(JSON.parse(stored.toString('utf8', 0, end)) as Header), id, body: stored.subarray(end! + 1) }
}

/** Errors: KeyUnavailable; NotAuthentic. */
export async function openCopy({ id, keys, body }: StoredCopy, { wrapper }: Encryption): Promise<MetadataCopy> {
  const packed = keys ? (await wrapper.unwrap(COPY_CONTEXT, keys))[0]!.decrypt(body, copyName(id)) : body
  return JSON.parse(String(await decompressWhole(packed, 'GZIP'))) as MetadataCopy
}

/** Returns the copies of other installations that have tables and that no third one has taken over, newest first. */
export async function foreignCopies(store: ObjectStore, own: string): Promise<StoredCopy[]> {
  const copies: StoredCopy[] = []
  for await (const { name } of store.list(FOLDER)) {
    const id = name.split('/')[1]!
    if (name !== copyName(id) || id === own || ((await getFence(store, id)).successor ?? own) !== own) continue
    const copy = await getCopy(store, id)
    if (copy?.names.length) copies.push(copy)
  }
  return copies.sort((a, b) => b.time - a.time)
}

export async function getFence(store: ObjectStore, id: string): Promise<StoreFence> {
  return JSON.parse(String((await getIfPresent(store, fenceName(id))) ?? '{}')) as StoreFence
}

export function putFence(store: ObjectStore, id: string, fence: StoreFence): Promise<void> {
  return store.put(fenceName(id), Buffer.from(JSON.stringify(fence)))
}

/** Errors: BucketDenied if a recovery has replaced this generation of the installation. */
export function checkFence({ generation = 0, successor }: StoreFence, own: Installation): void {
  if (successor !== undefined || generation > (own.generation ?? 0))
    throw new BucketDenied('A recovery has replaced this installation, so it may only read the backup store.')
}

/** A fence takes effect within this time. */
const FENCE_MS = 10_000

/**
 * INV-D4  An installation that has been replaced neither writes nor deletes objects of the backup store. The fence is
 * read only when something is written.
 */
export function fencedStore(
  store: ObjectStore,
  { metadata, clock }: { metadata: Metadata; clock: Clock },
): ObjectStore {
  let validUntil = Number.NEGATIVE_INFINITY
  let isReadable = false
  async function readFence(id: string): Promise<StoreFence> {
    try {
      const fence = await getFence(store, id)
      isReadable = true
      return fence
    } catch (error) {
      // The store's permissions may not cover the folder. Once the folder has been read, a
      // refusal is an error, so that a temporary refusal cannot lift a fence.
      if (error instanceof BucketDenied && !isReadable) return {}
      throw error
    }
  }
  const check = async () => {
    const now = clock.monotonic()
    if (now < validUntil) return
    const own = await readInstallationRecord(metadata)
    if (own) checkFence(await readFence(own.id), own)
    validUntil = now + FENCE_MS
  }
  return {
    supportsKms: store.supportsKms,
    get: name => store.get(name),
    list: prefix => store.list(prefix),
    put: (...request) => check().then(() => store.put(...request)),
    delete: name => check().then(() => store.delete(name)),
  }
}
