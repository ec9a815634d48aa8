/** A pool is a set of storage pods for one table, for several tables of a namespace, or for all namespaces. Pure. */
import { isDeepStrictEqual } from 'node:util'
import type { ResourceRequirements, StatefulSet } from '../kube/objects.ts'
import { largest } from '../kube/quantity.ts'
import { ORIGIN, storageOf, type Table } from '../resources/table.ts'
import { byAge, DEFAULT_POOL, poolIdOf, sharedWorkload, workloadOf } from './names.ts'

export type Pool = {
  namespace: string
  /** The name of the StatefulSet. */
  workload: string
  /** The pool's name inside Tavola. */
  id: string
  nodes: number
  /** The size of each volume, as a Kubernetes quantity. */
  size: string
  storageClassName: string | undefined
  /** The allowed zones; all if undefined. */
  zones: string[] | undefined
  resources: ResourceRequirements | undefined
  /** The Table of a dedicated pool. */
  owner: Table | undefined
  /** The Tables that configure the pool. Those with central storage are left out, so tenants cannot affect it. */
  tables: Table[]
  isPaused: boolean
}

/** The installation's settings for the default pool. */
export type DefaultPool = { namespace: string; nodes: number; size: string; storageClassName?: string }

export function poolKey({ namespace, workload }: Pick<Pool, 'namespace' | 'workload'>): string {
  return `${namespace}/${workload}`
}

/** Combines the requirements of a workload's Tables. Returns undefined if the pool is not needed. */
export function poolOf(tables: Table[], namespace: string, workload: string, defaults: DefaultPool): Pool | undefined {
  const isDefault = namespace === defaults.namespace && workload === sharedWorkload(DEFAULT_POOL)
  const own = tables
    .filter(
      table => table.metadata.namespace === namespace && workloadOf(table) === workload && !storageOf(table).central,
    )
    .sort(byAge)
  const first = own[0]
  if (!first && !isDefault) return undefined
  // Tables created through the API do not affect the size of the default pool.
  const sizingTables = isDefault ? own.filter(({ metadata }) => metadata.annotations?.[ORIGIN] !== 'api') : own
  const requirements = [...(isDefault ? [defaults] : []), ...sizingTables.map(storageOf)]
  const zones = !isDefault && own.every(({ spec }) => spec.zones) ? own.flatMap(({ spec }) => spec.zones!) : undefined
  return {
    namespace,
    workload,
    id: poolIdOf(namespace, workload, defaults.namespace),
    nodes: Math.max(...requirements.map(({ nodes }) => nodes)),
    size: largest(requirements.map(({ size }) => size)),
    storageClassName: requirements.find(({ storageClassName }) => storageClassName !== undefined)?.storageClassName,
    zones: zones && [...new Set(zones)].sort(),
    // Kubernetes also accepts numbers as quantities, which its client's type does not say.
    resources: own.find(({ spec }) => spec.resources)?.spec.resources as ResourceRequirements | undefined,
    owner: first && storageOf(first).pool === undefined ? first : undefined,
    tables: own,
    isPaused: !isDefault && own.every(({ spec }) => spec.paused),
  }
}

/** Returns the pool with the size and class of the existing claim template, which is immutable. */
export function withClaimsOf(pool: Pool, present: StatefulSet | undefined): Pool {
  const claim = present?.spec.volumeClaimTemplates?.[0]?.spec
  if (!claim) return pool
  const { storageClassName, resources } = claim
  return { ...pool, storageClassName, size: resources?.requests?.storage ?? pool.size }
}

export type Placement = { pool: string; replicas: number; partitions: number; zones?: string[] }

/** How the cluster is to place a table. */
export function placementOf(table: Table, pool: Pool): Placement {
  const { spec, metadata } = table
  const own = pool.owner?.metadata.uid === metadata.uid
  const partitions = spec.partitions ?? (own ? storageOf(table).nodes : 1)
  return { pool: pool.id, replicas: spec.replicas, partitions, ...(spec.zones && { zones: [...spec.zones].sort() }) }
}

/** Compares placements without the partition count, which matters only at creation. */
export function isPlaced(record: Placement | undefined, desired: Placement): boolean {
  return record !== undefined && isDeepStrictEqual({ ...record, partitions: 0 }, { ...desired, partitions: 0 })
}
