/** The replica actions of UpdateTable, and the settings that travel. */
import { ApplicationAutoScaling } from '@aws-sdk/client-application-auto-scaling'
import type { UpdateTableCommandInput } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { eventually } from '../../scripts/harness/wait.ts'
import { active, attributeDefinitions, INVALID_PARAMETER, invalid, keySchema, makeTable, refusal } from '../api/api.ts'
import { clientConfig, RETRYING } from '../helpers/clients.ts'
import { changeApart, indexOn, outcomeOf, RESOLVED } from './conflicts.ts'
import { itemsOf, type Region, replicate, settled, startRegions, statusOf } from './regions.ts'

const { regions, isolate, close } = await startRegions(3)
test.after.always(close)
const [east, west, south] = regions as [Region, Region, Region]

const create = (RegionName: string) => ({ ReplicaUpdates: [{ Create: { RegionName } }] })
const remove = (RegionName: string) => ({ ReplicaUpdates: [{ Delete: { RegionName } }] })
const describe = async ({ db }: Region, TableName: string) => (await db.describeTable({ TableName })).Table!

async function globalTable(members = [east, west]): Promise<string> {
  const TableName = await makeTable(east.db, { key: 'pk:S' })
  await replicate(members, TableName)
  return TableName
}

test.serial('a table is described as global from the first replica to the last', async t => {
  const TableName = await makeTable(east.db, { key: 'pk:S' })
  const { TableDescription: answer } = await east.db.updateTable({ TableName, ...create(west.name) })
  t.like(answer, { TableStatus: 'UPDATING', GlobalTableVersion: '2019.11.21' })
  t.deepEqual(answer!.Replicas, [])
  t.deepEqual(answer!.StreamSpecification, { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' })
  await settled([east, west], TableName)
  const [source, replica] = [await describe(east, TableName), await describe(west, TableName)]
  t.like(replica, { GlobalTableSettingsReplicationMode: 'ENABLED_WITH_OVERRIDES', MultiRegionConsistency: undefined })
  t.deepEqual(replica.StreamSpecification, source.StreamSpecification)
  t.not(replica.TableId, source.TableId)
  t.regex(replica.TableArn!, /:eu-west-1:/)

  await west.docs.put({ TableName, Item: { pk: 'last' } })
  const { TableDescription: deleting } = await east.db.updateTable({ TableName, ...remove(west.name) })
  t.like(deleting, { TableStatus: 'UPDATING', Replicas: [{ ReplicaStatus: 'ACTIVE' }] })
  t.is(await eventually(() => statusOf(west.db, TableName), 'missing'), 'missing')
  await settled([east], TableName)
  t.like(await describe(east, TableName), {
    Replicas: undefined,
    GlobalTableVersion: undefined,
    StreamSpecification: { StreamEnabled: true },
  })
  t.deepEqual(await itemsOf(east, TableName), [{ pk: 'last' }])
  await replicate([east, west], TableName)
  t.deepEqual(await itemsOf(west, TableName), [{ pk: 'last' }])
})

test.serial('a deleted replica stays until another region has its last writes', async t => {
  const TableName = await globalTable(regions)
  const reconnect = isolate(south)
  await south.docs.put({ TableName, Item: { pk: 'last' } })
  await south.db.deleteTable({ TableName })
  t.regex(await statusOf(south.db, TableName), /^DELETING/)
  reconnect()
  t.is(await eventually(() => statusOf(south.db, TableName), 'missing'), 'missing')
  await settled([east, west], TableName)
  for (const region of [east, west])
    t.deepEqual(await eventually(() => itemsOf(region, TableName), [{ pk: 'last' }]), [{ pk: 'last' }])
})

test.serial('a disassociated replica keeps all items, and so do the others', async t => {
  const TableName = await globalTable(regions)
  const Disassociate = { RegionName: west.name, DisassociationMode: 'WAIT_FOR_REPLICATION' }
  const request = { TableName, ReplicaUpdates: [{ Disassociate }] } as UpdateTableCommandInput
  t.regex(await invalid(west.db.updateTable(request)), /Set DisassociationProtectionEnabled to false/)
  t.regex(await invalid(east.db.updateTable(request)), /only in its own region/)
  await west.db.updateTable({ TableName, DisassociationProtectionEnabled: false } as UpdateTableCommandInput)
  const reconnect = isolate(west)
  for (const { docs, name } of regions) await docs.put({ TableName, Item: { pk: name } })
  t.regex(await invalid(west.db.updateTable(request)), /only while all replicas are reachable/)
  t.regex(await statusOf(west.db, TableName), /^ACTIVE, /)
  reconnect()
  t.is((await west.db.updateTable(request)).TableDescription!.TableStatus, 'UPDATING')
  await settled([west], TableName)
  const all = regions
    .map(({ name }) => name)
    .sort()
    .map(pk => ({ pk }))
  for (const region of regions) t.deepEqual(await itemsOf(region, TableName), all)
  await settled([east, south], TableName)
})

test.serial("replica actions are refused with DynamoDB's errors", async t => {
  const TableName = await globalTable()
  const update = (region: Region, request: object) => invalid(region.db.updateTable({ TableName, ...request }))
  const exists = `Failed to create a the new replica of table with name: ‘${TableName}’ because one or more replicas already existed as tables.`
  t.is(await update(east, create(west.name)), exists)
  await makeTable(south.db, { name: TableName, key: 'other:N' })
  t.is(await update(east, create(south.name)), exists)
  t.regex(
    await update(east, create('mars-1')),
    /^Region mars-1 is not supported.*\[us-east-1, eu-west-1, ap-south-1\]$/,
  )
  t.regex(await update(east, remove(south.name)), /not part of the global table.*\[ap-south-1\]\.$/)
  t.regex(await update(east, { ...create(south.name), MultiRegionConsistency: 'STRONG' }), /three-sites\.md/)
  t.regex(await update(east, { ReplicaUpdates: [{ Update: { RegionName: west.name } }] }), /^There are no actions/)
  t.is(
    await update(west, { StreamSpecification: { StreamEnabled: false } }),
    `${INVALID_PARAMETER}Disabling Stream is not allowed for a Global Table replica.`,
  )
  const Update = { RegionName: west.name, ProvisionedThroughputOverride: { ReadCapacityUnits: 1 } }
  t.regex(await update(east, { ReplicaUpdates: [{ Update }] }), /^Neither ReadCapacityUnits/)
  t.regex(await update(west, remove(east.name)), /acted as a source region/)
  t.regex(await invalid(east.db.deleteTable({ TableName })), /acted as a source region/)
  await west.db.updateTable({ TableName, DeletionProtectionEnabled: true })
  t.regex(
    await update(east, remove(west.name)),
    /^Cannot delete table .* in region eu-west-1 because it has deletion protection/,
  )
  t.false((await describe(east, TableName)).DeletionProtectionEnabled)
})

test.serial('indexes and settings travel, also when two regions change them during a cut', async t => {
  const TableName = await globalTable()
  await east.docs.put({ TableName, Item: { pk: 'a', x: 1, y: 'y' } })
  const addIndex = ({ db }: Region, IndexName: string, key: string) =>
    db.updateTable({
      TableName,
      AttributeDefinitions: attributeDefinitions(key),
      GlobalSecondaryIndexUpdates: [
        { Create: { IndexName, KeySchema: keySchema(key), Projection: { ProjectionType: 'ALL' } } },
      ],
    })
  const reconnect = isolate(west)
  await east.db.updateTable({ TableName, OnDemandThroughput: { MaxWriteRequestUnits: 500 } })
  await west.db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'ttl' } })
  await addIndex(east, 'by-x', 'x:N')
  await addIndex(west, 'by-y', 'y:S')
  reconnect()
  const settings = async (region: Region) => {
    const { GlobalSecondaryIndexes = [], OnDemandThroughput } = await describe(region, TableName)
    const { TimeToLiveDescription } = await region.db.describeTimeToLive({ TableName })
    const indexes = GlobalSecondaryIndexes.map(({ IndexName, IndexStatus }) => `${IndexName} ${IndexStatus}`).sort()
    return [...indexes, OnDemandThroughput?.MaxWriteRequestUnits, TimeToLiveDescription!.AttributeName].join()
  }
  const shown = async (expected: string) => {
    for (const region of [east, west]) t.is(await eventually(() => settings(region), expected), expected)
  }
  await shown('by-x ACTIVE,by-y ACTIVE,500,ttl')
  t.is((await itemsOf(west, TableName, 'by-x')).length, 1)
  await active(west.db, TableName)
  await west.db.updateTable({ TableName, GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: 'by-x' } }] })
  await shown('by-y ACTIVE,500,ttl')
})

test.serial('an override lasts until the setting is changed for all', async t => {
  const TableName = await makeTable(east.db, { key: 'pk:S', more: { OnDemandThroughput: { MaxReadRequestUnits: 10 } } })
  const OnDemandThroughputOverride = { MaxReadRequestUnits: 20 }
  await replicate([east, west], TableName, {
    OnDemandThroughputOverride,
    ProvisionedThroughputOverride: { ReadCapacityUnits: 1 },
    TableClassOverride: 'STANDARD_INFREQUENT_ACCESS',
  })
  const ReplicaTableClassSummary = { TableClass: 'STANDARD_INFREQUENT_ACCESS' }
  t.like((await describe(east, TableName)).Replicas![0], { OnDemandThroughputOverride, ReplicaTableClassSummary })
  t.like(await describe(west, TableName), {
    OnDemandThroughput: OnDemandThroughputOverride,
    TableClassSummary: ReplicaTableClassSummary,
  })
  const maximum = async () => (await describe(west, TableName)).OnDemandThroughput?.MaxReadRequestUnits
  const Update = { RegionName: west.name, OnDemandThroughputOverride: { MaxReadRequestUnits: 30 } }
  await east.db.updateTable({ TableName, ReplicaUpdates: [{ Update }] })
  t.is(await eventually(maximum, 30), 30)
  await east.db.updateTable({ TableName, OnDemandThroughput: { MaxReadRequestUnits: 40 } })
  t.is(await eventually(maximum, 40), 40)
  t.is((await describe(east, TableName)).Replicas![0]!.OnDemandThroughputOverride, undefined)
})

test.serial('a provisioned table needs auto scaling, which its replicas share', async t => {
  const more = {
    BillingMode: 'PROVISIONED' as const,
    ProvisionedThroughput: { ReadCapacityUnits: 5, WriteCapacityUnits: 5 },
  }
  const TableName = await makeTable(east.db, { key: 'pk:S', more })
  t.is(
    await invalid(east.db.updateTable({ TableName, ...create(west.name) })),
    'Table write capacity should either be Pay-Per-Request or AutoScaled.',
  )
  t.regex(await refusal(east.db.describeTableReplicaAutoScaling({ TableName })), /^ResourceNotFoundException/)
  const [inEast, inWest] = [east, west].map(
    ({ node, name }) => new ApplicationAutoScaling(clientConfig(node.endpoint, { region: name, ...RETRYING })),
  )
  t.teardown(() => [inEast, inWest].map(client => client!.destroy()))
  const id = {
    ServiceNamespace: 'dynamodb',
    ResourceId: `table/${TableName}`,
    ScalableDimension: 'dynamodb:table:WriteCapacityUnits',
  } as const
  await inEast!.registerScalableTarget({ ...id, MinCapacity: 5, MaxCapacity: 50 })
  await inEast!.putScalingPolicy({
    ...id,
    PolicyName: 'writes',
    PolicyType: 'TargetTrackingScaling',
    TargetTrackingScalingPolicyConfiguration: {
      TargetValue: 70,
      PredefinedMetricSpecification: { PredefinedMetricType: 'DynamoDBWriteCapacityUtilization' },
    },
  })
  await replicate([east, west], TableName, { ProvisionedThroughputOverride: { ReadCapacityUnits: 7 } })
  for (const region of [east, west]) {
    const WarmThroughput = { ReadUnitsPerSecond: 5, WriteUnitsPerSecond: 5 }
    t.like(await describe(region, TableName), {
      BillingModeSummary: undefined,
      WarmThroughput,
      Replicas: [{ WarmThroughput }],
    })
  }
  const policies = async () =>
    (await inWest!.describeScalingPolicies(id)).ScalingPolicies!.map(({ PolicyName }) => PolicyName)
  t.deepEqual(await eventually(policies, ['writes']), ['writes'])

  const ScalingPolicyUpdate = { TargetTrackingScalingPolicyConfiguration: { TargetValue: 70 } }
  const writes = { MinimumUnits: 20, MaximumUnits: 50, ScalingPolicyUpdate }
  const reads = {
    RegionName: west.name,
    ReplicaProvisionedReadCapacityAutoScalingUpdate: { ...writes, MinimumUnits: 9 },
  }
  const refusals: [object, RegExp][] = [
    [{}, /at least one update parameter must be specified\.$/],
    [
      { ProvisionedWriteCapacityAutoScalingUpdate: { MinimumUnits: 20 } },
      /'MaximumUnits', 'ScalingPolicyUpdate' are required/,
    ],
    [{ ProvisionedWriteCapacityAutoScalingUpdate: { ...writes, AutoScalingDisabled: true } }, /must be left blank/],
    [{ ReplicaUpdates: [reads, reads] }, /specified more than once/],
    [{ ReplicaUpdates: [{ RegionName: west.name }] }, /must be specified for region/],
    [{ ReplicaUpdates: [{ ...reads, RegionName: south.name }] }, /^ResourceNotFoundException/],
  ]
  for (const [request, error] of refusals)
    t.regex(await refusal(east.db.updateTableReplicaAutoScaling({ TableName, ...request })), error)
  const { TableAutoScalingDescription } = await east.db.updateTableReplicaAutoScaling({
    TableName,
    ProvisionedWriteCapacityAutoScalingUpdate: writes,
    ReplicaUpdates: [reads],
  })
  t.like(TableAutoScalingDescription!.Replicas, [
    { RegionName: west.name, ReplicaProvisionedReadCapacityAutoScalingSettings: { MinimumUnits: 9 } },
    {
      RegionName: east.name,
      ReplicaProvisionedReadCapacityAutoScalingSettings: { AutoScalingDisabled: true },
      ReplicaProvisionedWriteCapacityAutoScalingSettings: { MinimumUnits: 20, MaximumUnits: 50 },
    },
  ])
  const units = async () => {
    const tables = await Promise.all([east, west].map(region => describe(region, TableName)))
    return tables.map(({ ProvisionedThroughput: units }) => `${units!.ReadCapacityUnits} ${units!.WriteCapacityUnits}`)
  }
  t.deepEqual(await eventually(units, ['5 20', '9 20']), ['5 20', '9 20'])
  await inWest!.registerScalableTarget({ ...id, MaxCapacity: 60 })
  const maximum = async () =>
    (await inEast!.describeScalableTargets({ ...id, ResourceIds: [id.ResourceId] })).ScalableTargets![0]!.MaxCapacity
  t.is(await eventually(maximum, 60), 60)

  await active(east.db, TableName)
  await east.db.updateTable({ TableName, BillingMode: 'PAY_PER_REQUEST' })
  const { Replicas } = (await east.db.describeTableReplicaAutoScaling({ TableName })).TableAutoScalingDescription!
  t.like(Replicas![0]!.ReplicaProvisionedWriteCapacityAutoScalingSettings, {
    AutoScalingDisabled: true,
    MinimumUnits: 20,
  })
  t.regex(
    await invalid(east.db.updateTableReplicaAutoScaling({ TableName, ReplicaUpdates: [reads] })),
    /BillingMode is PayPerRequest/,
  )
})

test.serial('of conflicting changes the later one wins, and an index that has lost does not return', async t => {
  const TableName = await globalTable()
  const reconnect = isolate(west)
  await changeApart(east.db, west.db, TableName)
  reconnect()
  for (const { db } of [east, west]) await eventually(() => outcomeOf(db, TableName), RESOLVED)
  await t.notThrowsAsync(east.docs.put({ TableName, Item: { pk: 'a', c: 1, v: [1, 2, 3, 4] } }))
  await east.db.updateTable({ TableName, GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: 'c-N' } }] })
  await active(east.db, TableName)
  await east.db.updateTable({ TableName, ...indexOn('d:S') })
  for (const { db } of [east, west]) await eventually(() => outcomeOf(db, TableName), RESOLVED.replace('c-N', 'd-S'))
})

test.serial('whatever becomes provisioned gets auto scaling for its writes', async t => {
  const TableName = await globalTable()
  const ProvisionedThroughput = { ReadCapacityUnits: 5, WriteCapacityUnits: 5 }
  const scaling = new ApplicationAutoScaling(clientConfig(west.node.endpoint, { region: west.name, ...RETRYING }))
  t.teardown(() => scaling.destroy())
  const scaled = async () => {
    const { ScalingPolicies } = await scaling.describeScalingPolicies({ ServiceNamespace: 'dynamodb' })
    return ScalingPolicies!.flatMap(({ ResourceId }) => ResourceId!.split(`table/${TableName}`)[1] ?? []).sort()
  }
  const reconnect = isolate(west)
  await east.db.updateTable({ TableName, BillingMode: 'PROVISIONED', ProvisionedThroughput })
  await west.db.updateTable({ TableName, ...indexOn('a:S') })
  reconnect()
  await eventually(scaled, ['', '/index/a-S'])
  await active(west.db, TableName)
  t.like((await describe(west, TableName)).GlobalSecondaryIndexes, [{ ProvisionedThroughput }])
  await west.db.updateTable({ TableName, ...indexOn('b:S', { ProvisionedThroughput }) })
  await eventually(scaled, ['', '/index/a-S', '/index/b-S'])

  const disabled = { IndexName: 'a-S', ProvisionedWriteCapacityAutoScalingUpdate: { AutoScalingDisabled: true } }
  await west.db.updateTableReplicaAutoScaling({ TableName, GlobalSecondaryIndexUpdates: [disabled] })
  await eventually(scaled, ['', '/index/b-S'])
  await active(west.db, TableName)
  t.is(
    await invalid(west.db.updateTable({ TableName, ...indexOn('c:S', { ProvisionedThroughput }) })),
    'GSI write capacity should either be Pay-Per-Request or AutoScaled.',
  )
})
