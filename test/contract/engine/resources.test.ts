/** What RocksDB's databases take from the process. The budgets belong to the process, so the tests run one at a time. */
import { execFileSync } from 'node:child_process'
import { closeSync, constants, cpSync, existsSync, openSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { silent } from '../../../server/base/logger.ts'
import type { Change, Database, Priority } from '../../../server/engine/store/engines/engine.ts'
import { FileTurns } from '../../../server/engine/store/engines/rocksdb/file-turns.ts'
import { checkPath } from '../../../server/engine/store/engines/rocksdb/library.ts'
import { WriteBuffers } from '../../../server/engine/store/engines/rocksdb/write-buffers.ts'
import { Keyspace } from '../../../server/engine/store/keyspace/keyspace.ts'
import { Loader } from '../../../server/engine/store/keyspace/loader.ts'
import { TidyEngine } from '../../helpers/stores.ts'
import { tempFolder } from '../../helpers/temp.ts'

const MIB = 1024 * 1024
const VALUE = Buffer.alloc(1000, 1)
// The write buffers get their smallest budget, which is 32 MiB.
process.constrainedMemory = () => 512 * MIB

async function given(t: ExecutionContext, maxWritable?: number) {
  const folder = await tempFolder(t)
  const warnings: string[] = []
  const engine = new TidyEngine({ ...silent, warn: (_, message) => warnings.push(message) }, maxWritable)
  t.teardown(() => engine.close())
  const open = async (name: string) => (await engine.open(join(folder, name), 'p')).database
  return { folder, engine, open, warnings }
}

const rowsOf = (count: number, prefix = 'k'): Change[] => Array.from({ length: count }, (_, at) => [prefix + at, VALUE])
const countOf = (database: Database) => [...database.range({ from: 'a', to: 'z' })].length

test.serial('idle databases give up their flushed write buffers when another is written', async t => {
  const { engine, open, warnings } = await given(t)
  const idle = await Promise.all(['a', 'b', 'c', 'd'].map(open))

  for (const database of idle) await database.write(rowsOf(4500))
  for (const [at, database] of idle.entries()) await database.compact(at === 0)
  t.true(engine.usage().memory.write_buffers > 16 * MIB)
  const busy = await open('busy')
  await until(async () => {
    await busy.write(rowsOf(1))
    return engine.usage().memory.write_buffers < 16 * MIB
  })
  for (const database of idle) await database.checkpoint().then(() => database.close())
  t.is(countOf(await open('a')), 4500)
  t.deepEqual(warnings, [])
})

test.serial('databases that are only read after a crash give up the rows of their write-ahead logs', async t => {
  const { folder, engine, open } = await given(t)
  const crashed = await open('crashed')
  await crashed.write(rowsOf(6000))
  const names = ['a', 'b', 'c']
  for (const name of names) cpSync(join(folder, 'crashed'), join(folder, name), { recursive: true })
  await crashed.close()
  const read = await Promise.all(names.map(open))
  t.true(engine.usage().memory.write_buffers > 16 * MIB)
  await (await open('busy')).write(rowsOf(1))
  await until(() => engine.usage().memory.write_buffers < MIB)
  t.deepEqual(read.map(countOf), [6000, 6000, 6000])
})

test.serial('in a small database, requests fill the block cache, and background tasks do not', async t => {
  const { engine, open } = await given(t)
  const database = await open('small')
  await database.write(rowsOf(2000))
  await database.compact(true)
  const loader = new Loader('small', new Keyspace(database, []))
  async function cachedBy(priority: Priority) {
    const before = engine.usage().memory.block_cache
    const extent = { from: 'a', to: 'z', rows: 2000, bytes: 4 * MIB }
    t.is(await loader.span(extent, priority, rows => [...rows()].length), 2000)
    return engine.usage().memory.block_cache - before
  }

  t.true((await cachedBy('background')) < MIB / 8)
  t.true((await cachedBy('requests')) > MIB)
})

test.serial('a commit waits while the write buffers have twice their budget', async t => {
  const usages = [250, 200, 199]
  await new WriteBuffers(100).makeRoom(() => usages.shift()!)
  t.deepEqual(usages, [])
})

if (process.platform === 'linux')
  test.serial('a written database keeps no thread, and few descriptors', async t => {
    const { engine, open } = await given(t)
    const counts = () => ['task', 'fd'].map(name => readdirSync(`/proc/self/${name}`).length) as [number, number]
    await (await open('first')).write(rowsOf(1))
    const [threads, descriptors] = counts()
    for (let at = 0; at < 20; at++) await (await open(`${at}`)).write(rowsOf(1))
    t.true(counts()[0] - threads < 10)
    t.true(counts()[1] - descriptors <= 20 * 8)
    t.deepEqual(engine.usage().open, { reading: 0, writing: 21 })
  })

test.serial('above the limit of writable databases, others are reopened for reading, and lose nothing', async t => {
  const { engine, open, warnings } = await given(t, 2)
  const names = ['a', 'b', 'c', 'd', 'e']
  const databases = await Promise.all(names.map(open))
  for (const prefix of ['k', 'l']) for (const database of databases) await database.write(rowsOf(10, prefix))
  await until(() => engine.usage().open.writing <= 2 && databases.every(({ isSuspended }) => !isSuspended))
  t.deepEqual(databases.map(countOf), [20, 20, 20, 20, 20])
  await Promise.all(databases.map(database => database.checkpoint().then(() => database.close())))
  t.deepEqual((await Promise.all(names.map(open))).map(countOf), [20, 20, 20, 20, 20])
  t.deepEqual(warnings, [])
})

test.serial('a compaction keeps its database writable above the limit', async t => {
  const { open } = await given(t, 1)
  const [compacted, other] = [await open('a'), await open('b')]
  await compacted.write(rowsOf(1000))
  await t.notThrowsAsync(Promise.all([compacted.compact(true), other.write(rowsOf(1))]))
})

test.serial('the indexes of the files are counted, and stay within the estimate of the sizing page', async t => {
  const { engine, open } = await given(t)
  for (const [keyBytes, valueBytes] of [
    [36, 1000],
    [56, 50],
    [200, 100],
    [1020, 100],
    [3072, 100],
  ] as const) {
    const database = await open(`${keyBytes}`)
    const rows = Math.floor((2 * MIB) / (keyBytes + valueBytes))
    const keyOf = (at: number) =>
      `${Math.floor(at / 100) + 1000}`.padEnd(keyBytes - 10, 'k') + `${at}`.padStart(10, '0')
    await database.write(Array.from({ length: rows }, (_, at) => [keyOf(at), Buffer.alloc(valueBytes, 1)]))
    await database.compact(true)
    const counted = engine.usage().memory.file_indexes
    const estimate = (database.bytes * (keyBytes + 40)) / 4000 + 1.5 * rows
    t.true(
      counted > estimate / 4 && counted < estimate + 8192,
      `${counted} of ${estimate} bytes for keys of ${keyBytes}`,
    )
    await database.close()
  }
})

test.serial('a write stall and a failed flush are counted and logged', async t => {
  const { folder, engine, open, warnings } = await given(t)
  const database = await open('a')
  await database.write(rowsOf(1))
  // The first flush finds a pipe in place of its file. It waits until that has a reader, and then fails.
  const pipes = Array.from({ length: 12 }, (_, at) => join(folder, 'a', 'rows', `${at + 8}.sst`.padStart(10, '0')))
  execFileSync('mkfifo', pipes)
  const breakPipes = () => {
    for (const pipe of pipes.filter(pipe => existsSync(pipe))) {
      const reader = openSync(pipe, constants.O_RDONLY | constants.O_NONBLOCK)
      rmSync(pipe)
      closeSync(reader)
    }
  }
  t.teardown(breakPipes)
  for (let at = 0; at < 4; at++) await database.write(rowsOf(1200, `k${at} `))
  await until(() => warnings.length > 0)
  t.is(database.holdup, 'compaction')
  t.like(engine.usage(), { stalled: 1, writeStalls: 1, backgroundErrors: 0 })
  breakPipes()
  await until(() => engine.usage().backgroundErrors > 0)
  t.deepEqual(
    warnings.map(message => message.split(':')[0]),
    ['a write stall', 'a background write of RocksDB failed'],
  )
})

test.serial('a database that waits for others to be opened names the queue as its holdup', async t => {
  const { open } = await given(t)
  const databases = await Promise.all(['a', 'b'].map(open))
  const writes = Promise.all(databases.map(database => database.write(rowsOf(1))))
  await new Promise(setImmediate)
  t.deepEqual(
    databases.map(({ holdup }) => holdup),
    [undefined, 'queue'],
  )
  await writes
  t.is(databases[1]!.holdup, undefined)
})

test('openings for reads alternate with other turns, one at a time', async t => {
  const turns = new FileTurns()
  const order: string[] = []
  const take = (kind: 'read' | 'other') =>
    turns.run(kind, async () => {
      order.push(kind)
      await new Promise(setImmediate)
      order.push('|')
    })
  await Promise.all((['other', 'other', 'other', 'other', 'read', 'read'] as const).map(take))
  t.is(order.join(''), 'other|read|other|read|other|other|')
  t.false(turns.isAdvancing)
})

test('on Windows, a data folder must have a path of ASCII characters', t => {
  t.throws(() => checkPath('/Users/Zoë/data', 'win32'), { message: /Zoë.*on Windows.*ASCII.*--data-dir/ })
  t.notThrows(() => checkPath('/Users/Zoe/data', 'win32'))
  t.notThrows(() => checkPath('/home/Zoë/data', 'linux'))
})
