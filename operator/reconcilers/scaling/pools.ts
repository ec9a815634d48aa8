/** Observes storage pools for scaling. The pool's own reconcile steps add pods, drain them and expand volumes. */
import type { LoadRecord } from '../../../server/cluster/state/reports/scaling-records.ts'
import type { ClusterState } from '../../dataplane/state.ts'
import { bytesOf } from '../../kube/quantity.ts'
import type { StorageScaling } from '../../resources/scaling.ts'
import { DEFAULT_POOL, locationOf, sharedWorkload } from '../../specs/names.ts'
import { type Pool, poolKey, poolOf } from '../../specs/pool.ts'
import { decideVolumeBytes, quantityOf } from '../../specs/scaling-policy.ts'
import type { Context } from '../context.ts'
import { poolTables } from '../pool/choice.ts'
import { statefulSetOf, volumesOf } from '../pool/parts.ts'
import { loadOf, type Observers, type Subject, sum } from './subject.ts'

const DISK_PERCENT = 70
/** A file system is somewhat smaller than its volume. */
const USABLE_SHARE = 0.9

export function poolObservers(context: Context): Observers {
  const { caches, defaults } = context
  const locations = caches.tables
    .list()
    .filter(({ spec }) => spec.storage?.autoScaling)
    .map(table => locationOf(table, defaults.namespace))
  const observers: Observers = new Map()
  const central = { namespace: defaults.namespace, workload: sharedWorkload(DEFAULT_POOL) }
  for (const [namespace, own] of Map.groupBy([central, ...locations], ({ namespace }) => namespace)) {
    const tables = poolTables(namespace, context)
    for (const workload of new Set(own.map(({ workload }) => workload))) {
      const pool = poolOf(tables, namespace, workload, defaults)
      if (pool && settingsOf(pool, context)) observers.set(planName(pool), loads => observe(pool, loads, context))
    }
  }
  return observers
}

/** Returns the pool with the pods and the volume size of its plan. The configured values are the minimum. */
export function scaledPool(pool: Pool, context: Context): Pool {
  const settings = settingsOf(pool, context)
  const plan = settings && context.plans.get(planName(pool))
  if (!settings || !plan) return pool
  const bytes = Math.min(plan.volumeBytes ?? 0, bytesOf(settings.maxSize ?? '0'))
  return {
    ...pool,
    nodes: Math.max(pool.nodes, plan.pods),
    size: bytes > bytesOf(pool.size) ? quantityOf(bytes) : pool.size,
  }
}

function planName({ id }: Pool): string {
  return `pool ${id}`
}

/** A shared pool follows the oldest of its Tables that has settings. */
function settingsOf({ id, tables }: Pool, context: Context): StorageScaling | undefined {
  const settings =
    id === DEFAULT_POOL ? context.scaling.storage : tables.map(({ spec }) => spec.storage?.autoScaling).find(Boolean)
  return settings?.maxNodes || settings?.maxSize ? settings : undefined
}

async function observe(pool: Pool, all: LoadRecord[], context: Context): Promise<Subject> {
  const settings = settingsOf(pool, context)!
  const scaled = scaledPool(pool, context)
  const state = await context.state()
  const nodes = state.nodes.filter(node => node.pool === pool.id)
  const loads = all.filter(load => nodes.some(({ name }) => name === load.node))
  const tables = state.tables.filter(table => table.pool === pool.id)
  const replicas = Math.max(1, ...tables.map(table => table.replicas.wanted))
  const zones = new Set(nodes.flatMap(({ zone }) => zone ?? [])).size
  const { demand, signals } = loadOf(loads, settings)
  const disk = observeDisk(scaled, settings, loads, state, context)
  // Copying replicas takes CPU itself, and the load has not settled before it ends.
  const isMoving = state.moves?.some(({ to }) => nodes.some(({ name, live }) => live && name === to))
  const holdUp = isMoving ? 'replicas are being moved' : undefined
  const unwell = nodes.find(
    node =>
      !node.empty && (node.draining || node.healthy < node.replicas || !loads.some(load => load.node === node.name)),
  )
  return {
    pods: scaled.nodes,
    minPods: Math.max(pool.nodes, Math.min(replicas, scaled.nodes)),
    maxPods: Math.max(pool.nodes, settings.maxNodes ?? 0),
    step: Math.max(1, Math.min(zones, replicas)),
    usefulPods: sum(tables.map(table => table.partitions * table.replicas.wanted)),
    demand: { ...demand, disk: disk.demand },
    signals: { ...signals, diskPercent: disk.signal },
    volumeBytes: disk.size,
    growTo: disk.growTo,
    sizeNeededFor: disk.sizeNeededFor,
    holdUp,
    holdDown: holdUp ?? (unwell && `${unwell.name} is draining, unhealthy or not reporting its load`),
    dryRun: settings.dryRun || pool.isPaused,
    objects: [statefulSetOf(pool, context) ?? [], pool.owner ?? []].flat(),
    apply: () => context.queuePool(poolKey(pool)),
  }
}

/** Volumes grow first. Disk usage calls for pods only as far as the largest allowed volumes cannot hold the data. */
function observeDisk(
  pool: Pool,
  { maxSize = '0', diskPercent = DISK_PERCENT }: StorageScaling,
  loads: LoadRecord[],
  state: ClusterState,
  context: Context,
) {
  const share = diskPercent / 100
  const requested = volumesOf(pool, context).map(({ spec }) => bytesOf(spec.resources?.requests?.storage ?? pool.size))
  const actual = requested.length > 0 ? Math.min(...requested) : bytesOf(pool.size)
  const isRefused = context.pauses.get(poolKey(pool))?.reason === 'VolumeNotGrown'
  const size = isRefused ? actual : Math.max(actual, bytesOf(pool.size))
  const used = loads.map(load => usedBytes(load, actual, state))
  const fullest = Math.max(0, ...used)
  const largest = isRefused ? size : Math.max(size, bytesOf(maxSize))
  const wanted = decideVolumeBytes(size, fullest, share, largest)
  // The file systems tell whether a requested expansion has happened.
  const available = Math.min(actual, ...loads.flatMap(({ disk }) => disk?.size ?? []))
  return {
    size,
    signal: { value: Math.round((100 * fullest) / actual), target: diskPercent },
    demand: sum(used) / (largest * share),
    sizeNeededFor: (pods: number) =>
      sum(used) / pods > available * share
        ? decideVolumeBytes(wanted, sum(used) / pods / USABLE_SHARE, share, largest)
        : undefined,
    growTo: wanted > size ? wanted : undefined,
  }
}

/** A file system that is much larger than its claim is shared with others, so only the replicas' files count. */
function usedBytes({ node, disk }: LoadRecord, claimed: number, { partitions }: ClusterState): number {
  if (disk && disk.size <= 2 * claimed) return disk.size - disk.free
  return sum(partitions.map(({ replicas }) => replicas.find(replica => replica.node === node)?.bytes ?? 0))
}
