import { randomUUID } from 'node:crypto'
import test from 'ava'
import { Interrupted, LeaderError, LoggedNotApplied, NotLeading } from '../../../server/engine/replica/errors.ts'
import { Applier } from '../../../server/engine/replica/log/applier.ts'
import { AppendPipeline } from '../../../server/engine/replica/writes/pipeline.ts'
import { MemoryDatabase } from '../../../server/engine/store/engines/memory.ts'
import { stalledError } from '../../../server/engine/store/failure.ts'
import { LogUnavailable, type Position, PositionConflict } from '../../../server/ports/log/log.ts'
import { MemoryLogStore } from '../../../server/ports/log/memory.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { replay, storeOn } from '../../helpers/stores.ts'
import { epoch, GatedLog, settled, watch } from './fakes.ts'

async function makePipeline() {
  const log = new GatedLog(await new MemoryLogStore().open(randomUUID(), 0))
  const database = new MemoryDatabase()
  const time = new ManualClock()
  const applier = new Applier(storeOn(database), time)
  const applied: Position[] = []
  const failures: Error[] = []
  const pipeline = new AppendPipeline(log, applier, 1, {
    applied: position => applied.push(position),
    onFailure: error => failures.push(error),
  })
  /** Makes the store refuse changes until the result is called. */
  const pause = () => {
    database.isBusy = true
    return () => {
      database.isBusy = false
      return time.advance(100)
    }
  }
  return { log, applier, applied, failures, pipeline, pause }
}

test('proposals are applied in the order of the calls, and only once durable', async t => {
  const { log, applier, applied, pipeline } = await makePipeline()
  log.close()
  const proposals = [1, 2, 3, 4].map(() => watch(pipeline.propose(epoch)))
  await settled()
  t.is(pipeline.inFlight, 4)
  t.deepEqual(applied, [])
  await log.pass(2)
  t.deepEqual(applied, [1, 2])
  t.deepEqual(
    proposals.map(({ outcome }) => outcome),
    ['done', 'done', 'pending', 'pending'],
  )
  await log.pass()
  t.deepEqual(applied, [1, 2, 3, 4])
  t.is(applier.state.position, 4)
  t.is(pipeline.inFlight, 0)
  t.is(await pipeline.propose(epoch), 5)
})

test('a failed append breaks the pipeline permanently', async t => {
  const { log, applier, applied, failures, pipeline } = await makePipeline()
  await pipeline.propose(epoch)
  log.close()
  const proposals = [1, 2, 3].map(() => watch(pipeline.propose(epoch)))
  await log.pass(1)
  await log.lose(new LogUnavailable('no disk'))
  t.is(proposals[0]!.outcome, 'done')
  for (const { outcome } of proposals.slice(1)) t.true(outcome instanceof LeaderError && outcome.message === 'no disk')
  t.deepEqual(
    failures.map(({ message }) => message),
    ['no disk'],
  )
  await t.throwsAsync(pipeline.propose(epoch), { instanceOf: NotLeading })
  t.deepEqual([applied, applier.state.position], [[1, 2], 2])
})

test('an entry of another leader breaks the pipeline', async t => {
  const { log, failures, pipeline } = await makePipeline()
  await log.inner.append(Buffer.from('from another leader'), 0)
  await t.throwsAsync(pipeline.propose(epoch), { instanceOf: Interrupted, message: /another leader has appended/ })
  t.true(failures[0] instanceof PositionConflict)
})

test('durable entries are applied only when the store takes changes again', async t => {
  const { applier, pipeline, pause } = await makePipeline()
  const release = pause()
  const proposals = [1, 2].map(() => watch(pipeline.propose(epoch)))
  await settled()
  t.deepEqual([applier.state.position, proposals[1]!.outcome], [0, 'pending'])
  await release()
  await settled()
  t.deepEqual([applier.state.position, proposals[1]!.outcome], [2, 'done'])
})

test('stopping fails the proposals in flight', async t => {
  const { log, applier, failures, pipeline } = await makePipeline()
  log.close()
  const proposal = watch(pipeline.propose(epoch))
  pipeline.stop('closing')
  await log.pass()
  t.true(proposal.outcome instanceof Interrupted)
  await t.throwsAsync(pipeline.propose(epoch), { instanceOf: NotLeading, message: 'closing' })
  t.deepEqual([applier.state.position, failures], [0, []])
})

test('a file that misses a logged entry owes it until it has been replayed', async t => {
  const { log, applier, pipeline, pause } = await makePipeline()
  const release = pause()
  const proposal = pipeline.propose(epoch)
  await settled()
  t.false(applier.owesEntries)
  pipeline.break(stalledError('the disk is stalled'))
  await t.throwsAsync(proposal, { instanceOf: LoggedNotApplied })
  t.true(applier.owesEntries)
  await release()
  replay(applier, await log.read(0, 1000))
  t.false(applier.owesEntries)
})

test('an entry that cannot be applied breaks the pipeline', async t => {
  const { applier, failures, pipeline, pause } = await makePipeline()
  const release = pause()
  const proposal = watch(pipeline.propose(epoch))
  await settled()
  // Another writer advances the state.
  applier.apply([{ position: 1, bytes: Buffer.from('x'), entry: { ...epoch, epoch: 9, previous: '' } }])
  await release()
  await settled()
  t.regex((proposal.outcome as Error).message, /entry 1 came after 1/)
  t.is(failures.length, 1)
})
