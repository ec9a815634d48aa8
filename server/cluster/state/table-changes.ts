/** Makes the commits that store a table record together with the records of its partitions. */

import { isDeepStrictEqual } from 'node:util'
import { qualifiedName } from '../../data/model/account.ts'
import type { TableRecord } from '../../data/model/table.ts'
import type { PartitionSchema } from '../../engine/partition/schema.ts'
import type { Metadata, VersionGuard } from '../../ports/metadata/metadata.ts'
import type { Placement } from './placement.ts'
import { type PartitionRecord, parsePartition, partitionKey } from './records.ts'
import { commonVersion } from './schema-versions.ts'
import { isFork, parentsOf, partitionRecords } from './table-partitions.ts'

/** Returns the guarded puts that store a table record at `at`, in place of `before`, with its partition records. */
export async function tableChanges(
  metadata: Metadata,
  placement: Placement,
  at: VersionGuard,
  table: TableRecord,
  before?: TableRecord,
) {
  const put = { key: at.key, value: JSON.stringify(table) }
  if (before && before.schemaVersion === table.schemaVersion) return { guards: [at], puts: [put] }
  const { guards, puts } = await partitionChanges(metadata, placement, table, before)
  return { guards: [at, ...guards], puts: [put, ...puts] }
}

/**
 * Returns the guarded puts that bring the partition records in line with the table record. `before` is the table record
 * being replaced; partitions whose schema has not changed since then are skipped.
 */
export async function partitionChanges(
  metadata: Metadata,
  placement: Placement,
  table: TableRecord,
  before?: TableRecord,
): Promise<{ guards: VersionGuard[]; puts: { key: string; value: string }[] }> {
  const isForAll = !before || commonVersion(table) !== commonVersion(before)
  const known = new Map(isForAll ? [] : partitionRecords(before).map(({ id, schema }) => [id, { schema }]))
  const records = partitionRecords(table).filter(({ id, schema }) => !isKnown(schema, known.get(id)))
  const entries = await Promise.all(records.map(({ id }) => metadata.get(partitionKey(id))))
  const missing = records.filter((_, i) => !entries[i]).map(({ id }) => id)
  const places = await placeForks(metadata, placement, table, missing)
  const others = missing.filter(id => !places.has(id))
  const placed = others.length === 0 ? [] : await placeNew(metadata, placement, table, others)
  for (const [i, id] of others.entries()) places.set(id, { replicas: placed[i]! })
  const guards = records.map(({ id }, i) => ({ key: partitionKey(id), version: entries[i]?.version ?? 0 }))
  const puts = records.map((record, i) => {
    const entry = entries[i]
    const where = entry ? whereOf(parsePartition(entry.value)) : places.get(record.id)!
    return { key: partitionKey(record.id), value: JSON.stringify({ ...record, ...where }) }
  })
  return { guards, puts }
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
