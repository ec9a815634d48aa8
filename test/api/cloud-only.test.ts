/** Features that exist only in AWS are reported as disabled or are refused. */

import { CreateEventSourceMappingCommand } from '@aws-sdk/client-lambda'
import test from 'ava'
import { makeTable, refusal, sharedTable, startApi } from './api.ts'
import { Mappings } from './mappings.ts'
import { withStream } from './streams.ts'

const { db, node } = await startApi({ inMemory: true, triggerHosts: ['127.0.0.1'] } as object)
const TableName = sharedTable(db, { key: 'pk:S' })
const STREAM = 'arn:aws:kinesis:us-east-1:123456789012:stream/changes'
const OLD_VERSION =
  'ValidationException: One or more parameter values were invalid: DynamoDB global tables version 2017.11.29 is not supported. We recommend using DynamoDB global tables version 2019.11.21, instead of version 2017.11.29 (Legacy).'

test('there are no global tables of the first version', async t => {
  const GlobalTableName = TableName
  const none = `Global table with name: '${TableName}' does not exist.`
  t.deepEqual((await db.listGlobalTables({ Limit: 1 })).GlobalTables, [])
  t.is(
    await refusal(db.describeGlobalTable({ GlobalTableName })),
    `GlobalTableNotFoundException: Global table not found: ${none}`,
  )
  t.is(await refusal(db.describeGlobalTableSettings({ GlobalTableName })), `GlobalTableNotFoundException: ${none}`)
  t.is(
    await refusal(db.updateGlobalTableSettings({ GlobalTableName, GlobalTableBillingMode: 'PAY_PER_REQUEST' })),
    `GlobalTableNotFoundException: ${none}`,
  )
  t.is(
    await refusal(db.createGlobalTable({ GlobalTableName, ReplicationGroup: [{ RegionName: 'us-east-1' }] })),
    OLD_VERSION,
  )
  const update = (...ReplicaUpdates: { Create?: { RegionName: string }; Delete?: { RegionName: string } }[]) =>
    refusal(db.updateGlobalTable({ GlobalTableName, ReplicaUpdates }))
  t.is(await update(), 'ValidationException: One or more parameter values were invalid')
  t.is(await update({ Create: { RegionName: 'us-east-1' } }), OLD_VERSION)
  t.is(
    await update({ Delete: { RegionName: 'us-east-1' } }),
    `GlobalTableNotFoundException: Global table not found: ${none}`,
  )
})

test('no table has replicas', async t => {
  const none = `ResourceNotFoundException: Global table with name: '${TableName}' does not exist.`
  t.is(await refusal(db.describeTableReplicaAutoScaling({ TableName })), none)
  const arn = (await db.describeTable({ TableName })).Table!.TableArn!
  t.is(await refusal(db.describeTableReplicaAutoScaling({ TableName: arn })), none)
  t.is(
    await refusal(
      db.updateTableReplicaAutoScaling({
        TableName,
        ProvisionedWriteCapacityAutoScalingUpdate: { MinimumUnits: 1, MaximumUnits: 2 },
      }),
    ),
    none,
  )
  t.is(
    await refusal(db.updateTable({ TableName, ReplicaUpdates: [{ Create: { RegionName: 'eu-west-1' } }] })),
    'ValidationException: Region eu-west-1 is not supported. The latest version of global tables are only supported in the following regions: [us-east-1]',
  )
})

const NO_KINESIS = "Tavola has no Kinesis. Read the table's changes through its stream or a trigger."

test('a Kinesis stream is never reached', async t => {
  const describe = async () =>
    (await db.describeKinesisStreamingDestination({ TableName })).KinesisDataStreamDestinations
  t.deepEqual(await describe(), [])
  const enabled = await db.enableKinesisStreamingDestination({ TableName, StreamArn: STREAM })
  t.like(enabled, { TableName, StreamArn: STREAM, DestinationStatus: 'ENABLING' })
  const failed = {
    StreamArn: STREAM,
    DestinationStatus: 'ENABLE_FAILED',
    DestinationStatusDescription: NO_KINESIS,
  }
  t.deepEqual(await describe(), [failed])
  await db.enableKinesisStreamingDestination({ TableName, StreamArn: STREAM })
  const elsewhere = STREAM.replace('us-east-1', 'eu-west-1')
  await db.enableKinesisStreamingDestination({
    TableName,
    StreamArn: elsewhere,
    EnableKinesisStreamingConfiguration: { ApproximateCreationDateTimePrecision: 'MICROSECOND' },
  })
  t.deepEqual(await describe(), [
    {
      StreamArn: elsewhere,
      DestinationStatus: 'ENABLE_FAILED',
      DestinationStatusDescription: NO_KINESIS,
      ApproximateCreationDateTimePrecision: 'MICROSECOND',
    },
    failed,
  ])
})

test('an inactive Kinesis destination cannot be updated or disabled', async t => {
  const STATE = 'ValidationException: Table is not in a valid state to enable Kinesis Streaming Destination: '
  const disable = { TableName, StreamArn: STREAM }
  t.is(
    await refusal(db.disableKinesisStreamingDestination(disable)),
    `${STATE}KinesisStreamingDestination must be ACTIVE to perform DISABLE operation.`,
  )
  t.is(
    await refusal(db.disableKinesisStreamingDestination({ ...disable, EnableKinesisStreamingConfiguration: {} })),
    'ValidationException: Stream cannot be disabled using EnableKinesisStreamingConfiguration parameters',
  )
  t.is(
    await refusal(db.updateKinesisStreamingDestination(disable)),
    'ValidationException: Streaming destination cannot be updated with given parameters: UpdateKinesisStreamingConfiguration cannot be null or contain only null values',
  )
  t.is(
    await refusal(
      db.updateKinesisStreamingDestination({
        ...disable,
        UpdateKinesisStreamingConfiguration: { ApproximateCreationDateTimePrecision: 'MILLISECOND' },
      }),
    ),
    `${STATE}Kinesis streaming is not in ACTIVE state. Updates are only allowed in ACTIVE state. TableName: ${TableName}, kdsArn: ${STREAM}`,
  )
  const missing = 'ResourceNotFoundException: Requested resource not found: Table: missing not found'
  t.is(await refusal(db.enableKinesisStreamingDestination({ TableName: 'missing', StreamArn: STREAM })), missing)
  t.is(await refusal(db.describeKinesisStreamingDestination({ TableName: 'missing' })), missing)
  t.is(await refusal(db.disableKinesisStreamingDestination({ TableName: 'missing', StreamArn: STREAM })), missing)
})

test('a table remembers a bounded number of Kinesis streams', async t => {
  const table = await db.createTable({
    TableName: 'many-streams',
    AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
    BillingMode: 'PAY_PER_REQUEST',
  })
  const TableName = table.TableDescription!.TableName!
  for (let i = 0; i < 51; i++) {
    await db.enableKinesisStreamingDestination({ TableName, StreamArn: `${STREAM}-${i}` })
  }
  const { KinesisDataStreamDestinations: all = [] } = await db.describeKinesisStreamingDestination({ TableName })
  t.is(all.length, 50)
  t.is(all[0]!.StreamArn, `${STREAM}-50`)
})

test('unavailable settings of event source mappings are refused unless they are empty', async t => {
  const { lambda } = new Mappings(node.endpoint)
  t.teardown(() => lambda.destroy())
  const TableName = await makeTable(db, { key: 'pk:S', more: withStream() })
  const EventSourceArn = (await db.describeTable({ TableName })).Table!.LatestStreamArn
  const mapping = { EventSourceArn, FunctionName: node.endpoint, StartingPosition: 'LATEST' as const, Enabled: false }
  const create = (more: object) => refusal(lambda.send(new CreateEventSourceMappingCommand({ ...mapping, ...more })))
  t.regex(await create({ ScalingConfig: { MaximumConcurrency: 2 } }), /ScalingConfig is not supported/)
  t.regex(await create({ StartingPositionTimestamp: new Date() }), /StartingPositionTimestamp is not supported/)
  t.is(await create({ ScalingConfig: {}, KMSKeyArn: '', MetricsConfig: { Metrics: [] }, Tags: { team: 'a' } }), 'done')
})
