/** The settings of automatic scaling in a Table and in the operator's `--scaling` option. */
import type { TableSpec } from './specs.ts'

/** One scalable target of the Application Auto Scaling API, with its policy and scheduled actions. */
export type CapacityScaling = NonNullable<TableSpec['autoScaling']>[number]
export type CapacitySchedule = NonNullable<CapacityScaling['scheduledActions']>[number]

/** The average load that a pod should have. Requests count only if they have a target. */
export type LoadTargets = { targetCores?: number; targetRequests?: number }

export type StorageScaling = NonNullable<NonNullable<TableSpec['storage']>['autoScaling']>

export type ServerScaling = LoadTargets & { deployment?: string; minPods?: number; maxPods?: number }

export type ClusterScaling = {
  dryRun: boolean
  /** The load must call for more pods, or for fewer, during all of this time. */
  scaleUpSeconds: number
  scaleDownSeconds: number
  /** These settings apply to the default pool. */
  storage: StorageScaling
  servers: ServerScaling
}
