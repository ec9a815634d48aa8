/**
 * Pure functions that derive partition records from a table record, and the table's next state from the progress of its
 * partitions.
 */

import { isDeepStrictEqual } from 'node:util'
import { isGlobal } from '../../../data/model/replication-group.ts'
import type { TableSchema } from '../../../data/model/schema.ts'
import { slicesBetween } from '../../../data/model/slices.ts'
import type {
  GlobalIndexRecord,
  PartitionSlice,
  Resharding,
  RetiredPartition,
  TableRecord,
} from '../../../data/model/table.ts'
import { schemaOf } from '../../../data/model/table.ts'
import type { PartitionSchema } from '../../../engine/partition/schema.ts'
import type { LeaderRecord, PartitionRecord } from '../records.ts'
import { commonVersion } from './schema-versions.ts'
import { lastRetention } from './table-streams.ts'

const HASHES = 2 ** 32

/** Divides the hash space into `count` slices of equal width. */
export function slices(count: number, uuid: () => string): PartitionSlice[] {
  const bound = (index: number) => Math.floor((HASHES * index) / count)
  return Array.from({ length: count }, (_, index) => ({ id: uuid(), from: bound(index), to: bound(index + 1) }))
}

/** Returns the IDs of all partitions of the table, followed by those of its indexes. */
export function partitionIds(table: TableRecord): string[] {
  return [...ownPartitionIds(table), ...indexPartitionIds(table)]
}

/** Returns the IDs of the current, retired and future partitions that hold the table's items. */
export function ownPartitionIds(table: TableRecord): string[] {
  const { partitions, retired = [] } = table
  return [...partitions, ...retired, ...childrenOf(table, undefined)].map(({ id }) => id)
}

export function indexPartitionIds(table: TableRecord): string[] {
  return table.globalIndexes.flatMap(index => [...index.partitions, ...childrenOf(table, index.id)]).map(({ id }) => id)
}

/** Returns the children of the split or merge in progress: of the index or, without one, of the table. */
export function childrenOf({ resharding }: TableRecord, index: string | undefined): PartitionSlice[] {
  return resharding && resharding.index === index ? resharding.children : []
}

export function isFork(resharding: Resharding | undefined): boolean {
  return resharding?.forksUntil !== undefined
}

/** Whether the partition is a parent that is sealed or about to be. */
export function isSealing({ resharding }: TableRecord, partition: string): boolean {
  return resharding?.phase === 'sealing' && resharding.parents.includes(partition)
}

export function overlaps(a: PartitionSlice, b: PartitionSlice): boolean {
  return a.from < b.to && b.from < a.to
}

/** Returns the parents from which a child of the split or merge in progress gets its rows. */
export function parentsOf(table: TableRecord, child: PartitionSlice): string[] {
  const { parents, index } = table.resharding!
  const { partitions } = table.globalIndexes.find(({ id }) => id === index) ?? table
  return slicesBetween(partitions, child.from, child.to - 1).flatMap(({ id }) => (parents.includes(id) ? id : []))
}

/** A partition record without its placement. */
type Unplaced = Pick<PartitionRecord, 'id' | 'tableId' | 'schema'>

/** Returns the records of all partitions that the table should have now. */
export function partitionRecords(table: TableRecord): Unplaced[] {
  return Array.from(schemaMakers(table), ([id, make]) => {
    const schema = make()
    return { id, tableId: table.id, ...(schema && { schema }) }
  })
}

/** The partitions that a table should have now, each with a function that returns its schema. */
export type SchemaMakers = Map<string, () => PartitionSchema | undefined>

/** The partitions of an index have a schema only for vectors, and for a split or merge. */
export function schemaMakers(table: TableRecord): SchemaMakers {
  const makers: SchemaMakers = new Map()
  function add<S extends PartitionSlice>(slices: S[], schemaOf: (slice: S) => PartitionSchema | undefined): void {
    for (const slice of slices) makers.set(slice.id, () => schemaOf(slice))
  }
  add(table.partitions, slice => currentSchema(table, slice))
  add(table.retired ?? [], slice => retiredSchema(table, slice))
  add(childrenOf(table, undefined), slice => fillingSchema(table, slice))
  if (table.status === 'DELETING') return makers
  // Nothing would delete the partitions of a dropped index a second time.
  for (const index of table.globalIndexes.filter(({ dropped }) => !dropped)) {
    add(index.partitions, slice => indexSchema(table, index, slice))
    if (index.status !== 'DELETING') add(childrenOf(table, index.id), child => indexChildSchema(table, index, child))
  }
  return makers
}

function indexChildSchema(table: TableRecord, index: GlobalIndexRecord, child: PartitionSlice): PartitionSchema {
  const sources = isFork(table.resharding) ? parentsOf(table, child) : table.resharding!.parents
  return { ...indexPartitionSchema(table, index), filling: true, sources }
}

/** Looks up the leader record of a partition by its ID. */
export type LeaderRecords = (partition: string) => LeaderRecord | undefined

/** A step holds a table's next record and the partitions to delete with it. `gone` deletes the record. */
export type LifecycleStep = {
  record: TableRecord | 'gone'
  drop: string[]
  /** The record to keep for the streams of a deleted table. See cluster/controller/deleted-tables.ts. */
  remains?: TableRecord
  /** The floor of the logical clocks must reach this time before the step is committed. */
  timeFloor?: number
}

/** Returns the table's next step, or undefined if it has to wait. */
export function advance(table: TableRecord, leaders: LeaderRecords): LifecycleStep | undefined {
  if (table.farewell || (table.filling && table.status === 'CREATING')) return undefined
  // A region keeps its rows until another region has received its last writes.
  if (table.status === 'DELETING') return isGlobal(table) ? undefined : advanceDeletion(table, leaders)
  const settled = table.status === 'ACTIVE' && table.globalIndexes.every(index => index.status === 'ACTIVE')
  if (settled || !hasAdopted(table, leaders)) return undefined
  if (table.status === 'CREATING') return advanceCreation(table, leaders)
  const deleted = table.globalIndexes.filter(index => index.status === 'DELETING' && !index.dropped)
  const globalIndexes = table.globalIndexes
    .filter(index => !(index.dropped && index.partitions.every(({ id }) => !leaders(id))))
    .map(index => advanceIndex(table, index, leaders))
  const { updating: _, resharding, ...rest } = table
  const busy = globalIndexes.some(index => index.status === 'DELETING')
  const record: TableRecord = busy ? { ...table, globalIndexes } : { ...rest, globalIndexes, status: 'ACTIVE' }
  // Deleting an index also ends its split or merge.
  if (deleted.some(index => index.id === resharding?.index)) delete record.resharding
  else if (resharding) record.resharding = resharding
  if (globalIndexes.every(({ backfilling }) => backfilling === undefined))
    record.partitions = table.partitions.map(({ builtBelow: _, ...slice }) => slice)
  const drop = deleted.flatMap(index => [...index.partitions, ...childrenOf(table, index.id)]).map(({ id }) => id)
  return isDeepStrictEqual(record, table) ? undefined : { record, drop }
}

/** Tells whether all partitions have adopted the table's current keys and indexes. */
function hasAdopted(table: TableRecord, leaders: LeaderRecords): boolean {
  return table.partitions.every(({ id }) => (leaders(id)?.schemaVersion ?? -1) >= commonVersion(table))
}

function advanceCreation(table: TableRecord, leaders: LeaderRecords): LifecycleStep | undefined {
  if (!partitionIds(table).every(id => leaders(id))) return undefined
  const globalIndexes = table.globalIndexes.map(index => ({ ...index, status: 'ACTIVE' as const }))
  return { record: { ...table, status: 'ACTIVE', globalIndexes }, drop: [] }
}

/** A partition is deleted only when no transaction depends on its decisions (INV-T3). */
function advanceDeletion(table: TableRecord, leaders: LeaderRecords): LifecycleStep | undefined {
  if (table.dropped) return partitionIds(table).some(id => leaders(id)) ? undefined : { record: 'gone', drop: [] }
  const areClosed = ownPartitionIds(table).every(id => leaders(id)?.closed)
  if (!areClosed) return undefined
  if (lastRetention(table) !== undefined) {
    const isAlone = !indexPartitionIds(table).some(id => leaders(id))
    return isAlone ? { record: 'gone', drop: [], remains: table } : undefined
  }
  return { record: { ...table, dropped: true }, drop: ownPartitionIds(table) }
}

/** Moves a new index from CREATING through its backfill to ACTIVE. */
function advanceIndex(table: TableRecord, index: GlobalIndexRecord, leaders: LeaderRecords): GlobalIndexRecord {
  if (index.status === 'DELETING') return { ...index, dropped: true }
  if (index.status !== 'CREATING') return { ...index, status: 'ACTIVE' }
  const isLed = index.partitions.every(({ id }) => leaders(id))
  const isBuilt = isLed && table.partitions.every(({ id }) => leaders(id)?.built.includes(index.id))
  if (!isBuilt) return { ...index, backfilling: true }
  const { backfilling: _, ...built } = index
  return { ...built, status: 'ACTIVE' }
}

function partitionSchema(table: TableRecord, { base, builtBelow }: Partial<PartitionSlice>): PartitionSchema {
  const isClosing = table.status === 'DELETING'
  const live = isClosing ? [] : table.globalIndexes.filter(index => index.status !== 'DELETING')
  return {
    version: table.schemaVersion ?? 0,
    table: isClosing ? withoutStreamAndTtl(schemaOf(table)) : schemaOf(table),
    routes: Object.fromEntries(live.map(index => [index.id, table.shared ? [] : routeOf(index)])),
    backfill: live.filter(index => index.backfilling !== undefined).map(index => index.id),
    ...(builtBelow && { builtBelow }),
    ...(table.pointInTimeRecovery && !table.filling && !isClosing && { archived: true }),
    ...(isClosing && { closing: true }),
    ...(base !== undefined && { base }),
  }
}

/** Returns an index's partitions without their split state, which every table partition would otherwise copy. */
function routeOf({ partitions }: GlobalIndexRecord): PartitionSlice[] {
  if (partitions.every(({ told, scope }) => told === undefined && scope === undefined)) return partitions
  return partitions.map(({ consumed: _, told: __, scope: ___, ...place }) => place)
}

/** Returns the schema of a table partition, which may be the parent of a split or merge. */
function currentSchema(table: TableRecord, slice: PartitionSlice): PartitionSchema {
  const schema = partitionSchema(table, slice)
  return parentSchema(schema, slice, table.resharding) ?? schema
}

function indexSchema(table: TableRecord, index: GlobalIndexRecord, slice: PartitionSlice): PartitionSchema | undefined {
  const { base, consumed } = slice
  const schema = { ...indexPartitionSchema(table, index), ...(consumed && { base, consumed }) }
  return parentSchema(schema, slice, table.resharding) ?? (consumed || schema.index?.vector ? schema : undefined)
}

function indexPartitionSchema(table: TableRecord, { id }: GlobalIndexRecord): PartitionSchema {
  const { indexes, replica: _, ...keys } = withoutStreamAndTtl(schemaOf(table))
  const index = indexes.find(index => index.id === id)
  return { version: table.schemaVersion ?? 0, table: { ...keys, indexes: [] }, index, routes: {}, backfill: [] }
}

/**
 * Makes a parent fork, send its rows to its children, and seals it in the last phase. Returns undefined if the partition
 * has no such work.
 */
function parentSchema(
  schema: PartitionSchema,
  slice: PartitionSlice,
  resharding: Resharding | undefined,
): PartitionSchema | undefined {
  if (!resharding?.parents.includes(slice.id)) return undefined
  const { id, phase, pausesBuilds } = resharding
  const { routes, backfill, table } = schema
  const children = resharding.children.filter(child => overlaps(child, slice))
  const fork = isFork(resharding) ? { fork: { id, children } } : undefined
  if (phase === 'making') return fork && { ...schema, ...fork }
  const handing = {
    ...schema,
    ...fork,
    routes: { ...routes, [id]: children },
    backfill: [...backfill, id],
    handing: id,
    ...(pausesBuilds && { pausesBuilds }),
  }
  return phase === 'filling' ? handing : { ...handing, table: withoutStreamAndTtl(table), sealed: true }
}

/**
 * Returns the schema of a retired parent, which keeps its data but accepts no writes. Once the archive has all of it,
 * the archive no longer moves its hold, so the log must not wait for that.
 */
function retiredSchema(table: TableRecord, slice: RetiredPartition): PartitionSchema {
  const { version, table: keys, archived, base, closing } = partitionSchema(table, slice)
  const kept = {
    ...(archived && !slice.archived && { archived }),
    ...(base !== undefined && { base }),
    ...(!closing && { retired: true }),
    ...(slice.emptied && { emptied: true }),
  }
  return { version, table: withoutStreamAndTtl(keys), routes: {}, backfill: [], ...kept, sealed: true, closing: true }
}

/** Returns the schema of a child being filled. Its parent still writes stream records and updates indexes. */
function fillingSchema(table: TableRecord, child: PartitionSlice): PartitionSchema {
  const { version, table: keys, archived, closing } = partitionSchema(table, {})
  const kept = { ...(archived && { archived }), ...(closing && { closing }) }
  const schema = { version, table: withoutStreamAndTtl(keys), routes: {}, backfill: [], ...kept, filling: true }
  if (!isFork(table.resharding)) return schema
  // A clone keeps its TTL index up to date, but deletes nothing yet.
  const { stream: _, ...withTtl } = keys
  return { ...schema, table: withTtl, sources: parentsOf(table, child) }
}

/** Turns off stream records and TTL deletion. */
function withoutStreamAndTtl({ stream: _, timeToLive: __, ...schema }: TableSchema): TableSchema {
  return schema
}

/** Each child of an index partition has a position for each table partition in the record, until it has adopted them. */
const MAX_POSITIONS = 32_000
/** One partition can always split into eight. */
const LEAST_CUTS = 7

/** Returns how many partitions the table's indexes may gain with their next change. */
export function roomForIndexes(table: TableRecord): number {
  const { length } = table.partitions
  // A cut makes at most two children.
  return Math.max(LEAST_CUTS, Math.floor(MAX_POSITIONS / length / 2)) - countTold(table)
}

/** Counts the partitions of live indexes for which the record still has the positions of their sources. */
export function countTold({ globalIndexes }: TableRecord): number {
  const live = globalIndexes.filter(({ status }) => status !== 'DELETING')
  return live.reduce((sum, index) => sum + index.partitions.filter(({ told }) => told !== undefined).length, 0)
}

/** A partition must be able to split and move while the others fill its volume. Smaller ones would only be too many. */
const VOLUME_SHARE = 1 / 8
const LEAST_SPLIT_BYTES = 256 * 1024 ** 2

/** Returns the size at which a partition splits at the latest, on a volume of this size. */
export function splitBytesOn(volumeBytes: number): number {
  return Math.max(LEAST_SPLIT_BYTES, volumeBytes * VOLUME_SHARE)
}
