/** The schedule of commits and checkpoints. */

import { randomUUID } from 'node:crypto'
import test, { type ExecutionContext } from 'ava'
import { silent } from '../../../server/base/logger.ts'
import { untraced } from '../../../server/base/tracer.ts'
import { CheckpointScheduler } from '../../../server/cluster/storage-node/tasks/checkpoint-scheduler.ts'
import { Replica } from '../../../server/engine/replica/replica.ts'
import { memoryEngine } from '../../../server/engine/store/engines/memory.ts'
import { MemoryLogStore } from '../../../server/ports/log/memory.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { item, PLAIN, partitionSchema, put } from '../partition/fixtures.ts'
import { alone, endless, NotedIndexes } from '../replica/fakes.ts'

class LongLogs extends MemoryLogStore {
  override size(): number {
    return 1e9
  }
}

async function scheduled(t: ExecutionContext, logs: MemoryLogStore, followers: () => number) {
  const clock = new ManualClock()
  const shared = { clock, tracer: untraced, logger: silent }
  const deps = { ...shared, node: 'n', engine: memoryEngine, indexes: new NotedIndexes(), peers: alone }
  const replica = await Replica.open(randomUUID(), ':memory:', { ...deps, logs }, { followers, tailBytes: 1e6 })
  const leader = await replica.lead(endless, error => t.fail(error.message))
  await leader.adopt(partitionSchema(PLAIN))
  const scheduler = new CheckpointScheduler(() => [replica], logs, clock, silent)
  scheduler.start()
  return { clock, replica, leader, scheduler }
}

test('the entries of a replica with a log tail are committed several times a second', async t => {
  const { clock, replica, leader, scheduler } = await scheduled(t, new MemoryLogStore(), () => Number.POSITIVE_INFINITY)
  for (let i = 0; i < 3; i++) {
    await leader.write(put(item('a', i)))
    t.true(replica.hasUncommitted)
    await clock.advance(250)
    t.false(replica.hasUncommitted)
  }
  await scheduler.stop()
  await replica.close('done')
})

test('a long log that followers hold does not cause repeated checkpoints', async t => {
  let others = 0
  const { clock, replica, leader, scheduler } = await scheduled(t, new LongLogs(), () => others)
  const rounds = async (count: number) => {
    const before = scheduler.checkpoints.count
    for (let i = 0; i < count; i++) {
      await leader.write(put(item('a', i)))
      await clock.advance(1000)
    }
    return scheduler.checkpoints.count - before
  }
  t.is(await rounds(10), 1)
  others = Number.POSITIVE_INFINITY
  t.true((await rounds(3)) > 0, 'it is, once they have what they need')
  await scheduler.stop()
  await replica.close('done')
})

test('many changed stores take turns, and each is committed within four seconds', async t => {
  const clock = Object.assign(new ManualClock(), { soon: queueMicrotask })
  const commits = Array<number>(160).fill(0)
  const replicas = commits.map((_, at) => ({
    hasUncommitted: true,
    trim() {},
    checkpoints: { age: 0, flush: async () => commits[at]!++ },
  }))
  const scheduler = new CheckpointScheduler(() => replicas as never, new MemoryLogStore(), clock, silent)
  scheduler.start()
  await clock.advance(8000)
  await scheduler.stop()
  t.deepEqual(new Set(commits), new Set([2]))
})
