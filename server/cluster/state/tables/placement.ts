/**
 * Chooses the storage nodes for new partitions, spread over the zones and nodes of the table's pool. Existing replicas
 * are moved by the rebalancer.
 */

import { Effort, type Pausing, withoutPauses, withPauses } from '../../../base/async/pausing.ts'
import type { Clock } from '../../../base/clock.ts'
import { internalServerError } from '../../../data/model/errors.ts'
import { DRAINS, PARTITIONS } from '../../../ports/metadata/keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { fullNodes, readShortages } from '../health/shortages.ts'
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
} from '../records.ts'

export type Placement = {
  /** Returns the desired placement of the table with this qualified name. */
  desired(table: string): Promise<PlacementRecord>
  /**
   * Chooses nodes for `count` new partitions, with the preferred leader first in each list. `ids` are those of the
   * partitions. Errors: InternalServerError if no node is available.
   */
  place(count: number, desired: PlacementRecord, ids?: string[], sizes?: Sizes): Promise<string[][]>
  /** Counts the nodes that could take a partition now. A single process lacks this, and ignores demand. */
  countNodes?(desired: PlacementRecord): Promise<number>
}

/** The bytes that each new partition will have, and the free bytes of the nodes for which they are known. */
export type Sizes = { bytes: number[]; rooms: ReadonlyMap<string, number> }

type Placed = Pick<PartitionRecord, 'replicas' | 'move'>

/** More new partitions than this are placed with pauses. */
const AT_ONCE = 100
/** A partition that the cache does not show after this time was never created. */
const PENDING_MS = 5000

/** The replicas of all partitions according to a cache, and of those that this process has just placed. */
export class KnownPlaces {
  readonly clock: Clock
  readonly #cache: ReadonlyMap<string, string[]>
  readonly #pending = new Map<string, { replicas: string[]; until: number }>()

  constructor(cache: ReadonlyMap<string, string[]>, clock: Clock) {
    this.#cache = cache
    this.clock = clock
  }

  all(): Placed[] {
    const now = this.clock.monotonic()
    for (const [id, { until }] of this.#pending) if (until < now || this.#cache.has(id)) this.#pending.delete(id)
    return [...Array.from(this.#cache.values(), replicas => ({ replicas })), ...this.#pending.values()]
  }

  add(id: string, replicas: string[]): void {
    this.#pending.set(id, { replicas, until: this.clock.monotonic() + PENDING_MS })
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
    async place(count, desired, ids = [], sizes) {
      const [nodes, space] = await Promise.all([availableNodes(metadata, desired), sizes ?? fullDisks(metadata)])
      const existing = known?.all() ?? (await metadata.list(PARTITIONS)).map(({ value }) => parsePartition(value))
      if (nodes.length === 0) throw internalServerError(noNodeFor(desired))
      const spreading = spread(nodes, existing, count, desired.replicas, desired.home, space)
      // Without a pause, the next call must already count these partitions.
      const places = known && count > AT_ONCE ? await withPauses(known.clock, spreading) : withoutPauses(spreading)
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

async function fullDisks(metadata: Metadata): Promise<Sizes> {
  return { bytes: [], rooms: new Map(Array.from(fullNodes(await readShortages(metadata)), node => [node, 0])) }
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

type NodeLoad = { node: string; zone: string; leads: number; holds: number; room: number }

/**
 * Chooses nodes for `count` partitions. Each partition covers as many zones as possible, and avoids nodes without room for
 * it. Leaders first, and then replicas, are balanced over the nodes, counting the existing partitions. Leaders are in the
 * zone `home` if it has nodes.
 */
export function* spread(
  nodes: NodeRecord[],
  existing: Placed[],
  count: number,
  replicas: number,
  home?: string,
  sizes?: Sizes,
): Pausing<string[][]> {
  const roomOf = (node: string) => sizes?.rooms.get(node) ?? Number.POSITIVE_INFINITY
  const loads = nodes.map(({ node, zone }): NodeLoad => ({ node, zone, leads: 0, holds: 0, room: roomOf(node) }))
  const byName = new Map(loads.map(load => [load.node, load]))
  for (const partition of existing)
    for (const node of holdersOf(partition)) {
      const load = byName.get(node)
      if (load) load.holds += 1
      if (load && node === partition.replicas[0]) load.leads += 1
    }
  const atHome = loads.filter(({ zone }) => zone === home)
  const zones = [...Map.groupBy(loads, ({ zone }) => zone).values()]
  const [places, effort] = [[] as string[][], new Effort()]
  for (let i = 0; i < count; i++) {
    const bytes = sizes?.bytes[i] ?? 0
    const chosen: NodeLoad[] = []
    while (chosen.length < Math.min(replicas, loads.length)) {
      const isLeader = chosen.length === 0
      const unused = zones.filter(([first]) => !chosen.some(({ zone }) => zone === first!.zone))
      const best = isLeader && atHome.length > 0 ? atHome : unused.map(zone => leastLoaded(zone, bytes, isLeader))
      chosen.push(leastLoaded(best.length > 0 ? best : loads.filter(load => !chosen.includes(load)), bytes, isLeader))
    }
    for (const load of chosen) {
      if (load === chosen[0]) load.leads += 1
      load.holds += 1
      load.room -= bytes
    }
    places.push(chosen.map(({ node }) => node))
    if (effort.spend(2 + loads.length / 16)) yield
  }
  return places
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

function leastLoaded(loads: NodeLoad[], bytes: number, isLeader: boolean): NodeLoad {
  return loads.reduce((best, load) => {
    const leads = load.leads - best.leads
    const holds = load.holds - best.holds
    const order =
      Number(load.room <= bytes) - Number(best.room <= bytes) || (isLeader ? leads || holds : holds || leads)
    return order < 0 || (order === 0 && load.node < best.node) ? load : best
  })
}
