/** Tests the operator's scaling of pods, volumes and provisioned capacity. */

import test, { type ExecutionContext } from 'ava'
import { ApiError } from '../../../operator/dataplane/api.ts'
import type { StatefulSet } from '../../../operator/kube/objects.ts'
import { DEPLOYMENTS } from '../../../operator/reconcilers/scaling/servers.ts'
import type { CapacityScaling } from '../../../operator/resources/scaling.ts'
import { nodeOf } from '../../../operator/specs/names.ts'
import { clusterScalingOf } from '../../../operator/specs/scaling-settings.ts'
import { readClusterStatus } from '../../../server/cluster/controller/read-status.ts'
import { statusText } from '../../../server/cluster/controller/status-text.ts'
import type { Database } from '../../../server/cluster/state/database.ts'
import type { LoadRecord } from '../../../server/cluster/state/reports/scaling-records.ts'
import { DEFAULT_ACCOUNT } from '../../../server/data/model/account.ts'
import { LOADS } from '../../../server/ports/metadata/keys.ts'
import * as scalingOperations from '../../../server/services/autoscaling/api/operations.ts'
import { TargetStore } from '../../../server/services/autoscaling/store.ts'
import { problemMetrics } from '../../../server/telemetry/problem-metrics.ts'
import { OperatorSetup } from './setup.ts'
import { recordOf } from './tables.ts'

const GIB = 2 ** 30
const REALM = { account: DEFAULT_ACCOUNT, region: 'us-east-1' }

/** A default pool in three zones. A node is empty as soon as it is drained. */
class ScaledStage extends OperatorSetup {
  healthy = 2

  async begin(t: ExecutionContext, scaling: object): Promise<this> {
    this.scaling = { scaleUpSeconds: 60, scaleDownSeconds: 120, ...scaling }
    this.api.cluster = async () => {
      const drained = (await this.metadata.list('drains/')).map(({ key }) => key.split('/')[1])
      const nodes = this.#names().map((name, i) => {
        const empty = drained.includes(name)
        return {
          name,
          pool: 'default',
          zone: `z${i % 3}`,
          live: true,
          draining: empty,
          empty,
          replicas: 2,
          healthy: this.healthy,
        }
      })
      const table = { name: 'orders', pool: 'default', partitions: 8, replicas: { wanted: 3, healthy: 3 } }
      return { nodes, tables: [table], partitions: [], problems: [] }
    }
    t.teardown(() => this.leave())
    await this.operate()
    return this
  }

  get pool(): StatefulSet['spec'] | undefined {
    return this.kubernetes.get<StatefulSet>('statefulsets', 'tavola/default-pool')?.spec
  }

  /** Lets every storage node and one server report this load. */
  async load(seconds: number, load: Partial<LoadRecord>): Promise<void> {
    const puts = [undefined, ...this.#names()].map(node => ({
      key: LOADS + node,
      value: JSON.stringify({ node, cores: 0, requests: 0, ...load }),
    }))
    await this.metadata.commit({ guards: [], puts })
    await this.pass(seconds * 1000)
  }

  status() {
    return readClusterStatus({ metadata: this.metadata, clock: this.clock, reporters: { report: async () => [] } })
  }

  #names(): string[] {
    return Array.from({ length: this.pool?.replicas ?? 0 }, (_, i) => nodeOf('default', i))
  }
}

test('a pool grows under lasting load, keeps its size across a restart, and shrinks only while healthy', async t => {
  const setup = await new ScaledStage().begin(t, { storage: { maxNodes: 6 } })
  await setup.load(30, { cores: 0.9 })
  t.regex(
    statusText(await setup.status(), false),
    /pool default +3 \(3 to 6\) +0.9 of 0.6 .* scale from 3 to 6 pods in 45 s if CPU stays high/,
  )
  await setup.load(60, { cores: 0.9 })
  t.is(setup.pool?.replicas, 6)
  await setup.load(15, { cores: 0.9 })
  const [, gauge] = problemMetrics({ isController: () => true, problems: async () => (await setup.status()).problems })
  t.deepEqual([...(await gauge!.read())].at(-1), { labels: { reason: 'ScalingAtLimit', level: 'note' }, value: 1 })
  await setup.leave()
  await setup.operate()
  setup.healthy = 1
  await setup.load(150, {})
  t.is(setup.pool?.replicas, 6)
  setup.healthy = 2
  await setup.load(150, {})
  t.is(setup.pool?.replicas, 3)
})

test('volumes grow first, and pods are added when they have reached their maximum', async t => {
  const setup = await new ScaledStage().begin(t, { storage: { maxNodes: 6, maxSize: '20Gi' } })
  const shape = () => [setup.pool?.replicas, setup.pool?.volumeClaimTemplates?.[0]?.spec?.resources?.requests?.storage]
  await setup.load(90, { disk: { size: 10 * GIB, free: 2 * GIB } })
  t.deepEqual(shape(), [3, '18Gi'])
  await setup.load(90, { disk: { size: 18 * GIB, free: 2 * GIB } })
  t.deepEqual(shape(), [6, '20Gi'])
})

test('an idle pool expands its volumes so that it can remove pods', async t => {
  const setup = await new ScaledStage().begin(t, { storage: { maxNodes: 6, maxSize: '100Gi' } })
  await setup.load(90, { cores: 0.9 })
  await setup.load(180, { disk: { size: 10 * GIB, free: 4 * GIB } })
  t.is(setup.pool?.replicas, 6)
  t.like((await setup.status()).scaling, [
    { volumeBytes: 29 * GIB, nextStep: 'wait: the volumes of 3 pods have no room for the data' },
  ])
  await setup.load(30, { disk: { size: 29 * GIB, free: 23 * GIB } })
  t.is(setup.pool?.replicas, 3)
})

test('a dry run reports its decision and changes nothing, while servers follow their requests', async t => {
  const setup = new ScaledStage()
  await setup.client.create(DEPLOYMENTS, {
    ...DEPLOYMENTS,
    metadata: { namespace: 'tavola', name: 'api' },
    spec: { replicas: 1 },
  })
  const servers = { deployment: 'api', maxPods: 5, targetRequests: 100 }
  await setup.begin(t, { servers, storage: { maxNodes: 6, targetRequests: 100, dryRun: true } })
  await setup.load(90, { requests: 400 })
  t.is(setup.pool?.replicas, 3)
  t.true(setup.events.includes('ScalingDryRun: The operator would scale from 3 to 6 pods because throughput is high.'))
  t.like(await setup.client.get(DEPLOYMENTS, 'tavola', 'api'), { spec: { replicas: 4 } })
})

test('invalid settings stop the operator', t => {
  t.throws(() => clusterScalingOf({ storage: { maxPods: 3 } }), { message: /storage.maxPods is unknown/ })
  t.throws(() => clusterScalingOf({ storage: { maxSize: 'big' } }), { message: /must be a quantity/ })
  t.throws(() => clusterScalingOf({ servers: { maxPods: 3 } }), { message: /needs servers.deployment/ })
})

test('spec.autoScaling becomes a target whose decisions are events and leave the spec alone', async t => {
  const setup = new OperatorSetup()
  const store = new TargetStore(setup.metadata, REALM)
  const withUnits = (write: number) => ({ billingMode: 'PROVISIONED' as const, throughput: { read: 5, write } })
  const database = {
    uuid: () => 'id',
    tables: { latest: async () => recordOf('orders', withUnits(5)) },
  } as unknown as Database
  setup.api.call = async (target, input) => {
    const [service, name = service!] = target.split('.')
    if (name !== 'DescribeTable' && name !== 'CreateTable') setup.calls.push(name)
    const call = { ...REALM, store, database, now: setup.clock.now() }
    const answer = Object.values(scalingOperations)
      .find(each => each.name === name)
      ?.handle({ ...input } as never, call) as Promise<object> | undefined
    return (await answer?.catch(error => Promise.reject(new ApiError(error.code, error.message)))) ?? {}
  }
  await setup.operate()
  t.teardown(() => setup.leave())
  const action = { name: 'sale', schedule: 'cron(0 8 * * ? *)', minCapacity: 50, endTime: '2100-01-01T00:00:00Z' }
  const writes: CapacityScaling = {
    dimension: 'Write',
    minCapacity: 5,
    maxCapacity: 100,
    targetTracking: { targetValue: 70 },
    scheduledActions: [action],
  }
  const provisionedThroughput = { readCapacityUnits: 5, writeCapacityUnits: 5 }
  await setup.make('orders', { provisionedThroughput, autoScaling: [writes] })
  await setup.become('orders', withUnits(5))
  await setup.pass()
  t.deepEqual(setup.calls.splice(0), ['RegisterScalableTarget', 'PutScalingPolicy', 'PutScheduledAction'])

  await store.change((await store.targets())[0]!, (target, log) => {
    log({ id: 'a', at: 1, status: 'Successful', description: '', message: 'Set to 50.', cause: 'sale' })
    return { ...target!, min: 50 }
  })
  await setup.become('orders', withUnits(50))
  await setup.pass()
  await setup.leave()
  await setup.operate()
  t.deepEqual(setup.calls, [])
  t.like(setup.table('orders')!.spec, { provisionedThroughput })
  t.is(setup.events.filter(event => /^CapacityScaled: .*Set to 50/.test(event)).length, 1)

  await setup.change('orders', {
    autoScaling: [{ ...writes, maxCapacity: 60, scheduledActions: [{ ...action, schedule: 'often' }] }],
  })
  t.like(await store.targets(), [{ min: 5, max: 60 }])
  t.regex(JSON.stringify(setup.table('orders')!.status!.conditions), /auto scaling of writes: Invalid schedule/)
  await setup.change('orders', { autoScaling: [] })
  t.deepEqual(await store.targets(), [])
  t.is(setup.calls.at(-1), 'UpdateTable')
})
