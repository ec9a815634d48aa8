/** The lowest and the highest key of a partition. */
import test from 'ava'
import { randomOf } from '../../../scripts/harness/random.ts'
import { HeldDatabase } from '../../helpers/held-database.ts'
import { storeOn } from '../../helpers/stores.ts'

const IMAGE = { json: 'x'.repeat(5000), size: 5000 }
const keyOf = (n: number) => Buffer.of(0, n, 0)
const endsOf = (first: number, last: number) => ({ first: keyOf(first), last: keyOf(last) })

test('the ends keep no pool of buffers alive', async t => {
  const { writer, ends } = storeOn(new HeldDatabase())
  for (const n of [2, 1, 3]) {
    writer.transaction(() => writer.put(keyOf(n), IMAGE, undefined))
    await ends.load()
    const { first, last } = ends.get()!
    t.deepEqual([first.buffer.byteLength, last.buffer.byteLength], [3, 3])
  }
})

test('the ends match a set of keys, also after undone changes and changes during a load', async t => {
  const random = randomOf(1, 3)
  const database = new HeldDatabase()
  const store = storeOn(database)
  const { writer, ends } = store
  const model = new Set<number>()
  const toggle = (n: number) =>
    model.has(n) ? writer.delete(keyOf(n), IMAGE.size) : writer.put(keyOf(n), IMAGE, undefined)
  const change = () => {
    const n = random.below(5)
    writer.transaction(() => toggle(n))
    if (!model.delete(n)) model.add(n)
  }
  const failing = () => {
    toggle(random.below(5))
    throw new Error('undone')
  }
  for (let step = 0; step < 500; step++) {
    database.afterRead = random.pick([undefined, () => Promise.resolve().then(change)])
    if (random.chance(0.2)) t.throws(() => writer.transaction(failing))
    else change()
    if (random.chance(0.3)) await store.commit()
    await ends.load()
    t.deepEqual(ends.get(), model.size > 0 ? endsOf(Math.min(...model), Math.max(...model)) : undefined)
  }
})

async function withThreeItems() {
  const database = new HeldDatabase()
  const store = storeOn(database)
  for (const n of [2, 3, 4]) store.writer.put(keyOf(n), IMAGE, undefined)
  await store.commit()
  await store.ends.load()
  database.afterRead = () => {}
  return { database, store }
}

test('the ends are read again only after one of them is deleted, and the earlier ones serve meanwhile', async t => {
  const { database, store } = await withThreeItems()
  const { writer, ends } = store
  writer.put(keyOf(1), IMAGE, undefined)
  writer.delete(keyOf(3), IMAGE.size)
  t.deepEqual([ends.get(), database.loads.size], [endsOf(1, 4), 0])
  writer.delete(keyOf(4), IMAGE.size)
  t.deepEqual(ends.get(), endsOf(1, 4))
  await ends.load()
  t.deepEqual(ends.get(), endsOf(1, 2))
})

test('the earlier ends also serve while reads are refused', async t => {
  const { database, store } = await withThreeItems()
  store.writer.delete(keyOf(4), IMAGE.size)
  database.isOverloaded = () => true
  t.deepEqual(store.ends.get(), endsOf(2, 4))
  database.isOverloaded = () => false
  await store.ends.load()
  t.deepEqual(store.ends.get(), endsOf(2, 3))
})
