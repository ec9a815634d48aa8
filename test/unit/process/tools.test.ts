/** The commands `top`, `sql` and `support`, and the way in which the kubectl plugin calls them. */
import { execFile } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { PassThrough, Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { waitUntilTableExists } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import type { ClusterStatus } from '../../../server/cluster/controller/cluster-status.ts'
import { operatorCredentials } from '../../../server/gateway/access/accounts.ts'
import { runTool, type ToolName, type ToolOptions } from '../../../server/tools/admin/run.ts'
import { etcdSource } from '../../../server/tools/admin/source.ts'
import { clientOf, RETRYING } from '../../helpers/clients.ts'
import { makeCluster } from '../../helpers/in-process-cluster.ts'
import { tempFolder } from '../../helpers/temp.ts'

const region = 'us-east-1'
const world = makeCluster()
await world.storage('a')
const { endpoint } = await world.server({ fairQueue: true })
const db = clientOf(endpoint, { region, ...RETRYING })

test.before(async () => {
  await db.createTable({
    TableName: 'orders',
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    Tags: [{ Key: 'owner', Value: 'private-tag' }],
  })
  await waitUntilTableExists({ client: db, minDelay: 1, maxWaitTime: 60 }, { TableName: 'orders' })
  await db.updateContributorInsights({ TableName: 'orders', ContributorInsightsAction: 'ENABLE' })
  for (const n of [1, 2, 3, 4, 5, 5])
    await db.putItem({
      TableName: 'orders',
      Item: { id: { S: `private-${n}` }, note: { S: 'private'.repeat(50_000) } },
    })
})

test.after.always(() => world.close())

async function run(tool: ToolName, input = '', options: Partial<ToolOptions> = {}) {
  const terminal = { input: Readable.from([input]), output: new PassThrough() }
  const printed = text(terminal.output)
  const readStatus = async () => (await (await fetch(`${endpoint}/admin/cluster`)).json()) as ClusterStatus
  const all = { tool, api: endpoint, region, version: '1.2.3', ...options }
  terminal.output.end(await runTool(all, etcdSource(all, world.metadata, readStatus), terminal))
  return printed
}

test('sql reads all pages, and a script stops at its first error', async t => {
  const lines = (await run('sql', '-- a comment\r\n\r\nSELECT id FROM orders;\r\n')).trim().split('\n')
  t.deepEqual(
    lines.sort(),
    [1, 2, 3, 4, 5].map(n => `{"id":{"S":"private-${n}"}}`),
  )
  const script = "SELECT * FROM absent\nINSERT INTO orders VALUE {'id': 'late'}\n"
  await t.throwsAsync(run('sql', script), { message: /^ResourceNotFoundException/ })
  t.is(await run('sql', "SELECT * FROM orders WHERE id = 'late'"), '')
  await t.throwsAsync(run('sql', '', { namespace: 'unknown' }), { message: /has no account/ })
})

test('top lists the tables, and the hottest key first', async t => {
  t.regex(await run('top'), /^Largest tables\n.*\n +\d{12} +orders +1 .*\n\nHottest keys.*\n.*\n.*private-5/m)
})

test('top shows the share and the wait of the account that sends requests', async t => {
  let shown = ''
  const isShown = () => shown.includes('Load by account')
  const read = () =>
    db.getItem({ TableName: 'orders', Key: { id: { S: 'private-5' } }, ProjectionExpression: 'id' }).then(isShown)
  await Promise.all([until(read), until(async () => (shown = await run('top')) && isShown())])
  t.regex(shown, /Load by account\n.*mean wait.*\n +123456789012 +100% +\d+ +[\d.]+ +orders\n$/)
})

test('a support report has the state and the metrics, but no items, tags or keys', async t => {
  const report = await run('support')
  t.like(JSON.parse(report), { tables: [{ name: 'orders' }], status: { nodes: [{ name: 'a' }] } })
  t.regex(report, /"tavola_\w+\{.*PutItem/)
  t.false(report.includes('private'))
  t.false(report.includes((await operatorCredentials(world.metadata)).secretAccessKey))
})

test('a support report is written although the API cannot be used', async t => {
  const { metrics, tables } = JSON.parse(await run('support', '', { apiCa: join(await tempFolder(t), 'missing') }))
  t.regex(metrics.error, /Check --api/)
  t.is(tables.length, 1)
})

test('the kubectl plugin runs commands in the server pod of the one installation', async t => {
  const folder = await tempFolder(t)
  const kubectl = '#!/bin/sh\ncase "$*" in *"get deployments"*) printf "$FOUND" ;; *) printf "%s|" "$@" ;; esac\n'
  await writeFile(join(folder, 'kubectl'), kubectl, { mode: 0o755 })
  const plugin = async (FOUND: string, ...args: string[]) => {
    const program = fileURLToPath(new URL('../../../bin/kubectl-tavola', import.meta.url))
    return (await promisify(execFile)(program, args, { env: { FOUND, PATH: folder + delimiter + process.env.PATH } }))
      .stdout
  }
  const inPod = '--namespace|db|deployment/api|--container|server|--|node|bin/tavola.js'
  t.is(
    await plugin('db/api ', 'drain', '--context', 'my cluster', 'n 1', '--wait'),
    `--context=my cluster|exec|${inPod}|drain|n 1|--wait|`,
  )
  t.is(await plugin('db/api ', 'remove-nats', 'a', 'b'), `exec|${inPod}|remove-nats|a|b|`)
  t.is(await plugin('db/api ', 'sql', '-n', 'shop'), `exec|-i|${inPod}|sql|--namespace|shop|`)
  const removal = ['remove-replica', 'eu-west-1', '--all']
  t.is(await plugin('db/api ', ...removal), `exec|${inPod}|${removal.join('|')}|`)
  t.is(await plugin('db/api ', '-n', 'shop', ...removal), `exec|${inPod}|${removal.join('|')}|--namespace|shop|`)
  await t.throwsAsync(plugin('a/api b/api ', 'status'), { message: /several installations/ })
  await t.throwsAsync(plugin('', 'status'), { message: /not installed/ })
})
