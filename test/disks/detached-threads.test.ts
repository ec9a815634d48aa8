/** Several threads build and read RocksDB stores at once, whatever the cores of this machine. */
import { join } from 'node:path'
import { zstdDecompressSync } from 'node:zlib'
import test from 'ava'
import { ModuleThread } from '../../server/base/threads/module-thread.ts'
import { StoreThreads } from '../../server/cluster/storage-node/detached/store-threads.ts'
import type { StoreMethods } from '../../server/engine/detached/open-stores.ts'
import { BatchWriter } from '../../server/engine/detached/row-batch.ts'
import { tempFolder } from '../helpers/temp.ts'

const PROGRAM = new URL('../../server/main/storage/detached-main.ts', import.meta.url)

test('a store that one thread has begun is continued by another, and yields each row once', async t => {
  const folder = await tempFolder(t)
  const threads = new StoreThreads(2, isInUse => new ModuleThread<StoreMethods>(PROGRAM, { isInUse }))
  t.teardown(() => threads.close())
  const stores = ['a', 'b'].map(partition => ({ path: join(folder, partition), partition }))
  const lineOf = (partition: string, n: number) => `"${n}ü${partition.repeat(200 * n)}"`
  for (const first of [0, 1]) {
    const building = stores.reverse().map(async store => {
      await threads.call('begin', store)
      const batch = new BatchWriter()
      for (let n = first; n < 250; n += 2)
        batch.add(Buffer.of(n, 0, 0, 0, 1), { json: lineOf(store.partition, n), size: 1 + 200 * n })
      const bytes = batch.take()
      await threads.call('load', store, { bytes })
      t.is(bytes.length, 0, 'the batch has moved to the thread')
      await threads.call('close', store.path, true)
    })
    await Promise.all(building)
  }
  for (const store of stores) {
    const read = (after?: string) => threads.call('readObject', store, { start: 0, scanned: 0, after })
    const objects = [await read()]
    objects.push(await read(objects[0]!.next))
    await threads.call('close', store.path, false)
    const text = objects.map(({ bytes }) => zstdDecompressSync(bytes)).join('')
    t.true(text === Array.from({ length: 250 }, (_, n) => `${lineOf(store.partition, n)}\n`).join(''))
  }
})
