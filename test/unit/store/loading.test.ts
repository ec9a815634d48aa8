/** Rows that are not in memory are read by threads, and repeatedly read ones are kept. */
import { join } from 'node:path'
import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { Thread } from '../../../server/base/threads/thread.ts'
import { RangeThreads } from '../../../server/engine/store/engines/rocksdb/range-threads.ts'
import { SlowReads } from '../../../server/engine/store/engines/rocksdb/slow-reads.ts'
import { Store } from '../../../server/engine/store/store.ts'
import { HeldDatabase } from '../../helpers/held-database.ts'
import { ALL_ROWS, plain, readPage, rocksEngine, storeOn } from '../../helpers/stores.ts'
import { tempFolder } from '../../helpers/temp.ts'

const keyOf = (hash: number, sort = 0) => Buffer.of(0, 0, hash >> 8, hash & 0xff, sort)
const imageOf = (text: string) => ({ json: JSON.stringify(text), size: text.length })
const same = <T>(value: T) => value

function put({ writer, reader }: Store, key: Buffer, text: string): void {
  writer.transaction(() => writer.put(key, imageOf(text), reader.sizeOf(key)))
}

async function filledStore() {
  const database = new HeldDatabase()
  const store = storeOn(database)
  for (let n = 0; n < 300; n++) put(store, keyOf(n), `item ${n}`)
  await store.commit()
  return { store, database }
}

test('changed and repeatedly read items are returned at once, although every other read is waiting', async t => {
  const { store, database } = await filledStore()
  for (const _ of [1, 2]) await store.items.get(keyOf(1), same)
  put(store, keyOf(2), 'changed')
  const answer = Promise.withResolvers<void>()
  database.afterRead = () => answer.promise
  const waiting = store.items.get(keyOf(200), plain)
  t.true(waiting instanceof Promise)
  t.deepEqual(store.items.get(keyOf(1), plain), imageOf('item 1'))
  t.deepEqual(store.items.get(keyOf(2), plain), imageOf('changed'))
  answer.resolve()
  t.deepEqual(await waiting, imageOf('item 200'))
})

test('the keys of one request are read concurrently', async t => {
  const { store, database } = await filledStore()
  let reads = 0
  database.afterRead = () => (reads += 1)
  const keys = Array.from({ length: 100 }, (_, n) => keyOf(3 * n))
  const reading = store.items.with(keys, () => {})
  t.is(reads, 100)
  await reading
})

test('a request reads nothing that was not loaded for it', async t => {
  const { store, database } = await filledStore()
  const { writer, reader, items, stamps, transactions } = store
  const key = keyOf(1)
  put(store, key, 'x'.repeat(9000))
  writer.stamps.set(key, { time: 1, origin: 'here' })
  writer.transactions.decide({ transaction: 't', outcome: 'committed', time: 1, participants: [] })
  writer.transactions.saveToken({ token: 'k', request: 'r', expires: 1, units: [] })
  await store.commit()
  database.afterRead = () => {}
  database.get = database.range = () => {
    throw new Error('the request thread waits for the disk')
  }
  t.is((await items.get(key, same))?.size, 9000)
  const read = () => [reader.get(key), stamps.get(key), transactions.decision('t'), transactions.token('k')]
  t.true((await items.with([key], read, { transaction: 't', token: 'k' })).every(Boolean))
})

test('closing a store refuses its waiting reads, and those of kept items', async t => {
  const { store, database } = await filledStore()
  for (const _ of [1, 2]) await store.items.get(keyOf(1), same)
  database.afterRead = () => {}
  const reads = [store.items.get(keyOf(2), same), store.items.range(undefined, ALL_ROWS)]
  store.loader.close()
  await Promise.all(reads.map(read => t.throwsAsync(async () => read, { message: /closed/ })))
  t.throws(() => store.items.get(keyOf(1), same), { message: /closed/ })
})

test('a repeated Query is answered from memory until its partition key is written or a change is undone', async t => {
  const { store } = await filledStore()
  const { reader, writer } = store
  const range = { from: keyOf(7), to: keyOf(7, 9), maxBytes: 1e6, splice: true }
  const kept = () => reader.hotRange(undefined, range)?.spliced?.json.toString()
  const read = () => readPage(store, range).spliced!.json.toString()
  t.deepEqual([read(), kept(), read(), kept()], ['"item 7"', undefined, '"item 7"', '"item 7"'])
  for (const other of [{ reverse: true }, { maxBytes: 6 }, { limit: 5 }, { after: keyOf(7) }])
    t.is(reader.hotRange(undefined, { ...range, ...other }), undefined)
  t.is(reader.hotRange(0, range), undefined)
  put(store, keyOf(8), 'elsewhere')
  t.is(kept(), '"item 7"')
  put(store, keyOf(7, 1), 'new')
  t.deepEqual([kept(), read(), kept()], [undefined, '"item 7","new"', '"item 7","new"'])
  const failing = () => {
    writer.put(keyOf(7, 2), imageOf('lost'), undefined)
    t.deepEqual([read(), kept()], ['"item 7","new","lost"', '"item 7","new","lost"'])
    throw new Error('failed')
  }
  t.throws(() => writer.transaction(failing), { message: 'failed' })
  t.deepEqual([kept(), read()], [undefined, '"item 7","new"'])
})

test('a repeatedly read item is answered from memory until it is written or deleted, or a change is undone', async t => {
  const { store } = await filledStore()
  const { reader, writer, items } = store
  const key = keyOf(7)
  const kept = () => reader.hotItem(key)?.json
  const read = async () => (await items.get(key, same))?.json
  t.deepEqual([await read(), kept(), await read(), kept()], ['"item 7"', undefined, '"item 7"', '"item 7"'])
  put(store, keyOf(8), 'elsewhere')
  t.is(kept(), '"item 7"')
  put(store, key, 'new')
  t.deepEqual([kept(), await read(), kept()], [undefined, '"new"', '"new"'])
  const failing = () => {
    writer.put(key, imageOf('lost'), 3)
    t.deepEqual([reader.getRequested(key)?.json, kept()], ['"lost"', '"lost"'])
    throw new Error('failed')
  }
  t.throws(() => writer.transaction(failing), { message: 'failed' })
  t.deepEqual([kept(), await read()], [undefined, '"new"'])
  writer.delete(key, 3)
  for (let n = 0; n < 3000; n++) put(store, keyOf(8), 'more writes than are remembered')
  t.deepEqual([kept(), await read()], [undefined, undefined])
})

test('a scan shows the writes from before and after its rows were loaded', async t => {
  const { store, database } = await filledStore()
  const range = { ...ALL_ROWS, after: keyOf(9), limit: 4 }
  database.afterRead = () => {}
  put(store, keyOf(11), 'uncommitted')
  const read = await store.items.scan(range)
  store.writer.delete(keyOf(10), 7)
  store.writer.delete(keyOf(13), 7)
  put(store, keyOf(12, 1), 'new')
  await store.commit()
  t.deepEqual(read().rows, ['uncommitted', 'item 12', 'new', 'item 14'].map(imageOf))
})

test('a digest is the same whether a thread has read its rows or not, also if they change meanwhile', async t => {
  const { store, database } = await filledStore()
  const write = (n: number) => {
    store.writer.putLocal(1, keyOf(n), imageOf('local'), undefined)
    store.writer.countLocal(1, 1, 5)
    store.writer.expiries.set(keyOf(n), n)
    store.writer.saveConsumed(`source ${n}`, n)
    store.writer.changes.keep({ last: BigInt(n), time: n, oldImages: true, newImages: true, bytes: keyOf(n) })
  }
  for (let n = 0; n < 20; n++) write(n)
  await store.commit()
  database.afterRead = () => {}
  for (const maxBytes of [100, 1e6]) {
    let from: string | undefined
    do {
      const page = await store.digests.load(from, maxBytes)
      if (maxBytes > 100) write(20)
      await store.commit()
      t.deepEqual(page('seed'), store.digests.page('seed', from, maxBytes))
      from = page('seed').next
    } while (from !== undefined)
  }
})

test.serial(
  'in a large warm store only bulk work uses threads, and the store is cold when it is opened again',
  async t => {
    const path = join(await tempFolder(t), 'p')
    const engine = rocksEngine(t)
    const store = await Store.open(engine, path, 'p')
    const range = { ...ALL_ROWS, limit: 1 }
    const usesThread = async ({ loader, tables }: Store, priority: 'requests' | 'background') => {
      const reading = loader.span(tables.items().extentOf(range, 1, 1), priority, () => {})
      await reading
      return reading instanceof Promise
    }
    const threadUseOf = async (store: Store) => [
      await usesThread(store, 'requests'),
      await usesThread(store, 'background'),
    ]
    await store.commit()
    t.deepEqual(await threadUseOf(store), [false, false])
    for (let n = 0; n < 20; n++) {
      put(store, keyOf(n), 'x'.repeat(300_000))
      await store.commit()
    }
    t.deepEqual(await threadUseOf(store), [false, true])
    await store.close()
    t.deepEqual(await threadUseOf(await Store.open(engine, path, 'p')), [true, true])
  },
)

test.serial(
  'range threads start one at a time while reads wait for a device, up to a limit, and end when they are idle',
  async t => {
    const threads = new RangeThreads(3, 50)
    const { call } = Thread.prototype
    let waitedMs = 0
    const backlogs = new Map<unknown, number>()
    const { get } = Object.getOwnPropertyDescriptor(Thread.prototype, 'backlog')!
    // No file is slow here, so the threads' answers are replaced.
    Object.defineProperty(Thread.prototype, 'backlog', {
      get() {
        return backlogs.get(this) ?? 0
      },
    })
    Thread.prototype.call = async function () {
      backlogs.set(this, this.backlog + 1)
      await new Promise(setImmediate)
      backlogs.set(this, this.backlog - 1)
      return { waitedMs } as never
    }
    t.teardown(() => Object.defineProperties(Thread.prototype, { call: { value: call }, backlog: { get } }))
    const read = () => threads.read(1, undefined as never, undefined as never)
    let now = 0
    performance.now = () => now
    t.teardown(() => void Reflect.deleteProperty(performance, 'now'))
    const sizeUnderLoad = async () => {
      now += 250
      await read()
      const running = Array.from({ length: 10 }, read)
      const { size } = threads
      await Promise.all(running)
      return size
    }
    t.is(threads.size, 0)
    t.is(await sizeUnderLoad(), 1)
    waitedMs = 0.6
    t.is(await sizeUnderLoad(), 1, 'short waits')
    waitedMs = 1000
    for (const size of [2, 3, 3]) t.is(await sizeUnderLoad(), size)
    Reflect.deleteProperty(performance, 'now')
    await until(() => threads.size === 0)
  },
)

test('a file is cold only if reads are slow while the process reads from a disk', t => {
  let blocks = 0
  const reads = new SlowReads(() => blocks)
  const isColdAfter = (ms: number, read: number) => {
    blocks += read
    reads.observe(ms)
    return reads.isCold
  }
  t.deepEqual([isColdAfter(30, 0), isColdAfter(30, 0)], [false, false], 'a busy CPU')
  t.deepEqual([isColdAfter(0.1, 8), isColdAfter(0.1, 8)], [false, false], 'a fast disk')
  t.deepEqual([isColdAfter(1, 8), isColdAfter(1, 8)], [false, false], 'occasional reads')
  t.true(isColdAfter(30, 8))
})

test('a file that is assumed cold needs an unbroken series of fast reads to become warm', t => {
  const reads = new SlowReads(() => 0)
  reads.assumeCold()
  const fast: number[] = Array(199).fill(0.1)
  for (const ms of [...fast, 2, ...fast]) reads.observeThread(ms)
  t.true(reads.isCold)
  reads.observeThread(0.1)
  t.false(reads.isCold)
})

test('a thread hashes stored items as the request thread does, and a later change is seen', async t => {
  const folder = await tempFolder(t)
  const onDisk = await Store.open(rocksEngine(t), join(folder, 'p'), 'p')
  const stores = [onDisk, storeOn(new HeldDatabase())]
  for (const store of stores) for (let n = 0; n < 300; n++) put(store, keyOf(n), `item ${n}`)
  await onDisk.commit()
  const load = () => Promise.all(stores.map(store => store.digests.load(undefined, 2000, true)))
  const [first, second] = (await load()).map(page => page('seed'))
  t.deepEqual(first, second)
  t.truthy(first?.next)
  const loaded = await load()
  for (const store of stores) put(store, keyOf(3), 'item x')
  const changed = loaded.map(page => page('seed'))
  t.deepEqual(changed[0], changed[1])
  t.not(changed[0]?.digest, first?.digest)
})
