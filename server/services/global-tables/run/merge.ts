/** Writes the versions of a peer into this region's partitions. */
import { sleep } from '../../../base/clock.ts'
import { sliceOf } from '../../../cluster/router/leader-client.ts'
import { addUnits, noUnits } from '../../../data/capacity/units.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { MergeAnswer, MergeRequest } from '../../../engine/partition/versions.ts'
import type { RunDeps } from './deps.ts'

const LOCK_PAUSE_MS = 20

/** Resolves when all versions are merged. Locked items are waited for. Errors: those of `LeaderClient`; Aborted. */
export async function mergeVersions(
  { routes, clock, signal }: RunDeps,
  table: TableRecord,
  request: MergeRequest,
): Promise<Omit<MergeAnswer, 'locked'>> {
  const total = { merged: 0, units: noUnits() }
  for (let left = request.versions; left.length > 0; ) {
    signal.throwIfAborted()
    const locked = await routes.retryAfterSplit(routes.latest(table), current => {
      const byPartition = Map.groupBy(left, ({ key }) => sliceOf(current.partitions, key).id)
      const calls = [...byPartition].map(async ([partition, versions]) => {
        const answer = await routes.call(partition, current, leader =>
          leader.replication.merge({ ...request, versions }),
        )
        total.merged += answer.merged
        addUnits(total.units, answer.units)
        return answer.locked.map(position => versions[position]!)
      })
      return Promise.all(calls)
    })
    left = locked.flat()
    if (left.length > 0) await sleep(clock, LOCK_PAUSE_MS)
  }
  return total
}
