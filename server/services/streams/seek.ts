/** Finds the position in a shard that corresponds to a point in time. */
import type { Streams } from '../../cluster/router/streams.ts'

/**
 * Returns the sequence number of the first change at or after `time`, or the end of the shard if all are older.
 * Undefined stands for the trim horizon: no retained change is older.
 *
 * The binary search reads one change per step, so it needs no index by time. It relies on times that do not decrease
 * within a shard, which holds across leaders as far as their clocks agree.
 */
export async function seekTime(
  streams: Pick<Streams, 'read'>,
  partition: string,
  label: string,
  time: number,
): Promise<bigint | undefined> {
  const readOne = (from: bigint) => streams.read(partition, { label, from, limit: 1, maxBytes: 1 })
  const page = await readOne(0n)
  const oldest = page?.rows[0]
  if (!page || !oldest || oldest.time >= time) return undefined
  let low = oldest.sequence + 1n
  let high = page.until ?? page.next
  let found = high
  while (low < high) {
    const middle = (low + high) / 2n
    const change = (await readOne(middle))?.rows[0]
    if (change && change.time < time) {
      low = change.sequence + 1n
    } else {
      high = middle
      found = change?.sequence ?? found
    }
  }
  // `low` passes the original end if older changes were applied during the search.
  return low > found ? low : found
}
