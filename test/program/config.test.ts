import { writeFile } from 'node:fs/promises'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { launchTavola } from '../../scripts/harness/process.ts'
import { type Config, readConfig } from '../../server/main/cli/config.ts'
import { firstRequest } from '../../server/main/cli/first-request.ts'
import { tempFolder } from '../helpers/temp.ts'

const read = (...args: string[]) => readConfig(['node', 'tavola', ...args])

/** As `read`, with variables of the environment. */
function readWith(variables: NodeJS.ProcessEnv, ...args: string[]): Config {
  Object.assign(process.env, variables)
  try {
    return read(...args)
  } finally {
    for (const name in variables) delete process.env[name]
  }
}

async function file(t: ExecutionContext, text: string | Buffer): Promise<string> {
  const path = join(await tempFolder(t), 'tavola.yaml')
  await writeFile(path, text)
  return path
}

/** Returns the exit code and the error output of an invalid command. */
async function refusal(...command: string[]): Promise<string> {
  const launched = launchTavola([], { command })
  launched.ready.catch(() => {})
  const { code } = await launched.exit
  return `${code} ${launched.stderr().trim()}`
}

test('without a subcommand, Tavola runs in embedded mode', t => {
  const config = read('--port', '8001', '--in-memory')
  t.like(config, { role: 'embedded', port: 8001, dataDir: undefined, partitions: 1 })
})

test('a server and a storage node are told where etcd and NATS are', t => {
  const server = read('server', '--etcd', 'http://a:1,http://b:2', '--zone', 'z1')
  t.like(server, { role: 'server', etcd: ['http://a:1', 'http://b:2'], zone: 'z1', port: 8000, replicas: 3 })
  t.is((server as { tls: unknown }).tls, undefined)
  const storage = read('storage', '--etcd=http://a:1', '--node=n-1', '--nats=nats://a:1', '--rpc-port=9')
  t.like(storage, { role: 'storage', node: 'n-1', nats: ['nats://a:1'], rpcPort: 9, log: 'jetstream' })
  const secure = ['--tls-ca=ca.pem', '--tls-cert=me.pem', '--tls-key=me.key']
  const withTls = read('storage', '--etcd=https://a:1', '--node=n', '--log=etcd', ...secure)
  t.is((withTls as { logEtcd?: string[] }).logEtcd, undefined)
  const apart = read('storage', '--etcd=http://a:1', '--node=n', '--log=etcd', '--log-etcd=http://b:2,http://c:3')
  t.like(apart, { etcd: ['http://a:1'], logEtcd: ['http://b:2', 'http://c:3'] })
  t.like(withTls, { log: 'etcd', tls: { ca: 'ca.pem', certificate: 'me.pem', key: 'me.key' } })
})

test('a round trip and a home zone are optional, and the round trip is limited', async t => {
  const server = ['server', '--etcd=http://127.0.0.1:1']
  t.like(read(...server), { roundTripMs: 0, homeZone: undefined, leaseSeconds: undefined })
  const given = read(...server, '--round-trip-ms=100', '--home-zone=milan', '--lease-seconds=7')
  t.like(given, { roundTripMs: 100, homeZone: 'milan', leaseSeconds: 7 })
  t.regex(await refusal(...server, '--round-trip-ms=101'), /^1 .*from 0 to 100/)
})

test('a lease that an election of etcd would outlast is refused', async t => {
  for (const role of [['server'], ['storage', '--node=n', '--log=etcd']]) {
    const args = [...role, '--etcd=http://127.0.0.1:1', '--lease-seconds=2']
    t.like(read(...args, '--round-trip-ms=50'), { leaseSeconds: 2 })
    t.regex(await refusal(...args, '--round-trip-ms=51'), /^1 .*--lease-seconds must be at least 3/)
  }
})

test("triggers know their cluster's own subjects on NATS", t => {
  const cluster = ['--etcd=http://a:1', '--nats=nats://b:2', '--prefix=shop']
  t.like(read('server', ...cluster), { triggerNats: { servers: ['nats://b:2'], prefix: 'shop' } })
  t.like(read('--nats=nats://b:2'), { triggerNats: { prefix: 'tavola' }, publish: { prefix: 'tavola' } })
})

test('changes go to the NATS of the logs, to another, or nowhere', t => {
  const common = ['--etcd=http://a:1', '--nats=nats://logs:1']
  const placesWith = (...more: string[]) => [
    (read('storage', '--node=n', ...common, ...more) as { publish?: { servers: string[] } }).publish?.servers,
    (read('server', ...common, ...more) as { publishedOn?: { servers: string[] } }).publishedOn?.servers,
  ]
  t.deepEqual(placesWith(), Array(2).fill(['nats://logs:1']))
  t.deepEqual(placesWith('--changes-nats=tls://user:password@own:1'), Array(2).fill(['tls://own:1']))
  t.deepEqual(placesWith('--changes-nats=none'), [undefined, undefined])
})

test('the operator takes settings for storage pods', t => {
  const needed = ['operator', '--etcd=http://a:1', '--api=http://b:2', '--nats=nats://c:3']
  t.like(read(...needed), { role: 'operator', storagePods: {}, poolNodes: 3, watchNamespaces: undefined })
  t.like(read(...needed, '--watch-namespaces=shop,pay'), { watchNamespaces: ['shop', 'pay'] })
  t.like(read(...needed, '--storage-pods', '{"nodeSelector":{"disk":"nvme"}}'), {
    storagePods: { nodeSelector: { disk: 'nvme' } },
  })
})

test.serial('flags come before the environment, that before the file, and that before defaults', async t => {
  const path = await file(
    t,
    'etcd: [http://file:1, http://file:2]\nzone: file\nport: 7000\nrpc-port: 7100\nnode: n\nlog: etcd\n',
  )
  const variables = { TAVOLA_ZONE: 'environment', TAVOLA_PORT: '7001' }
  t.like(readWith(variables, 'storage', '--config', path, '--port', '7002'), {
    etcd: ['http://file:1', 'http://file:2'],
    zone: 'environment',
    port: 7002,
    rpcPort: 7100,
    rpcHost: '127.0.0.1',
  })
})

test('a flag in the environment or in a file says yes or no', async t => {
  const dataDir = (config: Config) => (config as { dataDir?: string }).dataDir
  for (const TAVOLA_IN_MEMORY of ['false', '0', 'No', '']) t.is(dataDir(readWith({ TAVOLA_IN_MEMORY })), './data')
  for (const TAVOLA_IN_MEMORY of ['true', '1', 'yes']) t.is(dataDir(readWith({ TAVOLA_IN_MEMORY })), undefined)
  for (const said of ['false', 'no', '']) {
    t.is(dataDir(read('--config', await file(t, `in-memory: ${said}\ndata-dir:\n`))), './data')
  }
  t.is(dataDir(read('--config', await file(t, 'in-memory: true'))), undefined)
  t.regex(await refusal('--in-memory=maybe'), /^1 error: .*It must be yes or no/)
})

test('the variables of a Kubernetes Service named tavola are ignored', t => {
  const variables = { TAVOLA_PORT: 'tcp://10.96.0.7:8000', TAVOLA_RPC_PORT: 'tcp://10.96.0.8:9100' }
  t.like(readWith(variables), { port: 8000 })
  t.like(readWith(variables, 'storage', '--etcd=http://a:1', '--node=n', '--log=etcd'), { port: 9090, rpcPort: 9100 })
})

test('a file is UTF-8 with any line ends, and other encodings are refused', async t => {
  const text = '# Tavola\nport: 7000\ndata-dir: données\n'
  for (const saved of [`\ufeff${text}`, text.replaceAll('\n', '\r'), text.replaceAll('\n', '\r\n')])
    t.like(read('--config', await file(t, saved)), { port: 7000, dataDir: 'données' })
  t.regex(await refusal('--config', await file(t, Buffer.from(text, 'latin1'))), /^1 .*not valid UTF-8/)
  t.regex(await refusal('--config', await file(t, Buffer.from(`\ufeff${text}`, 'utf16le'))), /^1 .*UTF-16/)
})

test('unquoted values in a file are exact or refused', async t => {
  for (const port of ['8000', '08000', '8e3', '8000.0', '0x1F40', '"8000"'])
    t.like(read('--config', await file(t, `port: ${port}\nin-memory: TRUE`)), { port: 8000, dataDir: undefined })
  for (const [written, dataDir] of [
    ['2027', '2027'],
    ['"007"', '007'],
    ['2027-12-01', '2027-12-01'],
  ])
    t.like(read('--config', await file(t, `data-dir: ${written}`)), { dataDir })
  const rows: [string, RegExp][] = [
    ['data-dir: 2027.10', /data-dir that YAML would change.*in quotes/],
    ['trigger-secret: 12345678901234567890', /trigger-secret that YAML would change/],
    ['split-rate: 5.000', /split-rate: 5.000, which is invalid. Write the number without separators/],
    ['Data_Dir: a', /must be spelled data-dir/],
    ['data-dir: a\ndataDir: b', /different values for data-dir and dataDir/],
    ['port: 1\ntrigger-secret: "hush', /line 2 is not valid YAML/],
  ]
  for (const [text, message] of rows) {
    const output = await refusal('--config', await file(t, text))
    t.regex(output, message)
    t.notRegex(output, /hush|1234567890/)
  }
})

test('the greeting suggests the key local only where it is accepted', t => {
  const hint = (settings: object) => firstRequest('http://localhost:1', { region: 'us-east-1', ...settings })
  for (const settings of [{}, { auth: 'permissive', credentials: 'keys.yaml' }]) t.regex(hint(settings), /ID=local/)
  for (const settings of [{ credentials: 'keys.yaml' }, { auth: 'required' }, { httpsClientCa: 'ca.pem' }])
    t.notRegex(hint(settings), /=local/)
  t.regex(hint({ credentials: 'keys.yaml' }), /a key from keys.yaml, then try:\s+aws dynamodb list-tables/)
})

test('a file may be JSON', async t => {
  const path = await file(t, '{"etcd": "http://a:1", "partitions": 5}')
  t.like(read('server', '--config', path), { etcd: ['http://a:1'], partitions: 5 })
})

test('missing and invalid options are explained', async t => {
  t.is(await refusal('server'), '1 error: --etcd must be given')
  t.is(await refusal('storage', '--etcd=http://a:1'), '1 error: --node and --nats must be given')
  t.regex(await refusal('server', '--etcd=a'), /^1 error: .*They must be URLs that begin with http:\/\/ or https:\/\//)
  t.regex(await refusal('server', '--etcd=http://a:1', '--tls-ca=x'), /must be given together/)
  t.regex(await refusal('operator', '--storage-pods=[]'), /^1 error: .*It must be a JSON object/)
  t.is(await refusal('--data-dir=x', 'storage', '--etcd=http://a:1'), '1 error: --data-dir must come after storage')
  for (const url of ['file://backups', 's3:'])
    t.regex(await refusal('--backup-store', url), /^1 error: .*It must be file:\/\/\/folder, s3:\/\/bucket\/prefix/)
  t.regex(await refusal('--backup-store=azure://account.blob.core.windows.net/a'), /belongs in --azure-account/)
  t.regex(await refusal('--backup-store=gs://bucket/a/../b'), /The parts of the prefix/)
  t.regex(await refusal('--buckets=gs://bucket'), /It must be file:\/\/\/folder, s3:, azure: or gs:/)
  t.regex(await refusal('--s3-endpoint=minio:9000'), /^1 error: .*They must be URLs that begin with http:\/\//)
  const path = await file(t, 'etcd: http://a:1\nports: 7\n')
  t.is(await refusal('server', '--config', path), `1 error: ${path} says ports, and there is no such option`)
  const wrong = await file(t, 'etcd: http://a:1\npartitions: many\n')
  t.regex(
    await refusal('server', '--config', wrong),
    /says partitions: many, which is invalid. It must be a whole number/,
  )
  t.regex(await refusal('server', '--config', '/none.yaml'), /^1 error: \/none.yaml cannot be read/)
})

test('a process that waits for etcd handles SIGTERM itself', async t => {
  const silent = createServer()
  const asked = new Promise(resolve => silent.once('connection', resolve))
  await new Promise<void>(resolve => silent.listen(0, '127.0.0.1', resolve))
  t.teardown(() => silent.close())
  const { port } = silent.address() as AddressInfo
  const launched = launchTavola([], { command: ['server', `--etcd=http://127.0.0.1:${port}`] })
  await asked
  t.deepEqual(await launched.kill(), { code: 143, signal: null })
})

test('an unreachable etcd is reported by a command with its address', async t => {
  const text = await refusal('status', '--etcd=http://127.0.0.1:1')
  t.true(text.startsWith('1 '))
  t.regex(
    text.slice(2),
    /^tavola: etcd cannot be reached at http:\/\/127.0.0.1:1 .*that --etcd says where\. .*tavola recover`\.$/,
  )
})

test('AWS_ENDPOINT_URL selects the S3 server unless it points at Tavola', t => {
  const endpointOf = (AWS_ENDPOINT_URL: string, AWS_ENDPOINT_URL_S3 = '', ...args: string[]) =>
    (readWith({ AWS_ENDPOINT_URL, AWS_ENDPOINT_URL_S3 }, '--port=80', ...args) as { s3Endpoint?: string }).s3Endpoint
  t.is(endpointOf('http://store:9000'), 'http://store:9000')
  t.is(endpointOf('http://store:9000', 'http://s3:8000'), 'http://s3:8000')
  t.is(endpointOf('http://store:9000', 'http://s3:8000', '--s3-endpoint=http://given:1'), 'http://given:1')
  for (const url of ['', 'http://tavola', 'http://tavola:8000', 'https://tavola:8443'])
    t.is(endpointOf(url, '', '--https-port=8443'), undefined)
})
