/** Real processes of the last release miss the end of an upgrade, and return. */
import { join } from 'node:path'
import test from 'ava'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { type Build, LAST_RELEASE, ofCommit, own } from '../../scripts/harness/builds.ts'
import { clusterMetadata } from '../../scripts/harness/cluster-metadata.ts'
import { type LaunchedTavola, launchTavola } from '../../scripts/harness/process.ts'
import { until, untilSuccess } from '../../scripts/harness/wait.ts'
import { FLOOR, liveProcesses, PROTOCOL, revisionInForce } from '../../server/cluster/state/protocol.ts'
import { SYSTEM_TABLES, TABLES } from '../../server/ports/metadata/keys.ts'
import { makeTable, tableRequest } from '../api/api.ts'
import { apiHeaders, exchange } from '../api/http.ts'
import { newKey, writeKeys } from '../encryption/helpers.ts'
import { clientOf } from '../helpers/clients.ts'
import { startEtcd } from '../helpers/cluster.ts'
import { tempFolder } from '../helpers/temp.ts'

const LIMIT_MS = 120_000
const { 'X-Amz-Target': _, ...SIGNED } = apiHeaders('')

test('an old server survives a short pause and a restart, but is locked out after a long pause', async t => {
  const [release, etcd, folder] = await Promise.all([ofCommit(LAST_RELEASE.commit), startEtcd(), tempFolder(t)])
  t.teardown(() => Promise.all([release.remove(), etcd.remove()]))
  const metadata = clusterMetadata(etcd.urls)
  t.teardown(() => metadata.close())
  const [port, keyFile] = [await freePorts(6), await writeKeys(join(folder, 'key'), newKey())]
  const storage = (node: string, rpcPort: number) => [
    'storage',
    `--node=${node}`,
    '--log=etcd',
    `--rpc-port=${rpcPort}`,
  ]
  const COMMANDS = {
    first: ['server', '--replicas=1', '--processes=1'],
    last: ['server', '--replicas=1', '--processes=2'],
    node: [...storage('node', port + 4), '--processes=2'],
    spare: [...storage('spare', port + 5), '--processes=1'],
  }
  type Name = keyof typeof COMMANDS
  const portOf = (name: Name) => port + Object.keys(COMMANDS).indexOf(name)
  const urlOf = (name: Name) => `http://127.0.0.1:${portOf(name)}`
  const running = new Map<Name, LaunchedTavola>()
  /** The signal also reaches the request processes and the further storage processes. */
  const signal = (name: Name, kind: NodeJS.Signals) => process.kill(-running.get(name)!.child.pid!, kind)
  t.teardown(() => {
    for (const [name, each] of running) if (!each.hasEnded()) signal(name, 'SIGKILL')
  })
  async function launch(name: Name, { main }: Build, ...more: string[]) {
    await running.get(name)?.kill('SIGTERM')
    const common = [`--etcd=${etcd.urls}`, `--encryption-key-file=${keyFile}`, `--data-dir=${join(folder, name)}`]
    const options = { main, command: COMMANDS[name], detached: true }
    running.set(name, launchTavola([...common, `--port=${portOf(name)}`, ...more], options))
    return running.get(name)!
  }
  const start = async (...parameters: Parameters<typeof launch>) => (await launch(...parameters)).ready
  const readiness = async (name: Name) => (await fetch(`${urlOf(name)}/readyz`)).status
  const problems = async (reason: string) => {
    const { text } = await exchange(urlOf('first'), { method: 'GET', path: '/admin/cluster', headers: SIGNED })
    const all: { reason: string; what: string }[] = JSON.parse(text).problems
    return all.flatMap(problem => (problem.reason === reason ? problem.what : [])).join()
  }
  const isOldLive = async () => (await liveProcesses(metadata)).some(({ revision }) => revision === FLOOR.revision)
  const [first, last] = [clientOf(urlOf('first')), clientOf(urlOf('last'), { maxAttempts: 1 })]
  const acknowledged: string[] = []
  async function put(TableName: string, pk: string): Promise<number> {
    await last.putItem({ TableName, Item: { pk: { S: pk } } })
    return acknowledged.push(pk)
  }

  await start('node', release)
  await Promise.all([start('first', release), start('last', release)])
  const table = await makeTable(first, { key: 'pk:S' })
  const count = (ClientRequestToken: string) => {
    const one = { ExpressionAttributeValues: { ':one': { N: '1' } }, UpdateExpression: 'ADD n :one' }
    const TransactItems = [{ Update: { TableName: table, Key: { pk: { S: 'counter' } }, ...one } }]
    return untilSuccess(() => first.transactWriteItems({ ClientRequestToken, TransactItems }), LIMIT_MS)
  }
  await count('before')
  await start('node', own)
  await start('first', own)
  t.is(await problems('MixedFormats'), 'an earlier version still runs on an API server')

  signal('last', 'SIGSTOP')
  await until(async () => !(await isOldLive()), LIMIT_MS)
  const during = await makeTable(first, { key: 'pk:S' })
  signal('last', 'SIGCONT')
  await untilSuccess(() => put(during, 'after the pause'), LIMIT_MS)
  await start('last', release)
  await untilSuccess(() => put(during, 'after the restart'), LIMIT_MS)
  t.is(await revisionInForce(metadata), FLOOR.revision)

  // The server has open connections to the node now. This option shortens the ten minutes of the way back.
  signal('last', 'SIGSTOP')
  await start('first', own, '--repair-after-seconds=1')
  await until(async () => (await revisionInForce(metadata)) === PROTOCOL, LIMIT_MS)
  // The table of client tokens follows the new rule, and keeps its tokens.
  await until(async () => (await metadata.list(SYSTEM_TABLES)).some(({ value }) => JSON.parse(value).shared), LIMIT_MS)
  for (const token of ['before', 'after', 'after']) await count(token)
  const later = await makeTable(first, { key: 'pk:S' })
  const attempts = Promise.allSettled([
    ...[table, during, later].map(TableName => put(TableName, 'too late')),
    last.createTable(tableRequest({ name: 'too-late', key: 'pk:S' })),
  ])
  signal('last', 'SIGCONT')
  t.deepEqual(
    (await attempts).map(({ status }) => status),
    Array(4).fill('rejected'),
  )
  t.is((await metadata.list(TABLES)).length, 3)

  // The release ends instead of waiting if it cannot close in time. Its supervisor would start it again.
  const isUnready = async () => running.get('last')!.hasEnded() || (await readiness('last')) === 503
  await untilSuccess(isUnready, LIMIT_MS)
  await Promise.all([launch('last', release), launch('spare', release)])
  await until(async () => /must be upgraded: server .*, spare$/.test(await problems('OutdatedProcesses')), LIMIT_MS)
  for (const name of ['last', 'spare'] as const) t.is(await untilSuccess(() => readiness(name), LIMIT_MS), 503)
  t.is(await problems('MetadataLost'), '')

  await Promise.all([start('last', own), start('spare', own)])
  await until(async () => (await problems('OutdatedProcesses')) === '', LIMIT_MS)
  for (const [TableName, keys] of [
    [table, ['counter']],
    [during, acknowledged],
    [later, []],
  ] as const) {
    const { Items } = await untilSuccess(() => last.scan({ TableName, ConsistentRead: true }), LIMIT_MS)
    t.deepEqual(Items!.map(({ pk }) => pk!.S).sort(), [...keys])
  }
  const { Item } = await last.getItem({ TableName: table, Key: { pk: { S: 'counter' } }, ConsistentRead: true })
  t.deepEqual(Item!.n, { N: '2' })
})
