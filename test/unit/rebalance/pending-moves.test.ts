/** A pending leadership transfer ends in time, whatever the controller's clock does. */
import test from 'ava'
import type { ClusterView, PartitionState } from '../../../server/cluster/controller/rebalance/cluster-view.ts'
import { advanceTransfer } from '../../../server/cluster/controller/rebalance/pending-moves.ts'

test('a transfer is abandoned after ten seconds, and when the clock was set back further than that', t => {
  const record = { replicas: ['a', 'b'], lead: { node: 'b', since: 100_000 } }
  const partition = { record, leader: 'a', healthy: new Set(['a', 'b']) } as unknown as PartitionState
  const nodes = new Map([['b', { draining: false }]])
  const givesUpAt = (now: number) => advanceTransfer(partition, { now, nodes } as unknown as ClusterView)?.givesUp
  t.deepEqual([109_000, 110_000, 99_000, 30_000].map(givesUpAt), [undefined, true, undefined, true])
})
