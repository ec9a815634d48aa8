/** Tests keys, accounts, quotas, rehearsals and reverts with required authentication. */

import type { DynamoDB } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import type { CustomResource } from '../../../operator/kube/objects.ts'
import { conditionOf } from '../../../operator/specs/conditions.ts'
import { until, waitFor } from '../../../scripts/harness/wait.ts'
import { ALLOW_ALL as policy } from '../../../server/gateway/access/records.ts'
import { clientOf, RETRYING } from '../../helpers/clients.ts'
import type { Cluster } from '../cluster.ts'
import { NAMESPACE } from '../installation.ts'
import { PLAIN } from '../rules.ts'

const TEAMS = ['shop', 'bank']
const TABLE = { ...PLAIN, replicas: 1 }
const INDEX = { indexName: 'byId', keySchema: PLAIN.keySchema, projection: { projectionType: 'KEYS_ONLY' } }
const STREAM = { streamEnabled: true, streamViewType: 'NEW_IMAGE' }
const SPEC = { ...TABLE, streamSpecification: STREAM, globalSecondaryIndexes: [INDEX] }

export function testTeams(cluster: Cluster): void {
  async function get(namespace: string, kind: string, name = '') {
    const group = kind === 'secret' ? 'api/v1' : 'apis/tavola.dev/v1beta1'
    return JSON.parse(
      await cluster.kubernetes.client.read(`/${group}/namespaces/${namespace}/${kind.toLowerCase()}s/${name}`),
    )
  }

  /** Applies a resource and returns its status once the condition is true. */
  async function apply(namespace: string, kind: string, name: string, spec: object, condition = 'Ready') {
    const manifest = { apiVersion: 'tavola.dev/v1beta1', kind, metadata: { namespace, name }, spec }
    await cluster.kubernetes.kubectl(['apply', '-f', '-'], JSON.stringify(manifest))
    const holds = (seen: CustomResource) =>
      seen.status?.observedGeneration === seen.metadata.generation && conditionOf(seen, condition)?.status === 'True'
    await waitFor('the operator has reconciled', () => get(namespace, kind, name), holds)
    return (await get(namespace, kind, name)).status
  }

  /** Returns a client with the settings from the team's Secret, once the server knows its key. */
  async function signIn(team: string): Promise<DynamoDB> {
    const { data } = await get(team, 'secret', 'app')
    const credentials = {
      accessKeyId: atob(data.AWS_ACCESS_KEY_ID),
      secretAccessKey: atob(data.AWS_SECRET_ACCESS_KEY),
    }
    const db = clientOf(atob(data.AWS_ENDPOINT_URL_DYNAMODB), {
      region: atob(data.AWS_REGION),
      credentials,
      ...RETRYING,
    })
    await answers(db, 'OK')
    return db
  }

  function answers(db: DynamoDB, expected: string): Promise<string> {
    const list = () =>
      db.listTables({}).then(
        () => 'OK',
        (error: Error) => error.name,
      )
    return waitFor('the operator has reconciled', list, answer => answer === expected)
  }

  test.serial('two namespaces have separate tables of one name in the central pool', async t => {
    for (const team of TEAMS) await cluster.kubernetes.kubectl(['create', 'namespace', team])
    await cluster.replaceOperator({ poolNodes: 1, watchNamespaces: TEAMS })
    for (const team of TEAMS) {
      await apply(team, 'AccessKey', 'app', { policy })
      t.like(await apply(team, 'Table', 'orders', SPEC), { storage: { pool: 'default' } })
      await waitFor(
        'the operator has reconciled',
        () => get(team, 'table', 'orders'),
        ({ status }) => status.replicas?.healthy === 1,
      )
      const db = await signIn(team)
      await db.putItem({ TableName: 'orders', Item: { id: { S: team } } })
      t.deepEqual((await db.scan({ TableName: 'orders', ConsistentRead: true })).Items, [{ id: { S: team } }])
      await apply(team, 'StreamTrigger', 'hook', { tableName: 'orders', target: 'http://hook.shop/', enabled: false })
    }
  })

  test.serial('a rehearsal restores a backup, reports and leaves no table', async t => {
    await apply('shop', 'Backup', 'first', { table: 'orders' })
    const { last } = await apply('shop', 'RestoreRehearsal', 'check', { backup: 'first', tolerancePercent: 0 })
    t.like(last, { passed: true, expectedItems: 1, restoredItems: 1 })
    t.regex(last.message, /including all items/)
    await waitFor(
      'the operator has reconciled',
      () => get('shop', 'restorerehearsal', 'check'),
      ({ status }) => !status.current,
    )
    t.deepEqual((await (await signIn('shop')).listTables({})).TableNames, ['orders'])
  })

  test.serial('a namespace restores the table of another once that is shared with it', async t => {
    const restoreFrom = { backup: { namespace: 'shop', name: 'first' } }
    const spec = { restoreFrom, replicas: 1, deletionPolicy: 'Delete' }
    const annotate = (...annotations: string[]) =>
      cluster.kubernetes.kubectl(['annotate', 'table', 'orders', '-n', 'shop', ...annotations])
    await annotate('tavola.dev/shared-with=bank')
    t.regex(JSON.stringify(await apply('bank', 'Table', 'copy', spec, 'Stalled')), /shares no available backup first/)
    await annotate('tavola.dev/share-across-accounts=true')
    await apply('shop', 'Table', 'orders', { ...SPEC, continuousBackups: { pointInTimeRecoveryEnabled: true } })
    const pointInTime = { namespace: 'shop', tableName: 'orders' }
    await apply('bank', 'Table', 'latest', { ...spec, restoreFrom: { pointInTime } })
    await apply('bank', 'Table', 'copy', { ...spec, deletionProtectionEnabled: false })
    const bank = await signIn('bank')
    for (const TableName of ['copy', 'latest']) {
      t.deepEqual((await bank.scan({ TableName, ConsistentRead: true })).Items, [{ id: { S: 'shop' } }])
      await cluster.kubernetes.kubectl(['delete', 'table', TableName, '-n', 'bank'])
    }
  })

  test.serial('a TableRestore reverts a period once, although it is created again', async t => {
    const { kubectl } = cluster.kubernetes
    const [db, TableName] = [await signIn('shop'), 'orders']
    const put = (id: string, text: string) => db.putItem({ TableName, Item: { id: { S: id }, text: { S: text } } })
    const texts = async () => {
      const { Items = [] } = await db.scan({ TableName, ConsistentRead: true })
      return Items.flatMap(({ id, text }) => (text ? `${id!.S} ${text.S}` : [])).sort()
    }
    /** Returns a time between the writes before and after it. */
    async function mark(): Promise<string> {
      const time = Date.now() + 50
      await until(async () => Date.now() > time + 50)
      return new Date(time).toISOString()
    }
    for (const id of ['a', 'b']) await put(id, 'good')
    const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true }
    await db.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification })
    await until(async () => {
      const { ContinuousBackupsDescription: backups } = await db.describeContinuousBackups({ TableName })
      return backups!.PointInTimeRecoveryDescription!.EarliestRestorableDateTime !== undefined
    })
    const from = await mark()
    for (const id of ['a', 'b', 'c']) await put(id, 'bad')
    const to = await mark()
    await put('b', 'later')

    const startBefore = new Date(Date.now() + 3_600_000).toISOString()
    const filter = { filterExpression: '#t = :t', expressionAttributeNames: { '#t': 'text' } }
    const revert = { from, to, ...filter, expressionAttributeValues: '{":t":{"S":"bad"}}' }
    const restore = (name: string, spec: object, condition: string) =>
      apply('shop', 'TableRestore', name, { table: 'orders', startBefore, ...spec }, condition)
    const { conditions, ...status } = await restore('undo', { revert }, 'Stalled')
    t.like(status, {
      phase: 'Incomplete',
      changes: { inserted: 1, modified: 2, removed: 0 },
      items: { processed: 3, reverted: 2, skipped: 1 },
    })
    t.deepEqual(await texts(), ['a good', 'b later'])
    t.regex((await kubectl(['get', 'tablerestores', '-n', 'shop'])).stdout, /undo +Incomplete +orders +3 +1 /)

    t.like(await restore('redo', { revert: status.undo }, 'Ready'), { phase: 'Completed', items: { reverted: 2 } })
    await kubectl(['delete', 'tablerestore', 'undo', '-n', 'shop'])
    t.like(await restore('undo', { revert }, 'Stalled'), status)
    t.like(await restore('late', { revert, startBefore: await mark() }, 'Stalled'), { phase: 'Expired' })
    t.deepEqual(await texts(), ['a bad', 'b later', 'c bad'])
  })

  test.serial('a quota stalls the Tables of one namespace until it is raised', async t => {
    await apply(NAMESPACE, 'TableQuota', 'bank', { namespaces: ['bank'], tables: 1 })
    t.regex(JSON.stringify(await apply('bank', 'Table', 'second', TABLE, 'Stalled')), /LimitExceeded/)
    await apply('shop', 'Table', 'second', TABLE)
    await apply(NAMESPACE, 'TableQuota', 'bank', { namespaces: ['bank'], tables: 2 })
    await apply('bank', 'Table', 'second', TABLE)
  })

  test.serial('a quota of bytes refuses the puts of one namespace until it deletes items', async t => {
    const [bank, shop] = [await signIn('bank'), await signIn('shop')]
    const [TableName, Key] = ['orders', { id: { S: 'large' } }]
    const put = (db: DynamoDB) => db.putItem({ TableName, Item: { id: { S: 'small' } } }).then(() => 'OK', String)
    for (const db of [bank, shop]) await db.putItem({ TableName, Item: { ...Key, text: { S: 'x'.repeat(2000) } } })
    await apply(NAMESPACE, 'TableQuota', 'bank', { namespaces: ['bank'], size: '1Ki' })
    t.regex(
      await waitFor(
        'the operator has reconciled',
        () => put(bank),
        answer => answer !== 'OK',
      ),
      /^LimitExceededException.*quota is 1024/,
    )
    t.is(await put(shop), 'OK')
    await bank.deleteItem({ TableName, Key })
    await waitFor(
      'the operator has reconciled',
      () => put(bank),
      answer => answer === 'OK',
    )
  })

  test.serial('the server follows the rotation, restriction and deletion of a key', async t => {
    const old = await signIn('shop')
    t.truthy((await apply('shop', 'AccessKey', 'app', { policy, rotation: { revision: '2' } })).overlapEndTime)
    const current = await signIn('shop')
    await t.notThrowsAsync(old.listTables({}))
    const rotation = { revision: '2', overlapSeconds: 0 }
    await apply('shop', 'AccessKey', 'app', { policy, rotation, sourceNetworks: ['192.0.2.0/24'] })
    await answers(old, 'UnrecognizedClientException')
    await answers(current, 'AccessDeniedException')
    await cluster.kubernetes.kubectl(['delete', 'accesskey', 'app', '-n', 'shop'])
    await answers(current, 'UnrecognizedClientException')
    await waitFor(
      'the operator has reconciled',
      () => get('shop', 'secret').then(({ items }) => items.length),
      count => count === 0,
    )
  })

  test.serial('a role gets a Secret without a key', async t => {
    const { arn } = await apply('bank', 'AccessRole', 'reader', { policy, serviceAccounts: ['default'] })
    const { data } = await get('bank', 'secret', 'reader')
    t.like(data, { AWS_ROLE_ARN: btoa(arn), AWS_ACCESS_KEY_ID: undefined })
  })
}
