/** Three accounts, among them the default account, use equal names and must not notice each other. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { DynamoDB } from '@aws-sdk/client-dynamodb'
import { DynamoDBStreams } from '@aws-sdk/client-dynamodb-streams'
import { Lambda } from '@aws-sdk/client-lambda'
import test from 'ava'
import { Metrics } from '../../scripts/harness/metrics.ts'
import { eventually, until } from '../../scripts/harness/wait.ts'
import { DEFAULT_ACCOUNT } from '../../server/data/model/account.ts'
import { clientConfig } from '../helpers/clients.ts'
import { startTestNode } from '../helpers/node.ts'
import { Receiver } from '../helpers/receiver.ts'
import { makeTempFolder } from '../helpers/temp.ts'
import { BANK, keyOf, SHOP, signedFetch, tableOf, writeCredentials } from './access.ts'
import { active, create, drop, refusal } from './api.ts'
import { backedUp, protect } from './backups.ts'
import type { Event } from './mappings.ts'
import { readAll, withStream } from './streams.ts'

const ACCOUNTS = [DEFAULT_ACCOUNT, SHOP, BANK]
const TableName = 'orders'

const folder = await makeTempFolder()
const functions = await Receiver.start()
const bucketPath = (account: string) => join(folder.path, 'buckets', `files-${account}`)
for (const account of ACCOUNTS) await mkdir(bucketPath(account), { recursive: true })
const options = {
  dataDir: folder.path,
  backupStore: pathToFileURL(bucketPath(DEFAULT_ACCOUNT)).href,
  functionEndpoint: functions.url,
  credentials: await writeCredentials(folder.path, Object.fromEntries(ACCOUNTS.map(account => [account, { account }]))),
}
let node = await startTestNode(options)
let teams = ACCOUNTS.map(connect)

type Team = ReturnType<typeof connect>

function connect(account: string) {
  const config = clientConfig(node.endpoint, { credentials: keyOf(account) })
  const arn = `arn:aws:dynamodb:us-east-1:${account}:table/${TableName}`
  return { account, arn, db: new DynamoDB(config), streams: new DynamoDBStreams(config), lambda: new Lambda(config) }
}

/** Runs `work` for all teams at once. Each gets the next team as `other`. */
function everyTeam<T>(work: (team: Team, other: Team) => Promise<T>): Promise<T[]> {
  return Promise.all(teams.map((team, i) => work(team, teams[(i + 1) % teams.length]!)))
}

async function keysOf(db: DynamoDB, table: string): Promise<string[]> {
  return (await db.scan({ TableName: table, ConsistentRead: true })).Items!.map(({ pk }) => pk!.S!)
}

async function streamOf({ db }: Team): Promise<string> {
  return (await db.describeTable({ TableName })).Table!.LatestStreamArn!
}

async function page(account: string, path: string): Promise<string> {
  return (await signedFetch(account, { method: 'GET', url: node.endpoint + path })).text
}

test.serial.before(() =>
  everyTeam(async ({ db, account }) => {
    await create(db, tableOf(TableName, withStream()))
    await db.updateContributorInsights({ TableName, ContributorInsightsAction: 'ENABLE' })
    await db.putItem({ TableName, Item: { pk: { S: account } } })
    await protect(db, TableName)
  }),
)

test.after.always(async () => {
  await node.close()
  await functions.close()
  await folder.remove()
})

test.serial('tables and items', async t => {
  await everyTeam(async ({ db, account, arn }, other) => {
    t.deepEqual((await db.listTables({})).TableNames, [TableName])
    t.is((await db.describeTable({ TableName })).Table!.TableArn, arn)
    t.deepEqual(await keysOf(db, TableName), [account])
    t.regex(await refusal(keysOf(db, other.arn)), /^AccessDenied/)
    const Statement = `SELECT * FROM "${other.account}:${TableName}"`
    t.regex(await refusal(db.executeStatement({ Statement })), /^(Validation|ResourceNotFound)/)
  })
})

test.serial('client tokens', async t => {
  const transact = (db: DynamoDB, key: string) => {
    const TransactItems = [{ Delete: { TableName, Key: { pk: { S: key } } } }]
    return refusal(db.transactWriteItems({ TransactItems, ClientRequestToken: 'same' }))
  }
  await everyTeam(async ({ db, account }) => {
    t.is(await transact(db, `absent ${account}`), 'done')
    t.regex(await transact(db, 'another'), /^IdempotentParameterMismatch/)
  })
})

test.serial('streams', async t => {
  await everyTeam(async (team, other) => {
    const arn = await streamOf(team)
    t.deepEqual(
      (await team.streams.listStreams({})).Streams!.map(({ StreamArn }) => StreamArn),
      [arn],
    )
    t.deepEqual(
      (await readAll(team.streams, arn)).map(({ dynamodb }) => dynamodb!.Keys!.pk!.S),
      [team.account],
    )
    t.regex(await refusal(readAll(other.streams, arn)), /^AccessDenied/)
  })
})

test.serial('triggers', async t => {
  await everyTeam(async (team, other) => {
    const { lambda, account } = team
    const EventSourceArn = await streamOf(team)
    const mapTo = (FunctionName: string) =>
      lambda.createEventSourceMapping({ EventSourceArn, FunctionName, StartingPosition: 'TRIM_HORIZON' })
    t.regex(await refusal(mapTo(`ship-${other.account}`)), /belongs to another account/)
    const { UUID } = await mapTo(`ship-${account}`)
    const call = () => functions.received.find(({ path }) => path.includes(`/ship-${account}/`))
    await until(() => call() !== undefined)
    const { Records } = JSON.parse(call()!.body) as Event
    t.deepEqual(
      Records.map(record => [record.eventSourceARN, record.dynamodb.Keys.pk.S]),
      [[EventSourceArn, account]],
    )
    t.deepEqual(
      (await lambda.listEventSourceMappings({})).EventSourceMappings!.map(each => each.UUID),
      [UUID],
    )
    t.regex(await refusal(other.lambda.getEventSourceMapping({ UUID })), /^ResourceNotFound/)
    t.regex(await refusal(other.lambda.deleteEventSourceMapping({ UUID })), /^ResourceNotFound/)
  })
})

test.serial('metrics and contributor insights', async t => {
  await everyTeam(async ({ account }, other) => {
    const metrics = new Metrics(await page(account, '/metrics'))
    const labels = { table: TableName, ...(account !== DEFAULT_ACCOUNT && { account }) }
    t.is(metrics.value('tavola_successful_request_latency_seconds_count', { ...labels, operation: 'PutItem' }), 1)
    const errors = metrics.samples.filter(({ name }) => name === 'tavola_trigger_errors_total')
    t.like(errors, [{ labels: { ...labels, function: `ship-${account}` }, value: 0 }])
    t.deepEqual(
      metrics.samples.filter(sample => sample.labels.account !== labels.account),
      [],
    )
    const insights = await page(account, `/contributor-insights?table=${TableName}`)
    t.deepEqual([insights.includes(account), insights.includes(other.account)], [true, false])
  })
})

test.serial('backups', async t => {
  await everyTeam(async ({ db, account }, other) => {
    const BackupArn = await backedUp(db, TableName)
    await db.restoreTableFromBackup({ BackupArn, TargetTableName: 'restored' })
    await active(db, 'restored')
    t.deepEqual(await keysOf(db, 'restored'), [account])
    t.deepEqual(
      (await db.listBackups({})).BackupSummaries!.map(each => each.BackupArn),
      [BackupArn],
    )
    const take = (arn: string) => refusal(other.db.restoreTableFromBackup({ BackupArn: arn, TargetTableName: 'taken' }))
    t.regex(await take(BackupArn), /only supported by accounts that match the resource owner/)
    t.regex(await take(BackupArn.replace(account, other.account)), /^BackupNotFound/)
  })
})

test.serial('imports and exports, also in the bucket that holds the backup store', async t => {
  await everyTeam(async ({ db, account, arn }) => {
    const S3Bucket = `files-${account}`
    await writeFile(join(bucketPath(account), 'items.csv'), `pk\n${account}\n`)
    await db.importTable({
      S3BucketSource: { S3Bucket },
      InputFormat: 'CSV',
      TableCreationParameters: tableOf('imported') as never,
    })
    const imports = async () => (await db.listImports({})).ImportSummaryList!.map(each => each.ImportStatus)
    t.deepEqual(await eventually(imports, ['COMPLETED']), ['COMPLETED'])
    await active(db, 'imported')
    t.deepEqual(await keysOf(db, 'imported'), [account])

    await db.exportTableToPointInTime({ TableArn: arn, S3Bucket, S3Prefix: 'backups' })
    const exports = async () => (await db.listExports({})).ExportSummaries!.map(each => each.ExportStatus)
    t.deepEqual(await eventually(exports, ['COMPLETED']), ['COMPLETED'])
  })
})

test.serial('recovery archives survive a restart', async t => {
  const RestoreDateTime = new Date()
  await until(() => Date.now() > RestoreDateTime.getTime())
  await everyTeam(({ db }) => db.putItem({ TableName, Item: { pk: { S: 'later' } } }))
  await node.close()
  node = await startTestNode(options)
  teams = ACCOUNTS.map(connect)
  await everyTeam(async ({ db, account }) => {
    await db.restoreTableToPointInTime({ SourceTableName: TableName, TargetTableName: 'recovered', RestoreDateTime })
    await active(db, 'recovered')
    t.deepEqual(await keysOf(db, 'recovered'), [account])
  })
})

test.serial('a deleted table leaves its stream and final backup to its own account', async t => {
  await drop(teams[1]!.db, TableName)
  await everyTeam(async ({ db, streams, account }) => {
    t.is((await db.listTables({})).TableNames!.includes(TableName), account !== SHOP)
    t.is((await db.listBackups({ BackupType: 'SYSTEM' })).BackupSummaries!.length, account === SHOP ? 1 : 0)
    t.is((await streams.listStreams({})).Streams!.length, 1)
  })
})
