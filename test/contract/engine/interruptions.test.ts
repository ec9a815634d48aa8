/** The folders that a crash leaves while the engine creates or releases a database. */
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { run } from '../../../scripts/process.ts'
import { openHandle } from '../../../server/engine/store/engines/rocksdb/binding.ts'
import { loadLibrary } from '../../../server/engine/store/engines/rocksdb/library.ts'
import { rocksEngine } from '../../helpers/stores.ts'
import { tempFolder } from '../../helpers/temp.ts'

const VALUE = Buffer.from('value')

async function closedDatabase(t: ExecutionContext, isDurable: boolean) {
  const path = join(await tempFolder(t), 'p')
  const engine = rocksEngine(t)
  const open = async () => (await engine.open(path, 'p')).database
  const database = await open()
  await database.write([['key', VALUE]])
  if (isDurable) await database.checkpoint()
  await database.close()
  const rows = join(path, 'rows')
  const deleteOptions = () => {
    for (const name of readdirSync(rows)) if (name.startsWith('OPTIONS')) rmSync(join(rows, name))
  }
  return { open, rows, deleteOptions }
}

test('a database whose creation was interrupted is created anew', async t => {
  const { open, deleteOptions } = await closedDatabase(t, false)
  deleteOptions()
  const database = await open()
  await database.write([['other', VALUE]])
  t.deepEqual([database.get('key'), database.get('other')], [undefined, VALUE])
})

test('a missing or damaged file of options is replaced, and the rows stay', async t => {
  const { open, rows, deleteOptions } = await closedDatabase(t, true)
  const garble = () => {
    for (const name of readdirSync(rows)) if (name.startsWith('OPTIONS')) writeFileSync(join(rows, name), '\0 garbage')
  }
  for (const [round, spoil] of [deleteOptions, garble].entries()) {
    spoil()
    const database = await open()
    t.deepEqual(database.get('key'), VALUE)
    await database.suspend()
    spoil()
    await database.write([[`key ${round}`, VALUE]])
    await database.close()
  }
  t.is([...(await open()).range({ from: 'a', to: 'z' })].length, 3)
})

test('a database with durable commits is never created anew', async t => {
  const { open, rows } = await closedDatabase(t, true)
  rmSync(join(rows, 'CURRENT'))
  const names = readdirSync(rows)
  await t.throwsAsync(open(), { code: 'DAMAGED' })
  t.deepEqual(readdirSync(rows), names)
})

test('files that were moved aside for a release are put back', async t => {
  const { open, rows } = await closedDatabase(t, true)
  renameSync(rows, `${rows}.releasing`)
  mkdirSync(rows)
  writeFileSync(join(rows, 'LOCK'), '')
  t.deepEqual((await open()).get('key'), VALUE)
})

test('a partition whose folder was deleted while it was open can be created again', async t => {
  const path = join(await tempFolder(t), 'p')
  const engine = rocksEngine(t)
  const { database } = await engine.open(path, 'p')
  await database.write([['key', VALUE]])
  rmSync(path, { recursive: true })
  await database.close()
  t.false(existsSync(path))

  const { database: again } = await engine.open(path, 'p')
  await again.write([['other', VALUE]])
  t.deepEqual([again.get('key'), again.get('other')], [undefined, VALUE])
})

test('an exit does not wait for a flush, and the write-ahead log keeps the rows', async t => {
  const path = join(await tempFolder(t), 'p')
  const module = new URL('../../../server/engine/store/engines/rocksdb/rocksdb.ts', import.meta.url)
  const program = `const { RocksEngine } = await import('${module}')
    const { database } = await new RocksEngine().open(process.argv[1], 'p')
    await database.write([['key', Buffer.from('${VALUE}')]])
    process.exit(7)`
  t.like(await run(process.execPath, ['--input-type=module', '-e', program, path]), { code: 7, stderr: '' })
  t.false(readdirSync(join(path, 'rows')).some(name => name.endsWith('.sst')))
  t.deepEqual((await rocksEngine(t).open(path, 'p')).database.get('key'), VALUE)
})

test('closing a read-only handle leaves the files that a writable one has created since', async t => {
  const { open, rows } = await closedDatabase(t, true)
  const reader = openHandle({ binding: loadLibrary(), folder: rows, threads: 2 })
  const database = await open()
  await database.write([['large', Buffer.alloc(50_000, 1)]])
  await database.compact(true)
  await database.write([['logged', VALUE]])
  const names = readdirSync(rows)
  reader.close()
  t.deepEqual(readdirSync(rows), names)
  await database.close()
  t.is([...(await open()).range({ from: 'a', to: 'z' })].length, 3)
})
