/** The records of cluster scaling. Servers and storage nodes write their load, and the operator writes its plans. */

export type LoadRequest = { intervalMs: number }

/** The average load of all processes of one pod during the last interval. The key is bound to the pod's lease. */
export type LoadRecord = {
  /** The name of the storage node. API servers have none. */
  node?: string
  cores: number
  /** API requests per second for a server, and calls per second for a storage node. */
  requests: number
  disk?: { size: number; free: number }
}

/** What the operator has decided for a storage pool or for the API servers. */
export type ScalingPlan = {
  /** `servers`, or `pool` followed by the pool's name. */
  name: string
  pods: number
  minPods: number
  maxPods: number
  /** The size to which the operator has decided to expand the volumes. */
  volumeBytes?: number
  dryRun: boolean
  /** CPU and requests are averages per pod. The disk is that of the fullest pod. */
  signals: { cores: Signal; requests: Signal; diskPercent?: Signal }
  nextStep: string
  /** The load needs more than the bounds allow. */
  isAtLimit: boolean
  /** The time of the evaluation, in ISO 8601. */
  at: string
}

export type Signal = { value: number; target?: number }
