/** Queueing and cancelling file copies. */
import test from 'ava'
import { systemFiles } from '../../../server/base/files/filesystem.ts'
import { silent } from '../../../server/base/logger.ts'
import { Scheduler } from '../../../server/base/scheduler/scheduler.ts'
import { CopyQueue } from '../../../server/cluster/storage-node/copies/copy-queue.ts'
import { PartitionStores } from '../../../server/cluster/storage-node/stores/partition-stores.ts'
import { noOtherNodes } from '../../../server/engine/replica/node-client.ts'
import type { Engine } from '../../../server/engine/store/engines/engine.ts'
import type { Metadata } from '../../../server/ports/metadata/metadata.ts'
import { flushTasks, ManualClock } from '../../helpers/manual-clock.ts'

const never = () => new Promise<never>(() => {})

function queueOf(nodeClient = noOtherNodes, clock = new ManualClock(), rate?: number, waitMs = 0): CopyQueue {
  const stores = new PartitionStores('none', {} as Metadata, 'n', {} as Engine, {
    ...systemFiles,
    exists: async () => false,
  })
  const scheduler = new Scheduler({ clock, logger: silent, requests: { exist: true }, diskWaitMs: () => waitMs })
  return new CopyQueue({ nodeClient, clock, stores, scheduler }, rate)
}

test('two copies run at a time, and a cancelled one leaves the queue', async t => {
  const copies = queueOf()
  const begun: string[] = []
  const ask = (name: string) => {
    const [unwanted, { promise, resolve: end }] = [new AbortController(), Promise.withResolvers<void>()]
    const over = copies.turn(unwanted.signal, () => {
      begun.push(name)
      return promise
    })
    return { over, end, unwanted }
  }
  const [a, , c, d] = [ask('a'), ask('b'), ask('c'), ask('d')]
  await flushTasks()
  t.deepEqual(begun, ['a', 'b'])
  c.unwanted.abort(new Error('it is dropped'))
  await t.throwsAsync(c.over, { message: 'it is dropped' })
  a.end()
  await a.over
  await flushTasks()
  t.deepEqual(begun, ['a', 'b', 'd'])
  d.end()
  await d.over
})

test('a stalled copy holds the log until it is cancelled', async t => {
  const nodeClient = {
    ...noOtherNodes,
    standings: async () => new Map([['p', { applied: 7, durable: 5 }]]),
    copyStore: () => ({ [Symbol.asyncIterator]: () => ({ next: never }) }),
  }
  const copies = queueOf(nodeClient)
  const unwanted = new AbortController()
  const first = copies.from('n', 'p', unwanted.signal)[Symbol.asyncIterator]().next()
  await flushTasks()
  t.is(copies.needed('p'), 7)
  unwanted.abort(new Error('it is dropped'))
  await t.throwsAsync(first, { message: 'it is dropped' })
  copies.end('p')
  t.is(copies.needed('p'), undefined)
})

test('a copy yields to waiting requests unless it is urgent, and keeps within its rate', async t => {
  const megabyte = new Uint8Array(2 ** 20)
  const copiedInASecond = async (waitMs: number, isUrgent: boolean, rate?: number) => {
    const manual = new ManualClock()
    const soon = (task: () => void) => void manual.after(0, task)
    const clock = Object.assign(manual, { soon, busyMs: () => 0 })
    async function* copyStore() {
      for (let i = 0; i < 300; i++) yield megabyte
    }
    const copy = queueOf({ ...noOtherNodes, copyStore }, clock, rate, waitMs).from(
      'n',
      'p',
      new AbortController().signal,
      isUrgent,
    )
    let count = 0
    void (async () => {
      for await (const _ of copy) count++
    })()
    await clock.advance(1000)
    return count
  }
  const [limited, free, usual, urgent] = [
    await copiedInASecond(0, true, 10 * 2 ** 20),
    await copiedInASecond(0, false),
    await copiedInASecond(10, false),
    await copiedInASecond(10, true),
  ]
  t.true(limited <= 13 && free > 100 && usual > 30 && usual < 40 && urgent === 300, `${[limited, free, usual, urgent]}`)
})
