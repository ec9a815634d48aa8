/** Chooses the copy of the metadata to restore, and reads its values. */

import { FatalError } from '../../base/fatal-error.ts'
import { KeyRefused, NotAuthentic } from '../../ports/encryption/errors.ts'
import { isCiphertext, isSecret, SecretKeys, type SecretKeysRecord } from '../../ports/encryption/secrets.ts'
import * as keys from '../../ports/metadata/keys.ts'
import type { MetadataCopy } from '../state/installation/recovery-calls.ts'
import { COPY_CONTEXT, continues, isAny, partitionsOf } from './copies.ts'
import type { RecoveryDeps, Survivors } from './survey.ts'

/** `place` is the name of a node, or the backup store. */
export type FoundCopy = { place: string; copy: MetadataCopy }

/**
 * Returns the copies of the installation `id`, or else of the only one that has partitions.
 * Errors: FatalError if the nodes have data of several installations, and none was chosen.
 */
export function copiesOf(survivors: Survivors, id: string | undefined): FoundCopy[] {
  const all = [...survivors].flatMap(([place, { copy }]) =>
    copy && (id ?? copy.id) === copy.id ? { place, copy } : [],
  )
  const used = all.filter(({ copy }) => id !== undefined || partitionsOf(copy).length > 0)
  const ids = [...new Set(used.map(({ copy }) => copy.id))]
  if (ids.length > 1)
    throw new FatalError(
      `The nodes belong to the installations ${ids.join(', ')}. Choose one with --from-installation.`,
    )
  return all.filter(({ copy }) => copy.id === ids[0])
}

/**
 * Returns the last copy of the latest generation. A copy that has followed a restored etcd snapshot can have the
 * highest revision, so a copy is accepted only if it continues the previous choice. The `witness` is the node that has
 * noticed such a snapshot.
 */
export function newest(sources: FoundCopy[], witness: string | undefined): FoundCopy | undefined {
  const generation = Math.max(...sources.map(({ copy }) => copy.generation ?? 0))
  const current = sources.filter(({ copy }) => (copy.generation ?? 0) === generation)
  current.sort((a, b) => a.copy.revision - b.copy.revision)
  let best = current.find(({ place }) => place === witness) ?? current[0]
  if (!best) return undefined
  for (const next of current) if (continues(next.copy, best.copy)) best = next
  return best
}

/** Returns the records to write, and the number of those that are lost with their secrets. Errors: FatalError. */
export async function valuesOf(copy: MetadataCopy, sources: FoundCopy[], deps: RecoveryDeps) {
  const secrets = await decryptSecrets(copy, sources, deps)
  const restored = await restorer(copy, deps)
  const values = new Map<string, string>()
  let withheld = 0
  for (const [key, record] of Object.entries(copy.records)) {
    // A stored copy can have leased keys that its node did not know. They would return without their leases.
    if (keys.traitsOf(key).leased) continue
    const value = secrets.get(key) ?? record.value
    if (value === undefined) withheld += 1
    else if (!key.startsWith(keys.COPY_MARKS)) values.set(key, restored(key, value))
  }
  return { values, withheld }
}

/** Another copy may supply a secret, if it has the same version of the record. Errors: FatalError. */
async function decryptSecrets(copy: MetadataCopy, sources: FoundCopy[], { encryption }: RecoveryDeps) {
  const secrets = new Map<string, string>()
  const isNeeded = (key: string, version: number) => !secrets.has(key) && copy.records[key]?.version === version
  for (const { copy: other, place } of sources) {
    if (other.generation !== copy.generation) continue
    for (const [key, { value, version }] of Object.entries(other.records))
      if (value !== undefined && isCiphertext(value) && isNeeded(key, version)) secrets.set(key, value)
    const encrypted = Object.entries(other.records).flatMap(([key, { sealed, version }]) =>
      sealed && isNeeded(key, version) ? { key, bytes: Buffer.from(sealed, 'base64') } : [],
    )
    if (encrypted.length === 0) continue
    if (!other.keys) throw new FatalError(`The copy in ${place} is damaged: it has encrypted secrets, but no key.`)
    const [dataKey] = await encryption.wrapper.unwrap(COPY_CONTEXT, other.keys).catch((error: Error) => {
      throw new FatalError(`The copy in ${place} needs the servers' --encryption options: ${error.message}.`)
    })
    for (const { key, bytes } of encrypted) secrets.set(key, String(dataKey!.decrypt(bytes, key)))
  }
  return secrets
}

/** Returns the function that gives a value the form in which it is written back. Errors: FatalError. */
async function restorer(copy: MetadataCopy, { encryption }: RecoveryDeps) {
  const record = JSON.parse(copy.records[keys.SECRET_KEYS]?.value ?? '{}') as SecretKeysRecord
  const { activeKeyId } = record
  if (activeKeyId === undefined || !Object.keys(copy.records).some(isSecret)) return unconfirmed
  const secretKeys = new SecretKeys(encryption.wrapper)
  await secretKeys.load(record).catch((error: Error) => {
    throw new FatalError(`The copy of the metadata needs the servers' --encryption options: ${error.message}.`)
  })
  return (key: string, value: string): string => {
    if (!isSecret(key)) return unconfirmed(key, value)
    try {
      return secretKeys.encrypt(key, unconfirmed(key, secretKeys.decrypt(key, value)), activeKeyId)
    } catch (error) {
      // A damaged record returns as it was, and still grants nothing.
      if (isCiphertext(value) && (error instanceof NotAuthentic || error instanceof KeyRefused)) return value
      throw error
    }
  }
}

/** The copy may have missed a revocation. A key or role of a resource grants nothing until the operator has seen that. */
function unconfirmed(key: string, value: string): string {
  if (!isAny([keys.USERS, keys.ROLES], key)) return value
  try {
    const record = JSON.parse(value) as { owner?: string }
    return record.owner === undefined ? value : JSON.stringify({ ...record, isUnconfirmed: true })
  } catch {
    // An invalid record grants nothing either.
    return value
  }
}
