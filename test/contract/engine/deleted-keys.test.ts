/** What deleted keys and values cost in RocksDB. The tests count rows, steps and bytes instead of comparing times. */
import { readdirSync, readFileSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { randomOf } from '../../../scripts/harness/random.ts'
import { until } from '../../../scripts/harness/wait.ts'
import type { Change, Database, Span } from '../../../server/engine/store/engines/engine.ts'
import { Gaps } from '../../../server/engine/store/engines/rocksdb/gaps.ts'
import { rocksEngine } from '../../helpers/stores.ts'
import { tempFolder } from '../../helpers/temp.ts'

const QUEUE: Span = { from: 'iJOBS', to: 'iJOBT' }
const DELETED = 60_000
const VALUE = Buffer.from('job')
const keyOf = (number: number) => `iJOBS${String(number).padStart(7, '0')}`
const keysIn = (database: Database, span: Span) => Array.from(database.range(span), ([key]) => key)
const readAhead = (database: Database, span: Span) => database.readAhead({ ...span, rows: 9, bytes: 1e6 }, 'requests')

async function opened(t: ExecutionContext) {
  const [path, engine] = [join(await tempFolder(t), 'p'), rocksEngine(t)]
  const open = async () => (await engine.open(path, 'p')).database
  const bytesOf = (suffix: string) =>
    readdirSync(join(path, 'rows'))
      .filter(name => name.endsWith(suffix))
      .reduce((sum, name) => sum + (statSync(join(path, 'rows', name), { throwIfNoEntry: false })?.size ?? 0), 0)
  return { database: await open(), open, bytesOf, folder: join(path, 'rows') }
}

/**
 * Leaves one row before the deleted keys, like a job that is stuck, and one after them. With several commits, RocksDB's
 * own compactions would remove an unknown part of them.
 */
async function runQueue(database: Database, deleted = DELETED): Promise<string[]> {
  const left = [keyOf(0), keyOf(deleted + 1)]
  const deletes = Array.from({ length: deleted }, (_, at): Change => [keyOf(at + 1), null])
  await database.write([...left.map((key): Change => [key, VALUE]), ...deletes])
  return left
}

test.serial('the first range after many deletes runs on a thread, and later ones skip the deleted keys', async t => {
  const { partsOf } = Gaps.prototype
  let parts: Span[] = []
  Gaps.prototype.partsOf = function (span) {
    return (parts = partsOf.call(this, span))
  }
  t.teardown(() => (Gaps.prototype.partsOf = partsOf))
  for (const reverse of [false, true]) {
    const { database } = await opened(t)
    const span = { ...QUEUE, reverse }
    const inOrder = (keys: string[]) => (reverse ? keys.toSorted().reverse() : keys.toSorted())
    const left = await runQueue(database)
    const isSkipped = () => !parts.some(({ from, to }) => from <= keyOf(DELETED / 2) && keyOf(DELETED / 2) < to)
    t.deepEqual(
      (await readAhead(database, span))?.rows.map(([key]) => key),
      inOrder(left),
    )
    await until(() => keysIn(database, span) && isSkipped())
    t.deepEqual(keysIn(database, span), inOrder(left))
    await database.write([[keyOf(500), VALUE]])
    t.deepEqual(keysIn(database, span), inOrder([...left, keyOf(500)]))
  }
})

test.serial('a span is compacted after many deletes, even if nothing reads it', async t => {
  const { database, bytesOf } = await opened(t)
  const left = await runQueue(database)
  t.true(database.hasSlowSpan)
  t.true(await database.compactSlowSpan())
  t.false(database.hasSlowSpan)
  t.deepEqual(keysIn(database, QUEUE), left)
  t.true(bytesOf('.sst') < 10_000, `${bytesOf('.sst')} bytes`)
})

test.serial(
  'after a restart, a slow range is noticed, leaves the request thread, and has its span compacted',
  async t => {
    const { database: before, open, bytesOf } = await opened(t)
    // Two ranges must waste 10 ms. On a fast machine, they pass 60,000 deleted keys in about that time.
    const left = await runQueue(before, 4 * DELETED)
    await before.checkpoint()
    await before.close()
    const database = await open()
    t.false(database.hasSlowSpan)
    // Deleted keys take longer backwards.
    const backwards = { ...QUEUE, reverse: true }
    t.deepEqual(keysIn(database, backwards), left.toReversed())
    t.is((await readAhead(database, backwards))?.rows.length, 2)
    t.true(database.hasSlowSpan)
    t.true(await database.compactSlowSpan())
    t.true(bytesOf('.sst') < 10_000, `${bytesOf('.sst')} bytes`)
  },
)

test.serial('a Scan leaves the request thread after many deletes under different keys', async t => {
  const { database } = await opened(t)
  const scan = () => database.readAhead({ from: 'i', to: 'j', rows: 1, bytes: 1 }, 'scans')
  await database.write([['i', VALUE]])
  t.is(scan(), undefined)
  await database.write(Array.from({ length: 25_000 }, (_, at): Change => [`i${at.toString(36)}`, null]))
  t.is((await scan())?.rows.length, 1)
})

test.serial('ranges on both kinds of thread show every row while a queue with retries runs', async t => {
  const { database } = await opened(t)
  const [random, model] = [randomOf(1, 1), new Set<string>()]
  let [head, tail] = [0, 0]
  for (let round = 0; round < 40; round++) {
    const changes = new Map<string, Buffer | null>()
    for (let added = 0; added < 1000; added++) changes.set(keyOf(tail++), VALUE)
    for (const end = tail - random.pick([0, 3]); head < end; head++) changes.set(keyOf(head), null)
    if (random.chance(0.3)) changes.set(keyOf(random.below(head)), VALUE)
    if (random.chance(0.5)) for (const key of model) if (!changes.has(key)) changes.set(key, null)
    // This read may see the commit or not, and so may the gap that it finds.
    const span = { ...QUEUE, reverse: random.chance(0.2) }
    const racing = readAhead(database, span)
    const writing = database.write([...changes])
    keysIn(database, span)
    await Promise.all([racing, writing])
    for (const [key, value] of changes) value ? model.add(key) : model.delete(key)
    const expected = span.reverse ? [...model].sort().reverse() : [...model].sort()
    t.deepEqual(keysIn(database, span), expected)
    const ahead = await readAhead(database, span)
    if (ahead)
      t.deepEqual(
        ahead.rows.map(([key]) => key),
        expected.slice(0, 9),
      )
  }
})

test.serial('values from 32 KB are in blob files, also after a compaction, and smaller ones are not', async t => {
  const { database, bytesOf } = await opened(t)
  const THRESHOLD = 32 * 1024
  for (let at = 0; at < 10; at++)
    await database.write([
      [`i${at} large`, Buffer.alloc(THRESHOLD, 1)],
      [`i${at} small`, Buffer.alloc(THRESHOLD - 1, 1)],
    ])
  await database.compact(true)
  t.deepEqual(
    ['.blob', '.sst'].map(suffix => Math.round(bytesOf(suffix) / THRESHOLD)),
    [10, 10],
  )
})

for (const files of [1, 3, 9])
  test.serial(`a compaction in rounds frees all deleted large values of ${files} files`, async t => {
    const { database, bytesOf } = await opened(t)
    const keys = Array.from({ length: files }, (_, file) => Array.from({ length: 10 }, (_, at) => `i${at} ${file}`))
    for (const ofStore of keys) {
      await database.write(ofStore.map(key => [key, Buffer.alloc(50_000, key)]))
      await database.checkpoint()
      await database.suspend()
    }
    // The oldest file has no deleted values if there are several, so the first round frees nothing.
    const deleted = keys.slice(files > 1 ? 1 : 0).flatMap(ofStore => ofStore.slice(0, 4))
    await database.write(deleted.map(key => [key, null]))
    await database.compact(false)
    const left = keys.flat().filter(key => !deleted.includes(key))
    t.is(database.garbageBytes, 0)
    t.is(Math.floor(bytesOf('.blob') / 50_000), left.length)
    t.deepEqual(keysIn(database, { from: '\x01', to: '\xff\xff' }), left.toSorted())
    t.true(left.every(key => database.get(key)!.equals(Buffer.alloc(50_000, key))))
  })

test.serial(
  'an unfinished blob file is deleted at the opening and the closing, but a damaged live one stays',
  async t => {
    const { database, folder } = await opened(t)
    const blobs = () => readdirSync(folder).filter(name => name.endsWith('.blob'))
    await database.write([['ia', Buffer.alloc(50_000, 1)]])
    await database.compact(true)
    const [live] = blobs()
    const leaveUnfinished = () =>
      writeFileSync(join(folder, '000002.blob'), readFileSync(join(folder, live!)).subarray(0, 9000))
    leaveUnfinished()
    await database.suspend()
    t.deepEqual(blobs(), [live])
    leaveUnfinished()
    await database.write([['ib', VALUE]])
    t.deepEqual(blobs(), [live])
    truncateSync(join(folder, live!), 9000)
    await database.close()
    t.deepEqual(blobs(), [live])
  },
)
