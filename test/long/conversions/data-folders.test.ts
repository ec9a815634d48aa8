/** The released versions, which are taken from the git history, write data folders that this version converts. */
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import test, { type ExecutionContext } from 'ava'
import { type Build, ofCommit, VERSION_0_4 } from '../../../scripts/harness/builds.ts'
import { type LaunchOptions, launchTavola, spawnTavola } from '../../../scripts/harness/process.ts'
import { eventually, until, untilSuccess } from '../../../scripts/harness/wait.ts'
import { connect, create, fill, type Plain, tableRequest } from '../../api/api.ts'
import { streamsClient, withStream } from '../../api/streams.ts'
import type { Step } from '../../compatibility/killed-conversion.ts'
import { filesWith, MARKER, newKey, writeKeys } from '../../encryption/helpers.ts'
import { tempFolder } from '../../helpers/temp.ts'

const TableName = 'orders'
const ITEMS = 120
const KILLED = fileURLToPath(new URL('../../compatibility/killed-conversion.ts', import.meta.url))
/** This program of a released version kills itself at a step of a transaction. */
const TRANSACTIONS = 'test/campaigns/transactions'

const builds = new Map<string, Build>()
for (const commit of ['58eddbf', 'b98f5b0', 'edcc1d84']) builds.set(commit, await ofCommit(commit, ['test']))
test.after.always(() => Promise.all([...builds.values()].map(build => build.remove())))

const keyOf = (n: number) => ({ pk: `key ${n % 10}`, sk: n })
const itemOf = (n: number, bytes: number) => ({ ...keyOf(n), rank: -n, expires: 4e9, text: MARKER.padEnd(bytes, 'é') })

async function start(t: ExecutionContext, args: string[], options?: LaunchOptions) {
  const server = await spawnTavola(args, options)
  t.teardown(() => server.kill('SIGKILL'))
  const { db, docs } = connect(server.endpoint)
  const streams = streamsClient(server.endpoint)
  async function scan(IndexName?: string) {
    const items: Plain[] = []
    let ExclusiveStartKey: Plain | undefined
    do {
      const page = await docs.scan({ TableName, IndexName, ExclusiveStartKey })
      items.push(...page.Items!)
      ExclusiveStartKey = page.LastEvaluatedKey
    } while (ExclusiveStartKey)
    return items
  }
  async function records() {
    const StreamArn = (await db.describeTable({ TableName })).Table!.LatestStreamArn
    const found: unknown[] = []
    for (const { ShardId } of (await streams.describeStream({ StreamArn })).StreamDescription!.Shards!) {
      let { ShardIterator } = await streams.getShardIterator({ StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' })
      while (ShardIterator) {
        const { Records, NextShardIterator } = await streams.getRecords({ ShardIterator })
        found.push(
          ...Records!.map(({ dynamodb }) => [dynamodb!.SequenceNumber, dynamodb!.OldImage, dynamodb!.NewImage]),
        )
        ShardIterator = Records!.length > 0 ? NextShardIterator : undefined
      }
    }
    return found
  }
  return {
    ...{ ...server, db, docs, scan },
    contents: async () => [await scan(), await scan('local'), await scan('global'), await records()],
    async create(bytes: number) {
      const indexes = { local: { local: { key: 'pk:S | rank:N' } }, global: { global: { key: 'rank:N' } } }
      await create(db, tableRequest({ name: TableName, key: 'pk:S | sk:N', ...indexes, more: withStream() }))
      await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { AttributeName: 'expires', Enabled: true } })
      const items = Array.from({ length: ITEMS }, (_, n) => itemOf(n, bytes))
      await fill(docs, TableName, items)
      await docs.delete({ TableName, Key: keyOf(ITEMS - 1) })
      await untilSuccess(async () => (await scan('global')).length === ITEMS - 1)
    },
    /** Adds 1 to the counters of ten items in all partitions. */
    count: (ClientRequestToken?: string) =>
      docs.transactWrite({
        ClientRequestToken,
        TransactItems: Array.from({ length: 10 }, (_, n) => ({
          Update: {
            TableName,
            Key: keyOf(n),
            UpdateExpression: 'ADD n :one',
            ExpressionAttributeValues: { ':one': 1 },
          },
        })),
      }),
    counters: async (index?: string) => (await scan(index)).flatMap(({ n }) => n ?? []),
  }
}

for (const [commit, isEncrypted] of [
  ['58eddbf', false],
  ['b98f5b0', false],
  ['b98f5b0', true],
  ['edcc1d84', false],
  ['edcc1d84', true],
] as const)
  test(`${isEncrypted ? 'encrypted' : 'plain'} data of ${commit} is complete at all times`, async t => {
    const folder = await tempFolder(t)
    const args = ['--data-dir', join(folder, 'data'), '--partitions', '2']
    if (isEncrypted) args.push('--encryption-key-file', await writeKeys(join(folder, 'key'), newKey()))
    const released = await start(t, args, builds.get(commit))
    await released.create(100)
    await released.count('token')
    await eventually(() => released.counters('global'), Array(10).fill(1))
    const contents = await released.contents()
    await released.kill('SIGKILL')

    const server = await start(t, [...args, '--log-level', 'info'])
    t.deepEqual(await server.contents(), contents)
    await server.count('token')
    t.deepEqual(await server.contents(), contents)
    t.true(server.stderr().split('a partition file was converted').length > 4)
    await server.kill()
    if (isEncrypted) t.deepEqual(await filesWith(join(folder, 'data')), [])

    t.deepEqual(await (await start(t, args)).contents(), contents)
  })

test('data of 0.4 opens without a conversion', async t => {
  const [folder, build] = [await tempFolder(t), await ofCommit(VERSION_0_4)]
  t.teardown(() => build.remove())
  const args = ['--data-dir', join(folder, 'data'), '--partitions', '2']
  args.push('--encryption-key-file', await writeKeys(join(folder, 'key'), newKey()))
  const released = await start(t, args, build)
  await released.create(40_000)
  const before = await released.contents()
  await released.kill('SIGKILL')

  const server = await start(t, args)
  t.deepEqual(await server.contents(), before)
  await server.count()
  await eventually(() => server.counters('global'), Array(10).fill(1))
  const after = await server.contents()
  t.notRegex(server.stderr(), /a partition file was converted/)
  await server.kill()
  t.deepEqual(await (await start(t, args)).contents(), after)
})

for (const commit of builds.keys())
  test(`${commit} leaves a prepared transaction and an expired item, and both are finished`, async t => {
    const args = ['--data-dir', await tempFolder(t), '--partitions', '2']
    const main = join(dirname(builds.get(commit)!.main), '..', TRANSACTIONS, 'main.ts')
    const env = { MOMENT: JSON.stringify({ kind: 'commit', time: 'durable', count: 1 }) }
    const released = await start(t, args, { main, env })
    await released.create(100)
    await released.docs.put({ TableName, Item: { ...keyOf(ITEMS), expires: Math.ceil(Date.now() / 1000) + 4 } })
    await t.throwsAsync(released.count())
    await released.exit

    const server = await start(t, args)
    t.deepEqual(await eventually(server.counters, Array(10).fill(1)), Array(10).fill(1))
    t.is(await eventually(async () => (await server.scan()).length, ITEMS - 1), ITEMS - 1)
  })

for (const commit of builds.keys())
  test(`a kill at any step loses nothing of ${commit}, even if that version runs again meanwhile`, async t => {
    const folder = await tempFolder(t)
    const args = ['--data-dir', folder, '--partitions', '1']
    const released = await start(t, args, builds.get(commit))
    // The files take several steps to copy and to verify.
    await released.create(20_000)
    const contents = await released.contents()
    await released.kill()
    const killAt = async (STEP: Step) =>
      t.is((await launchTavola(args, { main: KILLED, env: { STEP } }).exit).signal, 'SIGKILL', STEP)
    for (const step of ['copying', 'verifying', 'verified', 'installed'] as const) await killAt(step)

    const again = await start(t, args, builds.get(commit))
    t.deepEqual(await again.contents(), contents)
    await again.count()
    await eventually(() => again.counters('global'), Array(10).fill(1))
    const later = await again.contents()
    await again.kill()

    await killAt('deleting')
    const server = await start(t, args)
    t.deepEqual(await server.contents(), later)
    await server.kill()
    const names = readdirSync(join(folder, 'partitions'))
    t.deepEqual(
      names.filter(name => !/^[0-9a-f-]{36}(\.replaced-\d+)?$/.test(name)),
      [],
    )
  })

test('a damaged file of a single process is kept, and stops only its own partition', async t => {
  const folder = await tempFolder(t)
  const args = ['--data-dir', folder, '--partitions', '1']
  const released = await start(t, args, builds.get('edcc1d84'))
  await released.create(100)
  await create(released.db, tableRequest({ name: 'damaged', key: 'pk:S' }))
  await released.docs.put({ TableName: 'damaged', Item: { pk: 'a', text: 'the only copy' } })
  const contents = await released.contents()
  await released.kill()
  const files = readdirSync(join(folder, 'partitions')).map(name => join(folder, 'partitions', name))
  const path = files.find(file => statSync(file).isFile() && readFileSync(file).includes('the only copy'))!
  const bytes = readFileSync(path)
  bytes.write('T', bytes.indexOf('the only copy'))
  writeFileSync(path, bytes)

  const server = await start(t, args)
  t.deepEqual(await server.contents(), contents)
  await t.throwsAsync(server.docs.get({ TableName: 'damaged', Key: { pk: 'a' } }), { name: 'InternalServerError' })
  t.regex(server.stderr(), /does not match its checksum/)
  t.true(readFileSync(join(path.replace(/\.db$/, ''), 'partition.db')).equals(bytes))
  await server.db.deleteTable({ TableName: 'damaged' })
  await until(() => !readdirSync(join(folder, 'partitions')).some(name => path.includes(name.slice(0, 36))))
})
