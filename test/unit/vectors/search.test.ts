/** The search of a partition: its recall, its second scan, its turns, and its refusal while the vectors are being loaded. */
import test from 'ava'
import { partitionOf as filled } from '../../../scripts/harness/vector-partition.ts'
import { shapeOf } from '../../../scripts/harness/vector-shapes.ts'
import { type Clock, systemClock } from '../../../server/base/clock.ts'
import { ItemRouter } from '../../../server/cluster/router/item-router.ts'
import type { Leaders } from '../../../server/cluster/state/leaders.ts'
import { encodeFloats, vectorRow, vectorRowKey } from '../../../server/data/codec/vector-row.ts'
import type { IndexSchema, KeySchema } from '../../../server/data/model/schema.ts'
import type { GlobalIndexRecord, TableRecord } from '../../../server/data/model/table.ts'
import { LOADING, nearestOf } from '../../../server/engine/partition/vector-search.ts'
import { NotLeading } from '../../../server/engine/replica/errors.ts'
import { type SearchDeps, searchPartition } from '../../../server/engine/replica/vectors/search.ts'
import { simdKernel } from '../../../server/engine/vectors/kernel.ts'
import { type CandidateRequest, VectorCache } from '../../../server/engine/vectors/vector-cache.ts'
import { inlineVectorThreads } from '../../simulation/vectors.ts'

const TABLE: KeySchema = { hash: [{ name: 'id', type: 'N' }], range: [] }

/** All numbers of the vector with the id `n` are `n`. The rows of the ids below `firstRow` are only in the cache. */
function partitionOf(count: number, dimensions: number, firstRow = 0) {
  const vector = { attribute: 'v', dimensions, distance: 'EUCLIDEAN', filters: [] }
  const index = { key: { hash: [], range: [] }, vector } as unknown as IndexSchema
  const cache = new VectorCache(TABLE, index, simdKernel())
  const rows = new Map<string, { json: string; size: number }>()
  for (let id = 0; id < count; id++) {
    const item = { id: { N: `${id}` } }
    const json = vectorRow(new Float32Array(dimensions).fill(id), JSON.stringify(item))
    cache.put(json)
    if (id >= firstRow) rows.set(vectorRowKey(TABLE, index, item).toString('hex'), { json, size: 4 * dimensions + 9 })
  }
  const counts = { scans: 0, rowsByTurn: [] as number[] }
  // Each step between two looks at the clock takes a tenth of a millisecond.
  let steps = 0
  const monotonic = () => steps++ / 10
  const soon = (task: () => void) => {
    counts.rowsByTurn.push(0)
    systemClock.soon(task)
  }
  const get = (key: Buffer) => {
    counts.rowsByTurn[counts.rowsByTurn.length - 1]! += 1
    return rows.get(key.toString('hex'))
  }
  const candidates = async (request: CandidateRequest) => {
    counts.scans += 1
    return cache.candidates(request)
  }
  const deps = {
    store: { items: { with: (_: unknown, work: () => unknown) => work() }, reader: { get } },
    vectors: { index, candidates },
    threads: inlineVectorThreads({ ...systemClock, soon, monotonic }),
    clock: { monotonic: () => 0 },
    checkReadable() {},
  } as unknown as SearchDeps
  const search = async (topK: number, projection?: [string][]) => {
    const results = await searchPartition(deps, {
      vector: encodeFloats(new Float32Array(dimensions)),
      topK,
      projection,
    })
    return results.map(({ image }) => JSON.parse(image.json))
  }
  return { counts, search }
}

test('the scan is repeated only if its best vectors turn out to be worse than it expected', async t => {
  for (const [firstRow, scans] of [
    [0, 1],
    [7, 2],
  ] as const) {
    const { counts, search } = partitionOf(100, 4, firstRow)
    t.deepEqual(
      await search(3),
      [0, 1, 2].map(place => ({ id: { N: `${firstRow + place}` } })),
    )
    t.is(counts.scans, scans)
  }
})

test('reading rows and printing a long vector continue in later turns', async t => {
  const many = partitionOf(200, 384)
  t.is((await many.search(100)).length, 100)
  t.true(Math.max(...many.counts.rowsByTurn) <= 6, `${many.counts.rowsByTurn}`)
  const long = partitionOf(2, 4000, 1)
  t.deepEqual(await long.search(1, [['v']]), [{ v: { L: Array(4000).fill({ N: '1.0' }) } }])
  t.true(long.counts.rowsByTurn.length >= 4)
})

test('a search waits for a loading index, and then gets an error that SDKs retry', async t => {
  let now = 0
  const after = (ms: number, task: () => void) => {
    now += ms
    queueMicrotask(task)
    return () => {}
  }
  const clock: Clock = { ...systemClock, monotonic: () => now, after }
  const index = { id: 'i', partitions: [{ id: 'p', from: 0, to: 2 ** 32 }] } as GlobalIndexRecord
  const table = { id: 't', name: 't', globalIndexes: [index] } as TableRecord
  const searchUntil = (loadedAt: number) => {
    const search = async () => (now < loadedAt ? Promise.reject(new NotLeading(LOADING)) : [])
    const router = new ItemRouter({ find: () => table }, { find: () => ({ search }) } as unknown as Leaders, clock, 0)
    return router.search(table, index, { from: 0, to: 2 ** 32 }, { vector: '', topK: 1 })
  }
  t.deepEqual(await searchUntil(4000), [])
  const error = await t.throwsAsync(searchUntil(Infinity))
  t.like(error, { code: 'ServiceUnavailable', status: 503, message: LOADING })
})

for (const [shape, distance, count] of [
  ['late-cluster', 'COSINE', 22_000],
  ['reloaded', 'DOT_PRODUCT', 8000],
  ['drift', 'EUCLIDEAN', 8000],
] as const) {
  test(`${shape} by ${distance}: the neighbours are found in a fraction of the rows`, async t => {
    const { items, queries } = shapeOf(shape, count, 128, 20)
    const { recall, counts } = await filled(items, distance)
    t.true((await recall(queries)) >= 0.99)
    t.true(counts.rowsRead / queries.length < count / 4, `${counts.rowsRead}`)
  })
}

test('vectors whose products underflow, and short ones with nearly one direction, are ranked', async t => {
  for (const [dimensions, change] of [
    [8, (float: number) => float * 1e-26],
    [128, (float: number) => float * 1e-26],
    [8, (float: number) => float + 1e6],
  ] as const) {
    const items = shapeOf('outside', 400, dimensions, 0).items.map(item => item.map(change))
    for (const distance of ['COSINE', 'DOT_PRODUCT', 'EUCLIDEAN'] as const)
      t.is(await (await filled(items, distance)).recall(items.slice(-5)), 1, `${distance} in ${dimensions}`)
  }
})

test('a search reads beyond its first page until its time is up, and a stored vector finds itself even then', async t => {
  // The bounds of such small vectors are all equal.
  const items = Array.from({ length: 25_000 }, (_, id) => Float32Array.of(id * 1e-30))
  const { search, recall, counts, clock } = await filled(items, 'EUCLIDEAN')
  const query = items.at(-1)!
  t.is(await recall([query]), 1)
  t.is(counts.searchesCutShort, 0)
  let now = 0
  clock.monotonic = () => (now += 100)
  const results = await search(query)
  t.like(results[0], { cost: 0, isCutShort: true })
  t.is(counts.searchesCutShort, 1)
  const complete = await search(query, 1)
  t.like(complete, [{ cost: 0, isCutShort: undefined }])
  t.true(nearestOf([complete, results], 1)[0]!.isCutShort)
})

test('vectors that are replaced by drifting ones reuse their memory', async t => {
  const stream = shapeOf('drift', 20_000, 128, 0).items
  const items = stream.slice(0, 2000)
  const { cache, put, recall } = await filled(items, 'EUCLIDEAN')
  const bytes = cache.byteLength
  // A few vectors of every age stay.
  for (const [at, vector] of stream.entries()) {
    const id = at > 5000 && at % 100 === 0 ? items.length : at % 2000
    put(id, (items[id] = vector))
  }
  t.true(cache.byteLength < 2 * bytes, `${bytes} became ${cache.byteLength}`)
  t.true((await recall(items.slice(1990, 2010))) >= 0.99)
})
