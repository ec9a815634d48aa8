/** The dependencies and state that all reconcilers share. */

import type { Clock } from '../../server/base/clock.ts'
import type { Logger } from '../../server/base/logger.ts'
import type { ScalingPlan } from '../../server/cluster/state/reports/scaling-records.ts'
import type { Metadata } from '../../server/ports/metadata/metadata.ts'
import type { Api } from '../dataplane/api.ts'
import type { Mappings } from '../dataplane/mappings.ts'
import type { Records } from '../dataplane/records.ts'
import type { ScalableTargets } from '../dataplane/scalable-targets.ts'
import type { ClusterState } from '../dataplane/state.ts'
import type { KubeClient } from '../kube/client.ts'
import type { Recorder } from '../kube/recorder.ts'
import type { ClusterScaling } from '../resources/scaling.ts'
import type { TableStatus } from '../resources/table.ts'
import type { DefaultPool } from '../specs/pool.ts'
import type { Trend } from '../specs/scaling-policy.ts'
import type { StorageSettings } from '../specs/storage.ts'
import type { Caches } from './caches.ts'
import type { ClockCheck } from './clock-check.ts'

export type { Caches }

/** The installation's rules for namespaces. */
export type Tenancy = {
  /** Whether new namespaces get accounts of their own. */
  isolates?: boolean
  /** These namespaces share the default account regardless. */
  sharedNamespaces?: string[]
  /** The namespaces that may get storage pods besides the operator's own; all if undefined. */
  poolNamespaces?: string[]
  /** The namespaces whose triggers may use signing Secrets; all if undefined. */
  secretNamespaces?: string[]
  /** The watched namespaces; all if undefined. */
  namespaces?: string[]
}

/** The settings with which applications reach the API. */
export type ClientSettings = {
  endpoint: string
  region: string
  /** The URL of the NATS port for teams, if the API servers have one. */
  natsUrl?: string
  readCa(): Promise<string | undefined>
}

export type Context = {
  client: KubeClient
  caches: Caches
  /** While a resource is reconciled, all calls act inside the account of its namespace. */
  api: Api
  metadata: Metadata
  tenancy: Tenancy
  clients: ClientSettings
  records: Records
  /** The accounts by namespace that Kubernetes remembers. An older snapshot of etcd may lack some. */
  rememberedAccounts: ReadonlyMap<string, string>
  /** The UID of kube-system, once it has been read. */
  cluster: { uid?: string }
  mappings: Mappings
  targets: ScalableTargets
  scaling: ClusterScaling
  /** The scaling plans, by name. */
  plans: Map<string, ScalingPlan & { trend?: Trend }>
  /** Returns the cluster state, at most a second old. Errors: ApiError. */
  state(): Promise<ClusterState>
  /** Whether no API server has reported the cluster state for 30 seconds. */
  isSilent(): boolean
  record: Recorder
  clock: Clock
  /** Steps that delete by age or store a due time read the time here. */
  clockCheck: ClockCheck
  logger: Logger
  storage: StorageSettings
  defaults: DefaultPool
  /** What each pool is waiting for, by pool key. */
  pauses: Map<string, Pause>
  /** What is known about newly adopted tables, by name, until the status of their resource contains it. */
  adopted: Map<string, Pick<TableStatus, 'tableId' | 'synced'>>
  /** The monotonic time at which the deletion of a Backup was first seen, by key. */
  deletedBackups: Map<string, { uid: string | undefined; seenAt: number }>
  queueQuotas(): void
  queueIdentity(kind: 'key' | 'role', key: string): void
  /** Queues the pool with this key. */
  queuePool(key: string): void
  /** Queues all Tables of the pool with this key. */
  queueTables(pool: string): void
}

/** The reason why a reconcile step cannot finish yet. */
export type Pause = {
  /** The reason for conditions, in CamelCase. */
  reason: string
  message: string
  /** The requeue delay. A change of a watched object requeues earlier. */
  requeueMs?: number
  /** Whether this is a fault rather than normal progress. */
  isFault?: boolean
}
