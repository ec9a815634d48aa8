/** The list of a storage node's background tasks. Add a new task here. */
import type { BackgroundTask } from '../../base/background-task.ts'
import type { CheckpointScheduler } from './checkpoint-scheduler.ts'
import type { PartitionHost } from './host.ts'
import type { TtlSweeper } from './ttl-sweeper.ts'

/** These tasks are passed in, because metrics read them or they belong to a layer that this one may not import. */
export type ProcessTasks = {
  checkpoints: CheckpointScheduler
  streamRetention: BackgroundTask
  ttlSweeper: TtlSweeper
}

/** Returns the tasks in the order in which they start. They run while the host is open. */
export function storageNodeTasks(host: PartitionHost, others?: ProcessTasks): BackgroundTask[] {
  return [
    host.scheduler,
    host.followerProgress,
    host.logWatch,
    host.logEnds,
    host.scrubber,
    host.formatUpgrade,
    host.diskUsage,
    host.space,
    host.shrinker,
    host.reencryption,
    others?.checkpoints,
    others?.streamRetention,
    others?.ttlSweeper,
  ].filter(task => task !== undefined)
}
