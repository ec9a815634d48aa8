/**
 * A recent position of each shared log. It reveals an older copy of the log's service when no running replica can,
 * because those that have the missing entries are down or have gone back in time too.
 *
 * The record is only a lower bound, and no write waits for it. A late or missing record is therefore harmless.
 */
import type { Position } from '../../../ports/log/log.ts'
import { LOG_ENDS, OLD_LOG_ENDS } from '../../../ports/metadata/keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { logOf, type PartitionRecord } from '../records.ts'

export type LogEnd = { log: string; position: Position }

/** A partition that was led before an upgrade has both keys. */
export function logEndKeys(partition: string): string[] {
  return [LOG_ENDS + partition, OLD_LOG_ENDS + partition]
}

/** Returns a position that the partition's current log has once reached. Errors: MetadataUnavailable. */
export async function recordedEnd(metadata: Pick<Metadata, 'get'>, record: PartitionRecord): Promise<Position> {
  const entries = await Promise.all(logEndKeys(record.id).map(key => metadata.get(key)))
  const ends = entries.flatMap(entry => (entry ? (JSON.parse(entry.value) as LogEnd) : []))
  return Math.max(0, ...ends.filter(({ log }) => log === logOf(record)).map(({ position }) => position))
}
