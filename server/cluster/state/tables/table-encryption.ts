/** Connects a table's encryption settings with its keys. */

import { unlocked } from '../../../data/codec/hidden.ts'
import { validation } from '../../../data/model/errors.ts'
import type { TableSchema } from '../../../data/model/schema.ts'
import { schemaOf, type TableRecord } from '../../../data/model/table.ts'
import { DataKey } from '../../../ports/encryption/data-key.ts'
import { KeyRefused, NoKeyConfigured } from '../../../ports/encryption/errors.ts'
import type { KeyRecord } from '../../../ports/encryption/records.ts'
import type { StoredKeys, TableKeys } from '../../../ports/encryption/table-keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { outdatedProcesses, outdatedText } from '../protocol.ts'
import { listNodes } from '../records.ts'

/** Returns the key that a table asks for. */
export function keyRequestOf({ sse, sseChanges }: TableRecord): Pick<KeyRecord, 'requestedKey' | 'requestedAt'> {
  return { requestedKey: sse?.keyId, requestedAt: sseChanges?.at(-1) }
}

/** Whether the keys do not reflect the table's last request. An outdated table record asks for nothing. */
export function awaitsRotation(table: TableRecord, { requestedKey, requestedAt = 0 }: KeyRecord): boolean {
  const { requestedKey: key, requestedAt: at = 0 } = keyRequestOf(table)
  return at > requestedAt || (at === requestedAt && key !== requestedKey)
}

/** Returns the live storage nodes that have no key. No table becomes encrypted while there are any (INV-E5). */
export async function nodesWithoutKey(metadata: Metadata): Promise<string[]> {
  const nodes = await listNodes(metadata)
  return nodes.filter(({ encrypts }) => !encrypts).map(({ node }) => node)
}

/** This tag asks for an error if the partition keys of a new table cannot be hidden. */
export const HIDDEN_KEYS_TAG = { Key: 'tavola:partition-keys', Value: 'hashed' }

/**
 * Creates the keys of a table that is about to be created, so that none of its data is ever stored in clear text, and
 * returns the record with its partition keys hidden. It uses the secret `shared`, or a new one. A region of a global
 * table must encode keys like the others, so it never gets a new one. Errors: ValidationException; KeyUnavailable.
 */
export async function createTableKeys(
  keys: TableKeys,
  metadata: Metadata,
  table: TableRecord,
  shared?: DataKey,
): Promise<TableRecord> {
  const isHidingNeeded = shared !== undefined || table.tags.some(({ Key }) => Key === HIDDEN_KEYS_TAG.Key)
  const [node] = await nodesWithoutKey(metadata)
  if (node !== undefined) {
    if (!table.sse && !table.keySalt && !isHidingNeeded) return table
    throw validation(`The table cannot be encrypted until the storage node ${node} is started with an encryption key`)
  }
  // Such a process would store the keys of this table in clear text, where no other process finds them (INV-V3).
  const outdated = await outdatedProcesses(metadata)
  if (outdated.length > 0) throw validation(`The table cannot be encrypted while ${outdatedText(outdated)}`)
  const secret = shared ?? (table.filling?.kind === 'replica' ? undefined : new DataKey())
  // An interrupted import has left a record, whose secret no table names.
  let before: StoredKeys | undefined
  const add = () => keys.rotate(table.id, before, { ...keyRequestOf(table), isComplete: !before }, secret && [secret])
  while (!(await add().catch(refuseKey))) before = await keys.read(table.id)
  return secret ? { ...table, keySalt: undefined, keySecretId: secret.id } : table
}

/** Returns the secret of a table with hidden keys. Errors: KeyUnavailable; MetadataUnavailable. */
export async function keySecretOf(
  { id, keySecretId }: TableRecord,
  keys: TableKeys | undefined,
): Promise<DataKey | undefined> {
  if (keySecretId === undefined) return undefined
  if (!keys?.isEnabled) throw new NoKeyConfigured()
  return (await keys.keyringWith(id, keySecretId)).key(keySecretId)
}

/** Returns a schema that can build the table's keys. Errors: those of `keySecretOf`. */
export async function unlockedSchemaOf(table: TableRecord, keys: TableKeys | undefined): Promise<TableSchema> {
  const secret = await keySecretOf(table, keys)
  return unlocked(schemaOf(table), { digestKey: () => secret?.digestKey })
}

/** Rethrows a provider's refusal as DynamoDB's error for a bad key. */
export function refuseKey(error: unknown): never {
  throw error instanceof KeyRefused ? validation(`KMS validation error: ${error.message}`) : error
}
