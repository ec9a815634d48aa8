/** What is declared about a reason. The status, the errors of clients, the operator and the alerts follow from it. */
export type Reason<Name extends string = string> = {
  /** The class of problems, for which a Table resource has a condition. */
  concerns?: 'cluster' | 'backups' | 'replication'
  /** In an `outage` no write succeeds, even while all partitions have a leader. A `delay` may make requests time out. */
  effect?: 'outage' | 'delay'
  /** The threshold, if the summary does not give it. It completes "The status reports it when". */
  reportedWhen?: string
  cause?: {
    /** A problem is attributed to the cause of the lowest rank that can explain it. */
    rank: number
    explains: readonly Name[]
    /** What a client is told. It names no table or machine, because those may belong to other accounts. */
    told?: string
  }
  /** By default, the alert is called `Tavola` and the reason, and fires while the status has the problem. */
  alert: { name?: string; severity: 'critical' | 'warning'; for?: string; expr?: string }
  summary: string
  action: string
}

/** The consequences of losing replicas, logs and leases. */
export const OF_REPLICAS = ['PartitionWithoutLeader', 'ReplicaOpening', 'ReplicaBehind'] as const
export const OF_LOGS = [...OF_REPLICAS, 'LogUnreachable', 'LogSyncSlow', 'PublishingLate'] as const
export const OF_LEASES = [...OF_REPLICAS, 'NoController', 'NodeDown', 'NodeUnresponsive'] as const
