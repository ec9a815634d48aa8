/** Answers the calls of `tavola recover` about this process's replicas. */

import type { LogStore } from '../../ports/log/log.ts'
import type { ReplicaRecovery } from '../state/recovery-calls.ts'
import type { HostedPartition } from './hosted-partition.ts'

export function replicaRecovery(
  find: (partition: string) => HostedPartition | undefined,
  logs: LogStore,
): ReplicaRecovery {
  const openReplica = (partition: string) => {
    const { replica, isStopped } = find(partition) ?? {}
    return isStopped || replica?.closed ? undefined : replica
  }
  return {
    async inspect(partition, holds) {
      const hosted = find(partition)
      if (holds) await openReplica(partition)?.findLog()
      if (holds && openReplica(partition)?.lacksLog) await hosted!.hold()
      const replica = openReplica(partition)
      if (replica)
        return { state: 'open', lacksLog: replica.lacksLog, isDetached: replica.isDetached, ...replica.salvage() }
      return { state: hosted?.isStopped ? 'stopped' : hosted?.lacksLog ? 'empty' : 'opening' }
    },

    async renew(partition, { name, base }) {
      const replica = openReplica(partition)
      if (!replica && base > 0) throw new Error(`the replica of ${partition} is not open`)
      // The entries up to `base` will be in no log.
      if (replica && replica.checkpoints.durable < base) await replica.checkpoint()
      const log = await logs.open(name, base, true)
      return replica ? replica.refill(log) : true
    },

    transactions: async partition => openReplica(partition)?.recentTransactions(),
  }
}
