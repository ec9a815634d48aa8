/** Startup errors: the program prints one sentence, exits with code 1 and changes nothing. */

import { chmod, copyFile, mkdir, open, readdir, readFile, rename, rm, truncate, writeFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { crc32 } from 'node:zlib'
import { CreateTableCommand, GetItemCommand, PutItemCommand, waitUntilTableExists } from '@aws-sdk/client-dynamodb'
import test, { type ExecutionContext } from 'ava'
import { launchTavola, spawnTavola } from '../../scripts/harness/process.ts'
import { startTestNode } from '../helpers/node.ts'
import { replaceFolder, tempFolder } from '../helpers/temp.ts'

const PARTITION = /^[0-9a-f-]{36}$/

async function refuses(t: ExecutionContext, args: string[], sentence: RegExp, through?: string[]): Promise<void> {
  const launched = launchTavola(args, { through })
  const { code } = await Promise.race([launched.exit, launched.ready.then(() => launched.kill())])
  t.is(code, 1)
  t.regex(launched.stderr(), /^tavola: [^\n]+\n$/, 'one sentence')
  t.regex(launched.stderr(), sentence)
  t.is(launched.stdout(), '')
}

/** A data folder with a table of one item in it. */
async function dataFolder(t: ExecutionContext): Promise<string> {
  const dataDir = join(await tempFolder(t), 'data')
  const node = await startTestNode({ dataDir })
  t.teardown(node.close)
  const client = node.client()
  await client.send(
    new CreateTableCommand({
      TableName: 'Table',
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      BillingMode: 'PAY_PER_REQUEST',
    }),
  )
  await waitUntilTableExists({ client, minDelay: 0.05, maxDelay: 0.5, maxWaitTime: 60 }, { TableName: 'Table' })
  await client.send(new PutItemCommand({ TableName: 'Table', Item: { id: { S: 'a' } } }))
  await node.close()
  return dataDir
}

async function fileIn(dataDir: string, folder: string, name: RegExp): Promise<string> {
  const files = (await readdir(join(dataDir, folder))).filter(file => name.test(file)).sort()
  return join(dataDir, folder, files[0]!)
}

function setFormat(path: string, format: number): void {
  const database = new DatabaseSync(path)
  database.exec(`PRAGMA user_version = ${format}`)
  database.close()
}

test('a library that cannot be loaded prevents the start, except in memory', async t => {
  const reason = 'version GLIBCXX_3.4.30 not found'
  const hook = `const { dlopen } = process
    process.dlopen = (module, path, ...rest) => {
      if (path.includes('rocksdb')) throw new Error('${reason}')
      return dlopen(module, path, ...rest)
    }`
  const through = ['env', `NODE_OPTIONS=--import=data:text/javascript;base64,${btoa(hook)}`]
  const folder = await tempFolder(t)
  await refuses(t, ['--data-dir', folder], /library cannot be loaded \(version GLIBCXX.*glibc 2\.34.*GCC 12/, through)
  t.deepEqual(await readdir(folder), [])
  const inMemory = launchTavola(['--in-memory'], { through })
  await inMemory.ready
  t.is((await inMemory.kill()).code, 0)
})

test('a folder in use is refused, and the other process keeps running', async t => {
  const dataDir = await dataFolder(t)
  const first = await spawnTavola(['--data-dir', dataDir])
  await refuses(t, ['--data-dir', dataDir], /The data folder .* is in use: another Tavola process is running on it/)
  t.is((await fetch(`${first.endpoint}/healthz`)).status, 200)
  await first.kill('SIGKILL')
  const second = await spawnTavola(['--data-dir', dataDir])
  t.deepEqual(await second.kill(), { code: 0, signal: null })
})

test('a port in use', async t => {
  const server = createServer().listen(0, '127.0.0.1')
  t.teardown(() => server.close())
  await new Promise(resolve => server.once('listening', resolve))
  const { port } = server.address() as { port: number }
  const dataDir = await tempFolder(t)
  const sentence = new RegExp(`Port ${port} on 127.0.0.1 is in use; choose another one with --port`)
  await refuses(t, ['--port', `${port}`, '--data-dir', dataDir], sentence)
})

test('an address that is not ours', async t => {
  await refuses(t, ['--host', '192.0.2.1', '--in-memory'], /Cannot listen on 192\.0\.2\.1/)
})

test('a data folder that is a file, or lies under one', async t => {
  const file = join(await tempFolder(t), 'file')
  await writeFile(file, '')
  await refuses(t, ['--data-dir', file], /The data folder \S+ cannot be used: /)
  await refuses(t, ['--data-dir', join(file, 'data')], /The data folder \S+ cannot be used: /)
})

test('a data folder in which the log cannot be created', async t => {
  const dataDir = await tempFolder(t)
  await writeFile(join(dataDir, 'log'), '')
  await refuses(t, ['--data-dir', dataDir], /The data folder \S+ cannot be used: EEXIST/)
})

test('a data folder without access permissions', async t => {
  // Root is subject to permissions once it lacks the capability to override them.
  const through = process.getuid?.() === 0 ? ['setpriv', '--bounding-set=-dac_override', '--inh-caps=-all'] : []
  const dataDir = await tempFolder(t)
  await chmod(dataDir, 0o500)
  await refuses(t, ['--data-dir', dataDir], /The data folder \S+ cannot be used: EACCES/, through)
})

test('metadata that is too new, not a database or not a file', async t => {
  const dataDir = await dataFolder(t)
  const file = join(dataDir, 'metadata.db')
  await copyFile(file, `${file}.kept`)
  setFormat(file, 99)
  await refuses(
    t,
    ['--data-dir', dataDir],
    /metadata\.db was written by a newer Tavola \(format 99, this one reads up to 1\)/,
  )
  await writeFile(file, 'something else '.repeat(1000))
  await refuses(t, ['--data-dir', dataDir], /metadata\.db cannot be opened: file is not a database/)
  await rm(file)
  await mkdir(file)
  await refuses(t, ['--data-dir', dataDir], /metadata\.db cannot be opened: /)
})

/** Changes the format in a partition's file `checkpoint`. */
async function setPartitionFormat(folder: string, format: number): Promise<void> {
  const path = join(folder, 'checkpoint')
  const json = (await readFile(path, 'utf8')).split('\n')[0]!.replace(/"format":\d+/, `"format":${format}`)
  await writeFile(path, `${json}\n${crc32(json)}\n`)
}

test('a partition that is too new, not a database or another one', async t => {
  const dataDir = await dataFolder(t)
  const folder = await fileIn(dataDir, 'partitions', PARTITION)
  await setPartitionFormat(folder, 99)
  await refuses(t, ['--data-dir', dataDir], /partitions\/[0-9a-f-]+ is of a newer Tavola \(format 99/)
  await writeFile(join(folder, 'checkpoint'), 'something else '.repeat(1000))
  await refuses(t, ['--data-dir', dataDir], /The store \S+ cannot be read: its file checkpoint does not match/)
  await replaceFolder(folder, await fileIn(await dataFolder(t), 'partitions', PARTITION))
  await refuses(t, ['--data-dir', dataDir], /[0-9a-f] belongs to partition [0-9a-f-]+, not to [0-9a-f-]+/)
})

test('a SQLite file that is not a database is named and kept, and does not prevent the start', async t => {
  const dataDir = await dataFolder(t)
  const folder = await fileIn(dataDir, 'partitions', PARTITION)
  const text = 'something else '.repeat(1000)
  await rm(folder, { recursive: true })
  await writeFile(`${folder}.db`, text)
  const server = await spawnTavola(['--data-dir', dataDir])
  await server.kill()
  t.regex(server.stderr(), /The store \S+\.db cannot be read: file is not a database/)
  t.regex(server.stderr(), /a replica has stopped on this node/)
  t.is(await readFile(join(folder, 'partition.db'), 'utf8'), text)
})

test('a log of a newer Tavola, and a damaged one', async t => {
  const dataDir = await dataFolder(t)
  const file = await fileIn(dataDir, 'log', /\.log$/)
  await overwrite(file, 7, Buffer.of(9))
  await refuses(
    t,
    ['--data-dir', dataDir],
    /\.log was written by a newer Tavola \(log format 9, this one reads up to 1\)/,
  )
  await overwrite(file, 7, Buffer.of(1))
  await overwrite(file, 8 + 32 + 26 + 3, Buffer.from('damage'))
  await refuses(t, ['--data-dir', dataDir], /The log file \S+\.log is damaged at byte 8: what follows it is intact/)
})

async function overwrite(path: string, offset: number, bytes: Buffer): Promise<void> {
  const file = await open(path, 'r+')
  await file.write(bytes, 0, bytes.length, offset)
  await file.close()
}

test('a log that is missing or ends before the applied position', async t => {
  const dataDir = await dataFolder(t)
  const file = await fileIn(dataDir, 'log', /\.log$/)
  await truncate(file, 490)
  await refuses(
    t,
    ['--data-dir', dataDir, '--log-level', 'error'],
    /The store \S+ and its log disagree: the store has applied entry \d+, the log ends at \d+/,
  )
})

test('partitions without the metadata that names them', async t => {
  const dataDir = await dataFolder(t)
  const file = join(dataDir, 'metadata.db')
  await rename(file, `${file}.away`)
  await refuses(t, ['--data-dir', dataDir], /metadata\.db is missing, though \S+partitions holds data: restore it/)
  t.is((await readdir(join(dataDir, 'partitions'))).length, 1)
})

test('a refused start succeeds once its cause is fixed', async t => {
  const dataDir = await dataFolder(t)
  const folder = await fileIn(dataDir, 'partitions', PARTITION)
  await setPartitionFormat(folder, 99)
  await refuses(t, ['--data-dir', dataDir], /newer Tavola/)
  await setPartitionFormat(folder, 6)
  const node = await startTestNode({ dataDir })
  t.teardown(node.close)
  const found = await node.client().send(new GetItemCommand({ TableName: 'Table', Key: { id: { S: 'a' } } }))
  t.deepEqual(found.Item, { id: { S: 'a' } })
})
