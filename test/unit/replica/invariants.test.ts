/** A leader whose positions or epochs are wrong stops before it appends or answers. */
import { randomUUID } from 'node:crypto'
import test from 'ava'
import { InvariantViolation } from '../../../server/base/invariant.ts'
import { Interrupted, NotLeading } from '../../../server/engine/replica/errors.ts'
import { Applier } from '../../../server/engine/replica/log/applier.ts'
import { AppendPipeline } from '../../../server/engine/replica/writes/pipeline.ts'
import type { AppliedState } from '../../../server/engine/store/rows.ts'
import { MemoryLogStore } from '../../../server/ports/log/memory.ts'
import { memoryStore } from '../../helpers/stores.ts'
import { lead } from './fakes.ts'

/** Changes the applied state behind the leader's back, as a bug would. */
function shift(applier: Applier, member: 'position' | 'epoch', by: number): void {
  const state: AppliedState = applier.state
  state[member] += by
}

for (const [member, by, message] of [
  ['position', 1, /the store is ahead/],
  ['position', -1, /neither applied nor in flight/],
  ['epoch', 1, /one of a later epoch/],
] as const)
  test(`a leader appends nothing after its applied ${member} has changed by ${by}`, async t => {
    const { leader, log, applier, failures } = await lead()
    const end = log.end()
    shift(applier, member, by)
    await t.throwsAsync(leader.repeatEpoch('node'), { instanceOf: NotLeading, message })
    t.deepEqual([log.end(), leader.leads, failures.length], [end, false, 1])
    t.true(failures[0] instanceof InvariantViolation)
  })

test('an entry that the store has not applied is not acknowledged', async t => {
  const { leader, applier, failures } = await lead()
  applier.apply = () => {}
  await t.throwsAsync(leader.repeatEpoch('node'), { instanceOf: Interrupted, message: /before it is applied/ })
  t.true(failures[0] instanceof InvariantViolation)
})

test('a leader stops if a later epoch is applied together with its entry', async t => {
  const { leader, applier, failures } = await lead()
  const apply = applier.apply.bind(applier)
  applier.apply = entries => {
    apply(entries)
    shift(applier, 'epoch', 1)
  }
  await t.throwsAsync(leader.repeatEpoch('node'), { instanceOf: Interrupted, message: /goes on after/ })
  t.true(failures[0] instanceof InvariantViolation)
})

test('a leader whose epoch entry is not applied does not serve', async t => {
  const { leader, applier } = await lead()
  shift(applier, 'epoch', -1)
  t.throws(() => leader.checkFenced(), { instanceOf: InvariantViolation, message: /INV-L1/ })
  t.false(leader.leads)
})

test('an epoch is not used twice', async t => {
  const log = await new MemoryLogStore().open(randomUUID(), 0)
  const applier = new Applier(memoryStore(randomUUID()))
  const hooks = { applied() {}, onFailure() {} }
  t.throws(() => new AppendPipeline(log, applier, applier.state.epoch, hooks), { instanceOf: InvariantViolation })
})
