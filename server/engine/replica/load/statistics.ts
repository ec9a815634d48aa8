/** Collects a partition's size and load. */
import { hashOfRow } from '../../../data/codec/key.ts'
import { setOwn } from '../../../data/model/item.ts'
import { localIndexNumber } from '../../partition/schema.ts'
import type { RowStatistics } from '../../store/rows.ts'
import type { Store } from '../../store/store.ts'
import type { Applier } from '../log/applier.ts'
import type { LoadSample, LoadSampler } from './load-sample.ts'

/** The state of a storage process. `busy` is the recent share of the time in which its request thread has worked. */
export type Resources = { busy?: number; volumeBytes?: number }

/** `local` has the size of each local index, by name. */
export type PartitionStatistics = RowStatistics & {
  local: Record<string, RowStatistics>
  heat: LoadSample
  /** The lowest and highest key hash, if there are items. */
  hashes?: { least: number; greatest: number }
  /** The part of `bytes` in items whose values are stored apart from their keys. It is an estimate. */
  largeBytes?: number
  /** A leader sets this while it has rows that its global indexes have not received yet. */
  indexesLag?: true
  /** The totals are a share of the parent's, until the child of a split has counted them. */
  isEstimated?: true
  /** The leader has not finished the cleanup after a split. */
  hasForeignRows?: true
  /** All replicas can clone their stores for a split. */
  canFork?: true
  /** The leader's process. `requests` counts those of all its replicas. */
  process?: Resources & { requests: number }
}

/** Estimates the part of the items that precede `key`, from 0 to 1, by assuming that their hashes are spread evenly. */
export function shareBefore(key: Buffer, { ends }: Pick<Store, 'ends'>): number | undefined {
  const { first, last } = ends.get() ?? {}
  if (!first || !last) return undefined
  const [least, greatest] = [hashOfRow(first), hashOfRow(last)]
  return least === greatest ? undefined : Math.min(1, Math.max(0, (hashOfRow(key) - least) / (greatest - least)))
}

/** Unless the replica `leads`, its store may be closed. */
export function statisticsOf(
  { schema, state }: Applier,
  { reader, ends: itemEnds, keyspace }: Store,
  load: LoadSampler,
  leads: boolean,
): PartitionStatistics {
  const { items, bytes } = state
  const local: Record<string, RowStatistics> = {}
  for (const index of schema?.table.indexes ?? []) {
    if (index.kind !== 'LOCAL') continue
    setOwn(local, index.name, reader.localStatistics(localIndexNumber(schema!.table, index.id)))
  }
  const ends = leads ? itemEnds.get() : undefined
  const hashes = ends && { least: hashOfRow(ends.first), greatest: hashOfRow(ends.last) }
  // Stream records and the log tail have large values too, so only the items that the other files cannot hold count.
  const { bytes: fileBytes, largeValueBytes } = keyspace.database
  const largeBytes = Math.min(largeValueBytes, bytes - (fileBytes - largeValueBytes))
  return { items, bytes, local, heat: load.read(), ...(hashes && { hashes }), ...(largeBytes > 0 && { largeBytes }) }
}
