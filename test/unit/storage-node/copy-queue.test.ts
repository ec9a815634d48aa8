/** Queueing and cancelling file copies. */
import test from 'ava'
import { CopyQueue } from '../../../server/cluster/storage-node/copy-queue.ts'
import { noOtherNodes } from '../../../server/engine/replica/node-client.ts'
import { flushTasks, ManualClock } from '../../helpers/manual-clock.ts'

const never = () => new Promise<never>(() => {})

test('two copies run at a time, and a cancelled one leaves the queue', async t => {
  const copies = new CopyQueue(noOtherNodes, new ManualClock(), 1e9)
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
    snapshot: () => ({ [Symbol.asyncIterator]: () => ({ next: never }) }),
  }
  const copies = new CopyQueue(nodeClient, new ManualClock(), 1e9)
  const unwanted = new AbortController()
  const first = copies.from('n', 'p', unwanted.signal)[Symbol.asyncIterator]().next()
  await flushTasks()
  t.is(copies.needed('p'), 7)
  unwanted.abort(new Error('it is dropped'))
  await t.throwsAsync(first, { message: 'it is dropped' })
  copies.end('p')
  t.is(copies.needed('p'), undefined)
})
