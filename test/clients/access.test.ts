/** Real clients use HTTPS, signatures and STS. */
import { copyFile, readFile, writeFile } from 'node:fs/promises'
import { get, type RequestOptions } from 'node:https'
import { join } from 'node:path'
import test from 'ava'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { spawnTavola } from '../../scripts/harness/process.ts'
import { until } from '../../scripts/harness/wait.ts'
import { run } from '../../scripts/process.ts'
import { endpointOf, listen } from '../../server/gateway/http/listener.ts'
import { createStatusApp } from '../../server/gateway/http/status.ts'
import { SHOP, signedFetch, writeCredentials } from '../api/access.ts'
import { issue, read } from '../helpers/certificates.ts'
import { startIssuer } from '../helpers/issuer.ts'
import { startTestNode } from '../helpers/node.ts'
import { tempFolder } from '../helpers/temp.ts'
import { AWS, PYTHON, toolEnvironment } from './tools.ts'

const CURL = '/usr/bin/curl'

/** The SDK finds its credentials as it does in a pod. Parallel calls open connections to both request processes. */
const POD = `
  const { DynamoDB } = await import('${import.meta.resolve('@aws-sdk/client-dynamodb')}')
  const db = new DynamoDB({ maxAttempts: 1 })
  console.log((await Promise.all(Array.from({ length: 8 }, () => db.describeLimits()))).length)`

test('boto3, the CLI, curl and a pod with a web identity use a server with two processes', async t => {
  const folder = await tempFolder(t)
  const [{ ca, certificate, key }, issuer, port] = [
    await issue(folder, 'api'),
    await startIssuer(t),
    await freePorts(1),
  ]
  const server = await spawnTavola([
    ...['--in-memory', '--processes', '2', '--log-level', 'debug', '--audit-log', '-', '--oidc-url', issuer.url],
    ...['--credentials', await writeCredentials(folder, { shop: {} })],
    ...['--https-cert', certificate, '--https-key', key, '--https-port', String(port)],
  ])
  t.teardown(() => server.kill().then(() => {}))
  const endpoint = `https://127.0.0.1:${port}`
  const environment = {
    ...toolEnvironment(endpoint),
    AWS_ACCESS_KEY_ID: 'shop',
    AWS_SECRET_ACCESS_KEY: 'hush-shop',
    AWS_CA_BUNDLE: ca,
  }
  async function output(program: string, args: string[], more?: NodeJS.ProcessEnv): Promise<string> {
    const { code, stdout, stderr } = await run(program, args, { ...environment, ...more })
    t.is(code, 0, stderr)
    return stdout.trim()
  }

  t.is(
    await output(PYTHON, [join(import.meta.dirname, 'access.py')]),
    `arn:aws:sts::${SHOP}:assumed-role/worker/python\n[]\n200\nAccessDenied`,
  )
  t.like(JSON.parse(await output(AWS, ['sts', 'get-caller-identity', '--endpoint-url', endpoint])), { Account: SHOP })
  const curl = [
    ...['--cacert', ca, '--aws-sigv4', 'aws:amz:us-east-1:dynamodb', '--user', 'shop:hush-shop', '-d', '{}'],
    ...['-H', 'Content-Type: application/x-amz-json-1.0', '-H', 'X-Amz-Target: DynamoDB_20120810.ListTables'],
  ]
  for (const url of [endpoint, server.endpoint]) t.is(await output(CURL, [...curl, url]), '{"TableNames":[]}')

  await writeFile(join(folder, 'token'), await issuer.token())
  const pod = {
    AWS_ACCESS_KEY_ID: undefined,
    AWS_SECRET_ACCESS_KEY: undefined,
    AWS_REGION: 'us-east-1',
    AWS_ENDPOINT_URL_DYNAMODB: endpoint,
    AWS_ENDPOINT_URL_STS: endpoint,
    AWS_ROLE_ARN: `arn:aws:iam::${SHOP}:role/worker`,
    AWS_WEB_IDENTITY_TOKEN_FILE: join(folder, 'token'),
    NODE_EXTRA_CA_CERTS: ca,
  }
  t.is(await output(process.execPath, ['--input-type=module', '-e', POD], pod), '8')
  await server.kill()
  t.is(server.stdout().match(/"DescribeLimits".*"127.0.0.1".*serviceaccount:shop:api/g)?.length, 8)
  // Web identity tokens and session tokens both contain JSON in base64.
  t.notRegex(server.stdout() + server.stderr(), /hush|eyJ/)
})

test('client certificates are required, and a renewed certificate is used', async t => {
  const folder = await tempFolder(t)
  const [first, second, httpsPort] = [await issue(folder, 'first'), await issue(folder, 'second'), await freePorts(1)]
  const [trusted, stranger] = [await read(first), await read(second)]
  const node = await startTestNode({
    inMemory: true,
    httpsCert: first.certificate,
    httpsKey: first.key,
    httpsClientCa: first.ca,
    httpsPort,
  })
  t.teardown(node.close)
  const connects = (options: RequestOptions) =>
    new Promise(resolve => {
      const all = { agent: false, ca: trusted.ca, ...options }
      get(`https://127.0.0.1:${httpsPort}/`, all, response => resolve(response.resume().statusCode === 200)).on(
        'error',
        () => resolve(false),
      )
    })
  const client = { cert: trusted.certificate, key: trusted.key }
  t.true(await connects(client))
  t.false(await connects({}))
  t.false(await connects({ cert: stranger.certificate, key: stranger.key }))
  t.is((await signedFetch('any', { method: 'GET', url: `${node.endpoint}/admin/identity` })).status, 403)
  await copyFile(second.certificate, first.certificate)
  await copyFile(second.key, first.key)
  await until(async () => await connects({ ...client, ca: await readFile(second.ca) }))
})

test("a storage node's metrics need the token", async t => {
  const metricsTokenFile = join(await tempFolder(t), 'token')
  await writeFile(metricsTokenFile, 'scrape')
  const app = createStatusApp({ ready: () => true, metrics: async () => 'up 1', metricsTokenFile })
  const server = await listen(app, { host: '127.0.0.1', port: 0 })
  t.teardown(() => server.close(0))
  for (const [authorization, status] of Object.entries({ '': 403, 'Bearer other': 403, 'Bearer scrape': 200 }))
    t.is((await fetch(`${endpointOf(server)}/metrics`, { headers: { authorization } })).status, status)
})
