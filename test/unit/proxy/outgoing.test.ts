/** Which calls use the proxy that the environment names. The proxy and all services are mocks on loopback. */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import {
  type AddressInfo,
  connect,
  createServer as createNetServer,
  type Server as NetServer,
  type Socket,
} from 'node:net'
import { join } from 'node:path'
import { promisify } from 'node:util'
import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { issue, read } from '../../helpers/certificates.ts'
import { tempFolder } from '../../helpers/temp.ts'
import type { Job } from './caller.ts'

type Kind = Job['calls'][number][0]

const OUTSIDE: Kind[] = ['s3', 'upload', 'trusting', 'kms', 'sts', 'vault', 'issuer', 'trigger']
const INSIDE: Kind[] = ['kubernetes', 'operator', 'monitor']
const SWITCH = { NODE_USE_ENV_PROXY: '1' }
const ROLE =
  '<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>a</AccessKeyId>' +
  '<SecretAccessKey>b</SecretAccessKey></Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>'

/** One answer satisfies the clients of all services. */
async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
  await request.toArray()
  const { host = '' } = request.headers
  // A standby server of Vault names the active one.
  if (host.startsWith('standby.'))
    return void response.writeHead(307, { location: `//${host.replace('standby', 'active')}/v1/moved` }).end()
  const jwks_uri = `${'encrypted' in request.socket ? 'https' : 'http'}://${host}/keys`
  const data = { type: 'aes256-gcm96', latest_version: 1, supports_encryption: true }
  const all = { issuer: 'issuer', jwks_uri, KeyMetadata: { Arn: 'key' }, server_id: 'id', data }
  response.end(request.method === 'PUT' ? '' : host.startsWith('sts.') ? ROLE : JSON.stringify(all))
}

async function listen(t: ExecutionContext, server: NetServer): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => void server.close())
  return (server.address() as AddressInfo).port
}

/** Starts a proxy, which records the hosts that it is asked for, and tunnels only to the mock at `port`. */
async function startProxy(
  t: ExecutionContext,
  port: number,
): Promise<{ variables: NodeJS.ProcessEnv; hosts: Set<string> }> {
  const hosts = new Set<string>()
  const proxy: Server = createServer((request, response) => {
    hosts.add(new URL(request.url!).hostname)
    return answer(request, response)
  })
  proxy.on('connect', ({ url }: IncomingMessage, client: Socket) => {
    const { hostname } = new URL(`tunnel://${url}`)
    hosts.add(hostname)
    const service = connect(port, '127.0.0.1').on('error', () => client.destroy())
    client.on('error', () => service.destroy()).write('HTTP/1.1 200 OK\r\n\r\n')
    client.pipe(service).pipe(client)
  })
  const url = `http://127.0.0.1:${await listen(t, proxy)}`
  return { variables: { HTTP_PROXY: url, HTTPS_PROXY: url, http_proxy: url, https_proxy: url }, hosts }
}

/** Makes the calls, which must all succeed, and returns the hosts that the proxy has seen. */
async function proxied(
  t: ExecutionContext,
  scheme: 'http' | 'https',
  calls: [Kind, host: string][],
  variables: NodeJS.ProcessEnv,
): Promise<string[]> {
  const folder = await tempFolder(t)
  const files = await issue(folder, 'services', ['DNS:role.example.test', ...calls.map(([, host]) => `DNS:${host}`)])
  const { certificate: cert, key } = await read(files)
  const port = await listen(t, scheme === 'http' ? createServer(answer) : createSecureServer({ cert, key }, answer))
  const proxy = await startProxy(t, port)
  const [tokenFile, profiles] = [join(folder, 'token'), join(folder, 'profiles')]
  await writeFile(tokenFile, 'token')
  await writeFile(profiles, `[role]\nrole_arn=arn:aws:iam::123456789012:role/r\nweb_identity_token_file=${tokenFile}\n`)
  const job: Job = {
    calls: calls.map(([kind, host]) => [kind, `${scheme}://${host}:${port}`]),
    caFile: files.ca,
    tokenFile,
  }
  const aws = { HOME: folder, AWS_SHARED_CREDENTIALS_FILE: profiles, AWS_EC2_METADATA_DISABLED: 'true' }
  const env = { ...aws, NODE_EXTRA_CA_CERTS: files.ca, ...proxy.variables, ...variables }
  await promisify(execFile)(process.execPath, [join(import.meta.dirname, 'caller.ts'), JSON.stringify(job)], { env })
  return [...proxy.hosts].sort()
}

const ALL = [...OUTSIDE, ...INSIDE].map((kind): [Kind, string] => [kind, `${kind}.example.test`])

for (const scheme of ['http', 'https'] as const)
  test(`${scheme}: with the switch, only calls to other services use the proxy`, async t => {
    const expected = [...OUTSIDE, 'role'].map(name => `${name}.example.test`).sort()
    t.deepEqual(await proxied(t, scheme, ALL, SWITCH), expected)
  })

test('without the switch, nothing uses the proxy', async t => {
  t.deepEqual(await proxied(t, 'https', ALL, {}), [])
})

test('NO_PROXY, services of the cluster and loopback stay direct', async t => {
  const hosts = [
    'listed.example.test',
    'store.apps.svc',
    'store.apps.svc.cluster.local',
    'store.apps.svc.cluster.local.',
    'localhost',
    '127.0.0.1',
  ]
  const kinds: Kind[] = ['s3', 'vault', 'issuer', 'instance']
  const calls = kinds.flatMap(kind => [...hosts, `${kind}.example.test`].map((host): [Kind, string] => [kind, host]))
  const seen = await proxied(t, 'http', calls, { ...SWITCH, NO_PROXY: 'listed.example.test' })
  t.deepEqual(seen, kinds.map(kind => `${kind}.example.test`).sort())
})

test('Vault and triggers follow one rule, also with the flag of Node and after a redirect', async t => {
  const both = (host: string) =>
    (['vault', 'trigger'] as const).map((kind): [Kind, string] => [kind, `${kind}.${host}`])
  const onlyHttp = { ...SWITCH, HTTPS_PROXY: undefined, https_proxy: undefined }
  const flag = { NODE_OPTIONS: '--use-env-proxy', NO_PROXY: 'bare.test' }
  const calls: [Kind, string][] = [
    ...both('bare.test'),
    ...both('apps.svc'),
    ['s3', 's3.test'],
    ['vault', 'standby.test'],
  ]
  t.deepEqual(
    await Promise.all([proxied(t, 'https', both('example.test'), onlyHttp), proxied(t, 'http', calls, flag)]),
    [[], ['active.test', 's3.test', 'standby.test', 'trigger.bare.test', 'vault.bare.test']],
  )
})

test('a command reaches etcd directly', async t => {
  let isReached = false
  const etcd = createNetServer(socket => {
    isReached = true
    socket.destroy()
  })
  const port = await listen(t, etcd)
  const proxy = await startProxy(t, port)
  const command = [join(import.meta.dirname, '../../../bin/tavola.js'), 'status', `--etcd=http://127.0.0.1:${port}`]
  // gRPC prefers its own list to NO_PROXY, which would exempt loopback.
  const env = { ...proxy.variables, ...SWITCH, no_grpc_proxy: 'other.example.test' }
  const child = execFile(process.execPath, command, { env })
  t.teardown(() => void child.kill('SIGKILL'))
  await until(() => isReached || proxy.hosts.size > 0)
  t.deepEqual([...proxy.hosts], [])
})
