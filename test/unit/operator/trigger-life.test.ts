/** Tests the API client and the StreamTrigger reconciler against a real server and a fake Kubernetes. */

import { createHmac } from 'node:crypto'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { DynamoDBClient } from '@aws-sdk/client-dynamodb'
import { CreateTableCommand, DescribeTableCommand, PutItemCommand, UpdateTableCommand } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { httpApi } from '../../../operator/dataplane/http-api.ts'
import { Mappings } from '../../../operator/dataplane/mappings.ts'
import { Records } from '../../../operator/dataplane/records.ts'
import { KubeError } from '../../../operator/kube/errors.ts'
import { type Kind, keyOf } from '../../../operator/kube/kinds.ts'
import type { KubeObject, Secret } from '../../../operator/kube/objects.ts'
import type { Context } from '../../../operator/reconcilers/context.ts'
import { reconcileTrigger } from '../../../operator/reconcilers/trigger/reconcile.ts'
import type { StreamTrigger, StreamTriggerSpec } from '../../../operator/resources/stream-trigger.ts'
import { timeOf } from '../../../operator/specs/conditions.ts'
import { eventually, until } from '../../../scripts/harness/wait.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { USERS } from '../../../server/ports/metadata/keys.ts'
import { issue } from '../../helpers/certificates.ts'
import { clientOf } from '../../helpers/clients.ts'
import { makeCluster } from '../../helpers/in-process-cluster.ts'
import { Receiver } from '../../helpers/receiver.ts'
import { triggerOf } from './stream-triggers.ts'

const TABLE = 'Orders'

/** StreamTriggers, and what was written of them. */
class Shelf {
  readonly triggers = new Map<string, StreamTrigger>()
  secrets: Secret[] | 'forbidden' = []
  readonly events: string[] = []

  get = (key: string) => this.triggers.get(key)
  list = () => [...this.triggers.values()]
  put = (object: StreamTrigger) => void this.triggers.set(keyOf(object), object)

  readonly client = {
    get: async (_: Kind<Secret>, __: string, name: string) => {
      if (this.secrets === 'forbidden') throw new KubeError(403, 'Forbidden', 'no')
      return this.secrets.find(({ metadata }) => metadata.name === name)
    },
    merge: async (_: unknown, { metadata }: KubeObject) => {
      const before = this.get(keyOf({ metadata }))!
      const after = { ...before, metadata: { ...before.metadata, ...metadata } }
      if (before.metadata.deletionTimestamp && after.metadata.finalizers?.length === 0)
        this.triggers.delete(keyOf(before))
      else this.put(after)
      return after
    },
    applyStatus: async (_: unknown, { metadata, status }: StreamTrigger) => {
      const after = { ...this.get(keyOf({ metadata }))!, status }
      this.put(after)
      return after
    },
  }

  /** As `kubectl apply`. */
  apply(name: string, spec: Partial<StreamTriggerSpec>, namespace = 'shop'): void {
    const before = this.get(`${namespace}/${name}`)
    const generation = (before?.metadata.generation ?? 0) + 1
    const times = { creationTimestamp: `2026-01-01T00:00:${String(this.triggers.size).padStart(2, '0')}Z` }
    const made = triggerOf(name, { ...before?.spec, ...spec }, { ...times, ...before?.metadata, namespace, generation })
    this.put(before?.status ? { ...made, status: before.status } : made)
  }

  delete(key: string): void {
    const { metadata, ...rest } = this.get(key)!
    this.put({ ...rest, metadata: { ...metadata, deletionTimestamp: 'now' } })
  }
}

test('the client verifies HTTPS, shows its certificate and replaces a lost key', async t => {
  const folder = await mkdtemp(join(tmpdir(), 'tavola-operator-'))
  t.teardown(() => rm(folder, { recursive: true }))
  const { ca, certificate: cert, key } = await issue(folder, 'api')
  const { metadata, server, close } = makeCluster()
  t.teardown(close)
  const { endpoint } = await server({ auth: 'required', httpsCert: cert, httpsKey: key, httpsClientCa: ca })
  const options = { endpoint, metadata, region: 'us-east-1' }
  await t.throwsAsync(httpApi({ ...options, tls: { cert, key } }).cluster(), { message: /certificate/ })
  const api = httpApi({ ...options, tls: { ca, cert, key } })
  t.deepEqual(await api.call('ListTables', {}, '222222222222'), { TableNames: [] })
  await metadata.commit({ guards: [], deletes: (await metadata.list(USERS)).map(({ key }) => key) })
  await t.throwsAsync(api.cluster(), { code: 'NoAnswer', message: /operator's key/ })
  t.deepEqual((await api.cluster()).tables, [])
})

test('a trigger is created, changed, disabled, moved to a new stream and deleted', async t => {
  const world = makeCluster()
  t.teardown(() => world.close())
  const receiver = await Receiver.start()
  t.teardown(() => receiver.close())
  await world.storage('one')
  const { endpoint } = await world.server({ replicas: 1, triggerHosts: ['127.0.0.1'] })
  const db = clientOf(endpoint)
  t.teardown(() => db.destroy())
  await makeTable(db)

  const realm = { account: '123456789012', region: 'us-east-1' }
  const records = new Records(world.metadata, realm)
  const mappings = new Mappings(world.metadata, realm, systemClock)
  t.teardown(() => records.stop())
  t.teardown(() => mappings.stop())
  await records.start(() => {})
  for (const namespace of ['shop', 'other']) await records.assignAccount(namespace, realm.account)
  await mappings.start(() => {})
  const shelf = new Shelf()
  const context = {
    ...{
      client: shelf.client,
      caches: { triggers: shelf },
      api: httpApi({ endpoint, region: realm.region, metadata: world.metadata }),
    },
    ...{ records, mappings, tenancy: {}, clock: systemClock, logger: silent },
    record: (_: KubeObject, type: string, reason: string) => shelf.events.push(`${type} ${reason}`),
  } as unknown as Context
  /** Reconciles repeatedly until the condition holds. */
  const reconciled = async (name: string, isSo: (seen: StreamTrigger | undefined) => boolean) => {
    const key = name.includes('/') ? name : `shop/${name}`
    await until(() => reconcileTrigger(key, context).then(() => isSo(shelf.get(key))))
    return shelf.get(key)!
  }
  const condition = (seen: StreamTrigger | undefined, type: string) =>
    seen?.status?.conditions?.find(condition => condition.type === type)
  const because = (reason: string) => (seen: StreamTrigger | undefined) => condition(seen, 'Ready')?.reason === reason
  let n = 0
  const write = () => db.send(new PutItemCommand({ TableName: TABLE, Item: { pk: { S: 'a' }, n: { N: String(++n) } } }))
  const heard = (path: string) =>
    receiver.received.filter(request => request.path === path).flatMap(({ body }) => numbers(body))

  // An unclaimed table and a table of another namespace are both refused.
  const hook = `${receiver.url}/one`
  shelf.apply('one', { target: hook, startingPosition: 'TRIM_HORIZON' })
  await reconciled('one', because('NoTable'))
  await records.setClaim(TABLE, { namespace: 'other', name: 'orders', uid: 'u' })
  await reconciled('one', because('NoTable'))
  await records.setClaim(TABLE, { namespace: 'shop', name: 'orders', uid: 'u' })
  await write()
  const made = await reconciled('one', because('Enabled'))
  await reconciled('one', seen => seen?.status?.lastResult === 'OK')
  t.deepEqual(heard('/one'), [1])
  t.regex(made.status!.streamArn!, /:table\/Orders\/stream\//)
  t.is(condition(made, 'Ready')!.observedGeneration, 1)
  t.is(condition(made, 'Degraded')!.status, 'False')

  // If the status was not written, the mapping is found by table and target.
  const { uuid } = made.status!
  shelf.put({ ...shelf.get('shop/one')!, status: {} })
  t.is((await reconciled('one', because('Enabled'))).status!.uuid, uuid)

  // A duplicate target and a forbidden host are refused.
  shelf.apply('two', { target: hook })
  t.is(condition(await reconciled('two', because('TargetTaken')), 'Degraded')!.status, 'True')
  shelf.apply('two', { target: 'http://example.com/' })
  t.regex(
    condition(await reconciled('two', because('Refused')), 'Ready')!.message,
    /example.com is not an allowed host/,
  )

  // Signed with a Secret, which must be there, and may be changed.
  shelf.apply('one', { signing: { secretRef: { name: 'key' } } })
  shelf.secrets = 'forbidden'
  await reconciled('one', because('SecretForbidden'))
  shelf.secrets = []
  await reconciled('one', because('NoSecret'))
  for (const secret of ['first', 'second']) {
    shelf.secrets = [{ metadata: { name: 'key' }, data: { secret: Buffer.from(secret).toString('base64') } }]
    await reconciled(
      'one',
      seen => because('Enabled')(seen) && mappings.find(uuid!, realm.account)?.settings.signing?.secret === secret,
    )
    await write()
    await reconciled('one', () => heard('/one').includes(n))
    const { headers, body } = receiver.received.at(-1)!
    const [, time, signature] = /^t=(\d+),v1=([0-9a-f]{64})$/.exec(headers['tavola-signature'] as string)!
    t.is(signature, createHmac('sha256', secret).update(`${time}.${body}`).digest('hex'))
  }
  t.false(JSON.stringify(shelf.get('shop/one')).includes('second'))

  // What the API changes is changed back.
  await t.throwsAsync(context.api.mapping('PUT', uuid, { Signing: { KeyId: 'a' } }), { message: /Secret/ })
  const shown = await context.api.mapping('PUT', uuid, { BatchSize: 7 })
  t.deepEqual([shown.BatchSize, shown.Signing], [7, { KeyId: 'tavola' }])
  await reconciled('one', () => shelf.events.includes('Warning Overruled'))
  await reconciled(
    'one',
    seen => because('Enabled')(seen) && mappings.find(uuid!, realm.account)?.settings.batchSize === 100,
  )

  // A failing function is reported with its lag.
  receiver.answer = () => ({ status: 500 })
  await write()
  const failing = await reconciled(
    'one',
    seen => condition(seen, 'Degraded')?.reason === 'Failing' && seen?.status?.lag !== '0s',
  )
  t.regex(failing.status!.lastResult!, /^PROBLEM: .*status 500/)
  t.is(condition(failing, 'Ready')!.status, 'True')
  receiver.answer = () => ({})
  await reconciled('one', seen => seen?.status?.lag === '0s' && seen.status.lastResult === 'OK')

  // Disabled, it keeps its place.
  shelf.apply('one', { enabled: false, signing: undefined as never })
  t.is((await reconciled('one', because('Disabled'))).status!.lag, undefined)
  await write()
  // The old stream is delivered to its end, then the new one from its start.
  await setStream(db, false)
  await setStream(db, true)
  await write()
  await reconciled('one', because('OldStream'))
  shelf.apply('one', { enabled: true, startingPosition: 'LATEST' })
  const moved = await reconciled('one', seen => because('Enabled')(seen) && heard('/one').includes(n))
  t.not(moved.status!.uuid, uuid)
  t.not(moved.status!.streamArn, made.status!.streamArn)
  const once = heard('/one').filter((value, i, all) => all.indexOf(value) === i)
  t.deepEqual(
    once,
    Array.from({ length: n }, (_, i) => i + 1),
  )

  // A mapping deleted through the API is recreated without a gap.
  await context.api.mapping('DELETE', moved.status!.uuid)
  await write()
  const again = await reconciled('one', seen => because('Enabled')(seen) && seen?.status?.uuid !== moved.status!.uuid)
  await reconciled('one', () => heard('/one').includes(n))
  // The status counts the records that a filter drops.
  t.is(again.status!.filteredRecords, undefined)
  shelf.apply('one', { filters: ['{"dynamodb.Keys.pk.S":["other"]}'] })
  await reconciled('one', seen => because('Enabled')(seen) && seen?.status?.filteredRecords !== undefined)
  await write()
  await reconciled('one', seen => seen?.status?.filteredRecords === 1)
  // LATEST counts from the creation of the resource, although the trigger has to wait for its Secret.
  const creationTimestamp = timeOf(Date.now() + 1000)
  await until(() => Date.now() > Date.parse(creationTimestamp))
  shelf.put(
    triggerOf(
      'late',
      { target: `${receiver.url}/late`, signing: { secretRef: { name: 'late' } } },
      { creationTimestamp },
    ),
  )
  const first = n + 1
  await write()
  await reconciled('late', because('NoSecret'))
  await write()
  shelf.secrets = [{ metadata: { name: 'late' }, data: { secret: btoa('late') } }]
  await reconciled('late', because('Enabled'))
  await write()
  await until(() => heard('/late').includes(n))
  t.deepEqual(heard('/late'), [first, first + 1, first + 2])
  const latest = {
    EventSourceArn: again.status!.streamArn,
    FunctionName: hook,
    StartingPosition: 'LATEST',
    NotBefore: 1,
  }
  await t.throwsAsync(context.api.mapping('POST', undefined, latest), { message: /needs the starting position/ })

  // A trigger that does not own the table cannot delete the mapping.
  shelf.apply('thief', { target: hook }, 'other')
  await reconciled('other/thief', because('NoTable'))
  shelf.delete('other/thief')
  await reconciled('other/thief', seen => seen === undefined)
  t.truthy(mappings.find(again.status!.uuid!, realm.account))
  shelf.delete('shop/one')
  await reconciled('one', seen => seen === undefined)
  t.is(mappings.find(again.status!.uuid!, realm.account), undefined)
  for (const event of ['Normal Created', 'Warning Refused', 'Warning Overruled', 'Warning Failing', 'Normal Changed'])
    t.true(shelf.events.includes(event), event)
  t.true(shelf.events.includes('Warning DeletedThroughApi'))
})

const STREAM = { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' as const }

async function makeTable(db: DynamoDBClient): Promise<void> {
  await db.send(
    new CreateTableCommand({
      TableName: TABLE,
      BillingMode: 'PAY_PER_REQUEST',
      AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
      KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
      StreamSpecification: STREAM,
    }),
  )
  await active(db)
}

async function setStream(db: DynamoDBClient, StreamEnabled: boolean): Promise<void> {
  const StreamSpecification = StreamEnabled ? STREAM : { StreamEnabled }
  await db.send(new UpdateTableCommand({ TableName: TABLE, StreamSpecification }))
  await active(db)
}

async function active(db: DynamoDBClient): Promise<void> {
  await eventually(
    async () => (await db.send(new DescribeTableCommand({ TableName: TABLE }))).Table!.TableStatus,
    'ACTIVE',
  )
}

function numbers(body: string): number[] {
  const { Records } = JSON.parse(body) as { Records: { dynamodb: { NewImage: { n: { N: string } } } }[] }
  return Records.map(({ dynamodb }) => Number(dynamodb.NewImage.n.N))
}
