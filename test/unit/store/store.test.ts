import { join } from 'node:path'
import test from 'ava'
import { FatalError } from '../../../server/base/fatal-error.ts'
import { openFolder } from '../../../server/engine/store/engines/rocksdb/folder.ts'
import { FORMAT, FORMAT_SETTING } from '../../../server/engine/store/format.ts'
import type { Image } from '../../../server/engine/store/rows.ts'
import { Store } from '../../../server/engine/store/store.ts'
import fc from '../../helpers/fast-check.ts'
import { memoryStore, readPage, rocksEngine, storeOn } from '../../helpers/stores.ts'
import { tempFolder } from '../../helpers/temp.ts'

const image = (name: string, size = name.length): Image => ({ json: `{"n":{"S":"${name}"}}`, size })

test('rows are put, got, replaced and deleted', t => {
  const { reader, writer } = memoryStore()
  const key = Buffer.from('key')
  t.is(reader.get(key), undefined)
  t.is(reader.sizeOf(key), undefined)
  writer.put(key, image('a', 7), undefined)
  t.deepEqual([reader.get(key), reader.sizeOf(key)], [image('a', 7), 7])
  writer.put(key, image('b', 8), 7)
  t.deepEqual(reader.get(key), image('b', 8))
  writer.delete(key, 8)
  writer.delete(Buffer.from('none'), undefined)
  t.is(reader.get(key), undefined)
})

test('any text is returned unchanged', t => {
  const { reader, writer } = memoryStore()
  for (const json of [
    '{"a":{"S":"\\u0000\\ud800"}}',
    '{"ключ":{"S":"日本語 😀"}}',
    JSON.stringify({ a: { S: '\0\ud800' } }),
  ]) {
    writer.put(Buffer.from('k'), { json, size: 1 }, 1)
    t.is(reader.get(Buffer.from('k'))!.json, json)
  }
})

test('pages match a sorted list as reference', t => {
  const key = fc.uint8Array({ minLength: 1, maxLength: 3, max: 5 }).map(bytes => Buffer.from(bytes))
  const rows = fc.uniqueArray(fc.tuple(key, fc.integer({ min: 1, max: 100 })), {
    selector: ([key]) => key.toString('hex'),
  })
  const range = fc.record({
    from: key,
    to: key,
    after: fc.option(key, { nil: undefined }),
    reverse: fc.boolean(),
    limit: fc.option(fc.integer({ min: 1, max: 6 }), { nil: undefined }),
    maxBytes: fc.integer({ min: 1, max: 400 }),
    table: fc.constantFrom(undefined, 0, 1),
  })
  fc.assert(
    fc.property(rows, range, (rows, { table, ...range }) => {
      const store = memoryStore()
      const { writer } = store
      for (const [key, size] of rows) {
        const row = image(key.toString('hex'), size)
        if (table === undefined) writer.put(key, row, undefined)
        else writer.putLocal(table, key, row, undefined)
        // Rows of other tables must not appear.
        if (table === undefined) writer.putLocal(0, key, image('x'), undefined)
        else writer.putLocal(1 - table, key, image('x'), undefined)
      }
      const sorted = rows.toSorted(([a], [b]) => a.compare(b))
      if (range.reverse) sorted.reverse()
      const expected = { rows: [] as Image[], bytes: 0, cut: false }
      for (const [key, size] of sorted) {
        const behind = range.after && (range.reverse ? key.compare(range.after) >= 0 : key.compare(range.after) <= 0)
        if (expected.cut || behind || key.compare(range.from) < 0 || key.compare(range.to) >= 0) continue
        expected.rows.push(image(key.toString('hex'), size))
        expected.bytes += size
        expected.cut = expected.rows.length === range.limit || expected.bytes >= range.maxBytes
      }
      t.deepEqual(readPage(store, range, table), expected)
      const page = readPage(store, { ...range, splice: true }, table)
      const json = Buffer.from(expected.rows.map(({ json }) => json).join(','))
      const spliced = { json, count: expected.rows.length }
      t.deepEqual(page, { ...expected, rows: expected.cut ? expected.rows.slice(-1) : [], spliced })
    }),
    { numRuns: 300, seed: 1 },
  )
})

test('consecutive pages return every row once', t => {
  const store = memoryStore()
  const { writer } = store
  const names = Array.from({ length: 50 }, (_, index) => String(index).padStart(2, '0'))
  for (const name of names) writer.put(Buffer.from(name), image(name), undefined)
  for (const reverse of [false, true]) {
    const found: string[] = []
    let after: Buffer | undefined
    for (let cut = true; cut; ) {
      const page = readPage(store, { after, reverse, limit: 7 })
      for (const row of page.rows) found.push(JSON.parse(row.json).n.S)
      after = Buffer.from(found.at(-1)!)
      cut = page.cut
    }
    t.deepEqual(found, reverse ? names.toReversed() : names)
  }
})

test('local indexes have their own statistics', t => {
  const store = memoryStore()
  const { reader, writer } = store
  t.deepEqual(reader.localStatistics(0), { items: 0, bytes: 0 })
  writer.countLocal(0, 1, 10)
  writer.countLocal(0, 2, 5)
  writer.countLocal(1, 1, 1)
  writer.countLocal(0, -1, -4)
  t.deepEqual(reader.localStatistics(0), { items: 2, bytes: 11 })
  t.deepEqual(reader.localStatistics(1), { items: 1, bytes: 1 })
  const key = Buffer.from('k')
  writer.putLocal(0, key, image('a'), undefined)
  writer.putLocal(1, key, image('b'), undefined)
  writer.deleteLocal(0, key, 1)
  t.deepEqual(
    [0, 1].map(number => readPage(store, {}, number).rows.length),
    [0, 1],
  )
})

test('a transaction that throws leaves nothing behind, and the next one works', t => {
  const store = memoryStore()
  const { reader, writer } = store
  const state = { position: 1, chain: 'c', epoch: 1, items: 1, bytes: 1 }
  const broken = () => {
    writer.put(Buffer.from('a'), image('a'), undefined)
    writer.saveState(state)
    writer.saveConsumed('source', 7)
    writer.saveDocument('schema', {})
    throw new Error('no')
  }
  t.throws(() => writer.transaction(broken), { message: 'no' })
  t.deepEqual(readPage(store).rows, [])
  t.deepEqual(reader.state(), { position: 0, chain: '', epoch: 0, items: 0, bytes: 0 })
  t.is(reader.consumed('source'), 0)
  t.is(reader.document('schema'), undefined)
  writer.transaction(() => writer.saveState(state))
  t.deepEqual(reader.state(), state)
})

test('positions and documents are kept by name', t => {
  const { reader, writer } = memoryStore()
  writer.saveConsumed('a', 5)
  writer.saveConsumed('b', 6)
  writer.saveConsumed('a', 7)
  t.deepEqual(
    ['a', 'b', 'c'].map(source => reader.consumed(source)),
    [7, 6, 0],
  )
  writer.saveDocument('d', { x: [1] })
  t.deepEqual(reader.document('d'), { x: [1] })
  writer.saveDocument('d', undefined)
  t.is(reader.document('d'), undefined)
})

test('a store keeps its rows, and refuses another partition and an unknown format', async t => {
  const path = join(await tempFolder(t), 'p')
  const engine = rocksEngine(t)
  const store = await Store.open(engine, path, 'p')
  store.writer.put(Buffer.from('a'), image('a'), undefined)
  await store.close()
  await t.throwsAsync(Store.open(engine, path, 'q'), { instanceOf: FatalError, message: /belongs to partition/ })
  const again = await Store.open(engine, path, 'p')
  t.deepEqual(again.reader.get(Buffer.from('a')), image('a'))
  again.tables.settings.set(FORMAT_SETTING, FORMAT + 1)
  await again.close()
  await t.throwsAsync(Store.open(engine, path, 'p'), { message: /of a newer Tavola \(format 8/ })
})

test('closing a store makes the commits of an earlier process durable', async t => {
  const path = join(await tempFolder(t), 'p')
  const engine = rocksEngine(t)
  const durableCommits = async () => (await openFolder(path, 'p')).commits
  const store = await Store.open(engine, path, 'p')
  store.writer.put(Buffer.from('a'), image('a'), undefined)
  await store.commit()
  await store.abandon()
  t.is(await durableCommits(), 0)
  await (await Store.open(engine, path, 'p')).close()
  t.is(await durableCommits(), 1)
})

test('transactions share commits: reads see all of them, and a failed one takes back only its own changes', async t => {
  const store = memoryStore()
  const { writer } = store
  const put = (key: string) => writer.transaction(() => writer.put(Buffer.from(key), image(key), undefined))
  const fail = () => {
    put('c')
    throw new Error('no')
  }
  put('a')
  await store.commit()
  put('b')
  t.throws(() => writer.transaction(fail), { message: 'no' })
  t.deepEqual(readPage(store).rows, [image('a'), image('b')])
  t.deepEqual(readPage(storeOn(store.keyspace.database)).rows, [image('a')])
})

test('prepares and decisions are stored until they are released or deleted', async t => {
  const { transactions: reader, writer } = memoryStore()
  const { transactions } = writer
  t.true(reader.isEmpty())
  const rows = ['t1', 't2'].map(transaction => ({
    transaction,
    ticket: '1.1',
    home: 'h',
    locks: [
      { key: Buffer.from('a'), changes: true, image: image('a') },
      { key: Buffer.from('b'), changes: true, image: undefined },
      { key: Buffer.from('c'), changes: false, image: undefined },
    ],
  }))
  for (const row of rows) transactions.prepare(row)
  t.deepEqual(reader.prepared(), rows)
  transactions.release('t1')
  t.deepEqual(reader.prepared(), rows.slice(1))
  const participants = [{ partition: 'p', ticket: '1.2' }]
  const decision = { transaction: 't', outcome: 'committed' as const, time: 5, participants }
  transactions.decide(decision)
  transactions.decide({ ...decision, transaction: 'u', outcome: 'aborted' })
  t.deepEqual(reader.decision('t'), decision)
  t.is(reader.decision('v'), undefined)
  const numbers = (await reader.decisions(0, 9)).map(({ number, transaction }) => [number, transaction])
  t.deepEqual(numbers, [
    [1, 't'],
    [2, 'u'],
  ])
  t.deepEqual((await reader.decisions(1, 9)).length, 1)
  t.false(reader.isEmpty())
  for (const { transaction } of await reader.decisions(0, 9)) transactions.forgetDecision(transaction)
  t.true(reader.isEmpty())
})

test('a reused token is not deleted when its first use expires', async t => {
  const { transactions: reader, writer } = memoryStore()
  const { transactions } = writer
  const row = { token: 'x', request: 'r', expires: 10, units: [1, 2] }
  transactions.saveToken(row)
  transactions.saveToken({ ...row, token: 'y', expires: 20 })
  t.deepEqual(reader.token('x'), row)
  t.deepEqual(await reader.expiredTokens(10, 9), ['x'])
  t.deepEqual(await reader.expiredTokens(20, 1), ['x'])
  transactions.saveToken({ ...row, expires: 30, request: 's' })
  transactions.forgetToken('x', 10)
  t.is(reader.token('x')?.request, 's')
  transactions.forgetToken('x', 30)
  t.is(reader.token('x'), undefined)
})
