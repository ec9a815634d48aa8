/**
 * Hides partition keys in the keys of stored rows. Requests only compare them for equality, so a row can have a digest
 * in their place: HMAC-SHA256, with the table's secret, of a domain and the encoded values. The hash that selects the
 * partition comes from the same digest, because any other hash would confirm a guess.
 *
 * INV-E8  Stored schemas only name the secret. No key of such a table is built without it.
 */
import type { KeyObject } from 'node:crypto'
import { hmac } from '@noble/hashes/hmac.js'
import { sha256 } from '@noble/hashes/sha2.js'
import type { Hiding, IndexSchema, KeySchema, TableSchema } from '../model/schema.ts'
import { HASH_SIZE, MAX_HASH } from './hash.ts'
import { type KeyWriter, reserve } from './order.ts'

/** With this many bytes, two of a trillion keys have the same digest with a chance below 2^-48. */
export const DIGEST_SIZE = 16

/** Returns undefined for a secret that it lacks. */
export type SecretSource = { digestKey(secretId: number): KeyObject | undefined }

/** The encoded partition keys of recent digests. Both are Latin-1 text. */
export type RecentDigests = { get(digest: string): string | undefined; put(digest: string, key: string): void }

/** Schemas are logged and stored as JSON, which leaves this out. It can be passed to a thread. */
class Secret {
  readonly key: KeyObject
  readonly recent: RecentDigests | undefined

  constructor(key: KeyObject, recent: RecentDigests | undefined) {
    this.key = key
    this.recent = recent
  }

  toJSON(): undefined {}
}

type Purpose = 'partition' | 'item'
type Begun = Record<Purpose, ReturnType<typeof hmac.create>>

/** Each key schema has a `Secret` of its own, so that also stands for the domain. */
const begunStates = new WeakMap<Secret, Begun>()

/** Returns a schema that can build keys, if `source` has its secret. `recent` then learns of each partition key. */
export function unlocked<T extends TableSchema>(table: T, source: SecretSource | undefined, recent?: RecentDigests): T {
  if (!table.key.hidden) return table
  const indexes = table.indexes.map(index => unlockedKey(index, source, recent))
  return { ...unlockedKey(table, source, recent), indexes }
}

/** Works like `unlocked` for the key of one table or index. */
export function unlockedKey<T extends TableSchema | IndexSchema>(
  owner: T,
  source: SecretSource | undefined,
  recent?: RecentDigests,
): T {
  const { hidden } = owner.key
  const key = hidden && source?.digestKey(hidden.secretId)
  return key ? { ...owner, key: { ...owner.key, hidden: { ...hidden, secret: new Secret(key, recent) } } } : owner
}

export function isLocked({ hidden }: KeySchema): boolean {
  return hidden !== undefined && hidden.secret === undefined
}

/** Replaces the partition key, which begins at `HASH_SIZE`, with its digest, and stores the hash in front of it. */
export function hidePartitionKey(writer: KeyWriter, hidden: Hiding): void {
  const mac = macOf(writer, HASH_SIZE, hidden, 'partition')
  const end = HASH_SIZE + DIGEST_SIZE
  const { recent } = secretOf(hidden)
  recent?.put(mac.toString('latin1', HASH_SIZE, end), writer.bytes.toString('latin1', HASH_SIZE, writer.length))
  writer.length = mac.copy(writer.bytes, 0, 0, end)
  writer.bytes.writeUInt32BE(Math.min(mac.readUInt32BE(), MAX_HASH))
}

/** Replaces an item's whole primary key, which begins at `start`, with its digest. */
export function hideItemKey(writer: KeyWriter, start: number, hidden: Hiding): void {
  const mac = macOf(writer, start, hidden, 'item')
  reserve(writer, DIGEST_SIZE)
  writer.length = start + mac.copy(writer.bytes, start, 0, DIGEST_SIZE)
}

/** Returns a key that was built recently as it would be without hiding, except for its hash. */
export function revealed({ hidden }: KeySchema, key: Buffer): Buffer | undefined {
  if (!hidden) return key
  const end = HASH_SIZE + DIGEST_SIZE
  const clear = (hidden.secret as Secret | undefined)?.recent?.get(key.toString('latin1', HASH_SIZE, end))
  if (clear === undefined) return undefined
  return Buffer.concat([key.subarray(0, HASH_SIZE), Buffer.from(clear, 'latin1'), key.subarray(end)])
}

/** Neither the purpose nor the domain has a slash, so different inputs give different messages. */
function macOf({ bytes, length }: KeyWriter, start: number, hidden: Hiding, purpose: Purpose): Buffer {
  const mac = begun(hidden)[purpose].clone().update(bytes.subarray(start, length)).digest()
  return Buffer.from(mac.buffer, mac.byteOffset, mac.length)
}

/**
 * Node's own HMAC sets up its key and a native object for each digest, which costs more in a busy server. This one
 * continues from a state that has the key and the domain.
 */
function begun(hidden: Hiding): Begun {
  const secret = secretOf(hidden)
  let states = begunStates.get(secret)
  if (!states) {
    const of = (purpose: Purpose) =>
      hmac.create(sha256, secret.key.export()).update(Buffer.from(`${purpose}/${hidden.domain}/`))
    begunStates.set(secret, (states = { partition: of('partition'), item: of('item') }))
  }
  return states
}

function secretOf({ secret }: Hiding): Secret {
  if (!secret) throw new Error('a key was built without the secret of its table')
  return secret as Secret
}
