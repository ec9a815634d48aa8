/** A pending leadership transfer ends in time, whatever the controller's clock does. */
import test from 'ava'
import type { ClusterView, PartitionState } from '../../../server/cluster/controller/rebalance/cluster-view.ts'
import { advanceMove, advanceTransfer } from '../../../server/cluster/controller/rebalance/pending-moves.ts'

test('a transfer is abandoned after ten seconds, and when the clock was set back further than that', t => {
  const record = { replicas: ['a', 'b'], lead: { node: 'b', since: 100_000 } }
  const partition = { record, leader: 'a', healthy: new Set(['a', 'b']) } as unknown as PartitionState
  const nodes = new Map([['b', { draining: false }]])
  const givesUpAt = (now: number) => advanceTransfer(partition, { now, nodes } as unknown as ClusterView)?.givesUp
  t.deepEqual([109_000, 110_000, 99_000, 30_000].map(givesUpAt), [undefined, true, undefined, true])
})

test('a long move outlasts an interruption, and ends after a minute without progress or when its room is gone', t => {
  const move = { joining: 'b', source: 'a', why: 'spread' as const, since: 0 }
  let record: PartitionState['record'] = { id: 'p', tableId: 't', replicas: ['a'], move }
  const stepAt = (now: number, isCopyAdvancing: boolean, room = 100) => {
    const known = { healthy: new Set(['a']), failures: new Map([['b', 'reset']]), desired: {}, uncopied: 50 }
    const view = { now, nodes: new Map([['b', { room }]]) } as unknown as ClusterView
    const step = advanceMove({ ...known, record, isCopyAdvancing } as unknown as PartitionState, view)
    if (step && !step.givesUp) record = step.next
    return step?.what
  }
  t.is(stepAt(500_000, false), 'the copy was interrupted: reset')
  t.is(stepAt(550_000, true), 'the copy continues')
  t.deepEqual([stepAt(900_000, true), record.move], [undefined, move])
  t.is(stepAt(900_000, true, 49), 'the move was abandoned because b has too little room')
  stepAt(900_000, false)
  t.deepEqual([stepAt(960_000, false), stepAt(961_000, false)], [undefined, 'b cannot copy the partition: reset'])
})
