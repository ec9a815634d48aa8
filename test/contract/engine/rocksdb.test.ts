import {
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import type { Database } from '../../../server/engine/store/engines/engine.ts'
import { isDamage, isUnreadable } from '../../../server/engine/store/failure.ts'
import { rocksEngine } from '../../helpers/stores.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { engineContract } from './contract.ts'

async function opened(t: ExecutionContext) {
  const path = join(await tempFolder(t), 'p')
  const engine = rocksEngine(t)
  const open = (at = path, partition = 'p') => engine.open(at, partition)
  const { database } = await open()
  const file = (pattern: RegExp, at = path) =>
    join(at, 'rows', readdirSync(join(at, 'rows')).findLast(name => pattern.test(name))!)
  return { path, database, open, file, reopen: () => open() }
}

const put = (database: Database, key: string, text: string) => database.write([[key, Buffer.from(text)]])
const textOf = (database: Database, key: string) => database.get(key)?.toString()
const refusal = (t: ExecutionContext, opening: Promise<unknown>) =>
  t.throwsAsync(opening, { any: true }) as Promise<Error>

engineContract('rocksdb', opened)

test('a database is created with its first write, and returns its resident rows when it is opened', async t => {
  const { path, database, open } = await opened(t)
  t.deepEqual(readdirSync(path), ['checkpoint'])
  await database.write([
    ['\x01a', Buffer.from('resident')],
    ['b', Buffer.from('other')],
  ])
  await database.close()
  t.deepEqual((await open()).resident, [['\x01a', Buffer.from('resident')]])
})

test('a manifest that has lost its end is refused, and the newer files stay', async t => {
  const { path, database, open, file } = await opened(t)
  await put(database, 'a', 'first')
  await database.compact(true)
  const { size } = statSync(file(/^MANIFEST/))
  const older = join(path, '..', 'older')
  cpSync(path, older, { recursive: true })
  await put(database, 'a', 'second')
  await database.checkpoint()
  await database.close()
  truncateSync(file(/^MANIFEST/), size)
  const files = readdirSync(join(path, 'rows'))
  const error = await refusal(t, open())
  t.true(isUnreadable(error))
  t.regex(error.message, /only 1 of its 2 commits/)
  t.deepEqual(readdirSync(join(path, 'rows')), files)
})

test('a power cut keeps the checkpoint and a prefix of the later writes', async t => {
  const { path, database, open, file } = await opened(t)
  await put(database, 'a', '1')
  await database.checkpoint()
  const synced = statSync(file(/\.log$/)).size
  for (const text of ['2', '3']) await put(database, 'a', text)
  const found = new Set<string | undefined>()
  const cutAt = (length: number) => {
    const copy = `${path}-${length}`
    cpSync(path, copy, { recursive: true })
    truncateSync(file(/\.log$/, copy), length)
    return open(copy)
  }
  const { size } = statSync(file(/\.log$/))
  for (let length = size; length >= synced; length -= Math.min(20, length - synced || 1))
    found.add(textOf((await cutAt(length)).database, 'a'))
  t.deepEqual([...found], ['3', '2', '1'])
  t.true(isUnreadable(await refusal(t, cutAt(synced - 1))))
})

test('commits after a gap between two write-ahead logs are dropped', async t => {
  const { path, database, open, file } = await opened(t)
  await put(database, 'a', '1')
  await database.checkpoint()
  const copy = `${path}-copy`
  cpSync(path, copy, { recursive: true })
  // The copy keeps the first commit in its log. The second is lost, and the third reaches a later log.
  await put(database, 'b', '2')
  await database.compact(false)
  await put(database, 'c', '3')
  cpSync(file(/\.log$/), join(copy, 'rows', '000099.log'))
  const { database: recovered } = await open(copy)
  t.deepEqual(
    ['a', 'b', 'c'].map(key => textOf(recovered, key)),
    ['1', undefined, undefined],
  )
  await put(recovered, 'b', 'again')
  t.is(textOf(recovered, 'b'), 'again')
})

test('a changed byte is damage, and never a wrong or missing row', async t => {
  const { database, open, file } = await opened(t)
  await database.write(Array.from({ length: 200 }, (_, at) => [`k${at + 100}`, Buffer.alloc(500, 'v')]))
  await database.close()
  const bytes = readFileSync(file(/\.sst$/))
  bytes[50_000]! ^= 1
  writeFileSync(file(/\.sst$/), bytes)
  const { database: damaged } = await open()
  t.true(isUnreadable(t.throws(() => [...damaged.range({ from: 'a', to: 'z' })])))
  let failures = 0
  for (let at = 0; at < 200; at++) {
    try {
      t.deepEqual(damaged.get(`k${at + 100}`), Buffer.alloc(500, 'v'))
    } catch (error) {
      failures += Number(t.true(isUnreadable(error)))
    }
  }
  t.true(failures > 0)
})

test('missing, foreign and newer files are refused', async t => {
  const { path, database, open } = await opened(t)
  await put(database, 'a', '1')
  await database.checkpoint()
  await database.close()
  t.regex((await refusal(t, open(path, 'q'))).message, /belongs to partition p, not to q/)
  const checkpoint = readFileSync(join(path, 'checkpoint'), 'utf8')
  writeFileSync(join(path, 'checkpoint'), checkpoint.replace('"commits":1', '"commits":0'))
  t.regex((await refusal(t, open())).message, /does not match its checksum/)
  rmSync(join(path, 'checkpoint'))
  t.true(isDamage(await refusal(t, open())))
  writeFileSync(join(path, 'checkpoint'), checkpoint)
  rmSync(join(path, 'rows'), { recursive: true })
  t.regex((await refusal(t, open())).message, /its rows are missing/)
  t.false(existsSync(join(path, 'rows')))
})

test('idle stores are opened again by a read, unless they were replaced or deleted', async t => {
  const { path, database } = await opened(t)
  const suspend = () => database.checkpoint().then(() => database.suspend())
  await put(database, 'a', '1')
  await suspend()
  cpSync(join(path, 'rows'), `${path}-older`, { recursive: true })
  t.true(database.isSuspended)
  t.is(textOf(database, 'a'), '1')
  await put(database, 'a', '2')
  await suspend()
  rmSync(join(path, 'rows'), { recursive: true })
  t.true(isUnreadable(await refusal(t, database.resume())))
  t.true(isUnreadable(await refusal(t, put(database, 'a', '3'))))
  t.false(existsSync(join(path, 'rows', 'CURRENT')))
  rmSync(join(path, 'rows'), { recursive: true, force: true })
  renameSync(`${path}-older`, join(path, 'rows'))
  t.regex((await refusal(t, database.resume())).message, /changed or replaced/)
  t.regex(t.throws(() => database.get('a')).message, /changed or replaced/)
})

test('a copy has the earlier writes, and is independent of later ones', async t => {
  const { path, database, open } = await opened(t)
  await put(database, 'a', '1')
  await database.copy(`${path}-copy`)
  await put(database, 'a', '2')
  await database.compact(true)
  t.is(textOf((await open(`${path}-copy`)).database, 'a'), '1')
})

test('a thorough compaction leaves no byte of a replaced value, whatever its size', async t => {
  const { path, database } = await opened(t)
  const values = (text: string) =>
    [1, 1000, 10_000].map(count => [`k${count}`, Buffer.from(text.repeat(count))] as [string, Buffer])
  await database.write([...values('secret'), ['stays', Buffer.alloc(50_000, 1)]])
  await database.compact(false)
  await database.write(values('hidden'))
  await database.compact(true)
  const files = readdirSync(join(path, 'rows')).map(name => readFileSync(join(path, 'rows', name)))
  t.deepEqual(
    ['secret', 'hidden'].map(text => files.some(bytes => bytes.includes(text))),
    [false, true],
  )
})

test('a database keeps its rows when it gets a larger write buffer', async t => {
  const { database } = await opened(t)
  for (let at = 0; at < 24; at++)
    await database.write(Array.from({ length: 500 }, (_, row) => [`k${row} ${at}`, Buffer.alloc(1000, 1)]))
  t.is([...database.range({ from: 'a', to: 'z' })].length, 12_000)
})
