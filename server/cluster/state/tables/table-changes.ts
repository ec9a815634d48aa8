/** Makes the commits that store a table record together with the records of its partitions. */

import { isDeepStrictEqual } from 'node:util'
import { qualifiedName } from '../../../data/model/account.ts'
import type { SchemaDerivation, TableRecord } from '../../../data/model/table.ts'
import type { PartitionSchema } from '../../../engine/partition/schema.ts'
import type { Commit, Metadata, VersionGuard } from '../../../ports/metadata/metadata.ts'
import { type PartitionRecord, parsePartition, partitionKey } from '../records.ts'
import { mayDeriveSchemas } from './derived-schemas.ts'
import type { Placement } from './placement.ts'
import { commonVersion, withVersionForAll } from './schema-versions.ts'
import { isFork, parentsOf, partitionRecords, type SchemaMakers, schemaMakers } from './table-partitions.ts'

/** A commit writes or deletes at most this many partition records. */
export const RECORDS_PER_COMMIT = 2000

/** `drop` has the partitions to delete, and `places` the new ones whose nodes are chosen already. */
export type PartitionPlan = { drop?: string[]; places?: ReadonlyMap<string, Where> }

/** Returns the commit that stores a table record at `at`, in place of `before`, with its partition records. */
export async function tableChanges(
  metadata: Metadata,
  placement: Placement,
  at: VersionGuard,
  table: TableRecord,
  before?: TableRecord,
  { drop = [], places }: PartitionPlan = {},
): Promise<Required<Commit>> {
  if (before?.shared || (await mayDeriveSchemas(metadata, at.key)))
    return derivedChanges(metadata, placement, at, table, before, { drop, places })
  const own = { ...table, shared: undefined }
  const put = { key: at.key, value: JSON.stringify(own) }
  const deletes = drop.map(partitionKey)
  if (before && before.schemaVersion === own.schemaVersion) return { guards: [at], puts: [put], deletes }
  const { guards, puts } = await partitionChanges(metadata, placement, own, before, places)
  return { guards: [at, ...guards], puts: [put, ...puts], deletes }
}

/**
 * Only new and deleted partitions need their records changed, and those that do not fit are noted in the table's. The
 * guard of that record therefore ensures that each is written once.
 */
async function derivedChanges(
  metadata: Metadata,
  placement: Placement,
  at: VersionGuard,
  given: TableRecord,
  before: TableRecord | undefined,
  { drop = [], places: chosen }: PartitionPlan,
): Promise<Required<Commit>> {
  // A stored record may lack `shared`. All partitions must then adopt a schema without routes before those can change.
  const table = { ...(before && !before.shared ? withVersionForAll(given) : given), shared: { versions: {} } }
  const makers = schemaMakers(table)
  const known: SchemaMakers = before ? schemaMakers(before) : new Map()
  const added = [...makers.keys()].filter(id => !known.has(id))
  const places = await placeAll(metadata, placement, table, added, chosen)
  const { unwritten: earlier = [], undeleted: dropped = [] } = before?.shared ?? {}
  const unwritten = [...added.map(id => ({ id, ...places.get(id)! })), ...earlier.filter(({ id }) => makers.has(id))]
  const undeleted = [...new Set([...drop, ...dropped])]

  const children = new Set(table.resharding?.children.map(({ id }) => id))
  const puts = unwritten.splice(0, RECORDS_PER_COMMIT).map(({ id, ...where }) => {
    // A node cannot open a child without its schema, and may see this record before the table's.
    const schema = children.has(id) ? makers.get(id)!() : undefined
    return { key: partitionKey(id), value: JSON.stringify({ id, tableId: table.id, schema, ...where }) }
  })
  const deletes = undeleted.splice(0, RECORDS_PER_COMMIT - puts.length).map(partitionKey)
  const shared: SchemaDerivation = {
    versions: versionsAfter(table, makers, before, known),
    ...(unwritten.length > 0 && { unwritten }),
    ...(undeleted.length > 0 && { undeleted }),
  }
  return { guards: [at], puts: [{ key: at.key, value: JSON.stringify({ ...table, shared }) }, ...puts], deletes }
}

/** Gives a new version to the same partitions whose records `partitionChanges` would rewrite. */
function versionsAfter(
  table: TableRecord,
  makers: SchemaMakers,
  before: TableRecord | undefined,
  known: SchemaMakers,
): SchemaDerivation['versions'] {
  if (!before?.shared || commonVersion(table) !== commonVersion(before)) return {}
  const versions = Object.fromEntries(Object.entries(before.shared.versions).filter(([id]) => makers.has(id)))
  if (table.schemaVersion === before.schemaVersion) return versions
  for (const id of affectedPartitions(before, table)) {
    const [make, old] = [makers.get(id), known.get(id)]
    if (make && !isKnown(make(), old && { schema: old() })) versions[id] = table.schemaVersion!
  }
  return versions
}

/**
 * Within one common version, a partition's schema depends only on its own slice, and on the split or merge in which it
 * takes part. Comparing the schemas of all partitions instead would make every step of a large table slow.
 */
function affectedPartitions(before: TableRecord, after: TableRecord): Set<string> {
  const involved = [before, after].flatMap(({ resharding }) =>
    resharding ? [...resharding.parents, ...resharding.children.map(({ id }) => id)] : [],
  )
  // Other slices change only in a split or merge, but a retired slice also changes when the archive has all its
  // entries.
  const retired = new Map(before.retired?.map(slice => [slice.id, slice]))
  const changed = (after.retired ?? []).filter(slice => !isDeepStrictEqual(slice, retired.get(slice.id)))
  return new Set([...involved, ...changed.map(({ id }) => id)])
}

/**
 * Returns the guarded puts that write the schemas into the partition records. Only the table of client tokens needs them,
 * until the rule `derived token schemas` is in force. `before` is the table record being replaced; partitions whose
 * schema has not changed since then are skipped.
 */
export async function partitionChanges(
  metadata: Metadata,
  placement: Placement,
  table: TableRecord,
  before?: TableRecord,
  chosen?: PartitionPlan['places'],
): Promise<{ guards: VersionGuard[]; puts: { key: string; value: string }[] }> {
  const isForAll = !before || commonVersion(table) !== commonVersion(before)
  const known = new Map(isForAll ? [] : partitionRecords(before).map(({ id, schema }) => [id, { schema }]))
  const records = partitionRecords(table).filter(({ id, schema }) => !isKnown(schema, known.get(id)))
  const entries = await Promise.all(records.map(({ id }) => metadata.get(partitionKey(id))))
  const missing = records.filter((_, i) => !entries[i]).map(({ id }) => id)
  const places = await placeAll(metadata, placement, table, missing, chosen)
  const guards = records.map(({ id }, i) => ({ key: partitionKey(id), version: entries[i]?.version ?? 0 }))
  const puts = records.map((record, i) => {
    const entry = entries[i]
    const where = entry ? whereOf(parsePartition(entry.value)) : places.get(record.id)!
    return { key: partitionKey(record.id), value: JSON.stringify({ ...record, ...where }) }
  })
  return { guards, puts }
}

async function placeAll(
  metadata: Metadata,
  placement: Placement,
  table: TableRecord,
  ids: string[],
  chosen: PartitionPlan['places'],
): Promise<Map<string, Where>> {
  const places = new Map([...(await placeForks(metadata, placement, table, ids)), ...(chosen ?? [])])
  const others = ids.filter(id => !places.has(id))
  const placed = others.length === 0 ? [] : await placeNew(metadata, placement, table, others)
  const building = table.globalIndexes.filter(({ backfilling }) => backfilling !== undefined)
  const added = new Set(building.flatMap(({ partitions }) => partitions.map(({ id }) => id)))
  for (const [i, id] of others.entries())
    places.set(id, { replicas: placed[i]!, ...(added.has(id) && { isAdded: true }) })
  return places
}

/** The children of a fork begin on their parent's nodes. Each prefers another one as its leader, except in a home zone. */
async function placeForks(
  metadata: Metadata,
  placement: Placement,
  table: TableRecord,
  ids: string[],
): Promise<Map<string, Where>> {
  const places = new Map<string, Where>()
  const children = isFork(table.resharding) ? table.resharding!.children.filter(({ id }) => ids.includes(id)) : []
  if (children.length === 0) return places
  const { home } = await placement.desired(qualifiedName(table))
  for (const [parent, own] of Map.groupBy(children, child => parentsOf(table, child)[0]!)) {
    const entry = await metadata.get(partitionKey(parent))
    // The table record has then changed too, so the commit fails.
    const replicas = entry ? parsePartition(entry.value).replicas : []
    for (const [i, { id }] of own.entries()) {
      const first = home === undefined ? i % replicas.length : 0
      places.set(id, { replicas: [...replicas.slice(first), ...replicas.slice(0, first)], isFork: true })
    }
  }
  return places
}

/**
 * Chooses the nodes of a table's other new partitions. INV-H4: the children of a split or merge take over acknowledged
 * writes, so they must not have fewer replicas than their parents. If too few nodes are available, they also get replicas on
 * their parents' nodes, although those are down or being drained. The partitions of a new index are treated alike.
 */
async function placeNew(
  metadata: Metadata,
  placement: Placement,
  table: TableRecord,
  ids: string[],
): Promise<string[][]> {
  const desired = await placement.desired(qualifiedName(table))
  const places = await placement.place(ids.length, desired, ids)
  if (places.every(nodes => nodes.length >= desired.replicas)) return places
  const sources = table.resharding?.parents ?? table.partitions.slice(0, 1).map(({ id }) => id)
  const entries = await Promise.all(sources.map(id => metadata.get(partitionKey(id))))
  const inherited = entries.flatMap(entry => (entry ? parsePartition(entry.value).replicas : []))
  return places.map(nodes => [...new Set([...nodes, ...inherited])].slice(0, desired.replicas))
}

/** Tells whether the partition's record can stay: its schema differs only in the version, or it needs none. */
function isKnown(schema: PartitionSchema | undefined, known: { schema?: PartitionSchema } | undefined): boolean {
  if (!known || !schema || !known.schema) return known !== undefined && schema === undefined
  return isDeepStrictEqual({ ...known.schema, version: schema.version }, schema)
}

/** The members that placement, rebalancing and recovery own. */
type Where = Omit<PartitionRecord, 'id' | 'tableId' | 'schema'>

function whereOf({ id: _, tableId: __, schema: ___, ...where }: PartitionRecord): Where {
  return where
}
