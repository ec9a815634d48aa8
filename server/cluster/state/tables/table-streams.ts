/** Pure functions that derive a table's streams from its record. */
import type { StreamViewType } from '../../../data/model/schema.ts'
import type { KeySchemaElement, PartitionSlice, TableRecord } from '../../../data/model/table.ts'

/** Changes can be read for a day, even after the stream is disabled or the table is deleted. */
export const RETENTION_MS = 24 * 3600 * 1000

export type StreamRecord = {
  /** The table's record, or its last record if it was deleted. */
  table: TableRecord
  label: string
  viewType: StreamViewType
  status: 'ENABLING' | 'ENABLED' | 'DISABLING' | 'DISABLED'
  /** The time at which the stream was disabled or its table was deleted. */
  endedAt?: number
  keySchema: KeySchemaElement[]
  /** The retired partitions, oldest first, followed by the current ones. */
  partitions: PartitionSlice[]
}

/** Returns the streams that can be read at `now`, oldest first. */
export function streamsOf(table: TableRecord, now: number): StreamRecord[] {
  const { keySchema, retired = [] } = table
  const common = { table, keySchema, partitions: [...retired, ...table.partitions] }
  const isChanging = table.status === 'UPDATING' && table.updating === 'STREAM'
  const streams = endedStreams(table)
    .filter(({ endedAt }) => endedAt > now - RETENTION_MS)
    .map((ended): StreamRecord => ({ ...common, ...ended, status: 'DISABLED' }))
  if (table.status === 'DELETING') return streams
  const last = streams.at(-1)
  if (isChanging && !table.stream && last) last.status = 'DISABLING'
  if (!table.stream) return streams
  const status = isChanging || table.status === 'CREATING' ? 'ENABLING' : 'ENABLED'
  return [...streams, { ...common, label: table.latestStreamLabel!, viewType: table.stream.viewType, status }]
}

/** Returns when the last stream of a deleted table expires, or undefined if it had none. */
export function lastRetention(table: TableRecord): number | undefined {
  const ended = endedStreams(table)
  return ended.length === 0 ? undefined : Math.max(...ended.map(({ endedAt }) => endedAt)) + RETENTION_MS
}

/** Returns the disabled streams, including the one that ended when the table was deleted. */
function endedStreams(table: TableRecord) {
  const { pastStreams = [], stream, latestStreamLabel, deletedAt } = table
  if (!stream || deletedAt === undefined) return pastStreams
  return [
    ...pastStreams,
    { label: latestStreamLabel!, viewType: stream.viewType, endedAt: endOfStream(table, deletedAt) },
  ]
}

/**
 * Returns the end of a stream that is disabled `now`. The lineage of its shards ignores later merges (INV-S7), so it must
 * not precede an earlier one, even if the clock has stepped back.
 */
export function endOfStream({ retired = [] }: Pick<TableRecord, 'retired'>, now: number): number {
  return retired.reduce((end, { since }) => Math.max(end, since), now)
}

/** Returns the creation time in epoch milliseconds, which the stream's label encodes. */
export function createdAt({ label }: Pick<StreamRecord, 'label'>): number {
  return Date.parse(`${label}Z`)
}
