/** Items are stored under escaped keys. These tests use the real engine and its threads. */
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { type Random, randomOf } from '../../../scripts/harness/random.ts'
import { globalIndexKey } from '../../../server/data/codec/key.ts'
import { SlowReads } from '../../../server/engine/store/engines/rocksdb/slow-reads.ts'
import type { Image, Page, RowRange } from '../../../server/engine/store/rows.ts'
import { Store } from '../../../server/engine/store/store.ts'
import { ALL_ROWS, plain, rocksEngine } from '../../helpers/stores.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { index } from '../partition/fixtures.ts'

const LENGTHS = [1, 100, 2040, 9000, 32_762, 32_763, 70_000]

// Every range goes to a thread, as on a slow disk.
const isCold = Object.getOwnPropertyDescriptor(SlowReads.prototype, 'isCold')!
Object.defineProperty(SlowReads.prototype, 'isCold', { value: true })
test.after.always(() => Object.defineProperty(SlowReads.prototype, 'isCold', isCold))

/** The size of an item can be a small part of its JSON. */
function imageOf(length: number, name: number, share = 1): Image {
  const json = String(name % 10).padEnd(1 + Math.floor((length - 1) / 2), 'é') + (length % 2 ? '' : '.')
  return { json, size: Math.ceil(length * share) }
}

function storedRows({ keyspace, tables }: Store, table?: number) {
  return [...keyspace.range(tables.items(table).spanOf({}))]
}

function expectedPage(model: Map<string, Image>, { from, to, after, reverse, limit, maxBytes }: RowRange): Page {
  const page: Page = { rows: [], bytes: 0, cut: false }
  const names = [...model.keys()].sort()
  for (const name of reverse ? names.reverse() : names) {
    const key = Buffer.from(name, 'hex')
    const isPassed = after && (reverse ? key.compare(after) >= 0 : key.compare(after) <= 0)
    if (page.cut || isPassed || key.compare(from) < 0 || key.compare(to) >= 0) continue
    page.rows.push(model.get(name)!)
    page.bytes += model.get(name)!.size
    page.cut = page.rows.length === limit || page.bytes >= maxBytes
  }
  return page
}

async function matchesModel(t: ExecutionContext, table: number | undefined, anyKey: (random: Random) => Buffer) {
  const path = join(await tempFolder(t), 'p')
  const engine = rocksEngine(t)
  const random = randomOf(1, table ?? 9)
  const model = new Map<string, Image>()
  let store = await Store.open(engine, path, 'p')
  let threadReads = 0
  // The rows of the adjacent tables must not appear.
  for (const other of [0, 2]) store.writer.putLocal(other, anyKey(random), imageOf(5000, 0), undefined)
  for (const number of [0, 1, 2]) store.writer.countLocal(number, 0, 0)

  const change = (name: number) => {
    const key = anyKey(random)
    const before = model.get(key.toString('hex'))?.size
    const image = random.chance(0.7) ? imageOf(random.pick(LENGTHS), name, random.pick([1, 0.5, 0.2])) : undefined
    if (image) model.set(key.toString('hex'), image)
    else model.delete(key.toString('hex'))
    const { writer } = store
    if (!image) return table === undefined ? writer.delete(key, before) : writer.deleteLocal(table, key, before)
    if (table === undefined) writer.put(key, image, before)
    else writer.putLocal(table, key, image, before)
  }

  for (let step = 1; step <= 300; step++) {
    change(step)
    if (random.chance(0.3)) await store.commit()
    if (step % 100 === 0) {
      await store.close()
      store = await Store.open(engine, path, 'p')
    }
    const [from, to] = [anyKey(random), anyKey(random)].sort(Buffer.compare)
    const range: RowRange = {
      from: random.chance(0.7) ? from! : ALL_ROWS.from,
      to: random.chance(0.7) ? to! : ALL_ROWS.to,
      after: random.chance(0.3) ? anyKey(random) : undefined,
      reverse: random.chance(0.5),
      limit: random.pick([undefined, 1, 2, 5]),
      maxBytes: random.pick([1, 5000, 50_000, 1e9]),
    }
    let expected: unknown
    const page = store.items.range(table, range, () => (expected = expectedPage(model, range)))
    const reading = Promise.resolve(page).then(found => t.deepEqual(found as unknown, expected, `${step}`))
    if (reading instanceof Promise) threadReads += 1
    // The thread's rows are outdated when they arrive.
    change(step + 1)
    await Promise.all([reading, random.chance(0.3) && store.commit()])
    const key = anyKey(random)
    if (table === undefined) t.deepEqual(await store.items.get(key, plain), model.get(key.toString('hex')))
  }
  t.true(threadReads > 150, `${threadReads}`)
  t.deepEqual((await store.items.range(table, ALL_ROWS)).rows.map(plain), expectedPage(model, ALL_ROWS).rows)
  t.is(storedRows(store, table).length, model.size)
}

const ending = (random: Random) => random.some(0, 3, () => random.pick([0, 0, 1, 0xff]))

/** The key of a global index has the attributes of the index and of the table. */
function longestKey(byte: number): Buffer {
  const B = (length: number) => ({ B: Buffer.alloc(length, byte).toString('base64') })
  const table = index('GLOBAL', 'table', ['a:B'], ['b:B'], { type: 'ALL' })
  const global = index('GLOBAL', 'global', ['c:B'], ['d:B'], { type: 'ALL' })
  return globalIndexKey(table.key, global, { a: B(2048), b: B(1024), c: B(2048), d: B(1024) })
}

for (const table of [undefined, 1]) {
  const name = table === undefined ? 'items' : 'a local index'
  test.serial(`the pages of ${name} match a sorted list, with keys that need escapes`, t =>
    matchesModel(t, table, random => Buffer.of(0, ...ending(random))),
  )

  test.serial(`the pages of ${name} match a sorted list, with the longest keys`, t => {
    const longest = [0, 0xff].map(longestKey)
    t.true(longest[0]!.length > 12_000)
    return matchesModel(t, table, random => {
      const start = random.pick(longest).subarray(0, random.pick([2040, 4095, 20_000, 20_000]))
      return Buffer.concat([start, Buffer.from(ending(random).slice(0, 1))])
    })
  })
}

test.serial('a thread reads all items of a page', async t => {
  const path = join(await tempFolder(t), 'p')
  const store = await Store.open(rocksEngine(t), path, 'p')
  for (const [n, length] of LENGTHS.entries()) store.writer.put(Buffer.of(0, n), imageOf(length, n), undefined)
  await store.commit()
  store.keyspace.database.range = () => {
    throw new Error('the request thread waits for the disk')
  }
  for (const reverse of [false, true])
    for (let limit = 1; limit <= LENGTHS.length + 1; limit++) {
      const page = await store.items.range(undefined, { ...ALL_ROWS, reverse, limit })
      t.is(page.rows.length, Math.min(limit, LENGTHS.length))
      const bySize = { ...ALL_ROWS, reverse, maxBytes: page.bytes }
      t.deepEqual((await store.items.range(undefined, bySize)).rows, page.rows)
    }
})
