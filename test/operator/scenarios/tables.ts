/** Follows a Table with a dedicated pool from its creation to its deletion. */

import {
  CreateTableCommand,
  GetItemCommand,
  ListTablesCommand,
  PutItemCommand,
  TagResourceCommand,
} from '@aws-sdk/client-dynamodb'
import test, { type ExecutionContext } from 'ava'
import type { StreamTrigger } from '../../../operator/resources/stream-trigger.ts'
import type { Table } from '../../../operator/resources/table.ts'
import { eventually, waitFor } from '../../../scripts/harness/wait.ts'
import type { KubeObject } from '../../kubernetes/objects.ts'
import type { Cluster } from '../cluster.ts'
import { NAMESPACE } from '../installation.ts'
import { received, receiver } from '../receiver.ts'

const SHOP = 'shop'
const PATIENCE_MS = 300_000

const ORDERS = {
  apiVersion: 'tavola.dev/v1beta1',
  kind: 'Table',
  metadata: { name: 'orders', namespace: SHOP },
  spec: {
    tableName: 'Orders',
    attributeDefinitions: [{ attributeName: 'id', attributeType: 'S' }],
    keySchema: [{ attributeName: 'id', keyType: 'HASH' }],
    billingMode: 'PAY_PER_REQUEST',
    timeToLive: { attributeName: 'ttl', enabled: true },
    tags: [{ key: 'team', value: 'shop' }],
    storage: { size: '1Gi' },
    partitions: 2,
  },
}

const TRIGGER = { apiVersion: 'tavola.dev/v1beta1', kind: 'StreamTrigger' }
/** The servers accept any credentials. */
const SIGNED = {
  Authorization: 'AWS4-HMAC-SHA256 Credential=A/20000101/r/lambda/aws4_request, SignedHeaders=host, Signature=00',
  'X-Amz-Date': '20000101T000000Z',
}

/** Afterwards, the cluster has a default pool of three nodes. */
export function testTables(cluster: Cluster): void {
  let written = 0

  const apply = (object: object) => cluster.kubernetes.kubectl(['apply', '-f', '-'], JSON.stringify(object))
  const path = (plural: string, name: string, namespace = SHOP) =>
    `/apis/tavola.dev/v1beta1/namespaces/${namespace}/${plural}/${name}`
  const patch = (spec: object, name = 'orders') => cluster.kubernetes.client.patch(path('tables', name), { spec })
  const table = (name = 'orders', namespace = SHOP) =>
    cluster.kubernetes.client.get<Table>(path('tables', name, namespace))

  const condition = (seen: Table, type: string) => seen.status?.conditions?.find(condition => condition.type === type)
  const isReady = (seen: Table) => {
    const { generation } = seen.metadata
    const { status, observedGeneration } = condition(seen, 'Ready') ?? {}
    return status === 'True' && observedGeneration === generation
  }
  const ready = (name = 'orders', namespace = SHOP) => waitFor('ready', () => table(name, namespace), isReady)
  const healthy = (seen: Table) =>
    isReady(seen) &&
    seen.status!.replicas!.healthy === seen.status!.replicas!.wanted &&
    condition(seen, 'Progressing')?.status === 'False'
  const namesAt = async (collection: string) =>
    (await cluster.kubernetes.client.list<KubeObject>(collection)).map(({ metadata }) => metadata.name)
  const gone = (name: string) =>
    waitFor(`${name} gone`, async () => !(await namesAt(path('tables', ''))).includes(name))
  const pods = () => cluster.kubernetes.pods(SHOP, 'tavola.dev/workload=orders-storage')
  const volumes = () => namesAt(`/api/v1/namespaces/${SHOP}/persistentvolumeclaims`)

  /** Writes one more item, and reads all of them. */
  async function writeAndRead(t: ExecutionContext, TableName = 'Orders'): Promise<void> {
    written += 1
    await waitFor(
      'written',
      async () => {
        try {
          await cluster.db.send(new PutItemCommand({ TableName, Item: { id: { S: String(written) } } }))
          return undefined
        } catch (error) {
          return (error as Error).message
        }
      },
      error => error === undefined,
    )
    for (let id = 1; id <= written; id++) {
      const { Item } = await cluster.db.send(
        new GetItemCommand({ TableName, Key: { id: { S: String(id) } }, ConsistentRead: true }),
      )
      t.truthy(Item, `item ${id}`)
    }
  }

  test.serial('a Table becomes pods in three zones, and a table that the SDK writes to', async t => {
    t.timeout(PATIENCE_MS)
    await cluster.replaceOperator()
    await cluster.kubernetes.kubectl(['create', 'namespace', SHOP])
    await apply(ORDERS)
    const { status } = await ready()
    t.like(status, { tableStatus: 'ACTIVE', partitions: 2, zoneSummary: 'zone-1,zone-2,zone-3', tableName: 'Orders' })
    const zones = (await pods()).map(({ metadata }) => metadata.labels?.['topology.kubernetes.io/zone'])
    t.deepEqual(zones.sort(), ['zone-1', 'zone-2', 'zone-3'])
    await writeAndRead(t)
  })

  test.serial('what the API changes shows in the resource, and the other way round', async t => {
    t.timeout(PATIENCE_MS)
    const { status } = await table()
    await cluster.db.send(
      new TagResourceCommand({ ResourceArn: status!.tableArn, Tags: [{ Key: 'by', Value: 'api' }] }),
    )
    const seen = await waitFor('mirrored', table, ({ spec }) => spec.tags!.length === 2)
    t.true(JSON.stringify(seen.metadata).includes('tavola-api'), 'it says who')
    await patch({
      tags: [{ key: 'team', value: 'new' }],
      streamSpecification: { streamEnabled: true, streamViewType: 'NEW_IMAGE' },
    })
    const changed = await waitFor(
      'changed',
      table,
      table => isReady(table) && table.status!.latestStreamArn !== undefined,
    )
    t.deepEqual(changed.spec.tags, [{ key: 'team', value: 'new' }])
    // The resource wins, because it changed after the API call.
    await waitFor('agreed', table, seen => JSON.stringify(seen.status!.synced).includes('"new"'))
  })

  test.serial('a StreamTrigger delivers changes and can be updated, disabled and deleted', async t => {
    const name = 'orders-hook'
    const spec = { tableName: 'Orders', target: 'http://hook.shop:8080/', signing: { secretRef: { name: 'hook' } } }
    const trigger = (more: object = {}) =>
      apply({ ...TRIGGER, metadata: { name, namespace: SHOP }, spec: { ...spec, ...more } })
    const seen = () => cluster.kubernetes.client.get<StreamTrigger>(path('streamtriggers', name))
    const because = (reason: string) => (seen: StreamTrigger) => {
      const ready = seen.status?.conditions?.find(({ type }) => type === 'Ready')
      return ready?.reason === reason && ready.observedGeneration === seen.metadata.generation
    }
    await apply({ apiVersion: 'v1', kind: 'List', items: receiver(SHOP) })
    await cluster.kubernetes.ready(SHOP, 'app=hook', 1)
    const hook = await cluster.kubernetes.reach('hook.shop:8080')
    await trigger({ startingPosition: 'TRIM_HORIZON' })
    await waitFor('without its Secret', seen, because('NoSecret'))
    await cluster.kubernetes.kubectl(['create', 'secret', 'generic', 'hook', '-n', SHOP, '--from-literal=secret=abc'])
    await waitFor('enabled', seen, because('Enabled'))
    await writeAndRead(t)
    const told = async () => (await received(hook)).filter(({ id }) => id === String(written))
    const [change] = await waitFor('told', told, all => all.length > 0)
    t.regex(change!.signature, /^t=\d+,v1=[0-9a-f]{64}$/)
    await waitFor('well', seen, ({ status }) => status?.lastResult === 'OK' && status.lag === '0s')
    const { stdout } = await cluster.kubernetes.kubectl(['get', 'streamtriggers', '-n', SHOP])
    t.regex(stdout, /orders-hook +Orders +http:\/\/hook\.shop:8080\/ +Enabled +True +0s +OK /)
    const { status } = await seen()
    // Another operator goes on with the same mapping.
    await cluster.replaceOperator()
    await trigger({ startingPosition: 'TRIM_HORIZON', enabled: false })
    t.is((await waitFor('disabled', seen, because('Disabled'))).status!.uuid, status!.uuid)
    await writeAndRead(t)
    t.deepEqual(await told(), [])
    await trigger({ startingPosition: 'TRIM_HORIZON', batchSize: 1 })
    await waitFor('told', told, all => all.length > 0)
    const events = (
      await cluster.kubernetes.kubectl(['get', 'events', '-n', SHOP, '-o', 'jsonpath={.items[*].reason}'])
    ).stdout
    for (const reason of ['Created', 'Changed']) t.true(events.split(' ').includes(reason), reason)
    await cluster.kubernetes.kubectl(['delete', 'streamtrigger', name, '-n', SHOP])
    // As in AWS, a mapping is listed as Deleting for a moment.
    const mappings = async () =>
      (await fetch(`${cluster.installation.api}/2015-03-31/event-source-mappings/`, { headers: SIGNED })).json()
    await eventually(mappings, { EventSourceMappings: [] })
  })

  test.serial('a pod is killed, and nothing is lost', async t => {
    const [pod] = await pods()
    await cluster.kubernetes.crashPod(pod!)
    await writeAndRead(t)
    await waitFor('healthy', table, healthy)
  })

  test.serial('a deleted StatefulSet is recreated with its data', async t => {
    const old = new Set((await pods()).map(({ metadata }) => metadata.uid))
    await cluster.kubernetes.kubectl(['delete', 'sts', 'orders-storage', '-n', SHOP])
    // The old pods look ready until the garbage collector deletes them.
    await waitFor('the old pods are gone', pods, now => !now.some(({ metadata }) => old.has(metadata.uid)))
    await cluster.kubernetes.ready(SHOP, 'tavola.dev/workload=orders-storage', 3, PATIENCE_MS)
    await waitFor('healthy', table, healthy)
    await writeAndRead(t)
  })

  test.serial('volumes grow, and pods stay', async t => {
    const before = (await pods()).map(({ metadata }) => metadata.uid)
    await patch({ storage: { size: '2Gi' } })
    const args = ['get', 'pvc', '-n', SHOP, '-o', 'jsonpath={.items[*].status.capacity.storage}']
    const sizes = async () => (await cluster.kubernetes.kubectl(args)).stdout
    await waitFor('grown', sizes, text => text === '2Gi 2Gi 2Gi')
    await waitFor('healthy', table, healthy)
    t.deepEqual(
      (await pods()).map(({ metadata }) => metadata.uid),
      before,
    )
    await writeAndRead(t)
  })

  test.serial('a name belongs to the first that asked for it', async t => {
    await apply({ ...ORDERS, metadata: { name: 'thief', namespace: SHOP } })
    const seen = await waitFor(
      'refused',
      () => table('thief'),
      seen => condition(seen, 'Ready')?.reason === 'NameTaken',
    )
    t.regex(condition(seen, 'Ready')!.message, /belongs to the Table shop\/orders/)
    t.false(
      (await cluster.kubernetes.kubectl(['get', 'sts', '-n', SHOP, '-o', 'name'])).stdout.includes('thief'),
      'it has no pods',
    )
    await cluster.kubernetes.kubectl(['delete', 'table', 'thief', '-n', SHOP])
    await writeAndRead(t)
  })

  test.serial('a table of the API becomes a Table, in the default pool', async t => {
    await cluster.replaceOperator({ poolNodes: 3 })
    await cluster.kubernetes.ready(NAMESPACE, 'tavola.dev/workload=default-pool', 3, PATIENCE_MS)
    await cluster.db.send(
      new CreateTableCommand({
        TableName: 'ByApi',
        AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
        KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
        BillingMode: 'PAY_PER_REQUEST',
      }),
    )
    const find = async () =>
      (await cluster.kubernetes.client.list<Table>('/apis/tavola.dev/v1beta1/tables')).find(
        ({ spec }) => spec.tableName === 'ByApi',
      )
    const made = await waitFor('adopted', find, found => found !== undefined && isReady(found))
    t.is(made!.metadata.namespace, NAMESPACE)
    t.is(made!.metadata.annotations!['tavola.dev/origin'], 'api')
    t.is(made!.status!.storage!.pool, 'default')
  })

  test.serial('a table moves to the central pool and back while it serves', async t => {
    for (const central of [true, false]) {
      await patch({ storage: { central } })
      const { status } = await waitFor('moved', () => writeAndRead(t).then(() => table()), healthy)
      t.is(status!.storage!.statefulSet, central ? 'default-pool' : 'orders-storage')
      await waitFor('left with its own volumes only', volumes, names => names.length === (central ? 0 : 3))
      await writeAndRead(t)
    }
  })

  test.serial('Retain keeps the table for a later Table, and Delete removes it', async t => {
    await cluster.kubernetes.kubectl(['delete', 'table', 'orders', '-n', SHOP])
    await writeAndRead(t)
    t.is((await pods()).length, 3)
    await apply(ORDERS)
    await ready()
    await writeAndRead(t)
    await patch({ deletionPolicy: 'Delete', deletionProtectionEnabled: true })
    await ready()
    await cluster.kubernetes.kubectl(['delete', 'table', 'orders', '-n', SHOP, '--wait=false'])
    await waitFor('protected', table, seen => condition(seen, 'Ready')?.reason === 'DeletionProtected')
    await writeAndRead(t)
    await patch({ deletionProtectionEnabled: false })
    await gone('orders')
    const { TableNames = [] } = await cluster.db.send(new ListTablesCommand({}))
    t.false(TableNames.includes('Orders'))
    await waitFor('without pods', pods, pods => pods.length === 0)
    await waitFor('without volumes', volumes, names => names.length === 0)
  })
}
