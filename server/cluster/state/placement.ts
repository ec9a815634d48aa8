/**
 * Chooses the storage nodes for new partitions, spread over the zones and nodes of the table's pool. Existing replicas
 * are moved by the rebalancer.
 */

import { isDeepStrictEqual } from 'node:util'
import type { Clock } from '../../base/clock.ts'
import { qualifiedName } from '../../data/model/account.ts'
import { internalServerError } from '../../data/model/errors.ts'
import type { TableRecord } from '../../data/model/table.ts'
import type { PartitionSchema } from '../../engine/partition/schema.ts'
import { DRAINS, PARTITIONS } from '../../ports/metadata/keys.ts'
import type { Metadata, VersionGuard } from '../../ports/metadata/metadata.ts'
import {
  DEFAULT_POOL,
  holdersOf,
  listNodes,
  type NodeRecord,
  type PartitionRecord,
  type PlacementRecord,
  parsePartition,
  partitionKey,
  placementKey,
} from './records.ts'
import { commonVersion } from './schema-versions.ts'
import { isFork, parentsOf, partitionRecords } from './table-partitions.ts'

export type Placement = {
  /** Returns the desired placement of the table with this qualified name. */
  desired(table: string): Promise<PlacementRecord>
  /**
   * Chooses nodes for `count` new partitions, with the preferred leader first in each list. `ids` are those of the
   * partitions. Errors: InternalServerError if no node is available.
   */
  place(count: number, desired: PlacementRecord, ids?: string[]): Promise<string[][]>
  /** Counts the nodes that could take a partition now. A single process lacks this, and ignores demand. */
  countNodes?(desired: PlacementRecord): Promise<number>
}

type Placed = Pick<PartitionRecord, 'replicas' | 'move'>

/** A partition that the cache does not show after this time was never created. */
const PENDING_MS = 5000

/** The replicas of all partitions according to a cache, and of those that this process has just placed. */
export class KnownPlaces {
  readonly #cache: ReadonlyMap<string, string[]>
  readonly #clock: Clock
  readonly #pending = new Map<string, { replicas: string[]; until: number }>()

  constructor(cache: ReadonlyMap<string, string[]>, clock: Clock) {
    this.#cache = cache
    this.#clock = clock
  }

  all(): Placed[] {
    const now = this.#clock.monotonic()
    for (const [id, { until }] of this.#pending) if (until < now || this.#cache.has(id)) this.#pending.delete(id)
    return [...Array.from(this.#cache.values(), replicas => ({ replicas })), ...this.#pending.values()]
  }

  add(id: string, replicas: string[]): void {
    this.#pending.set(id, { replicas, until: this.#clock.monotonic() + PENDING_MS })
  }
}

/** Places all partitions on one node. */
export function onOneNode(node: string, partitionsPerTable: number): Placement {
  const desired = { pool: DEFAULT_POOL, replicas: 1, partitions: partitionsPerTable }
  return { desired: async () => desired, place: async count => Array.from({ length: count }, () => [node]) }
}

/**
 * Places partitions on the live nodes. A table's placement record overrides the given defaults. Without `known`, each
 * call reads all partition records.
 */
export function overNodes(
  metadata: Metadata,
  replicas: number,
  partitionsPerTable: number,
  home?: string,
  known?: KnownPlaces,
): Placement {
  return {
    async desired(table) {
      const own = await metadata.get(placementKey(table))
      return placementOf(own?.value, {
        pool: DEFAULT_POOL,
        replicas,
        partitions: partitionsPerTable,
        ...(home && { home }),
      })
    },
    async place(count, desired, ids = []) {
      const nodes = await availableNodes(metadata, desired)
      const existing = known?.all() ?? (await metadata.list(PARTITIONS)).map(({ value }) => parsePartition(value))
      if (nodes.length === 0) throw internalServerError(noNodeFor(desired))
      const places = spread(nodes, existing, count, desired.replicas, desired.home)
      for (const [i, id] of ids.entries()) known?.add(id, places[i]!)
      return places
    },
    countNodes: async desired => (await availableNodes(metadata, desired)).length,
  }
}

async function availableNodes(metadata: Metadata, desired: PlacementRecord): Promise<NodeRecord[]> {
  const drained = new Set((await metadata.list(DRAINS)).map(({ key }) => key.slice(DRAINS.length)))
  return (await listNodes(metadata)).filter(node => isAllowedNode(node, desired) && !drained.has(node.node))
}

function noNodeFor({ pool, zones }: PlacementRecord): string {
  const where = zones ? ` in the zones ${zones.join(', ')}` : ''
  return `No storage node of the pool ${pool} is available${where}. The nodes may still be starting; retry the request.`
}

/** Parses a placement record. Missing or invalid members are taken from `otherwise`. */
export function placementOf(value: string | undefined, otherwise: PlacementRecord): PlacementRecord {
  if (value === undefined) return otherwise
  const { pool, replicas, partitions, zones } = JSON.parse(value) as { [member in keyof PlacementRecord]?: unknown }
  const count = (given: unknown, usual: number) =>
    Number.isInteger(given) && Number(given) > 0 ? Number(given) : usual
  return {
    pool: typeof pool === 'string' ? pool : otherwise.pool,
    replicas: count(replicas, otherwise.replicas),
    partitions: count(partitions, otherwise.partitions),
    ...(Array.isArray(zones) && { zones: zones.map(String) }),
    ...(otherwise.home && { home: otherwise.home }),
  }
}

/** Tells whether the placement allows replicas on the node. */
export function isAllowedNode({ pool, zone }: Pick<NodeRecord, 'pool' | 'zone'>, desired: PlacementRecord): boolean {
  return pool === desired.pool && (desired.zones === undefined || desired.zones.includes(zone))
}

/**
 * Chooses nodes for `count` partitions. Each partition covers as many zones as possible. Leaders first, and then
 * replicas, are balanced over the nodes, counting the existing partitions. Leaders are in the zone `home` if it has nodes.
 */
export function spread(
  nodes: NodeRecord[],
  existing: Placed[],
  count: number,
  replicas: number,
  home?: string,
): string[][] {
  const atHome = nodes.filter(({ zone }) => zone === home)
  const leads = new Map(nodes.map(({ node }) => [node, 0]))
  const holds = new Map(leads)
  const add = (loads: Map<string, number>, node: string | undefined) => {
    if (node !== undefined && loads.has(node)) loads.set(node, loads.get(node)! + 1)
  }
  for (const partition of existing) {
    add(leads, partition.replicas[0])
    for (const node of holdersOf(partition)) add(holds, node)
  }
  return Array.from({ length: count }, () => {
    const chosen: NodeRecord[] = []
    while (chosen.length < Math.min(replicas, nodes.length)) {
      const zones = new Set(chosen.map(({ zone }) => zone))
      const left = nodes.filter(node => !chosen.includes(node))
      const best = chosen.length === 0 ? atHome : left.filter(({ zone }) => !zones.has(zone))
      const loads = chosen.length === 0 ? [leads, holds] : [holds, leads]
      chosen.push(leastLoaded(best.length > 0 ? best : left, loads))
    }
    const names = chosen.map(({ node }) => node)
    add(leads, names[0])
    for (const name of names) add(holds, name)
    return names
  })
}

/**
 * Returns the zone that should lead the stream of a partition's new log: the one after its preferred leader's. This
 * spreads the streams over the zones. Errors: MetadataUnavailable.
 */
export async function zoneForLog(metadata: Metadata, partition: string): Promise<string | undefined> {
  const [nodes, entry] = await Promise.all([listNodes(metadata), metadata.get(partitionKey(partition))])
  const replicas = entry ? parsePartition(entry.value).replicas : []
  const zones = replicas.flatMap(name => nodes.find(({ node }) => node === name)?.zone ?? [])
  const sorted = [...new Set(zones)].sort()
  return sorted.length > 1 ? sorted[(sorted.indexOf(zones[0]!) + 1) % sorted.length] : undefined
}

function leastLoaded(nodes: NodeRecord[], loads: Map<string, number>[]): NodeRecord {
  const compare = (a: NodeRecord, b: NodeRecord) => {
    for (const load of loads) {
      const difference = load.get(a.node)! - load.get(b.node)!
      if (difference !== 0) return difference
    }
    return a.node < b.node ? -1 : 1
  }
  return [...nodes].sort(compare)[0]!
}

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
