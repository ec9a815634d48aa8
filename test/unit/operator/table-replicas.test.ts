/** `tableReplicas` of a Table. The requests go through the server's own checks, and the tests play the other regions. */
import test, { type ExecutionContext } from 'ava'
import { ApiError } from '../../../operator/dataplane/api.ts'
import type { TableSpec } from '../../../operator/resources/table.ts'
import { scalingRequests } from '../../../operator/specs/capacity-scaling.ts'
import { DynamoError, validation } from '../../../server/data/model/errors.ts'
import {
  type MemberStatus,
  overrideOf,
  peersOf,
  type ReplicationGroup,
  settingOf,
  withSettings,
  withStatus,
} from '../../../server/data/model/replication-group.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import type { Call } from '../../../server/gateway/operation.ts'
import type { ScalableTarget } from '../../../server/services/autoscaling/records.ts'
import { checkNotSource, peerIn } from '../../../server/services/dynamodb/global-tables/region-actions.ts'
import type { UpdateRequest } from '../../../server/services/dynamodb/tables/request.ts'
import { applyUpdate } from '../../../server/services/dynamodb/tables/update/apply.ts'
import { OperatorSetup } from './setup.ts'
import { recordOf } from './tables.ts'

const [WEST, SOUTH] = ['eu-west-1', 'ap-south-1']
const listing = (...regions: string[]) => ({ tableReplicas: regions.map(regionName => ({ regionName })) })
const OMITTED = { tableReplicas: null as never }

class Regions extends OperatorSetup {
  record: TableRecord | undefined = recordOf('orders')
  peers = [WEST, SOUTH]
  unreachable: string | undefined
  /** The accepted changes, such as `Create eu-west-1`. */
  readonly done: string[] = []
  #ids = 0

  static async with(t: ExecutionContext, spec: Partial<TableSpec>, members?: Partial<TableRecord>, peers?: string[]) {
    const setup = new Regions()
    setup.peers = peers ?? setup.peers
    setup.api = { call: (operation, input) => setup.#answer(operation, input) }
    await setup.make('orders', spec)
    await setup.#save(recordOf('orders', members))
    await setup.operate()
    t.teardown(() => setup.leave())
    return setup
  }

  async #save(record: TableRecord | undefined): Promise<void> {
    this.record = record
    await this.become('orders', record)
  }

  async #answer(operation: string, request: UpdateRequest): Promise<object> {
    if (operation === 'DescribeTable') return {}
    const [kind, action] = Object.entries(request.ReplicaUpdates?.[0] ?? {})[0] ?? []
    const region = (action as { RegionName: string } | undefined)?.RegionName
    try {
      if (region && region === this.unreachable) throw validation(`The replica in ${region} cannot be reached.`)
      if (operation === 'DeleteTable' && this.record!.group) checkNotSource(this.record!, this.record!.group.self, 0)
      await this.#save(operation === 'DeleteTable' ? undefined : this.#updated(request))
    } catch (error) {
      throw error instanceof DynamoError ? new ApiError(error.code, error.message) : error
    }
    this.done.push(kind ? `${kind} ${region}` : [operation, ...Object.keys(request).slice(1)].join(' '))
    return {}
  }

  #updated(request: UpdateRequest): TableRecord {
    const database = { uuid: () => `id${++this.#ids}`, tables: {} }
    const call = { region: 'us-east-1', account: '123456789012', database, regionChecks: { regions: () => this.peers } }
    const { record } = applyUpdate(this.record!, request, { call: call as unknown as Call, now: 0 })
    return { ...record, status: 'ACTIVE', updating: undefined }
  }

  async regroup(change: (group: ReplicationGroup) => ReplicationGroup): Promise<void> {
    await this.#save({ ...this.record!, group: change(this.record!.group!) })
    await this.pass()
  }

  turn(region: string, status: MemberStatus): Promise<void> {
    return this.regroup(group => withStatus(group, peerIn(this.record!, region).id, status))
  }

  /** Completes all creations and deletions, and returns the changes since the last call. */
  async settle(): Promise<string[]> {
    for (;;) {
      const busy = peersOf(this.record ?? {}).find(({ status }) => status !== 'ACTIVE')
      if (!busy) return this.done.splice(0)
      await this.turn(busy.region, busy.status === 'CREATING' ? 'ACTIVE' : 'LEFT')
    }
  }

  /** Adds a replica that has the given source, or else this region. */
  join(region: string, source?: string): Promise<void> {
    return this.regroup(group => {
      const member = { region, status: 'ACTIVE' as const, createdAt: 9, source: source ?? group.self }
      return { ...group, members: { ...group.members, [region]: member } }
    })
  }

  settingIn(region: string, name: string): unknown {
    return settingOf(this.record!.group!, name, peerIn(this.record!, region).id)
  }

  condition(type: string): string {
    const { status, reason } = this.table('orders')!.status!.conditions!.find(each => each.type === type) ?? {}
    return `${status} ${reason}`
  }
}

test('replicas are added and deleted one at a time, and their stream stays out of the spec', async t => {
  const setup = await Regions.with(t, listing(WEST, 'us-east-1', SOUTH))
  t.deepEqual(setup.done, [`Create ${WEST}`])
  t.deepEqual(setup.table('orders')!.status!.tableReplicas, [{ regionName: WEST, replicaStatus: 'CREATING' }])
  t.is(setup.condition('Reconciling'), 'True ChangingReplicas')
  t.deepEqual(await setup.settle(), [`Create ${WEST}`, `Create ${SOUTH}`])
  t.is(setup.condition('Ready'), 'True AsWished')
  t.is(setup.condition('ReplicationDegraded'), 'False Replicating')
  t.is(setup.table('orders')!.metadata.generation, 1)

  await setup.change('orders', OMITTED)
  t.deepEqual(setup.done, [`Delete ${SOUTH}`])
  t.deepEqual(await setup.settle(), [`Delete ${SOUTH}`, `Delete ${WEST}`])
  t.is(setup.condition('Ready'), 'True AsWished')
  t.like(setup.table('orders')!, { spec: { streamSpecification: undefined }, status: { syncedReplicas: undefined } })
  t.truthy(setup.record!.stream)
})

test('overrides follow the spec, return after a common change, and yield to other overrides', async t => {
  const keySchema = [{ attributeName: 'id', keyType: 'HASH' as const }]
  const index = { ...recordOf('by-id'), projection: { ProjectionType: 'ALL' } } as never
  const limit = (maxReadRequestUnits: number) => ({ onDemandThroughputOverride: { maxReadRequestUnits } })
  const entry = { regionName: WEST, tableClassOverride: 'STANDARD_INFREQUENT_ACCESS' as const, ...limit(10) }
  const setup = await Regions.with(
    t,
    {
      globalSecondaryIndexes: [{ indexName: 'by-id', keySchema, projection: { projectionType: 'ALL' } }],
      tableReplicas: [{ ...entry, globalSecondaryIndexes: [{ indexName: 'by-id', ...limit(5) }] }],
    },
    { globalIndexes: [index] },
  )
  const values = () => ['class', 'maxRead', 'maxRead/by-id'].map(name => setup.settingIn(WEST, name))
  t.deepEqual(await setup.settle(), [`Create ${WEST}`])
  t.deepEqual(values(), ['STANDARD_INFREQUENT_ACCESS', 10, 5])

  await setup.regroup(group => withSettings(group, [['maxRead', 99]], 0))
  t.deepEqual([await setup.settle(), values()[1]], [[`Update ${WEST}`], 10])
  await setup.regroup(group => withSettings(group, [[overrideOf('maxRead', peerIn(setup.record!, WEST).id), 77]], 0))
  t.deepEqual([await setup.settle(), values()[1]], [[], 77])

  await setup.change('orders', { tableReplicas: [{ regionName: WEST, ...limit(20) }] })
  t.deepEqual([await setup.settle(), values()], [[`Update ${WEST}`], ['STANDARD', 20, undefined]])
  t.is(setup.condition('Ready'), 'True AsWished')
  await setup.change('orders', {
    tableReplicas: [{ regionName: WEST, globalSecondaryIndexes: [{ indexName: 'typo' }] }],
  })
  t.is(setup.condition('Stalled'), 'True Refused')
})

test('a provisioned replica gets its own read capacity and key', async t => {
  const entry = { regionName: WEST, kmsMasterKeyID: 'alias/west' }
  const sse = { keyArn: 'arn:aws:kms:us-east-1:123456789012:alias/east' } as TableRecord['sse']
  const setup = await Regions.with(
    t,
    { tableReplicas: [{ ...entry, provisionedThroughputOverride: { readCapacityUnits: 7 } }] },
    { billingMode: 'PROVISIONED', throughput: { read: 5, write: 5 }, sse },
  )
  await setup.settle()
  t.deepEqual([setup.settingIn(WEST, 'read'), setup.settingIn(WEST, 'key')], [7, 'alias/west'])
  await setup.change('orders', { tableReplicas: [{ regionName: WEST }] })
  t.deepEqual([setup.settingIn(WEST, 'read'), setup.settingIn(WEST, 'key')], [5, 'alias/west'])
})

test('an unreachable region is retried and holds back no other, while an unknown one stalls', async t => {
  const setup = await Regions.with(t, {})
  setup.unreachable = WEST
  await setup.change('orders', listing(WEST, SOUTH))
  t.deepEqual(await setup.settle(), [`Create ${SOUTH}`])
  t.deepEqual(
    ['Degraded', 'Reconciling'].map(type => setup.condition(type)),
    Array(2).fill('True PeerUnavailable'),
  )
  setup.unreachable = undefined
  await setup.pass(20_000)
  t.deepEqual(await setup.settle(), [`Create ${WEST}`])
  await setup.change('orders', listing(WEST, SOUTH, 'mars-1'))
  t.is(setup.condition('Stalled'), 'True Refused')
})

test('without peers, the field is reported and the table is ready', async t => {
  const setup = await Regions.with(t, listing(WEST), {}, [])
  t.is(setup.condition('Ready'), 'True AsWished')
  t.is(setup.condition('Unsupported'), 'True FieldsIgnored')
})

test('replicas that were never listed, or that another region has created, are not deleted', async t => {
  const setup = await Regions.with(t, { ...listing(WEST), deletionPolicy: 'Delete' })
  await setup.settle()
  await setup.join(SOUTH, peerIn(setup.record!, WEST).id)
  await setup.join('af-south-1')
  await setup.change('orders', listing(WEST, SOUTH))
  await setup.change('orders', listing(WEST))
  t.deepEqual(await setup.settle(), [])
  t.true(setup.events.some(event => event.startsWith(`ReplicaKept: The table in ${SOUTH}`)))
  t.is(setup.table('orders')!.status!.tableReplicas!.length, 3)

  await setup.turn(SOUTH, 'LEFT')
  await setup.delete('orders')
  t.deepEqual(await setup.settle(), [`Delete ${WEST}`])
  t.is(setup.condition('Stalled'), 'True DeleteFailed')
})

for (const removed of ['the peer', 'this replica'])
  test(`nothing is deleted or created after ${removed} was removed by force`, async t => {
    const setup = await Regions.with(t, { ...listing(WEST), deletionPolicy: 'Delete' })
    await setup.settle()
    if (removed === 'the peer') await setup.turn(WEST, 'REMOVED')
    else await setup.regroup(group => withStatus(group, group.self, 'REMOVED'))
    await setup.pass(600_000)
    t.is(setup.condition('Stalled'), 'True ReplicaGone')
    t.is(setup.condition('Available'), 'True Serving')
    await setup.change('orders', OMITTED)
    t.deepEqual(await setup.settle(), [])
    await setup.change('orders', listing(WEST))
    t.deepEqual(await setup.settle(), [`Create ${WEST}`])
  })

test('a deleted Table takes its replicas along, unless it is protected or retained', async t => {
  const spec = { ...listing(WEST, SOUTH), deletionPolicy: 'Delete' as const, deletionProtectionEnabled: true }
  const setup = await Regions.with(t, spec, { deletionProtection: true })
  await setup.settle()
  await setup.delete('orders')
  t.deepEqual(await setup.settle(), [])
  await setup.change('orders', { deletionProtectionEnabled: false })
  const deletions = [`Delete ${SOUTH}`, `Delete ${WEST}`, 'DeleteTable']
  t.deepEqual(await setup.settle(), ['UpdateTable DeletionProtectionEnabled', ...deletions])
  t.is(setup.table('orders'), undefined)

  const retained = await Regions.with(t, listing(WEST))
  await retained.settle()
  await retained.delete('orders')
  t.deepEqual([await retained.settle(), retained.table('orders')], [[], undefined])
})

test('a disabled stream waits for the last replica, and so does another view type', async t => {
  const setup = await Regions.with(t, { ...listing(WEST), streamSpecification: { streamEnabled: false } })
  t.deepEqual(await setup.settle(), [`Create ${WEST}`])
  t.deepEqual([setup.condition('Ready'), setup.condition('Unsupported')], ['True AsWished', 'True FieldsIgnored'])
  await setup.change('orders', OMITTED)
  t.deepEqual(await setup.settle(), [`Delete ${WEST}`, 'UpdateTable StreamSpecification'])
  t.is(setup.record!.stream, undefined)

  await setup.change('orders', listing(WEST))
  await setup.settle()
  await setup.change('orders', {
    ...OMITTED,
    streamSpecification: { streamEnabled: true, streamViewType: 'KEYS_ONLY' },
  })
  t.is((await setup.settle())[0], `Delete ${WEST}`)
  t.is(setup.record!.stream?.viewType, 'KEYS_ONLY')
})

test("in the other region, a generated Table follows the group's settings and sends nothing", async t => {
  const source = await Regions.with(t, listing(WEST))
  await source.settle()
  const replica = { ...source.record!, group: { ...source.record!.group!, self: peerIn(source.record!, WEST).id } }
  const setup = new OperatorSetup()
  await setup.operate()
  t.teardown(() => setup.leave())
  await setup.become('orders', replica)
  await setup.pass()
  await setup.become('orders', { ...replica, onDemandThroughput: { MaxWriteRequestUnits: 9 } })
  setup.problems = [{ level: 'risk', reason: 'ReplicationLate', table: 'orders', what: 'late', doing: 'wait' }]
  await setup.pass()
  const { spec, status } = setup.table('orders', 'tavola')!
  t.like(spec, { tableReplicas: undefined, onDemandThroughput: { maxWriteRequestUnits: 9 } })
  const holding = status!.conditions!.filter(each => each.status === 'True').map(({ type }) => type)
  t.deepEqual(holding, ['Available', 'Ready', 'ReplicationDegraded'])
  t.deepEqual(setup.calls, [])
})

test("auto scaling that regions share is set once for each spec, and another region's change stays", t => {
  const id = { account: '123456789012', table: 'orders', access: 'write' as const }
  const spec = { dimension: 'Write' as const, minCapacity: 1, maxCapacity: 10, targetTracking: { targetValue: 70 } }
  const tags = scalingRequests(id, 'arn', spec, undefined, true).flatMap(([, input]) =>
    Object.entries((input as { Tags?: object }).Tags ?? {}).map(([Key, Value]) => ({ Key, Value })),
  )
  const changed = { ...id, min: 5, max: 50, tags, actions: [] } as unknown as ScalableTarget
  const operations = (wanted: typeof spec, isShared: boolean) =>
    scalingRequests(id, 'arn', wanted, changed, isShared).map(([operation]) => operation)
  t.deepEqual(operations(spec, true), [])
  t.deepEqual(operations(spec, false), ['RegisterScalableTarget', 'PutScalingPolicy'])
  t.true(operations({ ...spec, targetTracking: { targetValue: 50 } }, true).includes('PutScalingPolicy'))
})
