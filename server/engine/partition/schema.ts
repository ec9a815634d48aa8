/** A partition's view of its table. Only log entries change it, so applying an entry needs no outside state. */
import { type SecretSource, unlocked, unlockedKey } from '../../data/codec/hidden.ts'
import type { IndexSchema, TableSchema } from '../../data/model/schema.ts'
import type { PartitionSlice } from '../../data/model/table.ts'

export type PartitionSchema = {
  /** The version increases with every change. */
  version: number
  table: TableSchema
  /** The partitions that receive this partition's changes, by global index id. An empty list is in `sharedRoutes`. */
  routes: Record<string, PartitionSlice[]>
  /**
   * The derived routes. The leader gets them with each schema, and does not log them. They change without
   * a new version, so the split of an index costs the table's partitions no entry. Applying never needs them.
   */
  sharedRoutes?: Record<string, PartitionSlice[]>
  /** The ids of global indexes that need a backfill from existing items. */
  backfill: string[]
  /** By index id, the hash below which the parents of this partition have done the backfill. */
  builtBelow?: Record<string, number>
  /** Whether the partition, while it is `handing`, leaves the unfinished backfills of its indexes to its children. */
  pausesBuilds?: boolean
  /** Log entries must be kept until they are archived. */
  archived?: boolean
  /** The table is being deleted. The partition serves no requests and starts no transactions. */
  closing?: boolean
  /** During a split or merge, this key of `routes` names the children that receive all rows. */
  handing?: string
  /**
   * The partition is the parent of a split. Each replica clones its store for the children at the entry that first has
   * this `id`. `handing` then sends them only the later writes.
   */
  fork?: Fork
  /** The partition is a child that is still receiving rows. It serves no requests yet. */
  filling?: boolean
  /** The children are taking over. The rows do not change, and no requests are served. */
  sealed?: boolean
  /** The children have taken over. The partition still answers for the client tokens of transactions it decided. */
  retired?: boolean
  /** A retired partition gives up its items, because their files are shared with its children. It keeps its stream. */
  emptied?: boolean
  /** This offset is added to log positions, so that sequence numbers continue after those of the parents. */
  base?: number
  /** The global index of a partition that holds vectors or takes part in a split or merge. `table` then has no indexes. */
  index?: IndexSchema
  /** A filling partition accepts rows only from these partitions. */
  sources?: string[]
  /** The log positions that the parents had received, by source partition. */
  consumed?: Record<string, number>
}

export type Fork = { id: string; children: PartitionSlice[] }

/** Returns a schema that can build the keys of rows. Its JSON stays the same. */
export function unlockedSchema(schema: PartitionSchema, source: SecretSource): PartitionSchema {
  const { table, index } = schema
  if (!table.key.hidden) return schema
  return { ...schema, table: unlocked(table, source), ...(index && { index: unlockedKey(index, source) }) }
}

/** Returns the fork that begins when `schema` replaces `before`. */
export function newFork(schema: PartitionSchema, before: PartitionSchema | undefined): Fork | undefined {
  return schema.fork?.id === before?.fork?.id ? undefined : schema.fork
}

export function hasDerivedRoutes({ routes }: PartitionSchema): boolean {
  return Object.values(routes).some(slices => slices.length === 0)
}

/** Converts a log position to the position used in sequence numbers. */
export function numbered(position: number, schema: PartitionSchema | undefined): number {
  return (schema?.base ?? 0) + position
}

/** Returns the position among the local indexes. It is a stable id, because local indexes never change. */
export function localIndexNumber(table: TableSchema, id: string): number {
  return table.indexes.filter(index => index.kind === 'LOCAL').findIndex(index => index.id === id)
}

export function globalIndexes(table: TableSchema): IndexSchema[] {
  return table.indexes.filter(index => index.kind === 'GLOBAL')
}

/** Whether the partition belongs to a vector index, or sends rows to one. */
export function hasVectors({ table, index }: PartitionSchema): boolean {
  return index?.vector !== undefined || table.indexes.some(({ vector }) => vector !== undefined)
}
