/** The list of a storage node's background tasks. Work on the rows of partitions is a job of the scheduler instead. */
import type { BackgroundTask } from '../../base/async/background-task.ts'
import type { PartitionHost } from './host.ts'
import type { CheckpointScheduler } from './tasks/checkpoint-scheduler.ts'

/** Returns the tasks in the order in which they start. They run while the host is open. */
export function storageNodeTasks(host: PartitionHost, checkpoints?: CheckpointScheduler): BackgroundTask[] {
  return [
    host.scheduler,
    host.followerProgress,
    host.fitness,
    host.logWatch,
    host.logEnds,
    host.diskUsage,
    host.space,
    host.detachedStores(),
    checkpoints,
  ].filter(task => task !== undefined)
}
