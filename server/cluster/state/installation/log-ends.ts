/**
 * A recent position of each shared log. It reveals an older copy of the log's service when no running replica can,
 * because those that have the missing entries are down or have gone back in time too.
 *
 * The record is only a lower bound, and no write waits for it. A late or missing record is therefore harmless.
 */
import type { Position } from '../../../ports/log/log.ts'
import { LOG_ENDS } from '../../../ports/metadata/keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { logOf, type PartitionRecord } from '../records.ts'

export type LogEnd = { log: string; position: Position }

/** Returns a position that the partition's current log has once reached. Errors: MetadataUnavailable. */
export async function recordedEnd(metadata: Pick<Metadata, 'get'>, record: PartitionRecord): Promise<Position> {
  const entry = await metadata.get(LOG_ENDS + record.id)
  const end = entry && (JSON.parse(entry.value) as LogEnd)
  return end?.log === logOf(record) ? end.position : 0
}
