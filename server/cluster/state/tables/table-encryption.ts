/** Connects a table's encryption settings with its keys. */

import { validation } from '../../../data/model/errors.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { KeyRefused } from '../../../ports/encryption/errors.ts'
import type { KeyRecord } from '../../../ports/encryption/records.ts'
import type { TableKeys } from '../../../ports/encryption/table-keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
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

/**
 * Creates the keys of a table that is about to be created, so that none of its data is ever stored in clear text.
 * Errors: ValidationException; KeyUnavailable.
 */
export async function createTableKeys(keys: TableKeys, metadata: Metadata, table: TableRecord): Promise<void> {
  const [node] = await nodesWithoutKey(metadata)
  if (node === undefined)
    await keys.rotate(table.id, undefined, { ...keyRequestOf(table), isComplete: true }).catch(refuseKey)
  else if (table.sse || table.keySalt)
    throw validation(`The table cannot be encrypted until the storage node ${node} is started with an encryption key`)
}

/** Rethrows a provider's refusal as DynamoDB's error for a bad key. */
export function refuseKey(error: unknown): never {
  throw error instanceof KeyRefused ? validation(`KMS validation error: ${error.message}`) : error
}
