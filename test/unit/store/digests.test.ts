/** Digests are equal exactly if the rows are equal. */

import test from 'ava'
import { STAMPS_SETTING } from '../../../server/engine/store/stamps.ts'
import type { Store } from '../../../server/engine/store/store.ts'
import { DEFINITIONS, type Rows, type TableName, type Value } from '../../../server/engine/store/tables/definitions.ts'
import fc from '../../helpers/fast-check.ts'
import { memoryStore } from '../../helpers/stores.ts'

/** Returns the digests of all pages in order. */
function digestsOf(store: Store, maxBytes: number): string[] {
  const digests: string[] = []
  for (let from: string | undefined; ; ) {
    const { digest, next } = store.digests.page('', from, maxBytes)
    digests.push(digest)
    if (next === undefined) return digests
    from = next
  }
}

type Row = { key: number; json: string; index: number }

/** Writes the rows in order. A row may replace an earlier one. */
function write(store: Store, rows: Row[]): void {
  store.writer.transaction(() => {
    for (const { key, json, index } of rows) {
      const image = { json, size: json.length }
      store.writer.put(Buffer.of(key), image, undefined)
      store.writer.putLocal(index, Buffer.of(key), image, undefined)
      store.writer.countLocal(index, 0, 0)
      store.writer.expiries.set(Buffer.of(key), json.length)
    }
  })
}

const row = fc.record({ key: fc.nat(20), json: fc.string({ minLength: 1, maxLength: 40 }), index: fc.nat(2) })

test('files with the same rows have the same digests, whatever their history', async t => {
  await fc.assert(
    fc.asyncProperty(
      fc.array(row, { maxLength: 30 }),
      fc.array(row, { maxLength: 5 }),
      fc.integer({ min: 1, max: 400 }),
      async (rows, more, maxBytes) => {
        const last = [...new Map(rows.map(row => [row.key, row])).values()]
        const [a, b] = [memoryStore(), memoryStore()]
        write(a, last)
        write(b, last.toReversed())
        await b.commit()
        const same = digestsOf(a, maxBytes)
        const isSame = same.join() === digestsOf(b, maxBytes).join()
        write(b, more)
        const isOther = more.every(({ key, json, index }) => {
          const before = last.find(row => row.key === key)
          return before?.json === json && before.index === index
        })
        const isSameStill = same.join() === digestsOf(b, maxBytes).join()
        return isSame && isSameStill === isOther
      },
    ),
    { numRuns: 100, seed: 1 },
  )
  t.pass()
})

/** These tables are not part of a digest. */
type LeftOut = 'setting' | 'state' | 'tail' | 'tail_size'
/** Row numbers only define the order. */
const ORDER = ['decision.number', 'token.number']

const BYTES = Buffer.of(1)
const SAMPLES: Omit<Rows, LeftOut> = {
  local_statistics: [1, 1, 1],
  consumed: ['a', 1],
  document: ['a', 'a'],
  stream: ['a', 1n, 1n, 1],
  prepared: ['a', 'a', 'a'],
  lock: ['a', BYTES, 1, 'a', 1],
  decision: [1, 'a', 'a', 1, 'a'],
  token: [1, 'a', 'a', 1, 'a'],
  change: [1n, 1, 1, BYTES, 1, 1, 'a', 'a', 'a'],
  changed_entry: [1n, 1, 1, 1, BYTES],
  expiry: [BYTES, 1],
  stamp: [BYTES, 1, 'a', 1],
  outbox: [1, 1, BYTES],
}

function othersThan(value: Value): Value[] {
  if (typeof value === 'number') return [2, 2 ** 40]
  if (typeof value === 'bigint') return [2n, 2n ** 60n]
  return typeof value === 'string' ? ['b'] : [Buffer.of(2)]
}

test('every column of every table affects the digest', t => {
  for (const maxBytes of [1, 1_000_000]) {
    const digestWith = (put: (store: Store) => void) => {
      const store = memoryStore()
      store.tables.settings.set(STAMPS_SETTING, true)
      put(store)
      return digestsOf(store, maxBytes).join()
    }
    for (const [table, sample] of Object.entries(SAMPLES) as [TableName, Value[]][]) {
      const digestOf = (row: Value[]) => digestWith(({ tables }) => tables.any(table).put(row))
      for (const [at, column] of DEFINITIONS[table].columns.entries())
        for (const other of othersThan(sample[at]!)) {
          const name = `${table}.${column}`
          t.is(digestOf(sample.with(at, other)) === digestOf(sample), ORDER.includes(name), name)
        }
    }
    const items = [undefined, 0, 1].flatMap(table =>
      [[1, 'a', 1] as const, [2, 'a', 1] as const, [1, 'b', 1] as const, [1, 'a', 2] as const].map(
        ([key, json, size]) =>
          digestWith(({ writer, tables }) => {
            for (const index of [0, 1]) writer.countLocal(index, 0, 0)
            tables.items(table).put(Buffer.of(key), json, size)
          }),
      ),
    )
    t.is(new Set(items).size, items.length)
  }
})

test('a page has about the requested size', t => {
  const store = memoryStore()
  const json = 'x'.repeat(1000)
  write(
    store,
    Array.from({ length: 100 }, (_, key) => ({ key, json, index: 0 })),
  )
  const { bytes, next } = store.digests.page('', undefined, 10_000)
  t.true(bytes >= 10_000 && bytes < 11_100, `${bytes}`)
  t.regex(next!, /^\["item",/)
  t.is(digestsOf(store, 10_000).length, 21)
})
