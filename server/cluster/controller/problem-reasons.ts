/** The problems of global tables. In these released names, "Replica" is the table of one region. */
export const REPLICATION_REASONS = [
  'ReplicationFailing',
  'ReplicationLate',
  'RegionClockOffset',
  'ReplicaSettingsRefused',
  'ReplicaCreationFailed',
  'ReplicaRemoved',
  'ReplicaIncomplete',
  'RegionOutdated',
] as const

/** The names of all problems that the cluster status reports. Alerts depend on them, so they never change. */
export const PROBLEM_REASONS = [
  'NoController',
  'NodeDown',
  'NodeUnresponsive',
  'NodeDraining',
  'HomeZoneEmpty',
  'LogUnreachable',
  'LogLost',
  'DiskAlmostFull',
  'DiskFull',
  'NatsAlmostFull',
  'NatsFull',
  'LogHeld',
  'ArchiveGap',
  'MixedFormats',
  'ConversionInProgress',
  'ConversionFailed',
  'PartitionWithoutLeader',
  'ReplicasDiffer',
  'ReplicasMissing',
  'ReplicaOpening',
  'ReplicaBehind',
  'ReplicaStopped',
  'PublishingLate',
  'ScalingAtLimit',
  'SplitBlocked',
  'AuthenticationNotRequired',
  'PublicPolicy',
  'BackupStoreUnavailable',
  'BackupFailed',
  'FinalBackupMissing',
  'ArchiveLate',
  'EtcdAlmostFull',
  'EtcdFull',
  'MetadataLost',
  'EtcdMemberDown',
  'EtcdUnavailable',
  'NatsServerDown',
  'NatsUnavailable',
  'ProcessStarved',
  'LogSyncSlow',
  'FileSyncSlow',
  'RecoveryPending',
  'EncryptionKeyInaccessible',
  'EncryptionKeyFailed',
  'EncryptionInProgress',
  'EncryptionWaiting',
  ...REPLICATION_REASONS,
  'RegionRepaired',
  'ReplicaChangeUndone',
] as const

export type ProblemReason = (typeof PROBLEM_REASONS)[number]

export type Problem = {
  /** `down` means that requests fail, `risk` that fault tolerance is reduced, and `note` is informational. */
  level: 'down' | 'risk' | 'note'
  what: string
  /** The action that the cluster is taking or that an administrator should take. */
  doing: string
  /** A stable name, such as `NodeDown`. */
  reason: ProblemReason
  /** The affected table, if the problem concerns only one. */
  table?: string
  /** The ID of the affected partition, if the problem concerns only one. */
  partition?: string
  /** The affected storage nodes, if the problem is limited to some processes. It is empty for an API server. */
  nodes?: string[]
  /** The reason of the problem from which this one follows. That problem's action applies instead of `doing`. */
  causedBy?: ProblemReason
}
