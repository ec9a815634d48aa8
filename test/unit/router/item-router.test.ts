import test from 'ava'
import type { Clock } from '../../../server/base/clock.ts'
import { ItemRouter } from '../../../server/cluster/router/item-router.ts'
import type {
  ChangeLeader,
  PartitionHistory,
  PartitionLeader,
  TransactionLeader,
} from '../../../server/cluster/state/leaders.ts'
import { hashRange } from '../../../server/data/codec/range.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { Interrupted, NotLeading } from '../../../server/engine/replica/errors.ts'
import type { Store } from '../../../server/engine/store/store.ts'
import fc from '../../helpers/fast-check.ts'
import { memoryStore, readPage } from '../../helpers/stores.ts'
import { cut, globalIndex, table } from '../cluster/fixtures.ts'
import { clock } from '../replica/fakes.ts'

/** Leaders that only read, over stores in memory. */
class Stores {
  readonly stores = new Map<string, Store>()
  readonly visited: string[] = []
  stopped: Error | undefined
  written = 0
  readonly batches: string[] = []
  /** Like version 0.4, these partitions answer with single rows. */
  readonly unspliced = new Set<string>()
  readonly #leaders = new Map<string, PartitionLeader | undefined>()

  find(id: string): PartitionLeader | undefined {
    if (!this.stores.has(id)) return undefined
    if (!this.#leaders.has(id)) this.#leaders.set(id, this.#leaderOf(id))
    return this.#leaders.get(id)
  }

  #leaderOf(id: string): PartitionLeader | undefined {
    const store = this.stores.get(id)
    return (
      store && {
        history: undefined as unknown as PartitionHistory,
        transactions: undefined as unknown as TransactionLeader,
        changes: undefined as unknown as ChangeLeader,
        replication: undefined as never,
        search: () => Promise.reject(new Error('not used')),
        get: key => store.reader.get(key),
        range: request => {
          this.visited.push(id)
          return readPage(store, { ...request, splice: request.splice && !this.unspliced.has(id) })
        },
        getMany: keys => {
          this.batches.push(`get ${keys.length}`)
          return keys.map((key, i) => (i === 1 ? 'skipped' : store.reader.get(key)))
        },
        writeMany: async commands => {
          this.batches.push(`write ${commands.length}`)
          if (this.stopped) throw this.stopped
          const reasons = [new NotLeading('it was not begun'), new Interrupted('it may have been written')]
          const value = { units: { table: 2, indexes: {} } }
          return commands.map((_, i) =>
            reasons[i] ? { status: 'rejected', reason: reasons[i] } : { status: 'fulfilled', value },
          )
        },
        write: async () => {
          if (this.stopped) throw this.stopped
          this.written += 1
          return { units: { table: 1, indexes: {} } }
        },
        statistics: () => ({ items: 0, bytes: 0, local: {}, heat: { requests: 0 } }),
        indexCaughtUp: () => undefined,
        bulkPut: () => Promise.reject(new Error('the router sends no bulk puts')),
      }
    )
  }
}

function rowKey(hash: number, rest: number): Buffer {
  const key = Buffer.alloc(5, rest)
  key.writeUInt32BE(hash)
  return key
}

function makeRouter(record: TableRecord, keys: Buffer[] = [], time: Clock = clock) {
  const leaders = new Stores()
  for (const { id, from, to } of record.partitions) {
    const store = memoryStore(id)
    for (const key of keys) {
      const hash = key.readUInt32BE(0)
      if (hash >= from && hash < to) store.writer.put(key, { json: key.toString('hex'), size: key[4]! + 1 }, undefined)
    }
    leaders.stores.set(id, store)
  }
  let current: TableRecord | undefined = record
  const router = new ItemRouter({ find: () => current }, leaders, time, 10)
  return { router, leaders, become: (next: TableRecord | undefined) => (current = next) }
}

const hash = fc.oneof(fc.nat(2 ** 32 - 2), fc.constantFrom(0, 2 ** 30, 2 ** 31 - 1, 2 ** 31, 2 ** 32 - 2))
const key = fc.tuple(hash, fc.nat(255)).map(([hash, rest]) => rowKey(hash, rest))

test('a page is the same for any number of partitions', async t => {
  const property = fc.asyncProperty(
    fc.uniqueArray(key, { maxLength: 30, selector: key => key.toString('hex') }),
    fc.tuple(key, key).map(keys => keys.sort((a, b) => a.compare(b))),
    fc.option(key, { nil: undefined }),
    fc.boolean(),
    fc.option(fc.integer({ min: 1, max: 8 }), { nil: undefined }),
    fc.integer({ min: 1, max: 2000 }),
    async (keys, [from, to], after, reverse, limit, maxBytes) => {
      const request = { from: from!, to: to!, after, reverse, limit, maxBytes }
      const pages = []
      for (const count of [1, 4]) {
        const record = table({ partitions: cut(count) })
        pages.push(await makeRouter(record, keys).router.range(record, undefined, request, true))
      }
      t.deepEqual(pages[1], pages[0])
      const record = table({ partitions: cut(4) })
      const { router, leaders } = makeRouter(record, keys)
      leaders.unspliced.add(record.partitions[keys.length % 4]!.id)
      const page = await router.range(record, undefined, { ...request, splice: true }, true)
      const { rows, bytes, cut: isCut } = pages[0]!
      const json = Buffer.from(rows.map(({ json }) => json).join())
      const spliced = { rows: isCut ? rows.slice(-1) : [], spliced: { json, count: rows.length }, bytes, cut: isCut }
      t.deepEqual(page, page.spliced ? spliced : pages[0])
    },
  )
  await fc.assert(property, { numRuns: 60 })
})

test('only the partitions that a range touches are asked, in its direction', async t => {
  const record = table({ partitions: cut(4) })
  const { router, leaders } = makeRouter(record)
  const ids = record.partitions.map(({ id }) => id)
  const quarter = 2 ** 30
  const visit = async (from: number, to: number, more: { reverse?: boolean; after?: Buffer } = {}) => {
    leaders.visited.length = 0
    await router.range(record, undefined, { ...hashRange(from, to), ...more, maxBytes: 1e9 }, true)
    return leaders.visited.map(id => ids.indexOf(id))
  }
  t.deepEqual(await visit(0, 2 ** 32), [0, 1, 2, 3])
  t.deepEqual(await visit(0, 2 ** 32, { reverse: true }), [3, 2, 1, 0])
  t.deepEqual(await visit(quarter, quarter + 5), [1])
  t.deepEqual(await visit(quarter - 1, quarter + 1), [0, 1])
  t.deepEqual(await visit(0, 2 ** 32, { after: rowKey(quarter * 2 + 1, 0) }), [2, 3])
  t.deepEqual(await visit(0, 2 ** 32, { after: rowKey(quarter * 2 + 1, 0), reverse: true }), [2, 1, 0])
})

test('a key is looked for in its own partition', async t => {
  const record = table({ partitions: cut(3) })
  const keys = [0, 5, 2 ** 31, 2 ** 32 - 2].map(hash => rowKey(hash, 1))
  const { router } = makeRouter(record, keys)
  for (const key of keys) t.is((await router.get(record, key, true))!.json, key.toString('hex'))
  t.is(await router.get(record, rowKey(7, 7), true), undefined)
})

test('a batch makes one call to each partition', async t => {
  const record = table({ partitions: cut(2) })
  const keys = [0, 5, 9, 2 ** 32 - 2].map(hash => rowKey(hash, 1))
  const { router, leaders } = makeRouter(record, keys)
  const images = await Promise.all(router.together(() => keys.map(key => router.get(record, key, true))))
  t.deepEqual(
    images.map(image => image!.json),
    keys.map(key => key.toString('hex')),
  )
  t.deepEqual(leaders.batches, ['get 3', 'get 1'])
})

test('of the writes of a batch, only those that were not begun are repeated', async t => {
  const record = table({ partitions: cut(1) })
  const { router, leaders } = makeRouter(record)
  const writeAll = async () => {
    const write = (hash: number) => router.write(record, { kind: 'delete', key: rowKey(hash, 1), keyItem: {} })
    const results = await Promise.allSettled(router.together(() => [1, 2, 3].map(write)))
    return results.map(result => (result.status === 'fulfilled' ? result.value.units.table : result.reason.message))
  }
  t.deepEqual(await writeAll(), [1, 'it may have been written', 2])
  leaders.stopped = new Interrupted('no answer')
  t.deepEqual(await writeAll(), ['no answer', 'no answer', 'no answer'])
  t.deepEqual([leaders.batches, leaders.written], [['write 3', 'write 3'], 1])
})

test('a request waits for a partition that has no leader just now', async t => {
  const record = table({ partitions: cut(1) })
  const { router, leaders } = makeRouter(record, [rowKey(1, 1)])
  const [[id, store]] = [...leaders.stores] as [[string, Store]]
  leaders.stores.clear()
  clock.after(60, () => leaders.stores.set(id, store))
  t.is((await router.get(record, rowKey(1, 1), true))!.size, 2)
})

test('a request fails immediately when its table or index is deleted', async t => {
  const index = globalIndex('g')
  const record = table({ globalIndexes: [index] })
  const { router, leaders, become } = makeRouter(record)
  leaders.stores.clear()
  const scan = () => router.range(record, undefined, { ...hashRange(0, 2 ** 32), maxBytes: 1 }, true)
  const query = () => router.range(record, { globalIndex: index }, { ...hashRange(0, 2 ** 32), maxBytes: 1 }, true)
  for (const next of [undefined, { ...record, id: 'another' }, { ...record, status: 'DELETING' as const }]) {
    become(next)
    await t.throwsAsync(scan(), { name: 'ResourceNotFoundException' })
    await t.throwsAsync(router.get(record, rowKey(1, 1), true), { name: 'ResourceNotFoundException' })
    await t.throwsAsync(query(), { name: 'ResourceNotFoundException' })
  }
  become({ ...record, globalIndexes: [] })
  await t.throwsAsync(query(), { message: 'The table does not have the specified index: g' })
})

test('a call is retried until a leader accepts it', async t => {
  const record = table({ partitions: cut(1) })
  const { router, leaders } = makeRouter(record)
  leaders.stopped = new NotLeading('moved')
  clock.after(60, () => (leaders.stopped = undefined))
  const { units } = await router.write(record, { kind: 'delete', key: rowKey(1, 1), keyItem: {} })
  t.is(units.table, 1)
  t.is(leaders.written, 1)
})

test('an interrupted call is not retried', async t => {
  const record = table({ partitions: cut(1) })
  const { router, leaders, become } = makeRouter(record)
  leaders.stopped = new Interrupted('the connection was lost')
  const write = () => router.write(record, { kind: 'delete', key: rowKey(1, 1), keyItem: {} })
  await t.throwsAsync(write(), { instanceOf: Interrupted })
  t.is(leaders.written, 0)
  become(undefined)
  await t.throwsAsync(write(), { name: 'ResourceNotFoundException' })
})

test('a request fails when its partition stays without a leader', async t => {
  const record = table({ partitions: cut(1) })
  const { router, leaders } = makeRouter(record, [], { ...clock, monotonic: () => clock.monotonic() * 100 })
  leaders.stopped = new NotLeading('moved')
  await t.throwsAsync(router.write(record, { kind: 'delete', key: rowKey(1, 1), keyItem: {} }), { message: 'moved' })
})
