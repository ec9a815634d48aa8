/** The memory budget, and the turns that searches take on the request thread. */
import { setImmediate } from 'node:timers/promises'
import test from 'ava'
import { type Clock, systemClock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { weightOfVectors } from '../../../server/cluster/controller/resharding/split-policy.ts'
import { encodeFloats, vectorRow } from '../../../server/data/codec/vector-row.ts'
import type { IndexSchema } from '../../../server/data/model/schema.ts'
import { LOADING } from '../../../server/engine/partition/vector-search.ts'
import { ResidentVectors } from '../../../server/engine/replica/vectors/resident-vectors.ts'
import { inlineVectorThreads } from '../../simulation/vectors.ts'

/** A partition of this index takes a little more than 0.6 MB. */
const vector = { attribute: 'v', dimensions: 600, distance: 'COSINE' as const, filters: [] }
const index: IndexSchema = {
  id: 'i',
  name: 'big',
  kind: 'GLOBAL',
  key: { hash: [], range: [] },
  projection: { type: 'ALL' },
  vector,
}
const floats = new Float32Array(vector.dimensions).fill(1)
const REQUEST = { vector: encodeFloats(floats), count: 5, limit: Infinity }

test('a partition that exceeds the budget refuses searches until there is room', async t => {
  const tasks: (() => void)[] = []
  const queue = (task: () => void) => void tasks.push(task)
  const clock: Clock = { ...systemClock, soon: queue, after: (_, task) => queue(task) ?? (() => {}) }
  const settle = async () => {
    for (let round = 0; round < 5; round++) {
      for (const task of tasks.splice(0)) task()
      await setImmediate()
    }
  }
  const threads = inlineVectorThreads(clock, 1)
  const page = { rows: [{ json: vectorRow(floats, '{"id":{"N":"1"}}'), size: 1 }], bytes: 1, cut: false }
  const table = { hash: [{ name: 'id', type: 'N' as const }], range: [] }
  const deps = { partition: 'p', table, index, items: { scan: async () => () => page }, count: () => 1 }
  const [first, second] = [0, 1].map(() => new ResidentVectors({ ...deps, threads, clock, logger: silent }))
  await t.throwsAsync(first!.candidates(REQUEST), { message: LOADING })
  await settle()
  t.is((await first!.candidates(REQUEST)).bounds.length, 1)
  await t.throwsAsync(second!.candidates(REQUEST), {
    name: 'LimitExceededException',
    message: /big does not fit into the 1 MB/,
  })
  t.deepEqual(
    [...threads.partitions].map(({ state }) => state),
    ['ready', 'unavailable'],
  )
  t.true(threads.bytes > 600_000 && threads.bytes <= threads.limit)
  first!.close()
  await settle()
  t.is((await second!.candidates(REQUEST)).bounds.length, 1)
  second!.close()
  t.is(threads.bytes, 0)
})

test('only one search continues in each turn of the event loop', async t => {
  const threads = inlineVectorThreads(systemClock)
  let continued = 0
  for (let i = 0; i < 3; i++) void threads.turn().then(() => (continued += 1))
  for (const expected of [1, 2, 3]) {
    await setImmediate()
    t.is(continued, expected)
  }
})

test('a partition is split at a million vectors, however small they are', t => {
  const policy = { splitBytes: 1e10 }
  t.true(weightOfVectors({ items: 1_000_001, bytes: 1e8 }, policy) > policy.splitBytes)
  t.false(weightOfVectors({ items: 1_000_000, bytes: 1e8 }, policy) > policy.splitBytes)
  t.is(weightOfVectors({ items: 10, bytes: 2e10 }, policy), 2e10)
})
