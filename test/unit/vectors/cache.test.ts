/** The SIMD kernel against the plain one, and the candidates of a cache against exact costs. */
import test from 'ava'
import { randomOf } from '../../../scripts/harness/random.ts'
import { encodeFloats, vectorRow, vectorRowKey } from '../../../server/data/codec/vector-row.ts'
import type { DistanceFunction, IndexSchema, KeySchema } from '../../../server/data/model/schema.ts'
import { costFrom } from '../../../server/engine/vectors/distance.ts'
import { BITS, type Kernel, plainKernel, simdKernel } from '../../../server/engine/vectors/kernel.ts'
import { KERNEL_BASE64 } from '../../../server/engine/vectors/kernel-bytes.ts'
import { KeySlots, NONE } from '../../../server/engine/vectors/key-slots.ts'
import { VectorCache } from '../../../server/engine/vectors/vector-cache.ts'
import { compileKernel } from '../../helpers/vector-kernel.ts'

const TABLE: KeySchema = { hash: [{ name: 'id', type: 'N' }], range: [] }

function indexOf(dimensions: number, distance: DistanceFunction): IndexSchema {
  const vector = { attribute: 'v', dimensions, distance, filters: [{ name: 'id', type: 'N' as const }] }
  return { id: 'i', name: 'i', kind: 'GLOBAL', key: { hash: [], range: [] }, projection: { type: 'ALL' }, vector }
}

/** The vectors have a common offset, unequal lengths, and most of their variance in a few dimensions. */
function vectorsOf(count: number, dimensions: number, seed: number): Float32Array[] {
  const random = randomOf(seed, 0)
  return Array.from({ length: count }, () => {
    const length = 0.5 + random.next()
    return Float32Array.from({ length: dimensions }, (_, i) => length * (0.3 + (random.next() - 0.5) * (i < 8 ? 6 : 1)))
  })
}

const itemOf = (id: number) => ({ id: { N: `${id}` } })

function filled(index: IndexSchema, vectors: Float32Array[], kernel: Kernel): VectorCache {
  const cache = new VectorCache(TABLE, index, kernel)
  for (const [id, vector] of vectors.entries()) cache.put(vectorRow(vector, JSON.stringify(itemOf(id))))
  return cache
}

/** Returns the bound of each candidate by its id. */
function boundsOf(cache: VectorCache, index: IndexSchema, query: Float32Array, count: number, more = {}) {
  const { bounds, keys, ends } = cache.candidates({ vector: encodeFloats(query), count, limit: Infinity, ...more })
  const ids = new Map(
    Array.from({ length: 1100 }, (_, id) => [vectorRowKey(TABLE, index, itemOf(id)).toString('hex'), id]),
  )
  const idAt = (at: number) => ids.get(Buffer.from(keys.subarray(ends[at - 1] ?? 0, ends[at])).toString('hex'))!
  return new Map(Array.from(bounds, (bound, at) => [idAt(at), bound]))
}

test('the committed bytes are the compiled text of the kernel', async t => {
  t.is((await compileKernel()).toString('base64'), KERNEL_BASE64)
})

for (const distance of ['COSINE', 'DOT_PRODUCT', 'EUCLIDEAN'] as const) {
  for (const dimensions of [3, 200, 768]) {
    test(`${distance} in ${dimensions} dimensions: both kernels agree, and the bounds hold`, t => {
      const index = indexOf(dimensions, distance)
      const vectors = vectorsOf(1100, dimensions, 1)
      const [simd, plain] = [filled(index, vectors, simdKernel()), filled(index, vectors, plainKernel())]
      for (const query of vectorsOf(3, dimensions, 2)) {
        const bounds = boundsOf(simd, index, query, vectors.length)
        t.deepEqual([...bounds], [...boundsOf(plain, index, query, vectors.length)])
        t.deepEqual([...boundsOf(simd, index, query, 30).values()], [...bounds.values()].slice(0, 30))
        const costs = vectors.map(costFrom(distance, query))
        const broken = costs.filter((cost, id) => !(bounds.get(id)! <= cost)).length
        t.true(broken <= (dimensions === 3 ? 0 : 0.03 * vectors.length), `${broken} bounds are too high`)
        const tenth = costs.toSorted((a, b) => a - b)[9]!
        t.true([...bounds.values()].filter(bound => bound < tenth).length < 200, 'the bounds exclude most vectors')
      }
    })
  }
}

test('the first parts of the codes rule out most blocks, but not the nearest vector', t => {
  const index = indexOf(512, 'COSINE')
  const vectors = vectorsOf(1100, 512, 1)
  const kernel = simdKernel()
  const { scan } = kernel
  const blocks = [0, 0, 0, 0]
  kernel.scan = (...parameters) => {
    blocks[parameters[0]]! += parameters[4].toString(2).replaceAll('0', '').length
    return scan(...parameters)
  }
  // The query has a near vector at the start, which lowers the limit, and a nearer one among the bit codes.
  const query = vectors[1000]!
  vectors[0] = query.map(float => 0.1 + float)
  const cache = filled(index, vectors, kernel)
  const bounds = boundsOf(cache, index, query, vectors.length, { topK: 1 })
  t.deepEqual([...bounds.keys()], [1000, 0])
  t.true(blocks[BITS + 1]! < blocks[BITS]! / 4, `${blocks}`)
})

test('the longest vectors do not overflow the sums of the kernel', t => {
  const index = indexOf(4096, 'DOT_PRODUCT')
  const vectors = vectorsOf(270, 4096, 1)
  const [simd, plain] = [simdKernel(), plainKernel()].map(kernel =>
    boundsOf(filled(index, vectors, kernel), index, vectors[260]!, 270),
  )
  t.deepEqual(simd, plain)
})

test('a vector whose bound overflows stays a candidate, and a removed or filtered one does not', t => {
  const index = indexOf(128, 'DOT_PRODUCT')
  const vectors = vectorsOf(600, 128, 1)
  for (const id of [5, 500]) vectors[id]!.fill(3e38)
  const cache = filled(index, vectors, simdKernel())
  t.deepEqual([...boundsOf(cache, index, vectors[0]!, 2).keys()].sort(), [5, 500])
  cache.remove(vectorRowKey(TABLE, index, itemOf(500)))
  const condition = {
    kind: 'between',
    operand: { path: ['id'] },
    low: { value: { N: '499' } },
    high: { value: { N: '501' } },
  }
  t.deepEqual([...boundsOf(cache, index, vectors[0]!, 10, { condition }).keys()].sort(), [499, 501])
})

test('key slots behave like a map, and reuse their memory', t => {
  const random = randomOf(1, 0)
  const [slots, model] = [new KeySlots(), new Map<string, number>()]
  for (let step = 0; step < 30_000; step++) {
    const number = random.below(2000)
    const key = `${number}`.repeat(1 + (number % 9))
    if (slots.remove(Buffer.from(key)) !== (model.get(key) ?? NONE)) t.fail(`${key} has moved`)
    model.delete(key)
    if (random.chance(0.4)) continue
    slots.add(Buffer.from(key), number, 0)
    model.set(key, number)
  }
  t.is(slots.size, model.size)
  t.deepEqual(
    [...model.values()].map(slot => Buffer.from(slots.keyOf(slot)).toString()),
    [...model.keys()],
  )
  t.true(slots.byteLength < 70_000)
})
