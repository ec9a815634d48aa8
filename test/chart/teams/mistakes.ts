/** Replays the mistakes of a platform team's first day. Each must show its cause to the user. */
import { DynamoDB } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { waitFor } from '../../../scripts/harness/wait.ts'
import { type Installation, KEYS, NAMESPACE, RELEASE, SERVICE } from '../installation.ts'
import { runPlugin } from '../plugin.ts'
import { runAsServer } from '../script-pod.ts'

const STALLED = { type: 'Stalled' }

export function testMistakes(tavola: () => Installation): void {
  const kubectl = async (line: string) => (await tavola().kubernetes.kubectl(line.split(' '))).stdout
  const table = (name: string, spec: object = {}) => tavola().apply('Table', `trusted/${name}`, { ...KEYS, ...spec })
  const plugin = (...args: string[]) => runPlugin(tavola(), ...args, '-n', 'trusted')

  test.serial("ACK's spellings are accepted, and replicas without other regions are reported", async t => {
    await table('orders', { contributorInsights: 'ENABLED', tableReplicas: [{ regionName: 'eu-west-1' }] })
    await tavola().condition('Table', 'trusted/orders')
    t.regex((await tavola().condition('Table', 'trusted/orders', { type: 'Unsupported' })).message, /tableReplicas/)
    const { stdout } = await plugin('why', 'orders')
    for (const line of ['Ready=True', 'Stalled=False', 'Reconciling=False']) t.true(stdout.includes(line), line)
  })

  test.serial('invalid specs are refused when they are applied', async t => {
    const attributeDefinitions = [{ attributeName: 'id', attributeType: 'N' }]
    await t.throwsAsync(table('orders', { attributeDefinitions }), { code: 422, message: /type/ })
    const keySchema = [{ attributeName: 'missing', keyType: 'HASH' }]
    const globalSecondaryIndexes = [{ indexName: 'index', keySchema, projection: { projectionType: 'ALL' } }]
    await t.throwsAsync(table('indexed', { globalSecondaryIndexes }), { code: 422, message: /attributeDefinitions/ })
    await t.throwsAsync(table('five', { replicas: 5, storage: { nodes: 3 } }), { code: 422, message: /replicas/ })
  })

  test.serial('more replicas than the shared pool has nodes make a Table degraded and not ready', async t => {
    await table('five', { replicas: 5, deletionPolicy: 'Delete' })
    await tavola().condition('Table', 'trusted/five', { type: 'Degraded', reason: 'TooFewNodes' })
    t.regex((await plugin('why', 'five')).stdout, /Ready=False/)
    await kubectl('delete table five -n trusted --timeout=120s')
  })

  test.serial('a Table whose name is taken shows nothing about the other table', async t => {
    await table('second', { tableName: 'orders' })
    await tavola().condition('Table', 'trusted/second', { ...STALLED, reason: 'NameTaken' })
    t.notRegex(JSON.stringify(await tavola().status('Table', 'trusted/second')), /default-\d|arn:|ACTIVE/)
    await kubectl('delete table second -n trusted --timeout=120s')
  })

  test.serial('without a store, backups fail with the cause, and deletions finish', async t => {
    await t.throwsAsync(plugin('backup', 'orders'), { code: 1, message: /store/ })
    await tavola().apply('Backup', 'trusted/by-name', { tableName: 'orders', backupName: 'by-name' })
    await tavola().condition('Backup', 'trusted/by-name', { ...STALLED, reason: 'NoBackupStore' })
    await table('recoverable', { continuousBackups: { pointInTimeRecoveryEnabled: true }, deletionPolicy: 'Delete' })
    t.regex((await tavola().condition('Table', 'trusted/recoverable', STALLED)).message, /store/)
    await kubectl('delete table recoverable -n trusted --timeout=120s')
  })

  test.serial("Terraform's combined update is refused with its cause, and works in two steps", async t => {
    const db = new DynamoDB(await tavola().clientConfig())
    const TableName = 'combined'
    const describe = async () => (await db.describeTable({ TableName })).Table!
    const update = async (changes: object) => {
      await waitFor('the table is active', async () => (await describe()).TableStatus === 'ACTIVE')
      await db.updateTable({ TableName, ...changes })
    }
    await db.createTable({
      TableName,
      BillingMode: 'PAY_PER_REQUEST',
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    })
    const limit = { OnDemandThroughput: { MaxReadRequestUnits: 100 } }
    const protection = { DeletionProtectionEnabled: true }
    await t.throwsAsync(update({ ...limit, ...protection }), { message: /must be the only operation/ })
    for (const changes of [limit, protection]) await update(changes)
    t.like(await describe(), { ...limit, ...protection })
    await update({ DeletionProtectionEnabled: false })
    await db.deleteTable({ TableName })
  })

  test.serial('a retained table can be listed with kubectl', async t => {
    await table('kept', { replicas: 1, storage: { nodes: 1, size: '1Gi' } })
    await tavola().condition('Table', 'trusted/kept')
    await kubectl('delete table kept -n trusted --timeout=120s')
    t.regex(await waitFor('it is listed', () => kubectl('get statefulsets -A -l tavola.dev/retained -o name')), /kept/)
  })

  test.serial('an upgrade that would cut off storage pods is refused', async t => {
    await t.throwsAsync(tavola().helm(['crds.install=false'], ['--dry-run=server']), { message: /would be cut off/ })
  })

  test.serial('a missing storage class and an exceeded quota appear in the conditions', async t => {
    await table('no-class', { replicas: 1, storage: { nodes: 1, size: '1Gi', storageClassName: 'missing' } })
    await kubectl('create quota storage -n trusted --hard=requests.storage=5Gi')
    await waitFor('the quota applies', () => kubectl('get quota storage -n trusted -o jsonpath={.status.used}'))
    await table('too-large', { replicas: 1, storage: { nodes: 1, size: '10Gi' } })
    t.regex(
      (await tavola().condition('Table', 'trusted/no-class', { type: 'Degraded' })).message,
      /"missing" not found/,
    )
    t.regex((await tavola().condition('Table', 'trusted/too-large', { type: 'Degraded' })).message, /exceeded quota/)
  })

  test.serial('fields are explained, roles are extended, and logs are JSON', async t => {
    t.notRegex(await kubectl('explain tables.spec'), /<no description>/)
    t.regex(await kubectl('get clusterrole edit -o json'), /tavola\.dev/)
    const { pods, logs } = tavola().kubernetes
    const [server] = await pods(NAMESPACE, 'app.kubernetes.io/component=server')
    for (const line of (await logs(server!)).split('\n').filter(Boolean)) t.notThrows(() => JSON.parse(line), line)
  })

  test.serial('an unreachable store appears in conditions, metrics and status until it is up', async t => {
    await kubectl(
      `create secret generic s3 -n ${NAMESPACE} --from-literal=AWS_ACCESS_KEY_ID=test --from-literal=AWS_SECRET_ACCESS_KEY=secret`,
    )
    await kubectl(`create service clusterip s3 -n ${NAMESPACE} --tcp=7070`)
    const backups = [
      'store=s3://backups/tavola',
      's3Endpoint=http://s3:7070',
      's3Region=us-east-1',
      'existingSecret=s3',
    ]
    await tavola().helm(
      [...backups.map(value => `backups.${value}`), await tavola().keyFingerprint()],
      ['--reset-then-reuse-values'],
    )
    await tavola().rolledOut()
    await tavola().apply('Backup', 'trusted/waiting', { table: 'orders' })
    await tavola().condition('Backup', 'trusted/waiting', { status: 'False', reason: 'BackupStoreUnavailable' })
    const authorization = `Bearer ${(await tavola().secret(`${SERVICE}-metrics`)).token}`
    const metrics = async () =>
      (await tavola().get(`${(await tavola().https()).endpoint}/metrics`, { authorization })).body
    await waitFor('the alert would fire', async () => (await metrics()).includes('tavola_backup_store_up 0'))
    t.regex(await runAsServer(tavola(), 'problems', 'status', '--json').catch(String), /BackupStoreUnavailable/)
    const serve = 'mkdir -p /data/backups && exec /s3 --access test --secret secret --quiet posix --nometa /data'
    await tavola().kubernetes.kubectl([
      'run',
      's3',
      '-n',
      NAMESPACE,
      '--image=s3',
      '-l',
      'app=s3',
      '--command',
      '--',
      'sh',
      '-c',
      serve,
    ])
    await tavola().condition('Backup', 'trusted/waiting')
    t.regex((await plugin('backup', 'orders')).stdout, /available/)
  })

  test.serial('tracing variables reach servers and storage nodes, also after an upgrade', async t => {
    const pods = await tavola().kubernetes.pods(NAMESPACE, 'app.kubernetes.io/component in (server, storage)')
    for (const { spec } of pods)
      t.is(spec.containers[0]!.env!.find(({ name }) => name === 'OTEL_SERVICE_NAME')?.value, 'shop')
  })
}

export function testUninstall(tavola: () => Installation): void {
  test.serial('after an uninstall, Tables are not ready', async t => {
    await tavola().kubernetes.helm(['uninstall', RELEASE, '--namespace', NAMESPACE])
    t.like(await tavola().condition('Table', 'trusted/orders', { status: 'False' }), { reason: 'Uninstalled' })
  })
}
