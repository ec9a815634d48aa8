/**
 * Chooses the parent that each shard names. Pure.
 *
 * INV-S7  An item's later records lie in the same shard as its earlier ones, or in a descendant. Splits have this
 * property by themselves. A merged partition has two parents, but its shard can name only one, so tables with a stream
 * are not merged. A stored stream can still have merged ones. There, all ancestors of merged partitions are presented
 * as one chain, in the order in which they were retired.
 */
import type { StreamRecord } from '../../cluster/state/tables/table-streams.ts'
import type { RetiredPartition } from '../../data/model/table.ts'

/** Maps partitions to the partition of their parent shard. Parents precede their children in `stream.partitions`. */
export function parentsByChild(stream: StreamRecord): Map<string, string> {
  const retired = retiredInStream(stream)
  const parents = new Map<string, string>()
  // Of two parents, the later one remains. It follows the other in the chain.
  for (const { id, heirs } of retired) for (const heir of heirs) parents.set(heir, id)
  const chain = ancestorsOfMerges(retired, stream)
  for (const [i, id] of chain.entries()) if (i > 0) parents.set(id, chain[i - 1]!)
  return parents
}

/** Returns the partitions that are presented as one chain. */
export function chainedPartitions(stream: StreamRecord): string[] {
  return ancestorsOfMerges(retiredInStream(stream), stream)
}

/** Leaves out the partitions that are known to have been replaced while this stream was not enabled. */
function retiredInStream({ table, partitions, label }: StreamRecord): RetiredPartition[] {
  const foreign = new Set(partitions.filter(({ shard }) => shard && shard.label !== label).map(({ id }) => id))
  return (table.retired ?? []).filter(({ heirs }) => !heirs.some(heir => foreign.has(heir)))
}

/** Returns the ancestors in order of retirement. Merges after the end of the stream do not concern it. */
function ancestorsOfMerges(retired: RetiredPartition[], { endedAt = Infinity }: StreamRecord): string[] {
  const inherited = new Set<string>()
  const merged = new Set<string>()
  for (const { heirs, since } of retired)
    if (since <= endedAt) for (const heir of heirs) (inherited.has(heir) ? merged : inherited).add(heir)
  const ancestors = new Set<string>()
  for (const { id, heirs } of retired.toReversed())
    if (heirs.some(heir => merged.has(heir) || ancestors.has(heir))) ancestors.add(id)
  return [...ancestors].reverse()
}
