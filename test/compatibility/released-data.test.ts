import { DynamoDB, waitUntilTableExists } from '@aws-sdk/client-dynamodb'
import { DynamoDBStreams } from '@aws-sdk/client-dynamodb-streams'
import test, { type ExecutionContext } from 'ava'
import {
  type Build,
  LAST_RELEASE,
  ofCommit,
  own,
  VERSION_0_1,
  VERSION_0_5,
  VERSION_0_6,
  VERSION_0_7,
} from '../../scripts/harness/builds.ts'
import { spawnTavola } from '../../scripts/harness/process.ts'
import { until } from '../../scripts/harness/wait.ts'
import { protect } from '../api/backups.ts'
import { someCases } from '../helpers/cases.ts'
import { clientConfig, RETRYING } from '../helpers/clients.ts'
import { tempFolder } from '../helpers/temp.ts'

const TableName = 'orders'

async function start(t: ExecutionContext, { main }: Build, folder: string) {
  const { endpoint, kill } = await spawnTavola(['--data-dir', folder, '--partitions', '2'], { main })
  t.teardown(() => kill('SIGKILL'))
  const config = clientConfig(endpoint, RETRYING)
  return { db: new DynamoDB(config), streams: new DynamoDBStreams(config), crash: () => kill('SIGKILL') }
}

const active = (client: DynamoDB, TableName: string) =>
  waitUntilTableExists({ client, minDelay: 0.1, maxDelay: 0.1, maxWaitTime: 60 }, { TableName })

/** Adds 1 to the counters of 20 items, in a transaction with a token. */
const count = (db: DynamoDB, ClientRequestToken: string) =>
  db.transactWriteItems({
    ClientRequestToken,
    ReturnConsumedCapacity: 'TOTAL',
    TransactItems: Array.from({ length: 20 }, (_, i) => ({
      Update: {
        TableName,
        Key: { id: { S: `${i}` } },
        UpdateExpression: 'ADD n :one',
        ExpressionAttributeValues: { ':one': { N: '1' } },
      },
    })),
  })

async function counters(db: DynamoDB, TableName: string, IndexName?: string) {
  return (await db.scan({ TableName, IndexName })).Items!.map(({ n }) => Number(n!.N))
}

async function countRecords(streams: DynamoDBStreams, StreamArn: string) {
  let records = 0
  for (const { ShardId } of (await streams.describeStream({ StreamArn })).StreamDescription!.Shards!) {
    const { ShardIterator } = await streams.getShardIterator({ StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' })
    records += (await streams.getRecords({ ShardIterator })).Records!.length
  }
  return records
}

async function surviveAnUpgrade(t: ExecutionContext, commit: string) {
  const released = await ofCommit(commit)
  t.teardown(released.remove)
  const folder = await tempFolder(t)
  const before = await start(t, released, folder)
  const { TableDescription } = await before.db.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    AttributeDefinitions: [
      { AttributeName: 'id', AttributeType: 'S' },
      { AttributeName: 'n', AttributeType: 'N' },
    ],
    GlobalSecondaryIndexes: [
      {
        IndexName: 'byCount',
        KeySchema: [{ AttributeName: 'n', KeyType: 'HASH' }],
        Projection: { ProjectionType: 'ALL' },
      },
    ],
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
  })
  await active(before.db, TableName)
  await count(before.db, 'first')
  const { BackupArn } = (await before.db.createBackup({ TableName, BackupName: 'first' })).BackupDetails!
  await until(async () => (await before.db.listBackups({})).BackupSummaries![0]!.BackupStatus === 'AVAILABLE')
  const { EarliestRestorableDateTime: RestoreDateTime } = await protect(before.db, TableName)
  await until(() => Date.now() > RestoreDateTime!.getTime() + 1)
  await count(before.db, 'second')
  await before.crash()

  const { db, streams, crash } = await start(t, own, folder)
  await count(db, 'second')
  t.deepEqual(await counters(db, TableName), Array(20).fill(2))
  await db.restoreTableFromBackup({ BackupArn, TargetTableName: 'restored' })
  await active(db, 'restored')
  t.deepEqual(await counters(db, 'restored'), Array(20).fill(1))
  const times = { earliest: { RestoreDateTime }, latest: { UseLatestRestorableTime: true } }
  for (const [i, [TargetTableName, time]] of Object.entries(times).entries()) {
    await db.restoreTableToPointInTime({ SourceTableName: TableName, TargetTableName, ...time })
    await active(db, TargetTableName)
    t.deepEqual(await counters(db, TargetTableName), Array(20).fill(i + 1))
  }
  t.deepEqual(await counters(db, TableName, 'byCount'), Array(20).fill(2))
  t.is(await countRecords(streams, TableDescription!.LatestStreamArn!), 40)
  await count(db, 'third')
  await crash()

  t.deepEqual(await counters((await start(t, own, folder)).db, TableName), Array(20).fill(3))
}

// The suite `conversions` runs all of them.
for (const commit of [...someCases([VERSION_0_1, VERSION_0_5, VERSION_0_6, VERSION_0_7], 1), LAST_RELEASE.commit])
  test(
    `items, indexes, streams, tokens, backups and archives survive an upgrade from ${commit}`,
    surviveAnUpgrade,
    commit,
  )
