/** What an administrator sees of a cluster of real processes: at its start, in its metrics, and when members fail. */
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { CreateEventSourceMappingCommand } from '@aws-sdk/client-lambda'
import test, { type ExecutionContext } from 'ava'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import { TavolaCluster } from '../../../scripts/cluster/tavola.ts'
import { scrape } from '../../../scripts/harness/metrics.ts'
import { launchTavola, spawnTavola } from '../../../scripts/harness/process.ts'
import { waitFor } from '../../../scripts/harness/wait.ts'
import { makeTable, refusal } from '../../api/api.ts'
import { Mappings } from '../../api/mappings.ts'
import { withStream } from '../../api/streams.ts'
import { closeClient, connectTo } from '../../campaigns/faults/clients.ts'
import { CLUSTER_METRICS } from '../../helpers/monitored-metrics.ts'
import { tempFolder } from '../../helpers/temp.ts'

const PATIENCE_MS = 90_000
const PEER = 'eu-west-1'
const Item = { pk: { S: 'a' }, g: { S: 'g' } }

/** Asserts that a text, or the error of reading it, matches within the time limit. */
async function becomes(t: ExecutionContext, read: () => Promise<string>, expected: RegExp): Promise<void> {
  const matches = (text: string) => expected.test(text)
  t.regex(await waitFor(`a text matches ${expected}`, () => read().catch(String), matches), expected)
}

async function prepare(t: ExecutionContext) {
  const [folder, port] = [await tempFolder(t), await freePorts(60)]
  const [peers, backups] = [join(folder, 'peers.json'), join(folder, 'backups')]
  const regions = ['us-east-1', PEER].map((region, i) => ({ region, endpoint: `http://127.0.0.1:${port + i}` }))
  await writeFile(peers, JSON.stringify({ peers: regions }))
  await mkdir(backups)
  const environment = {
    TAVOLA_PEERS: peers,
    TAVOLA_BACKUP_STORE: `file://${backups}`,
    TAVOLA_ENFORCE_CAPACITY: 'true',
    TAVOLA_REPLICAS: '1',
  }
  const cluster = await TavolaCluster.prepare({
    port,
    folder,
    storageNodes: 1,
    servers: 1,
    environment,
    patienceMs: PATIENCE_MS,
  })
  const { servers, storage, etcd, nats } = cluster
  t.teardown(async () => {
    for (const each of [...servers, ...storage, ...etcd.members, ...nats!.servers]) await each.kill()
  })
  const peer = await spawnTavola(['--in-memory', `--region=${PEER}`, `--peers=${peers}`], {
    command: [`--port=${port + 1}`],
  })
  t.teardown(async () => void (await peer.kill('SIGKILL')))
  return { cluster, folder, peer }
}

test('processes wait for etcd and NATS, all monitored metrics have samples, and lost members are named', async t => {
  t.timeout(600_000, 'a minute where nothing else runs')
  const { cluster, folder, peer } = await prepare(t)
  const { etcd, nats } = cluster
  const [api, node] = [cluster.endpoints[0]!, cluster.statusEndpoints[0]!]
  const get = (url: string) => fetch(url).then(async answer => `${answer.status} ${await answer.text()}`)
  const status = async (source = `--api=${api}`) => {
    const command = launchTavola([source], { command: ['status'] })
    await command.exit
    return command.stdout() + command.stderr()
  }

  const processes = [...cluster.servers, ...cluster.storage]
  for (const each of processes) each.launch()
  for (const url of [api, node]) {
    await becomes(t, () => get(`${url}/readyz`), /^503 .*waits for etcd/)
    t.regex(await get(`${url}/healthz`), /^200/)
  }
  await becomes(t, () => readFile(join(folder, 'server-1.log'), 'utf8'), /"msg":"etcd cannot be reached at http:/)
  await etcd.start()
  await becomes(t, () => get(`${node}/readyz`), /^503 .*waits for NATS/)
  await nats!.start()
  await Promise.all(processes.map(each => each.serves()))

  const client = connectTo('server', api)
  const { lambda } = new Mappings(api)
  t.teardown(() => closeClient(client))
  t.teardown(() => lambda.destroy())
  const db = client.dynamodb
  const TableName = await makeTable(db, { key: 'pk:S', global: { byG: { key: 'g:S' } }, more: withStream() })
  await db.updateContinuousBackups({
    TableName,
    PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
  })
  const EventSourceArn = (await db.describeTable({ TableName })).Table!.LatestStreamArn!
  const FunctionName = `${peer.endpoint}/no-function`
  await lambda.send(new CreateEventSourceMappingCommand({ EventSourceArn, FunctionName, StartingPosition: 'LATEST' }))
  await db.updateTable({ TableName, ReplicaUpdates: [{ Create: { RegionName: PEER } }] })
  await db.putItem({ TableName, Item })
  await db.scan({ TableName })
  const small = await makeTable(db, { key: 'pk:S', more: { OnDemandThroughput: { MaxWriteRequestUnits: 1 } } })
  const large = { ...Item, text: { S: 'x'.repeat(300_000) } }
  await becomes(t, () => refusal(client.once.putItem({ TableName: small, Item: large })), /^Throttling/)
  // The command has one endpoint of three, so a storage node must tell it about the others.
  await becomes(t, () => status(`--etcd=${etcd.urls[0]}`), /tolerated: storage nodes 0, etcd 1, NATS 1\./)
  await becomes(t, () => get(`${api}/admin/cluster`), /"zones":\["zone-1","zone-2","zone-3"\]/)

  await Promise.all([etcd.members[2]!.kill(), nats!.servers[2]!.kill()])
  await becomes(t, status, /^Degraded.*etcd-3 is down.*nats-3 is down.*etcd 0, NATS 0\./s)
  const withoutSamples = async () => {
    const scraped = await Promise.all([api, node].map(scrape))
    return CLUSTER_METRICS.filter(name => !scraped.some(({ names }) => names.has(name))).join()
  }
  t.true(CLUSTER_METRICS.length > 50)
  await becomes(t, withoutSamples, /^$/)
  const ofNode = await scrape(node)
  for (const name of ['sync_seconds_sum', 'entries_total', 'written_bytes_total'])
    t.true(ofNode.value(`tavola_log_${name}`)! > 0, name)

  await nats!.servers[1]!.kill()
  await becomes(
    t,
    status,
    /^Unavailable.*\n\n {2}DOWN {2}NATS has no majority.*nats-2, nats-3 are down.*\n +start them/,
  )
  await etcd.members[1]!.kill()
  await Promise.all([
    becomes(t, status, /etcd has no majority.*etcd-2, etcd-3 are down/),
    becomes(t, () => refusal(client.once.putItem({ TableName, Item })), /^InternalServerError: etcd has no majority/),
  ])
})
