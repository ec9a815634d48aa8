/** One partition of a vector index with its rows in memory, searched on this thread by the code of any checkout. */
import { resolve } from 'node:path'
import { encodeFloats, vectorRow, vectorRowKey } from '../../server/data/codec/vector-row.ts'
import type { DistanceFunction, IndexSchema, KeySchema } from '../../server/data/model/schema.ts'
import type { SearchDeps } from '../../server/engine/replica/vectors/search.ts'
import { costFrom } from '../../server/engine/vectors/distance.ts'
import type { CandidateRequest } from '../../server/engine/vectors/vector-cache.ts'

const TABLE: KeySchema = { hash: [{ name: 'id', type: 'N' }], range: [] }

export async function partitionOf(
  items: Float32Array[],
  distance: DistanceFunction,
  checkout = resolve(import.meta.dirname, '../..'),
) {
  const load = (file: string) => import(resolve(checkout, 'server/engine', file))
  const { VectorCache }: typeof import('../../server/engine/vectors/vector-cache.ts') =
    await load('vectors/vector-cache.ts')
  const { searchPartition }: typeof import('../../server/engine/replica/vectors/search.ts') =
    await load('replica/vectors/search.ts')
  const vector = { attribute: 'v', dimensions: items[0]!.length, distance, filters: [] }
  const index = { key: { hash: [], range: [] }, vector } as unknown as IndexSchema
  const cache = new VectorCache(TABLE, index, (await load('vectors/kernel.ts')).simdKernel())
  const rows = new Map<string, { json: string; size: number }>()
  const put = (id: number, floats: Float32Array) => {
    const item = { id: { N: `${id}` } }
    const json = vectorRow(floats, JSON.stringify(item))
    cache.put(json)
    rows.set(vectorRowKey(TABLE, index, item).toString('latin1'), { json, size: floats.byteLength + 9 })
  }
  for (const [id, floats] of items.entries()) put(id, floats)
  const counts = { searches: 0, rowsRead: 0, searchesCutShort: 0, turn: async () => {} }
  const clock = { monotonic: () => 0 }
  const deps = {
    store: { items: { with: async () => {} }, reader: { get: (key: Buffer) => rows.get(key.toString('latin1')) } },
    vectors: { index, candidates: async (request: CandidateRequest) => cache.candidates(request) },
    threads: counts,
    clock,
    checkReadable() {},
  } as unknown as SearchDeps
  const search = (query: Float32Array, topK = 10) => searchPartition(deps, { vector: encodeFloats(query), topK })
  /** Returns the share of the ten nearest that the searches find. */
  const recall = async (queries: Float32Array[], tenths = tenthCosts(items, distance, queries)) => {
    let found = 0
    for (const [at, query] of queries.entries())
      found += (await search(query)).filter(({ cost }) => cost <= tenths[at]!).length
    return found / (10 * queries.length)
  }
  return { cache, counts, clock, put, search, recall }
}

/** Returns the exact cost of each query's tenth neighbour. */
export function tenthCosts(items: Float32Array[], distance: DistanceFunction, queries: Float32Array[]): number[] {
  return queries.map(query => {
    const costOf = costFrom(distance, query)
    let lowest: number[] = Array(10).fill(Infinity)
    for (const item of items) {
      const cost = costOf(item)
      if (cost < lowest[9]!) lowest = [...lowest.slice(0, 9), cost].sort((a, b) => a - b)
    }
    return lowest[9]!
  })
}
