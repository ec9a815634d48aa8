/** The problems of partitions, their replicas and their logs. */
import { OF_REPLICAS, type Reason } from './reason.ts'

export const PARTITION_REASONS = {
  PartitionWithoutLeader: {
    alert: { severity: 'critical', for: '2m' },
    summary: 'A partition has no leader, so its items are unavailable.',
    action:
      'Run `tavola status` to see which nodes hold its replicas, and start one of them. If they run, check ' +
      'their connections to etcd and NATS. If two zones are gone for good, `tavola recover` lets the third ' +
      'continue.',
  },
  ReplicasDiffer: {
    alert: { name: 'TavolaReplicasUndecided', severity: 'critical', for: '15m' },
    summary: 'Replicas differ, and no majority shows which one is wrong.',
    action:
      'Bring all nodes of the partition back, so that the wrong replica can be rebuilt. With only two replicas, ' +
      'follow "Recover" in docs/operate/kubernetes.md.',
  },
  ReplicasMissing: {
    alert: { severity: 'warning', for: '30m' },
    summary: 'A partition has fewer replicas than its table asks for.',
    action:
      'Run `tavola status`. Unless replicas are being created, add a node to the pool or lower the number of ' +
      'replicas.',
  },
  ZonesShared: {
    concerns: 'cluster',
    reportedWhen:
      'the storage nodes or the servers of `--nats-monitors` are in at least three zones, and a partition covers ' +
      'fewer than three zones, although it has enough replicas and its table allows more zones',
    alert: { severity: 'warning', for: '30m' },
    summary: 'Replicas of a partition share a zone, so the loss of that zone would take several or all of them.',
    action:
      'Run `tavola status` to see which zone lacks a storage node, and follow "Replicas share a zone" in ' +
      'docs/operate/troubleshooting.md.',
  },
  ReplicaOpening: {
    alert: { severity: 'warning', for: '30m' },
    summary: 'A replica takes long to open.',
    action:
      'Run `tavola status` to see what it waits for. Copying a large store can take hours; otherwise read the ' +
      "node's log.",
  },
  ReplicaBehind: {
    alert: { severity: 'warning', for: '15m' },
    summary: 'A replica stays far behind its leader.',
    action:
      'Check the CPU and disk of the node that `tavola status` names. Give it more resources, or drain it. A ' +
      'failover to this replica would be slow.',
  },
  ReplicaStopped: {
    cause: { rank: 10, explains: ['PartitionWithoutLeader'], told: 'The replicas of a partition have stopped' },
    alert: { name: 'TavolaPartitionStopped', severity: 'critical', for: '1m', expr: 'tavola_partitions_stopped > 0' },
    summary: 'Replicas have stopped on {{ $labels.instance }}.',
    action:
      'Run `tavola status`, which says whether the replica is being rebuilt. If not, and other replicas are ' +
      "healthy, move away the store that the node's log names and restart the node. If none is healthy, the log " +
      'has lost entries; do not remove anything.',
  },
  LogLost: {
    cause: {
      rank: 4,
      explains: [...OF_REPLICAS, 'ReplicaStopped'],
      told: 'The log of a partition is lost and must be recovered',
    },
    alert: { severity: 'critical', for: '1m' },
    summary: 'The logs of partitions are gone, outdated or diverged, so their tables take no writes.',
    action:
      'Do not kill the storage nodes or delete their volumes, because they hold the only copies. Run `tavola ' +
      'recover`. The steps are in docs/operate/disaster-recovery.md.',
  },
  LogHeld: {
    concerns: 'cluster',
    alert: { severity: 'critical', for: '2m' },
    summary: 'The log of a table is at its size limit, so its puts and updates are refused.',
    action: 'Run `tavola status` to see which replica, index or backup the log waits for, and repair that.',
  },
  PublishingLate: {
    alert: {
      name: 'TavolaChangesNotPublished',
      severity: 'warning',
      for: '5m',
      expr: 'max by (account, table) (tavola_publish_lag_seconds) > 300',
    },
    summary: 'Changes of {{ $labels.table }} have been waiting for NATS for minutes.',
    action:
      'Check that NATS is up, has JetStream enabled and has space. Unpublished changes use disk space in their ' +
      'partitions and are kept for `--changes-limit-hours`.',
  },
  ChangesMissed: {
    alert: { severity: 'warning' },
    summary: 'Changes were removed from NATS before a consumer had read them, so its pulls are refused.',
    action:
      'Run `tavola status` to see the table and the consumer. Its team must delete it, create it again, and read the ' +
      'table to catch up. To give consumers more time, raise `--changes-retention-hours`, `--changes-retention-mb` ' +
      'or `--quota-changes`.',
  },
  PartitionSealed: {
    reportedWhen: 'the last phase of a split or merge has lasted about five seconds',
    alert: { severity: 'critical', for: '2m' },
    summary: 'A split or merge cannot finish, so some items are unavailable.',
    action: 'Run `tavola status` to see which partition it waits for. Bring back the partitions that have no leader.',
  },
  OperationStalled: {
    reportedWhen: 'an operation has made no progress for five minutes, or a cleanup for thirty',
    alert: { severity: 'warning', for: '10m' },
    summary: 'A table change, move, key rotation or job makes no progress.',
    action: 'Run `tavola status` to see the operation and its cause. It continues when the cause has ended.',
  },
  SplitBlocked: {
    alert: { severity: 'warning', for: '1h' },
    summary: 'A partition is too large or too busy, and cannot be split.',
    action:
      'Run `tavola status` to see the table and the reason. Usually no other node has room, or one partition ' +
      'key has most of the items or requests.',
  },
} as const satisfies Record<string, Reason>
