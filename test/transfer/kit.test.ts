/** The kit for tests, `--seed`, and the flags of DynamoDB Local. package/ tests the kit of the installed package. */
import { once } from 'node:events'
import { readFile, symlink, writeFile } from 'node:fs/promises'
import { connect as connectSocket } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { DynamoDB } from '@aws-sdk/client-dynamodb'
import { DynamoDBStreams } from '@aws-sdk/client-dynamodb-streams'
import test from 'ava'
import { parse } from 'yaml'
import { launchTavola, spawnTavola } from '../../scripts/harness/process.ts'
import { launch, run } from '../../scripts/process.ts'
import { silent } from '../../server/base/logger.ts'
import type { Seed } from '../../server/main/api/seeding.ts'
import { createProgram } from '../../server/main/cli/config.ts'
import { translateLocalFlags } from '../../server/main/cli/local-flags.ts'
import { startNode } from '../../server/main/embedded.ts'
import { connect } from '../../server/tools/transfer/endpoint.ts'
import { internalEndpoint, loadSeed } from '../../server/tools/transfer/seed.ts'
import { startTavola } from '../../testing/index.js'
import { tempFolder } from '../helpers/temp.ts'
import { folderWith } from './files/samples.ts'

const EXAMPLES = fileURLToPath(new URL('../../docs/examples/testing', import.meta.url))
const SEED = join(EXAMPLES, 'seed')
const TableName = 'Songs'
const Key = { artist: { S: 'Can' }, title: { S: 'Vitamin C' } }

test('reset returns to the seed, and leaves nothing else behind', async t => {
  const tavola = await startTavola({ seed: SEED })
  t.teardown(tavola.stop)
  const db = new DynamoDB({ ...tavola.clientConfig, maxAttempts: 1 })
  const { Items: seeded } = await db.scan({ TableName })
  t.is(seeded!.length, 2)
  const idOfTable = async () => (await db.describeTable({ TableName })).Table!.TableId
  for (let round = 0; round < 2; round++) {
    const id = await idOfTable()
    await db.deleteItem({ TableName, Key })
    for (const title of ['Halleluhwah', 'Spoon']) await db.putItem({ TableName, Item: { ...Key, title: { S: title } } })
    await tavola.reset()
    t.deepEqual((await db.scan({ TableName })).Items, seeded)
    t.is(await idOfTable(), id, 'The table is not created again if only its items have changed.')

    // With a token that survived the reset, this transaction would do nothing.
    await db.transactWriteItems({ ClientRequestToken: 'same', TransactItems: [{ Delete: { TableName, Key } }] })
    t.is((await db.scan({ TableName })).Count, 1)
    await db.createBackup({ TableName, BackupName: 'left' })
    await db.createTable({
      TableName: 'Protected',
      DeletionProtectionEnabled: true,
      BillingMode: 'PAY_PER_REQUEST',
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    })
    await Promise.all([tavola.reset(), round === 1 && tavola.reset()])
    t.deepEqual((await db.scan({ TableName })).Items, seeded)
    t.deepEqual((await db.listTables()).TableNames, [TableName])
    t.deepEqual((await db.listBackups()).BackupSummaries, [])
  }
  await tavola.stop()
  await t.throwsAsync(db.listTables())
  await t.throwsAsync(tavola.reset, { message: 'Tavola has been stopped.' })
})

test('after a reset, a stream has only the writes of the seed', async t => {
  const template = join(await tempFolder(t), 'tables.yaml')
  const stream = '      StreamSpecification: { StreamViewType: KEYS_ONLY }\n'
  await writeFile(template, (await readFile(join(SEED, 'tables.yaml'), 'utf8')) + stream)
  const tavola = await startTavola({ seed: [join(SEED, 'Songs.json'), template] })
  t.teardown(tavola.stop)
  await new DynamoDB(tavola.clientConfig).deleteItem({ TableName, Key })
  await tavola.reset()
  const streams = new DynamoDBStreams(tavola.clientConfig)
  const [{ StreamArn } = {}, ...others] = (await streams.listStreams()).Streams!
  const { ShardId } = (await streams.describeStream({ StreamArn })).StreamDescription!.Shards![0]!
  const { ShardIterator } = await streams.getShardIterator({ StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' })
  const { Records = [] } = await streams.getRecords({ ShardIterator })
  t.deepEqual([Records.map(record => record.eventName), others], [['INSERT', 'INSERT'], []])
})

test('a server that can be reset refuses a data folder', async t => {
  const args = ['--data-dir', await tempFolder(t)]
  await t.throwsAsync(startTavola({ args }), { message: /did not start.*--for-tests keeps nothing/s })
})

test('the server ends when the process of the tests is killed', async t => {
  const kit = JSON.stringify(fileURLToPath(new URL('../../testing', import.meta.url)))
  const program = `require(${kit}).startTavola().then(({ endpoint }) => console.log(endpoint)); process.stdin.resume()`
  const tests = launch([process.execPath, '--input-type=commonjs', '--eval', program], { stdio: 'pipe' }).child
  t.teardown(() => void tests.kill())
  const [endpoint] = await once(createInterface(tests.stdout!), 'line')
  const { port } = new URL(endpoint)
  const socket = connectSocket(Number(port), '127.0.0.1')
  await once(socket, 'connect')
  tests.kill('SIGKILL')
  await new Promise(resolve =>
    socket
      .on('error', () => {})
      .once('close', resolve)
      .resume(),
  )
  await t.throwsAsync(fetch(endpoint))
})

/** Starts a node, and resolves with the number of songs after `work`, or undefined without their table. */
async function songsAfterStart(dataDir: string, seed?: Seed, operation?: string): Promise<number | undefined> {
  const growth = { partitions: 1, splitBytes: Number.POSITIVE_INFINITY, splitRate: 0 }
  const node = await startNode({
    host: '127.0.0.1',
    port: 0,
    region: 'us-east-1',
    logger: silent,
    ...growth,
    dataDir,
    seed,
  })
  try {
    const endpoint = connect({ url: node.endpoint })
    if (operation) await endpoint.call(operation, { TableName, Key })
    return (await endpoint.call<{ Count: number }>('Scan', { TableName }).catch(() => undefined))?.Count
  } finally {
    await node.close()
  }
}

function seedOf(...paths: string[]): Seed {
  return api => loadSeed(internalEndpoint(api), { paths, region: 'us-east-1', say() {} })
}

test('a seed is loaded once, so deleted items and tables stay deleted', async t => {
  const folder = await tempFolder(t)
  t.is(await songsAfterStart(folder, seedOf(SEED), 'DeleteItem'), 1)
  t.is(await songsAfterStart(folder, seedOf(SEED)), 1)
  await songsAfterStart(folder, undefined, 'DeleteTable')
  t.is(await songsAfterStart(folder, seedOf(SEED)), undefined)
})

test('a seed that fails leaves the data folder new', async t => {
  const folder = await tempFolder(t)
  const broken = join(await tempFolder(t), 'Songs.json')
  await writeFile(broken, '[{ "artist": "without a title" }]')
  await t.throwsAsync(songsAfterStart(folder, seedOf(join(SEED, 'tables.yaml'), broken)), { message: /Songs\.json/ })
  await t.throwsAsync(songsAfterStart(folder, seedOf(broken)), { message: /no table Songs.*--seed TABLE=/s })
  t.is(await songsAfterStart(folder, seedOf(SEED)), 2)
})

const stackTable = (suffix: string) =>
  `Resources: { T: { Type: AWS::Serverless::SimpleTable, Properties: { TableName: !Sub '\${AWS::StackName}-${suffix}' } } }`

test('a seed takes values for its templates and a table for each file', async t => {
  const folder = await folderWith(t, {
    'tables/a.yaml': stackTable('orders'),
    'tables/b.yaml': `provider: { region: eu-west-1 }\n${stackTable(`\${Name}-\${AWS::Region}`)}`,
    'day=1.csv': 'id,n\na,1',
  })
  const tavola = await startTavola({
    seed: [join(folder, 'tables'), { path: join(folder, 'day=1.csv'), table: 'shop-orders' }],
    seedSet: { 'AWS::StackName': 'shop', Name: 'carts' },
  })
  t.teardown(tavola.stop)
  const db = new DynamoDB(tavola.clientConfig)
  t.deepEqual((await db.listTables()).TableNames, ['shop-carts-eu-west-1', 'shop-orders'])
  t.is((await db.scan({ TableName: 'shop-orders' })).Count, 1)
})

test('a seed says what it assumes, and its errors name the options of seeds', async t => {
  const folder = await folderWith(t, { 'a.yaml': stackTable('orders'), 'data.csv': 'id\na' })
  const said: string[] = []
  const start = async (values: [string, string][]) =>
    songsAfterStart(await tempFolder(t), api =>
      loadSeed(internalEndpoint(api), { paths: [folder], values, say: line => said.push(line) }),
    )
  await t.throwsAsync(start([]), { message: /templates define stack-orders.*--seed TABLE=.*data\.csv\.$/ })
  t.regex(said.join(), /Assumed that the name of the stack is "stack".*--seed-set AWS::StackName=NAME/)
  await t.throwsAsync(start([['Typo', 'x']]), { message: /No template uses Typo/ })
  await symlink('loop', join(folder, 'loop'))
  await t.throwsAsync(start([]), { message: /loop: ELOOP/ })
})

test('a seed is not loaded into a data folder that has tables', async t => {
  const folder = await tempFolder(t)
  const first = await spawnTavola([], { command: ['-jar', 'DynamoDBLocal.jar', '-port', '0', '-dbPath', folder] })
  const creation = launchTavola([], {
    command: ['convert', join(SEED, 'tables.yaml'), '--create', '--api', first.endpoint],
  })
  await creation.exit
  await first.kill()
  t.is(await songsAfterStart(folder, seedOf(SEED)), 0)
})

test('the health check of the compose file passes on a server that has seeded under authentication', async t => {
  const credentials = join(await tempFolder(t), 'credentials.yaml')
  await writeFile(credentials, 'accessKeys: []')
  const server = await spawnTavola(['-inMemory', '--seed', SEED, '--credentials', credentials, '--enforce-capacity'])
  t.teardown(async () => void (await server.kill()))
  t.regex(server.stderr(), /Loaded 2 items/)
  await t.throwsAsync(connect({ url: server.endpoint }).call('ListTables', {}), { message: /UnrecognizedClient/ })
  const { services } = parse(await readFile(join(EXAMPLES, 'compose.yaml'), 'utf8'))
  const [, , ...args] = services.dynamodb.healthcheck.test as string[]
  const check = await run(
    process.execPath,
    args.map(arg => arg.replace('http://localhost:8000', server.endpoint)),
  )
  t.is(check.code, 0, check.stderr)
})

test('the flags of DynamoDB Local are translated, and nothing else is', t => {
  const program = createProgram(() => {})
  const translated = (line: string) => translateLocalFlags(program, line.split(' ')).join(' ')
  t.is(
    translated('-Xmx1g -Djava.library.path=./lib -jar DynamoDBLocal.jar -sharedDb -dbPath ./data -port=8001 -cors *'),
    '--data-dir=./data --port=8001',
  )
  t.is(translated('-cors https://a.example,https://b.example'), '--cors=https://a.example,https://b.example')
  t.is(translated('--inMemory -disableTelemetry -optimizeDbBeforeStartup --port 1'), '--in-memory=yes --port 1')
  for (const line of ['--trigger-secret -inMemory', 'load -port', '-inMemory=no', '-unknown'])
    t.is(translated(line), line)
})
