import test from 'ava'
import { jobThreadCount } from '../../../server/base/threads/module-thread.ts'
import { StoreThreads } from '../../../server/cluster/storage-node/detached/store-threads.ts'

test('the cores and the memory limit the threads of jobs', t => {
  const count = (cores: number, gib: number) => jobThreadCount(cores, gib * 1024 ** 3)
  t.deepEqual([count(1, 8), count(4, 8), count(16, 0.5), count(16, 2), count(16, 64)], [1, 3, 1, 2, 4])
})

test('stores are divided among the threads, and change theirs only when they are closed', async t => {
  const uses: (() => boolean)[] = []
  const threads = new StoreThreads(2, isInUse => {
    const number = uses.push(isInUse) - 1
    return { call: async () => number as never, close: async () => {} }
  })
  const threadOf = (path: string): Promise<unknown> => threads.call('sync', { path, partition: path })
  t.deepEqual(await Promise.all(['a', 'b', 'b'].map(threadOf)), [0, 1, 1])
  await threads.call('close', 'a', true)
  t.deepEqual(
    uses.map(isInUse => isInUse()),
    [false, true],
  )
  // A call that follows the closing at once opens the store again.
  await Promise.all([threads.call('close', 'b', true), threadOf('b')])
  t.is(await threadOf('b'), 1)
  await threads.call('close', 'b', true)
  t.is(await threadOf('b'), 0)
})
