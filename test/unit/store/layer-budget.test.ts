/** The budget of a process for the changes that its partitions have not committed yet. */
import test from 'ava'
import { encodeEntry } from '../../../server/engine/partition/entry.ts'
import { Applier } from '../../../server/engine/replica/log/applier.ts'
import { LayerBudget } from '../../../server/engine/store/engines/layer-budget.ts'
import { HeldDatabase } from '../../helpers/held-database.ts'
import { flushTasks, ManualClock } from '../../helpers/manual-clock.ts'
import { storeOn } from '../../helpers/stores.ts'
import { epoch, watch } from '../replica/fakes.ts'

const LIMIT = 1_000_000
const ENTRY = { position: 1, bytes: encodeEntry({ ...epoch, epoch: 1, previous: '' }) }

function given() {
  const layers = new LayerBudget(LIMIT)
  const clock = new ManualClock()
  /** Returns a partition with uncommitted rows of about so many bytes. */
  const partition = (bytes: number, tailBytes = 0) => {
    const database = Object.assign(new HeldDatabase(), { layers })
    const store = storeOn(database, 'p', { tailBytes })
    const applier = new Applier(store, clock)
    store.writer.transaction(() => store.keyspace.set('row', Buffer.alloc(bytes, 1)))
    return { database, store, applier }
  }
  return { layers, clock, partition }
}

test('above half of the limit, an entry has the largest layers committed, even those of idle partitions', async t => {
  const { layers, partition } = given()
  const all = [100_000, 300_000, 200_000, 250_000, 10].map(bytes => partition(bytes))
  await all.at(-1)!.applier.replayNext([ENTRY])
  await flushTasks()
  t.deepEqual(
    all.map(({ store }) => store.keyspace.hasChanges),
    [true, false, true, false, true],
  )
  t.true(layers.bytes > 300_000 && layers.bytes < LIMIT / 2)
  for (const { store } of all) await store.abandon()
  t.is(layers.bytes, 0)
})

test('at the limit entries wait, and the disk is blamed only if no commit succeeds', async t => {
  const { clock, partition } = given()
  const gates = [400_000, 400_000, 400_000, 400_000].map(bytes => {
    const gate = Promise.withResolvers<void>()
    partition(bytes).database.beforeWrite = () => gate.promise
    return gate
  })
  const stalled = t.throwsAsync(partition(1).applier.replayNext([ENTRY]), { message: /its disk is stalled/ })
  await Promise.all([stalled, clock.advance(5100)])
  const waiting = watch(partition(1).applier.replayNext([ENTRY]))
  for (const gate of gates.slice(0, 2)) {
    await clock.advance(4000)
    t.is(waiting.outcome, 'pending')
    gate.resolve()
  }
  await clock.advance(20)
  t.is(waiting.outcome, 'done')
})

test('a layer whose commit fails stays counted, and is not tried again and again', async t => {
  const { layers, partition } = given()
  const { database, store } = partition(600_000)
  let attempts = 0
  database.beforeWrite = () => Promise.reject(new Error(`attempt ${++attempts}`))
  for (let i = 0; i < 2; i++) {
    layers.relieve()
    await flushTasks()
  }
  t.is(store.keyspace.failure?.message, 'attempt 1')
  t.true(layers.bytes > 600_000)
})

test('a layer keeps no more memory alive than it counts, and the entries for the log tail count too', t => {
  const { layers, partition } = given()
  const { store } = partition(1, 64_000_000)
  const { keyspace } = store
  const keys = Array.from({ length: 100 }, (_, at) => `key ${at}`)
  store.writer.transaction(() => {
    for (const [at, key] of keys.entries()) keyspace.set(key, Buffer.alloc(LIMIT, at).subarray(0, 1 + at ** 2))
  })
  const values = keys.map(key => keyspace.get(key)!)
  t.true(values.every((value, at) => value.equals(Buffer.alloc(1 + at ** 2, at))))
  const alive = [...new Set(values.map(({ buffer }) => buffer))].reduce((sum, { byteLength }) => sum + byteLength, 0)
  const counted = layers.bytes
  t.true(alive <= counted && counted < 1.5 * values.reduce((sum, { length }) => sum + length, 0))
  store.tail!.add(1, Buffer.alloc(100_000))
  t.is(layers.bytes, counted + 100_000)
})
