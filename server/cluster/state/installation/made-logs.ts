/** Tells from the metadata which logs must exist. A replica marks its store as made only after it has opened the log. */

import { CREATED_STORES, PARTITIONS } from '../../../ports/metadata/keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { logOf, parsePartition, STORE_MADE } from '../records.ts'

/** Errors: MetadataUnavailable. */
export async function madeLogs(metadata: Pick<Metadata, 'list'>): Promise<string[]> {
  const marks = (await metadata.list(CREATED_STORES)).filter(({ value }) => value === STORE_MADE)
  const made = new Set(marks.map(({ key }) => key.split('/')[1]))
  const records = (await metadata.list(PARTITIONS)).map(({ value }) => parsePartition(value))
  return records.filter(({ id, log }) => log !== undefined || made.has(id)).map(logOf)
}
