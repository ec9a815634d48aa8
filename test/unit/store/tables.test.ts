/** The tables other than items: their order, the gap of a queue, their numbers, and clearing them. */

import test from 'ava'
import { randomOf } from '../../../scripts/harness/random.ts'
import { Cleanup } from '../../../server/engine/store/cleanup.ts'
import type { Store } from '../../../server/engine/store/store.ts'
import type { Rows } from '../../../server/engine/store/tables/definitions.ts'
import { encodeKey, endOf } from '../../../server/engine/store/tables/keys.ts'
import fc from '../../helpers/fast-check.ts'
import { HeldDatabase } from '../../helpers/held-database.ts'
import { memoryStore, storeOn } from '../../helpers/stores.ts'

const keyOf = (n: number) => Buffer.from(String(n).padStart(4, '0'))
const order = <T>(a: T, b: T) => (a < b ? -1 : a > b ? 1 : 0)

/** Runs `work` and undoes it. */
function undo({ writer }: Store, work: () => void): void {
  const undone = new Error('undone')
  try {
    writer.transaction(() => {
      work()
      throw undone
    })
  } catch (error) {
    if (error !== undone) throw error
  }
}

test('keys have the order of their columns', t => {
  const number = fc.oneof(fc.double({ noNaN: true }), fc.integer({ min: -2, max: 2 }))
  const text = fc.string({ unit: fc.constantFrom('\x01', 'a', 'é', '\uffff', '😀'), maxLength: 2 })
  const row = fc.tuple(number, fc.bigInt({ min: 0n, max: 2n ** 63n }), text, fc.uint8Array({ maxLength: 2 }))
  const isOrdered = fc.property(row, row, fc.nat(3), (a, other, shared) => {
    const b = [...a.slice(0, shared), ...other.slice(shared)] as typeof a
    const texts = Buffer.from(a[2]).compare(Buffer.from(b[2]))
    const expected = order(a[0], b[0]) || order(a[1], b[1]) || texts || Buffer.compare(a[3], b[3])
    t.is(order(encodeKey(a), encodeKey(b)), expected)
  })
  fc.assert(isOrdered, { numRuns: 1000, seed: 1 })
  t.deepEqual(['a', 'a\xfe', 'a\xff\xff'].map(endOf), ['b', 'a\xff', 'b'])
})

test('an index shows its rows after insertions, undone deletions, clearing and slow reads', async t => {
  for (let seed = 0; seed < 30; seed++) {
    const random = randomOf(seed, 2)
    const database = new HeldDatabase()
    const store = storeOn(database)
    const { expiries } = store.writer
    const { index } = store.tables.get('expiry')
    const model = new Map<number, number>()
    const check = (rows: Iterable<Rows['expiry']>, from: number, to: number) => {
      const expected = [...model].filter(([, time]) => time >= from && time < to)
      const found = Array.from(rows, ([key, time]) => [Number(String(key)), time])
      t.deepEqual(
        found,
        expected.sort((a, b) => a[1] - b[1] || a[0] - b[0]),
        `seed ${seed}`,
      )
    }
    database.afterRead = async () => {
      for (let turns = random.below(6); turns > 0; turns--) await new Promise(setImmediate)
    }
    const loads: unknown[] = []
    for (let step = 0; step < 200; step++) {
      const n = random.below(8)
      const from = random.pick([0, 0, random.below(20)])
      const to = random.pick([20, random.below(20)])
      const bounds = { from: [from], to: [to] }
      const action = random.pick(['put', 'put', 'pop', 'pop', 'undo', 'read', 'load', 'commit', 'rare'] as const)
      if (action === 'put') expiries.set(keyOf(n), model.set(n, random.below(20)).get(n)!)
      if (action === 'pop')
        for (const [key] of index.rows().take(1).toArray()) {
          expiries.set(key, null)
          model.delete(Number(String(key)))
        }
      if (action === 'undo')
        undo(store, () => {
          for (const n of model.keys()) expiries.set(keyOf(n), null)
          t.deepEqual([...index.rows()], [])
        })
      if (action === 'read') check(index.rows(bounds), from, to)
      if (action === 'load') loads.push(index.load(bounds, { rows: 2 }, rows => check(rows(), from, to)))
      if (action === 'commit') await store.commit()
      if (action === 'rare' && random.chance(0.3)) {
        expiries.clear()
        model.clear()
      }
      await new Promise(setImmediate)
    }
    await Promise.all(loads)
  }
})

test('a numbered table reuses its highest numbers, and keeps its count across an undo and a restart', async t => {
  const store = memoryStore()
  const { transactions } = store.writer
  const decide = (transaction: string) =>
    transactions.decide({ transaction, outcome: 'aborted', time: 1, participants: [] })
  const numbers = async ({ transactions }: Store) =>
    (await transactions.decisions(0, 9)).map(({ transaction, number }) => transaction + number).join()
  for (const name of 'abcd') decide(name)
  for (const name of 'cdx') transactions.forgetDecision(name)
  undo(store, () => decide('undone'))
  decide('e')
  transactions.forgetDecision('a')
  t.is(await numbers(store), 'b2,e3')
  await store.commit()
  const restarted = storeOn(store.keyspace.database)
  t.is(await numbers(restarted), 'b2,e3')
  t.deepEqual(restarted.tables.get('decision').count, { rows: 2, last: 3 })
  for (const name of 'eb') transactions.forgetDecision(name)
  t.is(await numbers(store), '')
  decide('f')
  t.is(await numbers(store), 'f1')
})

function fill({ writer }: Store, rows: number): void {
  for (let n = 0; n < rows; n++) {
    writer.expiries.set(keyOf(n), n)
    writer.stamps.set(keyOf(n), { time: n, origin: 'here', deletedAt: n })
    writer.stamps.offer([keyOf(n)], n)
  }
}

function clear({ writer }: Store): void {
  writer.expiries.clear()
  writer.stamps.clear()
}

test('a cleared table is empty at once, unless that is undone', async t => {
  const store = memoryStore()
  const view = async () => [
    (await store.expiries.due({ expires: 0, key: Buffer.of() }, 99, 99)).items.length,
    store.stamps.get(keyOf(1))?.time,
    store.stamps.head(),
    await store.stamps.has({ tombstonesBefore: 99, outboxBefore: 99 }),
    new Cleanup(store).hasDeadRows,
  ]
  fill(store, 3)
  undo(store, () => clear(store))
  t.deepEqual(await view(), [3, 1, 3, true, false])
  clear(store)
  t.deepEqual(await view(), [0, undefined, 0, false, true])
})

test('the sweep deletes all cleared rows and no other, despite restarts and further clearing', async t => {
  for (const disturbance of ['none', 'restart', 'clear'] as const) {
    const database = new HeldDatabase()
    let store = storeOn(database)
    fill(store, 700)
    clear(store)
    fill(store, 3)
    await store.commit()
    database.afterRead = () => {}
    let pages = 0
    for (let cleanup = new Cleanup(store); cleanup.isDue; ) {
      await cleanup.step(500)
      pages += 1
      if (pages === 3 && disturbance === 'clear') {
        clear(store)
        fill(store, 3)
      }
      await store.commit()
      if (pages === 3 && disturbance === 'restart') cleanup = new Cleanup((store = storeOn(database)))
    }
    // Expiries and tombstones are also in an index.
    t.is([...database.range({ from: '\x02', to: '\xff' })].length, 5 * 3, disturbance)
    t.deepEqual(store.stamps.get(keyOf(2)), { time: 2, origin: 'here', deletedAt: 2 })
    t.true(pages >= 10 && pages < 35, `${pages} pages`)
  }
})
