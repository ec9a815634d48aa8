import { type LeaderClient, sliceOf } from '../../cluster/router/leader-client.ts'
import type { PartitionLeader } from '../../cluster/state/leaders.ts'
import { hashRange, type KeyRange } from '../../data/codec/range.ts'
import type { TableRecord } from '../../data/model/table.ts'

/** Calls the leader of the partition in which the range begins, with that partition's part of the range. */
export function callFirstOwner<T>(
  routes: LeaderClient,
  table: TableRecord,
  { from, to }: KeyRange,
  call: (leader: PartitionLeader, range: KeyRange, partition: string) => Promise<T>,
): Promise<T> {
  return routes.retryAfterSplit(table, current => {
    const slice = sliceOf(current.partitions, from)
    const end = hashRange(slice.from, slice.to).to
    return routes.call(slice.id, current, leader =>
      call(leader, { from, to: end.compare(to) < 0 ? end : to }, slice.id),
    )
  })
}
