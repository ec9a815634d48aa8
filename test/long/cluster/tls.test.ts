/** Mutual TLS between all processes of a cluster: real etcd, real NATS, Tavola's roles, and certificates made for it. */

import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { connect } from '@nats-io/transport-node'
import test, { type ExecutionContext } from 'ava'
import { binariesHere } from '../../../scripts/cluster/binaries.ts'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import { Server } from '../../../scripts/cluster/process.ts'
import { scrape } from '../../../scripts/harness/metrics.ts'
import { launchTavola } from '../../../scripts/harness/process.ts'
import { eventually, waitForSuccess } from '../../../scripts/harness/wait.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { natsTlsOption } from '../../../server/base/network/nats-tls.ts'
import { untraced } from '../../../server/base/tracer.ts'
import type { ClusterStatus } from '../../../server/cluster/controller/cluster-status.ts'
import { RpcClient } from '../../../server/cluster/rpc/client.ts'
import { report } from '../../../server/cluster/rpc/methods/replicas.ts'
import { processAddress } from '../../../server/cluster/rpc/process-preface.ts'
import type { TlsFiles } from '../../../server/main/adapters/cluster-adapters.ts'
import { issue, read } from '../../helpers/certificates.ts'
import { clientOf, RETRYING } from '../../helpers/clients.ts'
import { tempFolder } from '../../helpers/temp.ts'

/** This is long enough for a busy machine. */
const PATIENCE_MS = 60_000

type Served = { url: string; server: Server }

const metricsAre = (port: number) => async () => (await fetch(`http://127.0.0.1:${port}/health`)).ok

async function secureEtcd(t: ExecutionContext, folder: string, { ca, certificate, key }: TlsFiles): Promise<Served> {
  const port = await freePorts(3)
  const [client, peer, metrics] = [`https://localhost:${port}`, `http://127.0.0.1:${port + 1}`, port + 2]
  const flags = {
    name: 'etcd',
    'data-dir': join(folder, 'etcd'),
    'listen-client-urls': `https://127.0.0.1:${port}`,
    'advertise-client-urls': client,
    'listen-peer-urls': peer,
    'initial-advertise-peer-urls': peer,
    'initial-cluster': `etcd=${peer}`,
    'listen-metrics-urls': `http://127.0.0.1:${metrics}`,
    'cert-file': certificate,
    'key-file': key,
    'trusted-ca-file': ca,
    'client-cert-auth': true,
    'log-level': 'warn',
  }
  const command = [binariesHere().etcd, ...Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`)]
  const log = join(folder, 'etcd.log')
  return serve(t, client, new Server({ name: 'etcd', command, log, ready: metricsAre(metrics) }))
}

async function secureNats(t: ExecutionContext, folder: string, { ca, certificate, key }: TlsFiles): Promise<Served> {
  const port = await freePorts(2)
  const config = join(folder, 'nats.conf')
  await writeFile(
    config,
    `
listen: 127.0.0.1:${port}
http: 127.0.0.1:${port + 1}
max_payload: 16MB
jetstream { store_dir: ${JSON.stringify(join(folder, 'nats'))}, sync_interval: always }
tls { cert_file: "${certificate}", key_file: "${key}", ca_file: "${ca}", verify: true }
`,
  )
  const command = [binariesHere().nats, '--config', config]
  const ready = async () => (await fetch(`http://127.0.0.1:${port + 1}/healthz`)).ok
  const log = join(folder, 'nats.log')
  return serve(t, `tls://localhost:${port}`, new Server({ name: 'nats', command, log, ready }))
}

async function serve(t: ExecutionContext, url: string, server: Server): Promise<Served> {
  t.teardown(() => server.stop('SIGKILL'))
  await server.start()
  return { url, server }
}

function flagsOf({ ca, certificate, key }: TlsFiles): string[] {
  return [`--tls-ca=${ca}`, `--tls-cert=${certificate}`, `--tls-key=${key}`]
}

test('etcd, NATS, servers and storage nodes show each other certificates', async t => {
  t.timeout(180_000)
  const folder = await tempFolder(t)
  const [ours, theirs] = [await issue(folder, 'ours'), await issue(folder, 'theirs')]
  const programs = await Promise.all([secureEtcd(t, folder, ours), secureNats(t, folder, ours)])
  const [etcd, nats] = programs.map(({ url }) => url)
  const rpcPort = await freePorts(1)
  const storageArgs = (name: string, tls: string[]) => [
    ...[`--node=${name}`, `--etcd=${etcd}`, `--nats=${nats}`, '--log-replicas=1', `--rpc-port=${rpcPort}`, '--port=0'],
    ...[`--data-dir=${join(folder, name)}`, ...tls],
  ]
  const start = (command: string[]) => {
    const process = launchTavola([], { command })
    t.teardown(() => process.kill('SIGKILL'))
    return process
  }
  const storage = start(['storage', ...storageArgs('one', flagsOf(ours)), '--processes=2'])
  await storage.ready
  await mkdir(join(folder, 'shared'))
  const serverArgs = ['server', `--etcd=${etcd}`, '--port=0', `--data-dir=${join(folder, 'shared')}`]
  const endpoint = await start([...serverArgs, ...flagsOf(ours), '--processes=2', '--partitions=4']).ready
  const db = clientOf(endpoint, RETRYING)
  t.teardown(() => db.destroy())
  await db.createTable({
    TableName: 'Table',
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
  })
  const writes = async (pk: string) => {
    const Item = { pk: { S: pk } }
    // A put can still succeed under a lease from before the restart, which then runs out before the get.
    const putAndGet = async () => {
      await db.putItem({ TableName: 'Table', Item })
      return (await db.getItem({ TableName: 'Table', Key: Item, ConsistentRead: true })).Item
    }
    t.deepEqual(await waitForSuccess(`${pk} is written and read`, putAndGet, { limitMs: PATIENCE_MS }), Item)
  }
  for (let i = 0; i < 12; i++) await writes(`first ${i}`)
  const services = async () => {
    const { services } = (await (await fetch(`${endpoint}/admin/cluster`)).json()) as ClusterStatus
    return services?.map(({ service, members, hasLeader }) => `${service} ${members[0]!.state} ${hasLeader}`).join()
  }
  t.is(await eventually(services, 'etcd up true,NATS up true'), 'etcd up true,NATS up true')
  const figures = async () => {
    const ofNode = await scrape(await storage.ready)
    return [ofNode.value('tavola_processes'), ofNode.value('tavola_partitions_led')]
  }
  t.deepEqual(await eventually(figures, [2, 4]), [2, 4])
  const client = new RpcClient({ clock: systemClock, tracer: untraced, logger: silent, tls: await read(ours) })
  t.teardown(() => client.close())
  const ofChild = () => client.ask(processAddress(`https://127.0.0.1:${rpcPort}`, 1), report, '', undefined)
  const hasPart = async () => [1, 2, 3].includes((await ofChild().catch(() => [])).length)
  t.true(await eventually(hasPart, true), 'the second process answers for its own partitions')
  t.like(JSON.parse(storage.stdout()), { role: 'storage' })

  // Each mistake is reported at the start, with the address and the option.
  const { ca } = ours
  const wrong: [string[], RegExp][] = [
    [serverArgs, /etcd cannot be reached at https:.*not trusted here: set --tls-ca/],
    [[...serverArgs, ...flagsOf(theirs)], /etcd cannot be reached.*is not signed by the authority in --tls-ca/],
    [
      [...serverArgs, ...flagsOf({ ...theirs, ca })],
      /etcd cannot be reached.*does not accept the certificate in --tls-cert/,
    ],
    [[...serverArgs, ...flagsOf({ ...ours, key: theirs.key })], /ours-node.pem and .*theirs-node.key make a pair/],
    [[...serverArgs, ...flagsOf({ ...ours, key: join(folder, 'none') })], /The file .*none cannot be read/],
    [[...serverArgs, `--tls-ca=${ca}`], /--tls-ca, --tls-cert and --tls-key must be given together/],
  ]
  const refusals = wrong.map(async ([command, message]) => {
    const process = start(command)
    t.is((await process.exit).code, 1, command.join(' '))
    t.regex(process.stderr(), message)
  })
  await Promise.all(refusals)

  // The files get certificates of a new authority, so the old ones are no longer accepted.
  await issue(folder, 'ours')
  for (const { server } of programs) await server.stop('SIGKILL')
  for (const { server } of programs) await server.start()
  await writes('second')
})

test('a NATS server that is called by address may have that address in its certificate', async t => {
  const reach = async (name: string, host = '127.0.0.1') => {
    const folder = await tempFolder(t)
    const files = await issue(folder, 'nats', [name])
    const servers = [(await secureNats(t, folder, files)).url.replace('localhost', host)]
    const tls = { caFile: files.ca, certFile: files.certificate, keyFile: files.key }
    await (await connect({ servers, ...natsTlsOption(servers, tls), reconnect: false })).close()
  }
  await reach('IP:127.0.0.1')
  await t.notThrowsAsync(reach('DNS:localhost'), 'earlier versions required this name')
  await t.throwsAsync(reach('IP:127.0.0.2'), { message: /127\.0\.0\.1 is not in the cert's list/ })
  await t.throwsAsync(reach('IP:127.0.0.1', 'localhost'), { message: /localhost/ })
})
