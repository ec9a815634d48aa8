# Prometheus alerts. `npm run docs` generates the second part of this file, and docs/reference/alerts.md from all of it.
# The annotation `problem` is the reason under which `tavola status` reports the same fault.
groups:
  - name: tavola
    rules:
      - alert: TavolaDown
        expr: up{job="tavola"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} does not answer.'
          action: >-
            Read the last log lines of the process to see why it stopped or hangs. Restart it with the same data folder;
            acknowledged writes are safe.

      - alert: TavolaSystemErrors
        expr: sum by (instance, operation, account, table) (increase(tavola_system_errors_total[5m])) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.operation }} on {{ $labels.table }} fails with 5xx.'
          action: >-
            Search the log for the request ID that the client received. The line contains the cause and the trace ID.
            Errors of the partition log point to the disk or NATS; a stack trace points to a bug.

      - alert: TavolaPartitionNotLed
        expr: tavola_partitions_unled > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'Partitions on {{ $labels.instance }} have no leader, so their items are unavailable.'
          action: >-
            Run `tavola status` and check that etcd and NATS are reachable. The node's log names any damaged file or
            log. If no intact replica remains, restore the table from a backup.

      - alert: TavolaReplicasDiffer
        expr: increase(tavola_scrub_differences_total[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has found replicas with different contents.'
          action: >-
            A replica that differs from the majority is rebuilt automatically; `tavola status` reports if manual action
            is needed. Check the disk of its node. If several nodes are affected, keep the `.stopped` files and report a
            bug.

      - alert: TavolaDiskAlmostFull
        expr: tavola_disk_free_bytes / tavola_disk_size_bytes < 0.1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'Less than a tenth of the disk of {{ $labels.instance }} is free.'
          action: >-
            Enlarge the disk or free some space. A full disk makes writes fail. Reads continue, and writes resume when
            there is space.

      - alert: TavolaLogNotTrimmed
        expr: tavola_log_untrimmed_bytes > 512 * 1024 * 1024
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'The log of {{ $labels.instance }} grows and is not trimmed.'
          action: >-
            Entries are kept until they are checkpointed, applied to all global indexes and archived. Check
            TavolaCheckpointsFail, TavolaIndexFeedLag and TavolaArchiveLate. A long log can slow down a restart.

      - alert: TavolaCheckpointsFail
        expr: increase(tavola_checkpoint_failures_total[15m]) > 3
        labels:
          severity: warning
        annotations:
          summary: 'Checkpoints fail on {{ $labels.instance }}.'
          action: >-
            Look for a full disk or I/O errors in the node's log. No data is lost, but the partition log grows until a
            checkpoint succeeds.

      - alert: TavolaWritesWait
        expr: tavola_waiting_write_bytes > 32 * 1024 * 1024
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'Writes reach {{ $labels.instance }} faster than its log stores them.'
          action: >-
            Writes are throttled when 64 MiB wait for one partition. Check TavolaLogSyncSlow. If the disk is fast,
            spread the load over more partitions.

      - alert: TavolaVectorMemoryAlmostFull
        expr: tavola_vector_memory_used_ratio > 0.8
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'Vector indexes use more than 80% of their memory on {{ $labels.instance }}.'
          action: >-
            Raise `--vector-memory-mb` or the memory of the process, or add storage nodes. At 100%, a replica of a
            vector index stops serving searches. Writes continue.

      - alert: TavolaVectorIndexUnavailable
        expr: tavola_vector_partitions_unavailable > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'A replica of a vector index on {{ $labels.instance }} cannot be searched.'
          action: >-
            The log of the process names the index and the cause. Usually its vectors do not fit: raise
            `--vector-memory-mb`, add storage nodes, or delete vectors. Searches fail if no other replica has room.

      - alert: TavolaVectorSearchesCutShort
        expr: increase(tavola_vector_searches_cut_short_total[15m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Vector searches on {{ $labels.instance }} reach their time limit.'
          action: >-
            Check the node's CPU and disk. If they are not busy, very many vectors are equally near: remove
            placeholders and duplicates from the index, or narrow the searches with a filter.

      - alert: TavolaThrottling
        expr: >-
          sum by (account, table, cause) (rate(tavola_throttle_causes_total{
          cause!~"provisioned|key-range|on-demand-growth|on-demand-maximum|account-quota|simulated"}[5m])) > 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Requests to {{ $labels.table }} are throttled because of overload ({{ $labels.cause }}).'
          action: >-
            The table is within its own limits, but a server, partition or index cannot keep up. Look for a hot key with
            `tavola top`, and add API servers or storage nodes.

      - alert: TavolaIndexFeedLag
        expr: tavola_index_feed_lag_entries > 1000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Index {{ $labels.global_secondary_index }} of {{ $labels.table }} lags behind its table.'
          action: >-
            Index queries return old data, and writes to the table will eventually be throttled. Check
            TavolaPartitionNotLed, and whether one partition key of the index receives most writes.

      - alert: TavolaLatencyHigh
        expr: >-
          histogram_quantile(0.99, sum by (instance, operation, le) (rate(
          tavola_successful_request_latency_seconds_bucket{operation=~"GetItem|PutItem|UpdateItem|DeleteItem"}[5m]))) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The 99th percentile of {{ $labels.operation }} on {{ $labels.instance }} exceeds 100 ms.'
          action: >-
            Check TavolaLogSyncSlow for writes and TavolaEventLoopLag for all requests. If both are normal, inspect the
            traces of slow requests.

      - alert: TavolaEventLoopLag
        expr: nodejs_eventloop_lag_p99_seconds{job="tavola"} > 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The process of {{ $labels.instance }} is too busy to take requests promptly.'
          action: >-
            If the process uses a full core, add servers or storage nodes. Otherwise look for large filtered scans and
            long garbage collections.

      - alert: TavolaFileDescriptors
        expr: process_open_fds{job="tavola"} / process_max_fds{job="tavola"} > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} uses more than 80% of its file descriptors.'
          action: >-
            If `tavola_connections` is high, make clients reuse connections. If the node has many partitions, raise
            `ulimit -n` and restart it.

      - alert: TavolaTriggerGivesUp
        expr: sum by (account, table, function) (increase(tavola_trigger_dead_letters_total[15m])) > 0
        labels:
          severity: warning
        annotations:
          summary: 'A trigger of {{ $labels.table }} discards records that {{ $labels.function }} fails to process.'
          action: >-
            Fix the function. The failure destination and the server's log identify each discarded batch. Read its
            records with GetRecords within a day.

      - alert: TavolaEtcdReserveReached
        expr: max(tavola_problems{reason="EtcdFull"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'etcd uses over 90% of its quota, so requests that add to it are refused.'
          action: >-
            Delete tables or backups, or raise `--quota-backend-bytes`.

      - alert: TavolaResourceStalled
        expr: max by (kind, resource_namespace, name, reason) (tavola_operator_resource_problem{condition="Stalled"})
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.kind }} {{ $labels.resource_namespace }}/{{ $labels.name }} is stalled.'
          action: >-
            Run `kubectl describe` on the resource. Its Stalled condition has the cause, and docs/reference/resources.md the
            remedy. A stalled RestoreRehearsal means that the backup may not be restorable.

      - alert: TavolaResourceBackupsFailing
        expr: >-
            max by (kind, resource_namespace, name, reason) (tavola_operator_resource_problem{condition=~"Backups.*"})
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.kind }} {{ $labels.resource_namespace }}/{{ $labels.name }} misses backups.'
          action: >-
            Run `kubectl describe` on the resource and on its newest Backup. Check TavolaBackupStoreDown, and create a
            backup when the cause is fixed.

      - alert: TavolaNoOperator
        expr: max(tavola_operator_elected) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'No operator is elected, so changes to resources and revocations of keys wait.'
          action: >-
            Read the operator's log, and check its access to the Kubernetes API and to its Lease. Tables keep serving.

      # The following alerts are generated from server/cluster/state/problems/.
      - alert: TavolaNoController
        expr: absent(tavola_controller)
        for: 5m
        labels:
          severity: critical
        annotations:
          problem: NoController
          summary: No API server is the controller, so tables are not created and replicas are not repaired.
          action: Check that an API server runs and reaches etcd, and that Prometheus can scrape it. Alerts on
            `tavola_problems` cannot fire meanwhile.
      - alert: TavolaNodeDown
        expr: max(tavola_problems{reason="NodeDown"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          problem: NodeDown
          summary: A storage node is down.
          action: Run `tavola status` for its name, then check its pod, machine and volume. After `--repair-after-seconds`,
            its replicas are rebuilt elsewhere if the pool has a spare node.
      - alert: TavolaNodeUnresponsive
        expr: max(tavola_problems{reason="NodeUnresponsive"}) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          problem: NodeUnresponsive
          summary: A storage node renews its lease but does not answer.
          action: Check the network policies and certificates between the API servers and that node. Restart the node if it
            hangs. Tavola moves its leaderships to other nodes meanwhile.
      - alert: TavolaLinkDown
        expr: max(tavola_problems{reason="LinkDown"}) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          problem: LinkDown
          summary: An API server cannot call a storage node that other servers can call.
          action: Run `tavola status` for their names, then check the routes, network policies and certificates between
            them. Tavola moves the leaderships to nodes that all servers can call, which get more load meanwhile.
      - alert: TavolaNodeRecovering
        expr: max(tavola_problems{reason="NodeRecovering"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          problem: NodeRecovering
          summary: A storage node is impaired again and again, so its leaderships do not return.
          action: Run `tavola status` for its name and its last symptom. Check its machine, volume and network, or replace
            it with `tavola drain NODE`.
      - alert: TavolaNodeDraining
        expr: max(tavola_problems{reason="NodeDraining"}) > 0
        for: 6h
        labels:
          severity: warning
        annotations:
          problem: NodeDraining
          summary: A storage node has been draining for hours.
          action: Run `tavola status` to see the progress. Raise `--copy-rate` if it is set. If no node can take the
            replicas, add one or run `tavola undrain NODE`.
      - alert: TavolaHomeZoneEmpty
        expr: max(tavola_problems{reason="HomeZoneEmpty"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          problem: HomeZoneEmpty
          summary: No storage node runs in the home zone, so writes from there are slower.
          action: Start the storage nodes of that zone. If its name is wrong, or the site is gone for good, set `sites.home`
            or `--home-zone` to one of the zones that `tavola status` lists.
      - alert: TavolaProcessStarved
        expr: max(tavola_problems{reason="ProcessStarved"}) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          problem: ProcessStarved
          summary: A process lacks CPU, so requests are slow and leases expire.
          action: Run `tavola status` to see which process is late, and by how much. Raise its CPU request or limit, move
            competing work off its machine, or add servers or storage nodes.
      - alert: TavolaClockOffset
        expr: max(tavola_problems{reason="ClockOffset"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          problem: ClockOffset
          summary: The clock of a storage node or an API server is wrong.
          action: Run `tavola status` to see which clock it is, and by how much. Check the time synchronization of its
            machine. Tavola uses the time of the majority meanwhile, but TLS and the calls to an object store do not.
      - alert: TavolaLogUnreachable
        expr: max(tavola_problems{reason="LogUnreachable"}) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          problem: LogUnreachable
          summary: A storage node cannot reach its partition logs.
          action: Check that a majority of the NATS servers, or of the etcd members that store the logs, is healthy. Then
            check the network and the certificates of the node that `tavola status` names.
      - alert: TavolaLogSyncSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(tavola_log_sync_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          problem: LogSyncSlow
          summary: Writes of {{ $labels.instance }} wait more than 100 ms for the log.
          action: Every write waits for this sync. Check the disks that hold the log for competing load, an exhausted IOPS
            quota and hardware errors. In a cluster, these are the disks of NATS; also check its CPU and network.
      - alert: TavolaFileSyncSlow
        expr: max(tavola_problems{reason="FileSyncSlow"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          problem: FileSyncSlow
          summary: The disk of a storage node is slow, so its reads wait and its logs are trimmed late.
          action: Run `tavola status` to see which node it is. Check its volume for competing load, an exhausted IOPS quota
            and hardware errors.
      - alert: TavolaNoRoomToSplit
        expr: max(tavola_problems{reason="DiskAlmostFull"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          problem: DiskAlmostFull
          summary: A storage node has too little space for a split, a restore or an import.
          action: Enlarge its volume, or add nodes to its pool. `tavola status` names the node and the space that it needs.
      - alert: TavolaDiskFull
        expr: max(tavola_problems{reason="DiskFull"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          problem: DiskFull
          summary: A storage disk has only its reserve left, or refuses writes.
          action: Run `tavola status` to see which. Delete items or tables, or enlarge the disk. Writes resume by themselves.
      - alert: TavolaMixedFormats
        expr: max(tavola_problems{reason="MixedFormats"}) > 0
        for: 6h
        labels:
          severity: warning
        annotations:
          problem: MixedFormats
          summary: API servers and storage nodes have been running different versions for hours.
          action: Upgrade the processes that `tavola status` lists. On Kubernetes, look for a storage pod that is not ready
            and blocks the rollout. Features that need the new version wait.
      - alert: TavolaOutdatedProcesses
        expr: max(tavola_problems{reason="OutdatedProcesses"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          problem: OutdatedProcesses
          summary: A process runs a version that is too old for this cluster.
          action: Stop the processes that `tavola status` lists, and start them with the version of the others. Those that
            have missed an upgrade are not ready. While a version before the last release runs, no split, merge or job
            begins.
      - alert: TavolaScalingAtLimit
        expr: max(tavola_problems{reason="ScalingAtLimit"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          problem: ScalingAtLimit
          summary: Automatic scaling has reached its upper bound.
          action: Run `tavola status` to see which bound. Raise the maximum number of pods or the maximum volume size, or
            reduce the load.
      - alert: TavolaPartitionWithoutLeader
        expr: max(tavola_problems{reason="PartitionWithoutLeader"}) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          problem: PartitionWithoutLeader
          summary: A partition has no leader, so its items are unavailable.
          action: Run `tavola status` to see which nodes hold its replicas, and start one of them. If they run, check their
            connections to etcd and NATS. If two zones are gone for good, `tavola recover` lets the third continue.
      - alert: TavolaReplicasUndecided
        expr: max(tavola_problems{reason="ReplicasDiffer"}) > 0
        for: 15m
        labels:
          severity: critical
        annotations:
          problem: ReplicasDiffer
          summary: Replicas differ, and no majority shows which one is wrong.
          action: Bring all nodes of the partition back, so that the wrong replica can be rebuilt. With only two replicas,
            follow "Recover" in docs/operate/kubernetes.md.
      - alert: TavolaReplicasMissing
        expr: max(tavola_problems{reason="ReplicasMissing"}) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          problem: ReplicasMissing
          summary: A partition has fewer replicas than its table asks for.
          action: Run `tavola status`. Unless replicas are being created, add a node to the pool or lower the number of
            replicas.
      - alert: TavolaZonesShared
        expr: max(tavola_problems{reason="ZonesShared"}) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          problem: ZonesShared
          summary: Replicas of a partition share a zone, so the loss of that zone would take several or all of them.
          action: Run `tavola status` to see which zone lacks a storage node, and follow "Replicas share a zone" in
            docs/operate/troubleshooting.md.
      - alert: TavolaReplicaOpening
        expr: max(tavola_problems{reason="ReplicaOpening"}) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          problem: ReplicaOpening
          summary: A replica takes long to open.
          action: Run `tavola status` to see what it waits for. Copying a large store can take hours; otherwise read the
            node's log.
      - alert: TavolaReplicaBehind
        expr: max(tavola_problems{reason="ReplicaBehind"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          problem: ReplicaBehind
          summary: A replica stays far behind its leader.
          action: Check the CPU and disk of the node that `tavola status` names. Give it more resources, or drain it. A
            failover to this replica would be slow.
      - alert: TavolaPartitionStopped
        expr: tavola_partitions_stopped > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          problem: ReplicaStopped
          summary: Replicas have stopped on {{ $labels.instance }}.
          action: Run `tavola status`, which says whether the replica is being rebuilt. If not, and other replicas are
            healthy, move away the store that the node's log names and restart the node. If none is healthy, the log has
            lost entries; do not remove anything.
      - alert: TavolaLogLost
        expr: max(tavola_problems{reason="LogLost"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          problem: LogLost
          summary: The logs of partitions are gone, outdated or diverged, so their tables take no writes.
          action: Do not kill the storage nodes or delete their volumes, because they hold the only copies. Run `tavola
            recover`. The steps are in docs/operate/disaster-recovery.md.
      - alert: TavolaLogHeld
        expr: max(tavola_problems{reason="LogHeld"}) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          problem: LogHeld
          summary: The log of a table is at its size limit, so its puts and updates are refused.
          action: Run `tavola status` to see which replica, index or backup the log waits for, and repair that.
      - alert: TavolaChangesNotPublished
        expr: max by (account, table) (tavola_publish_lag_seconds) > 300
        for: 5m
        labels:
          severity: warning
        annotations:
          problem: PublishingLate
          summary: Changes of {{ $labels.table }} have been waiting for NATS for minutes.
          action: Check that NATS is up, has JetStream enabled and has space. Unpublished changes use disk space in their
            partitions and are kept for `--changes-limit-hours`.
      - alert: TavolaChangesMissed
        expr: max(tavola_problems{reason="ChangesMissed"}) > 0
        labels:
          severity: warning
        annotations:
          problem: ChangesMissed
          summary: Changes were removed from NATS before a consumer had read them, so its pulls are refused.
          action: Run `tavola status` to see the table and the consumer. Its team must delete it, create it again, and read
            the table to catch up. To give consumers more time, raise `--changes-retention-hours`,
            `--changes-retention-mb` or `--quota-changes`.
      - alert: TavolaPartitionSealed
        expr: max(tavola_problems{reason="PartitionSealed"}) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          problem: PartitionSealed
          summary: A split or merge cannot finish, so some items are unavailable.
          action: Run `tavola status` to see which partition it waits for. Bring back the partitions that have no leader.
      - alert: TavolaOperationStalled
        expr: max(tavola_problems{reason="OperationStalled"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          problem: OperationStalled
          summary: A table change, move, key rotation or job makes no progress.
          action: Run `tavola status` to see the operation and its cause. It continues when the cause has ended.
      - alert: TavolaSplitBlocked
        expr: max(tavola_problems{reason="SplitBlocked"}) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          problem: SplitBlocked
          summary: A partition is too large or too busy, and cannot be split.
          action: Run `tavola status` to see the table and the reason. Usually no other node has room, or one partition key
            has most of the items or requests.
      - alert: TavolaMetadataLost
        expr: max(tavola_metadata_lost) == 1
        labels:
          severity: critical
        annotations:
          problem: MetadataLost
          summary: etcd is empty, outdated, or belongs to another installation.
          action: The affected processes change nothing, and the storage volumes are intact. Do not delete them. Check the
            etcd URLs and the prefix, or run `tavola recover`, which restores etcd from the copies on the storage nodes.
            The steps are in docs/operate/disaster-recovery.md.
      - alert: TavolaEtcdUnavailable
        expr: max(tavola_etcd_available) == 0 or max(tavola_problems{reason="EtcdUnavailable"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          problem: EtcdUnavailable
          summary: etcd has no majority or no leader, so writes fail.
          action: Run `tavola status` to see which members are missing. Start them with their volumes, or repair their
            network. Service returns by itself. If most are gone for good, follow docs/operate/disaster-recovery.md.
      - alert: TavolaEtcdMemberDown
        expr: max(tavola_problems{reason="EtcdMemberDown"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          problem: EtcdMemberDown
          summary: A member of etcd is down or cut off.
          action: Run `tavola status` for its name, then check its pod, machine, volume and network. Do not restart another
            member until it is back, because writes stop without a majority. If its volume is lost, run `kubectl tavola
            replace-etcd POD`.
      - alert: TavolaEtcdAlmostFull
        expr: max by (store) (tavola_etcd_size_bytes / tavola_etcd_quota_bytes) > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          problem: EtcdAlmostFull
          summary: The {{ $labels.store }} etcd uses more than 80% of its quota.
          action: etcd refuses writes at 100%. Run `etcdctl compact REVISION` with the revision from `etcdctl endpoint
            status -w json`, then `etcdctl defrag --cluster`. Enable auto-compaction, or raise `--quota-backend-bytes`.
      - alert: TavolaEtcdFull
        expr: max by (store) (tavola_etcd_full) == 1
        labels:
          severity: critical
        annotations:
          problem: EtcdFull
          summary: The {{ $labels.store }} etcd is full and refuses writes.
          action: Free space as described for TavolaEtcdAlmostFull, then run `etcdctl alarm disarm`. The NOSPACE alarm does
            not clear by itself.
      - alert: TavolaNatsUnavailable
        expr: max(tavola_problems{reason="NatsUnavailable"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          problem: NatsUnavailable
          summary: NATS has no majority or no leader, so writes fail.
          action: Run `tavola status` to see which servers are missing. Start them with their volumes, or repair their
            network. Service returns by itself. If most are gone for good, follow docs/operate/disaster-recovery.md.
      - alert: TavolaNatsServerDown
        expr: max(tavola_problems{reason="NatsServerDown"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          problem: NatsServerDown
          summary: A NATS server is down or cut off.
          action: Run `tavola status` for its name, then check its pod, machine, volume and network. Do not restart another
            server until it is back, because writes stop without a majority.
      - alert: TavolaNatsServerSlow
        expr: max(tavola_problems{reason="NatsServerSlow"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          problem: NatsServerSlow
          summary: A NATS server is much slower than the others, so Tavola moves the leaders of the logs away from it.
          action: Run `tavola status` for its name. Check its disk for competing load, IOPS limits and hardware errors, then
            its CPU and network. Do not restart another server meanwhile, because writes would then wait for this one.
      - alert: TavolaNatsServersSeparated
        expr: max(tavola_problems{reason="NatsServersSeparated"}) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          problem: NatsServersSeparated
          summary: Some NATS servers cannot reach each other, so the others lead the logs.
          action: Run `tavola status` for their names, then check the routes and network policies between them. Do not
            restart the server that reaches both, because writes would stop without it.
      - alert: TavolaNatsSplit
        expr: max(tavola_problems{reason="NatsSplit"}) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          problem: NatsSplit
          summary: The NATS servers disagree about the members of their cluster.
          action: Run `tavola status` for their names. If servers were just added or emptied, start all others and check
            their routes. Otherwise keep the storage nodes running, and follow docs/reference/nats.md.
      - alert: TavolaNatsBusy
        expr: max(tavola_problems{reason="NatsBusy"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          problem: NatsBusy
          summary: NATS limits the rate of writes.
          action: Run `tavola status` to see which servers are slow, and check their disks, CPU and network. Raise
            `nats.serversPerZone` if all are busy. The steps are in docs/reference/nats.md.
      - alert: TavolaNatsAlmostFull
        expr: max(tavola_problems{reason="NatsAlmostFull"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          problem: NatsAlmostFull
          summary: A NATS server uses over 80% of its space.
          action: Delete other streams, lower `--changes-retention-mb`, or enlarge the volumes of NATS and raise
            `max_file_store` and `--nats-store-mb`.
      - alert: TavolaNatsFull
        expr: max(tavola_problems{reason="NatsFull"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          problem: NatsFull
          summary: NATS has only its reserve left, so puts and updates are refused.
          action: Free space as described for TavolaNatsAlmostFull. Writes resume by themselves.
      - alert: TavolaBackupStoreDown
        expr: tavola_backup_store_up == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          problem: BackupStoreUnavailable
          summary: The backup store is unavailable, empty or an older copy.
          action: Run `tavola status` to see the error. Check the bucket or volume, endpoint, region and credentials. No
            backup can finish until the store is back.
      - alert: TavolaBackupFailed
        expr: tavola_backups_failed > 0
        labels:
          severity: warning
        annotations:
          problem: BackupFailed
          summary: A backup or restore failed in the last 24 hours.
          action: Run `tavola status` to see the table and the cause. Fix the cause and repeat the job.
      - alert: TavolaFinalBackupMissing
        expr: max(tavola_problems{reason="FinalBackupMissing"}) > 0
        labels:
          severity: warning
        annotations:
          problem: FinalBackupMissing
          summary: A table with point-in-time recovery was deleted without a final backup.
          action: Run `tavola status` for the table, the cause, and the time up to which its archive is kept instead. Tell
            the table's owner, and repair the backup store.
      - alert: TavolaArchiveLate
        expr: max by (account, table) (tavola_archive_lag_seconds) > 300
        for: 5m
        labels:
          severity: warning
        annotations:
          problem: ArchiveLate
          summary: Point-in-time recovery of {{ $labels.table }} is more than five minutes behind.
          action: Recent writes cannot be restored yet. Check TavolaBackupStoreDown and the controller's log. After six
            hours, the recovery period gets a gap.
      - alert: TavolaArchiveGap
        expr: max(tavola_problems{reason="ArchiveGap"}) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          problem: ArchiveGap
          summary: A table cannot be restored to some points in time.
          action: Run `tavola status` to see the period. Make sure that the backup store is available.
      - alert: TavolaRecoveryPending
        expr: max(tavola_problems{reason="RecoveryPending"}) > 0
        labels:
          severity: warning
        annotations:
          problem: RecoveryPending
          summary: The backup store holds the tables of a lost installation.
          action: Run `tavola recover` to restore them, or `tavola recover --start-empty --yes` to do without them. Until
            then, no table can be created under their names. The steps are in docs/operate/disaster-recovery.md.
      - alert: TavolaAuthenticationNotRequired
        expr: max(tavola_problems{reason="AuthenticationNotRequired"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          problem: AuthenticationNotRequired
          summary: Anyone who reaches the API can read and change data.
          action: Give the clients keys and require them, as docs/operate/security.md describes. Silence this alert if the
            installation is open on purpose.
      - alert: TavolaPublicPolicy
        expr: max(tavola_problems{reason="PublicPolicy"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          problem: PublicPolicy
          summary: The resource policy of a table or stream may admit any account.
          action: Run `tavola status` to see which one. Replace the policy with one that names its principals, or delete it.
      - alert: TavolaPartitionKeysReadable
        expr: max(tavola_problems{reason="PartitionKeysReadable"}) > 0
        for: 24h
        labels:
          severity: warning
        annotations:
          problem: PartitionKeysReadable
          summary: An encrypted table shows its partition keys to anyone who has its files.
          action: Run `tavola status --partitions` to see which ones, and copy them as docs/operate/encryption.md describes.
            Silence this alert if their keys are not sensitive.
      - alert: TavolaEncryptionKeyInaccessible
        expr: max(tavola_problems{reason="EncryptionKeyInaccessible"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          problem: EncryptionKeyInaccessible
          summary: An encryption key is inaccessible, so its tables are unavailable.
          action: Run `tavola status` for the key. Restore its Secret or file, or enable it again in Vault or KMS. Never
            replace it with a new key, which cannot read the data. See docs/operate/encryption.md.
      - alert: TavolaEncryptionKeyFailed
        expr: max(tavola_problems{reason="EncryptionKeyFailed"}) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          problem: EncryptionKeyFailed
          summary: The key provider is unreachable or has refused a rotation.
          action: Run `tavola status` for the error, and check the address, credentials and permissions for Vault or KMS.
            Restart no process meanwhile, because it needs the provider to open its data.
      - alert: TavolaEncryptionInProgress
        expr: max(tavola_problems{reason="EncryptionInProgress"}) > 0
        for: 24h
        labels:
          severity: warning
        annotations:
          problem: EncryptionInProgress
          summary: Data has been waiting for encryption with the current key for a day.
          action: Run `tavola status` to see the progress. Check that all storage nodes are up and have free space, and that
            no archive is late, or raise `--encryption-rate`. Keep the old keys until it has finished.
      - alert: TavolaEncryptionWaiting
        expr: max(tavola_problems{reason="EncryptionWaiting"}) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          problem: EncryptionWaiting
          summary: Encryption waits for storage nodes that have no key, or for the end of an upgrade.
          action: Complete the upgrade, and give all storage nodes the encryption settings of the API servers. On
            Kubernetes, check that every namespace with storage pods has the Secret.
      - alert: TavolaReplicationFailing
        expr: max(tavola_problems{reason="ReplicationFailing"}) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          problem: ReplicationFailing
          summary: A global table receives no writes from another region.
          action: Run `tavola status` for the region and the cause. Local requests are still served. A region that is away
            for 7 days is removed. If it is lost for good, run `tavola remove-replica`; see
            docs/operate/global-tables.md.
      - alert: TavolaReplicationLate
        expr: max(tavola_problems{reason="ReplicationLate"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          problem: ReplicationLate
          summary: The writes of another region arrive more than a minute late.
          action: Watch tavola_replication_backlog, which shrinks after an outage. If it grows, check the network between
            the regions, and the CPU of the controller and the storage nodes. Late writes are lost if their region is.
      - alert: TavolaRegionClockOffset
        expr: max(tavola_problems{reason="RegionClockOffset"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          problem: RegionClockOffset
          summary: The clocks of two regions differ by more than a second.
          action: Run `tavola status` for the offset, and repair the time synchronization of the machines. The regions still
            converge, but the one whose clock is ahead wins conflicts that it should lose.
      - alert: TavolaReplicaSettingsRefused
        expr: max(tavola_problems{reason="ReplicaSettingsRefused"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          problem: ReplicaSettingsRefused
          summary: A region of a global table cannot adopt a setting of the others.
          action: Run `tavola status` for the cause, such as an encryption key that this region lacks. Remove the cause, or
            change the setting back. Items are still replicated.
      - alert: TavolaReplicaCreationFailed
        expr: max(tavola_problems{reason="ReplicaCreationFailed"}) > 0
        labels:
          severity: warning
        annotations:
          problem: ReplicaCreationFailed
          summary: Another region has refused to join a global table.
          action: Run `tavola status` for the cause, such as a quota or a table of the same name. Remove it, and add the
            region again. Otherwise the alert ends after a day.
      - alert: TavolaReplicaRemoved
        expr: max(tavola_problems{reason="ReplicaRemoved"}) > 0
        labels:
          severity: critical
        annotations:
          problem: ReplicaRemoved
          summary: A table was removed from its global table, and is now regional.
          action: Send its clients to another region, because their writes stay here. Save the items that only this region
            has, delete the table, and add the region again; see docs/operate/global-tables.md. The alert ends with the
            table, or after 7 days.
      - alert: TavolaReplicaIncomplete
        expr: max(tavola_problems{reason="ReplicaIncomplete"}) > 0
        labels:
          severity: critical
        annotations:
          problem: ReplicaIncomplete
          summary: A new region lost its last peer while it was being copied, and lacks some items.
          action: Do not send clients to this table. Copy the missing items from another region or a backup, or delete the
            table. The alert ends with the table, or after 7 days.
      - alert: TavolaRegionOutdated
        expr: max(tavola_problems{reason="RegionOutdated"}) > 0
        labels:
          severity: critical
        annotations:
          problem: RegionOutdated
          summary: This region runs from an older copy of a global table, and refuses its reads and writes.
          action: Send its clients to another region. The status says whether the table is repairing itself. If it is not,
            put the latest data back, or remove the region and add it again; see docs/operate/global-tables.md.
      - alert: TavolaRegionRepaired
        expr: max(tavola_problems{reason="RegionRepaired"}) > 0
        labels:
          severity: warning
        annotations:
          problem: RegionRepaired
          summary: This region had lost writes of a global table, and has fetched them from another region.
          action: Find out why the region went back in time, and check its regional tables, which no other region can
            repair. The alert ends after a day.
      - alert: TavolaReplicaChangeUndone
        expr: max(tavola_problems{reason="ReplicaChangeUndone"}) > 0
        labels:
          severity: warning
        annotations:
          problem: ReplicaChangeUndone
          summary: A change of a global table has lost against a later one in another region.
          action: "`tavola status` names the index or the billing mode. The regions agree again. Check that no application
            depends on the undone change. The alert ends eight days after that change."
