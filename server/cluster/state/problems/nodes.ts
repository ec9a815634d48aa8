/** The problems of processes, of their disks, and of the controller. */
import { OF_LEASES, OF_REPLICAS, type Reason } from './reason.ts'

export const NODE_REASONS = {
  NoController: {
    alert: { severity: 'critical', for: '5m', expr: 'absent(tavola_controller)' },
    summary: 'No API server is the controller, so tables are not created and replicas are not repaired.',
    action:
      'Check that an API server runs and reaches etcd, and that Prometheus can scrape it. Alerts on ' +
      '`tavola_problems` cannot fire meanwhile.',
  },
  NodeDown: {
    cause: {
      rank: 13,
      explains: ['PartitionWithoutLeader', 'ReplicasMissing'],
      told: 'A partition has no leader, because a storage node is down',
    },
    alert: { severity: 'warning', for: '5m' },
    summary: 'A storage node is down.',
    action:
      'Run `tavola status` for its name, then check its pod, machine and volume. After ' +
      '`--repair-after-seconds`, its replicas are rebuilt elsewhere if the pool has a spare node.',
  },
  NodeUnresponsive: {
    effect: 'delay',
    alert: { severity: 'warning', for: '2m' },
    summary: 'A storage node renews its lease but does not answer.',
    action:
      'Check the network policies and certificates between the API servers and that node. Restart the node if ' +
      'it hangs. Tavola moves its leaderships to other nodes meanwhile.',
  },
  LinkDown: {
    effect: 'delay',
    reportedWhen: 'some API servers, but not all, have waited over 500 ms for a storage node for about five seconds',
    alert: { severity: 'warning', for: '2m' },
    summary: 'An API server cannot call a storage node that other servers can call.',
    action:
      'Run `tavola status` for their names, then check the routes, network policies and certificates between ' +
      'them. Tavola moves the leaderships to nodes that all servers can call, which get more load meanwhile.',
  },
  NodeRecovering: {
    alert: { severity: 'warning', for: '10m' },
    summary: 'A storage node is impaired again and again, so its leaderships do not return.',
    action:
      'Run `tavola status` for its name and its last symptom. Check its machine, volume and network, or replace ' +
      'it with `tavola drain NODE`.',
  },
  NodeDraining: {
    alert: { severity: 'warning', for: '6h' },
    summary: 'A storage node has been draining for hours.',
    action:
      'Run `tavola status` to see the progress. Raise `--copy-rate` if it is set. If no node can take the ' +
      'replicas, add one or run `tavola undrain NODE`.',
  },
  HomeZoneEmpty: {
    alert: { severity: 'warning', for: '15m' },
    summary: 'No storage node runs in the home zone, so writes from there are slower.',
    action:
      'Start the storage nodes of that zone. If its name is wrong, or the site is gone for good, set ' +
      '`sites.home` or `--home-zone` to one of the zones that `tavola status` lists.',
  },
  ProcessStarved: {
    concerns: 'cluster',
    effect: 'delay',
    reportedWhen:
      "the event loop of a storage process or of an API server's main process was late for 15 of the last 30 " +
      'seconds, or so late that the process lost its lease. It also does so when a storage node gets far less CPU than it needs for five seconds',
    cause: {
      rank: 11,
      explains: [...OF_LEASES, 'LogUnreachable', 'LogSyncSlow', 'FileSyncSlow'],
      told: 'Processes of Tavola lack CPU',
    },
    alert: { severity: 'warning', for: '2m' },
    summary: 'A process lacks CPU, so requests are slow and leases expire.',
    action:
      'Run `tavola status` to see which process is late, and by how much. Raise its CPU request or limit, move ' +
      'competing work off its machine, or add servers or storage nodes.',
  },
  ClockOffset: {
    reportedWhen:
      "the clock of a storage node or an API server differs from the median of the cluster's clocks by more than a " +
      'second, or no clock has a majority',
    alert: { severity: 'warning', for: '5m' },
    summary: 'The clock of a storage node or an API server is wrong.',
    action:
      'Run `tavola status` to see which clock it is, and by how much. Check the time synchronization of its ' +
      'machine. Tavola uses the time of the majority meanwhile, but TLS and the calls to an object store do not.',
  },
  LogUnreachable: {
    concerns: 'cluster',
    effect: 'delay',
    cause: { rank: 12, explains: [...OF_REPLICAS, 'NodeDown'], told: 'Storage nodes cannot reach the log' },
    alert: { severity: 'critical', for: '2m' },
    summary: 'A storage node cannot reach its partition logs.',
    action:
      'Check that a majority of the NATS servers, or of the etcd members that store the logs, is healthy. Then ' +
      'check the network and the certificates of the node that `tavola status` names.',
  },
  LogSyncSlow: {
    concerns: 'cluster',
    effect: 'delay',
    reportedWhen: 'most log appends of a process have taken more than 250 ms for 15 seconds',
    alert: {
      severity: 'warning',
      for: '10m',
      expr: 'histogram_quantile(0.99, sum by (instance, le) (rate(tavola_log_sync_seconds_bucket[5m]))) > 0.1',
    },
    summary: 'Writes of {{ $labels.instance }} wait more than 100 ms for the log.',
    action:
      'Every write waits for this sync. Check the disks that hold the log for competing load, an exhausted IOPS ' +
      'quota and hardware errors. In a cluster, these are the disks of NATS; also check its CPU and network.',
  },
  FileSyncSlow: {
    concerns: 'cluster',
    effect: 'delay',
    reportedWhen:
      'the reads or syncs of a storage node take more than 500 ms; or a sync of a store has taken more than 6 ' +
      'seconds, or a checkpoint more than 30, within the last 90 seconds',
    alert: { severity: 'warning', for: '5m' },
    summary: 'The disk of a storage node is slow, so its reads wait and its logs are trimmed late.',
    action:
      'Run `tavola status` to see which node it is. Check its volume for competing load, an exhausted IOPS ' +
      'quota and hardware errors.',
  },
  DiskAlmostFull: {
    alert: { name: 'TavolaNoRoomToSplit', severity: 'warning', for: '15m' },
    summary: 'A storage node has too little space for a split, a restore or an import.',
    action: 'Enlarge its volume, or add nodes to its pool. `tavola status` names the node and the space that it needs.',
  },
  DiskFull: {
    concerns: 'cluster',
    cause: {
      rank: 7,
      explains: [...OF_REPLICAS, 'DiskAlmostFull'],
      told: 'The storage disks are full or refuse writes',
    },
    alert: { severity: 'critical', for: '1m' },
    summary: 'A storage disk has only its reserve left, or refuses writes.',
    action:
      'Run `tavola status` to see which. Delete items or tables, or enlarge the disk. Writes resume by themselves.',
  },
  MixedFormats: {
    alert: { severity: 'warning', for: '6h' },
    summary: 'API servers and storage nodes have been running different versions for hours.',
    action:
      'Upgrade the processes that `tavola status` lists. On Kubernetes, look for a storage pod that is not ready ' +
      'and blocks the rollout. Features that need the new version wait.',
  },
  OutdatedProcesses: {
    alert: { severity: 'critical', for: '1m' },
    summary: 'A process runs a version that is too old for this cluster.',
    action:
      'Stop the processes that `tavola status` lists, and start them with the version of the others. Those ' +
      'that have missed an upgrade are not ready. While a version before the last release runs, no split, merge or ' +
      'job begins.',
  },
  ScalingAtLimit: {
    alert: { severity: 'warning', for: '15m' },
    summary: 'Automatic scaling has reached its upper bound.',
    action:
      'Run `tavola status` to see which bound. Raise the maximum number of pods or the maximum volume size, or ' +
      'reduce the load.',
  },
} as const satisfies Record<string, Reason>
