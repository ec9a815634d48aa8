/** Answers the calls of `tavola recover` about this process's replicas. */

import type { LogStore, Position } from '../../../ports/log/log.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import type { ReplicaRecovery } from '../../state/installation/recovery-calls.ts'
import { partitionKey } from '../../state/records.ts'
import type { HostedPartition } from '../hosting/hosted-partition.ts'
import type { PartitionStores } from '../stores/partition-stores.ts'

export function replicaRecovery(
  find: (partition: string) => HostedPartition | undefined,
  logs: LogStore,
  stores: PartitionStores,
  metadata: Pick<Metadata, 'get'>,
): ReplicaRecovery {
  const openReplica = (partition: string) => {
    const { replica, isStopped } = find(partition) ?? {}
    return isStopped || replica?.closed ? undefined : replica
  }
  const salvagerOf = (partition: string) => {
    const replica = openReplica(partition)
    if (!replica) throw new Error(`the replica of ${partition} is not open`)
    return replica.salvager
  }
  const exists = async (partition: string) => (await metadata.get(partitionKey(partition))) !== undefined
  /** The removal of a partition drops only the logs that are open by then, so a later one would stay forever. */
  const openNewLog = async (partition: string, name: string, base: Position) => {
    if (await exists(partition)) {
      const log = await logs.open(name, base, true)
      if (await exists(partition)) return log
      // A missing record alone deletes no entries (INV-H2).
      if (log.end() === base) await logs.drop(name)
    }
    throw new Error(`the partition ${partition} has been removed`)
  }
  return {
    async inspect(partition, holds) {
      const hosted = find(partition)
      if (!hosted) return { state: 'opening' }
      if (holds) await openReplica(partition)?.log.find()
      if (holds && openReplica(partition) && hosted.lacksLog) await hosted.hold()
      const replica = openReplica(partition)
      const { isStopped, lacksLog, log } = hosted
      if (replica) {
        const isDetached = (replica.log.isDetached || log.isRefused) && !log.hasAdvanced
        return { state: 'open', lacksLog, isDetached, hasRolledBack: log.hasRolledBack, ...replica.salvager.facts }
      }
      if (isStopped) return { state: 'stopped' }
      if (hosted.isUnborn) return { state: 'empty', isNew: true }
      return lacksLog ? { state: 'empty', isNew: !(await stores.isMissing(partition)) } : { state: 'opening' }
    },

    async renew(partition, { name, base, repair }) {
      const replica = openReplica(partition)
      const salvager = replica || base > 0 || repair ? salvagerOf(partition) : undefined
      // The entries up to `base` will be in no log.
      if (replica && replica.checkpoints.durable < base) await replica.checkpoint()
      const log = await openNewLog(partition, name, base)
      return salvager?.refill(log, repair) ?? true
    },

    async recentWrites(partition) {
      const leader = openReplica(partition)?.leader
      await leader?.transactions.doubt()
      return { ...(await salvagerOf(partition).recentWrites()), isLeading: leader?.leads === true }
    },
    committed: async (partition, transactions) => salvagerOf(partition).committed(transactions),
  }
}
