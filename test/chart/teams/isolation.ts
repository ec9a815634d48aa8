/** Tests that the teams red and blue see nothing of each other, although their policies allow everything. */
import { DynamoDB } from '@aws-sdk/client-dynamodb'
import { DynamoDBStreams } from '@aws-sdk/client-dynamodb-streams'
import { Lambda } from '@aws-sdk/client-lambda'
import test, { type ExecutionContext } from 'ava'
import { waitFor, waitForSuccess } from '../../../scripts/harness/wait.ts'
import { signRequest } from '../../../server/gateway/signing/sign.ts'
import { ALLOW_ALL, type Installation, KEYS, NAMESPACE, REGION } from '../installation.ts'
import { runPlugin } from '../plugin.ts'
import { runInPod, withRole } from '../script-pod.ts'

const Key = { id: { S: 'one' } }

type Team = Awaited<ReturnType<typeof createTeam>>

/** Gives a namespace a key and two tables: `orders`, like the other team, and `only-<name>` with a stream. */
async function createTeam(tavola: Installation, name: string) {
  const own = `only-${name}`
  const streamSpecification = { streamEnabled: true, streamViewType: 'NEW_IMAGE' }
  await tavola.apply('AccessKey', `${name}/app`, { policy: ALLOW_ALL })
  await tavola.apply('Table', `${name}/orders`, KEYS)
  await tavola.apply('Table', `${name}/${own}`, { ...KEYS, streamSpecification })
  await tavola.condition('AccessKey', `${name}/app`)
  const config = await tavola.clientConfig(await tavola.key('app', name))
  const db = new DynamoDB(config)
  for (const TableName of ['orders', own]) {
    await tavola.condition('Table', `${name}/${TableName}`)
    await db.putItem({ TableName, Item: { ...Key, team: { S: name } } })
  }
  const { TableArn: arn = '', LatestStreamArn: StreamArn } = (await db.describeTable({ TableName: own })).Table!
  const get = (path: string, headers = {}) => {
    const url = config.endpoint + path
    const signing = { credentials: config.credentials, region: REGION, service: 'dynamodb', now: Date.now() }
    return tavola.get(url, signRequest({ method: 'GET', url, headers }, signing))
  }
  const account = arn.split(':')[4]!
  return {
    name,
    own,
    account,
    arn,
    StreamArn,
    db,
    get,
    streams: new DynamoDBStreams(config),
    lambda: new Lambda(config),
  }
}

const REFUSED = /^(AccessDenied|\w+NotFound)|only supported by accounts that match|must be from a single account/

async function assertRefused(t: ExecutionContext, ...calls: Promise<unknown>[]): Promise<void> {
  for (const [i, result] of (await Promise.allSettled(calls)).entries())
    t.regex(result.status === 'rejected' ? String(result.reason) : 'served', REFUSED, `call ${i}`)
}

export function testIsolation(tavola: () => Installation): void {
  let red: Team
  let blue: Team

  test.serial('two teams have separate tables under the same name in the central pool', async t => {
    ;[red, blue] = await Promise.all([createTeam(tavola(), 'red'), createTeam(tavola(), 'blue')])
    for (const { name, own, db } of [red, blue]) {
      t.deepEqual((await db.listTables()).TableNames, [own, 'orders'])
      t.is((await db.getItem({ TableName: 'orders', Key, ConsistentRead: true })).Item?.team?.S, name)
      t.deepEqual(await tavola().kubernetes.pods(name), [])
    }
  })

  test.serial("a team cannot use the other's table by name or ARN", async t => {
    const { db } = blue
    for (const TableName of [red.own, red.arn])
      await assertRefused(
        t,
        db.describeTable({ TableName }),
        db.getItem({ TableName, Key }),
        db.putItem({ TableName, Item: Key }),
        db.scan({ TableName }),
        db.batchGetItem({ RequestItems: { [TableName]: { Keys: [Key] } } }),
        db.transactGetItems({ TransactItems: [{ Get: { TableName, Key } }] }),
        db.createBackup({ TableName, BackupName: 'foreign' }),
        db.deleteTable({ TableName }),
      )
    await assertRefused(
      t,
      db.executeStatement({ Statement: `SELECT * FROM "${red.own}"` }),
      db.listTagsOfResource({ ResourceArn: red.arn }),
      db.getResourcePolicy({ ResourceArn: red.arn }),
      db.exportTableToPointInTime({ TableArn: red.arn, S3Bucket: `exports-${blue.account}` }),
    )
  })

  test.serial("a team cannot read the other's stream, even with an iterator", async t => {
    const { StreamArn } = red
    const { ShardId } = (await red.streams.describeStream({ StreamArn })).StreamDescription!.Shards![0]!
    const shard = { StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' } as const
    const { ShardIterator } = await red.streams.getShardIterator(shard)
    await waitFor('the owner reads it', async () => (await red.streams.getRecords({ ShardIterator })).Records?.length)
    const { streams } = blue
    t.deepEqual(
      (await streams.listStreams()).Streams?.map(stream => stream.TableName),
      [blue.own],
    )
    await assertRefused(
      t,
      streams.describeStream({ StreamArn }),
      streams.getShardIterator(shard),
      streams.getRecords({ ShardIterator }),
    )
  })

  test.serial("a team cannot see or restore the other's backup", async t => {
    await tavola().apply('Backup', 'red/first', { table: red.own })
    await tavola().condition('Backup', 'red/first')
    const { BackupArn } = (await red.db.listBackups()).BackupSummaries![0]!
    t.deepEqual((await blue.db.listBackups({ BackupType: 'ALL' })).BackupSummaries, [])
    for (const arn of [BackupArn!, BackupArn!.replace(red.account, blue.account)])
      await assertRefused(
        t,
        blue.db.describeBackup({ BackupArn: arn }),
        blue.db.deleteBackup({ BackupArn: arn }),
        blue.db.restoreTableFromBackup({ BackupArn: arn, TargetTableName: 'copy' }),
      )
    await tavola().apply('Table', 'blue/copy', { restoreFrom: { backup: { arn: BackupArn } } })
    await tavola().condition('Table', 'blue/copy', { type: 'Stalled' })
    await assertRefused(t, blue.db.scan({ TableName: 'copy' }))
  })

  test.serial("a team cannot see the other's triggers or add one to its stream", async t => {
    await tavola().apply('StreamTrigger', 'red/hook', { tableName: red.own, target: `nats:${red.account}.hook` })
    await tavola().condition('StreamTrigger', 'red/hook')
    const { UUID } = (await red.lambda.listEventSourceMappings()).EventSourceMappings![0]!
    const target = `nats:${blue.account}.hook`
    t.deepEqual((await blue.lambda.listEventSourceMappings()).EventSourceMappings, [])
    await assertRefused(
      t,
      blue.lambda.getEventSourceMapping({ UUID }),
      blue.lambda.deleteEventSourceMapping({ UUID }),
      blue.lambda.createEventSourceMapping({
        EventSourceArn: red.StreamArn,
        FunctionName: target,
        StartingPosition: 'LATEST',
      }),
    )
    await tavola().apply('StreamTrigger', 'blue/hook', { tableName: red.own, target })
    await tavola().condition('StreamTrigger', 'blue/hook', { status: 'False', reason: 'NoTable' })
  })

  test.serial('a team sees only its own metrics', async t => {
    const { body } = await blue.get('/metrics')
    t.true(body.includes(blue.own))
    t.false(body.includes(red.account))
    const refusals = [blue.get('/admin/cluster'), blue.get('/metrics', { 'x-tavola-account': red.account })]
    refusals.push(tavola().get(`${(await tavola().https()).endpoint}/metrics`))
    const { pods, reach } = tavola().kubernetes
    for (const { status } of await pods(NAMESPACE, 'app.kubernetes.io/component in (storage, operator)'))
      refusals.push(tavola().get(`${await reach(`${status!.podIP}:9090`)}/metrics`))
    for (const [i, { status }] of (await Promise.all(refusals)).entries())
      t.true([400, 401, 403].includes(status), `request ${i}: ${status}`)
  })

  test.serial("a pod's service-account token assumes only its own team's role", async t => {
    await tavola().apply('AccessRole', 'red/reader', { policy: ALLOW_ALL, serviceAccounts: ['default'] })
    await tavola().condition('AccessRole', 'red/reader')
    const copy = { metadata: { name: 'reader' }, stringData: await tavola().secret('reader', 'red') }
    await tavola().kubernetes.client.create('/api/v1/namespaces/blue/secrets', copy)
    const script = `
      import { DynamoDB } from '@aws-sdk/client-dynamodb'
      if (!process.env.AWS_ENDPOINT_URL_STS || !process.env.AWS_ENDPOINT_URL_DYNAMODB) throw new Error('no endpoints')
      console.log((await new DynamoDB().listTables()).TableNames.join())`
    t.is(await runInPod(tavola(), 'red/app', script, withRole('reader')), 'only-red,orders')
    await t.throwsAsync(runInPod(tavola(), 'blue/app', script, withRole('reader')), { message: /AccessDenied/ })
  })

  test.serial('deleting an AccessKey revokes it', async t => {
    await tavola().kubernetes.kubectl(['delete', 'accesskey', 'app', '-n', 'blue', '--timeout=120s'])
    await t.throwsAsync(
      waitFor('it is revoked', async () => !(await blue.db.listTables())),
      { name: 'UnrecognizedClientException' },
    )
  })

  const kubectl = async (line: string) => (await tavola().kubernetes.kubectl(line.split(' '))).stdout
  const plugin = async (line: string) => (await runPlugin(tavola(), ...line.split(' '))).stdout
  async function signIn(name: string) {
    await tavola().condition('AccessKey', `${name}/app`)
    const config = await tavola().clientConfig(await tavola().key('app', name))
    const db = new DynamoDB(config)
    await waitForSuccess('the key works', () => db.listTables())
    return { db, lambda: new Lambda(config), streams: new DynamoDBStreams(config) }
  }

  test.serial('a namespace that is created again gets nothing of its predecessor', async t => {
    await tavola().apply('AccessKey', 'blue/app', { policy: ALLOW_ALL })
    const former = await signIn('blue')
    await former.db.createBackup({ TableName: blue.own, BackupName: 'left' })
    for (const [{ lambda }, { StreamArn, account }] of [
      [red, red],
      [former, blue],
    ] as const)
      await lambda.createEventSourceMapping({
        EventSourceArn: StreamArn,
        FunctionName: `nats:${account}.former`,
        StartingPosition: 'LATEST',
      })
    const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true }
    await former.db.updateContinuousBackups({ TableName: 'orders', PointInTimeRecoverySpecification })
    await former.db.updateTable({ TableName: 'orders', DeletionProtectionEnabled: true })
    await t.throwsAsync(plugin('clear-account blue --yes'), { message: /belongs to the present namespace/ })
    await kubectl('delete namespace red blue --timeout=240s')
    for (const name of ['red', 'blue']) {
      await kubectl(`create namespace ${name}`)
      await tavola().apply('AccessKey', `${name}/app`, { policy: ALLOW_ALL })
      await tavola().apply('AccessRole', `${name}/reader`, { policy: ALLOW_ALL, serviceAccounts: ['default'] })
      await tavola().apply('Table', `${name}/orders`, KEYS)
      for (const id of ['AccessKey app', 'AccessRole reader', 'Table orders']) {
        const [kind, resource] = id.split(' ')
        const { message } = await tavola().condition(kind!, `${name}/${resource}`, {
          type: 'Stalled',
          reason: 'AccountTaken',
        })
        t.regex(message, new RegExp(`2 tables, 1 backup, 1 trigger.*hand-over ${name}.*clear-account ${name}`))
      }
      t.is(await kubectl(`get secrets -n ${name} -o name`), '')
    }
  })

  test.serial('an administrator hands an account over with its triggers disabled, or clears it', async t => {
    t.regex(await plugin('hand-over red'), /now has the account.*triggers are disabled/s)
    t.regex(await plugin('clear-account blue'), /table only-blue.*Add --yes/s)
    t.regex(await plugin('clear-account blue --yes'), /is cleared/)
    for (const name of ['red', 'blue']) await tavola().condition('Table', `${name}/orders`)
    const [heir, stranger] = [await signIn('red'), await signIn('blue')]
    t.is((await heir.db.scan({ TableName: 'orders', ConsistentRead: true })).Count, 1)
    t.like((await heir.lambda.listEventSourceMappings()).EventSourceMappings, [{ State: 'Disabled' }])
    t.deepEqual((await stranger.db.listTables()).TableNames, ['orders'])
    t.is((await stranger.db.scan({ TableName: 'orders', ConsistentRead: true })).Count, 0)
    t.deepEqual((await stranger.db.listBackups({ BackupType: 'ALL' })).BackupSummaries, [])
    t.deepEqual((await stranger.streams.listStreams()).Streams, [])
    t.deepEqual((await stranger.lambda.listEventSourceMappings()).EventSourceMappings, [])
  })
}
