import test from 'ava'
import { Turns } from '../../../server/cluster/storage-node/opening/turns.ts'
import { flushTasks, ManualClock } from '../../helpers/manual-clock.ts'

test('work waits until earlier work has ended, has failed or has taken too long', async t => {
  const clock = new ManualClock()
  const turns = new Turns(clock)
  const started: PromiseWithResolvers<void>[] = []
  const work = () => {
    started.push(Promise.withResolvers())
    return started.at(-1)!.promise
  }
  const results = Array.from({ length: 40 }, () => turns.run({}, work))
  t.is(started.length, 16)
  started[0]!.resolve()
  await flushTasks()
  t.is(started.length, 17)
  started[16]!.reject(new Error('failed'))
  await t.throwsAsync(results[16]!, { message: 'failed' })
  await clock.advance(1999)
  t.is(started.length, 18)
  await clock.advance(1)
  t.is(started.length, 34)
  await clock.advance(2000)
  t.is(started.length, 40)
})

test('waiting work can start out of turn, and then does not start again', async t => {
  const clock = new ManualClock()
  const turns = new Turns(clock)
  const started: number[] = []
  const partitions = Array.from({ length: 19 }, (_, number) => ({ number }))
  for (const partition of partitions) void turns.run(partition, () => new Promise(() => started.push(partition.number)))
  for (const number of [0, 17, 17]) turns.startNow(partitions[number]!)
  t.deepEqual(started.slice(16), [17])
  await clock.advance(2000)
  t.deepEqual(started.slice(16), [17, 16, 18])
})
