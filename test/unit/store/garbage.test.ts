/** The estimate of the space that a compaction would free. */
import { join } from 'node:path'
import test from 'ava'
import { systemFiles } from '../../../server/base/files/filesystem.ts'
import { MemoryDatabase } from '../../../server/engine/store/engines/memory.ts'
import { Store } from '../../../server/engine/store/store.ts'
import { rocksEngine, storeOn } from '../../helpers/stores.ts'
import { tempFolder } from '../../helpers/temp.ts'

const KEY = Buffer.from('key')
const imageOf = (size: number) => ({ json: 'x'.repeat(size), size })

function given() {
  const database = new MemoryDatabase()
  database.bytes = 1e6
  return { database, store: storeOn(database, 'p', { tailBytes: 1000 }) }
}

test('deleted and much smaller items count, up to the size of the files, and survive a restart', async t => {
  const { database, store } = given()
  const { writer, garbage } = store
  writer.put(KEY, imageOf(1000), undefined)
  writer.put(KEY, imageOf(900), 1000)
  t.is(garbage.deletedBytes, 0)
  writer.put(KEY, imageOf(100), 900)
  t.is(garbage.deletedBytes, 850)
  writer.delete(KEY, 100)
  await store.commit()
  t.is(storeOn(database).garbage.deletedBytes, 1000)
  database.garbageBytes = 500
  t.is(garbage.deletedBytes, 1500)
  database.bytes = 1200
  t.is(garbage.deletedBytes, 1200)
})

test('entries that have left the log tail count only as reusable', t => {
  const { tail, garbage } = given().store
  for (let position = 1; position <= 15; position++) tail!.add(position, Buffer.alloc(100))
  t.deepEqual([garbage.deletedBytes, garbage.reusableBytes], [0, 500])
})

test('a compaction takes off what was deleted before it began, unless it fails', async t => {
  const { database, store } = given()
  store.writer.delete(KEY, 950)
  database.compact = () => Promise.reject(new Error('no room'))
  await t.throwsAsync(store.compact(false), { message: 'no room' })
  t.is(store.garbage.deletedBytes, 1000)
  database.compact = async () => store.writer.delete(KEY, 150)
  await store.compact(false)
  await store.commit()
  t.deepEqual([store.garbage.deletedBytes, storeOn(database).garbage.deletedBytes], [200, 200])
})

for (const size of [1000, 10_000, 100_000])
  test.serial(`a compaction frees about the estimate for deleted items of ${size} bytes`, async t => {
    const path = join(await tempFolder(t), 'p')
    const store = await Store.open(rocksEngine(t), path, 'p')
    const keys = Array.from({ length: 4e6 / size }, (_, n) => Buffer.from(`key ${n}`))
    for (const key of keys) store.writer.put(key, imageOf(size), undefined)
    await store.compact(true)
    for (const [n, key] of keys.entries()) if (n % 4 !== 0) store.writer.delete(key, size)
    await store.commit()
    const { deletedBytes } = store.garbage
    t.true(deletedBytes > 2.9e6 && deletedBytes < 3.3e6, `${deletedBytes}`)
    await store.compact(true)
    t.is(store.garbage.deletedBytes, 0)
    await store.close()
    const left = await systemFiles.size(path)
    t.true(left! < 1.3e6, `${left} bytes are left`)
  })
