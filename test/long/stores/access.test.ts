/** Keys in files, the default credentials and proxies. The tests change variables, so they run one at a time. */
import { generateKeyPairSync } from 'node:crypto'
import { copyFile, rm, writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { setDefaultCACertificates } from 'node:tls'
import test, { type ExecutionContext } from 'ava'
import { launchTavola } from '../../../scripts/harness/process.ts'
import { until, untilSuccess } from '../../../scripts/harness/wait.ts'
import { openObjects } from '../../../server/main/adapters/objects.ts'
import { BucketDenied, getWhole, listSorted } from '../../../server/ports/objects/objects.ts'
import { issue, read } from '../../helpers/certificates.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { startAzurite } from './emulators.ts'
import { sendJson, startGoogleMetadata, startMock } from './mocks.ts'

/** Only the mock of a proxy knows this name. */
const OUTSIDE = 'store.example.test'

const metadata = await startGoogleMetadata()
test.after.always(metadata.close)

/** The mock is an HTTPS server for both stores and for Microsoft Entra. `signer` returns the header of a deletion. */
async function setUp(t: ExecutionContext, scheme: string) {
  const folder = await tempFolder(t)
  const files = await issue(folder, 'store', ['IP:127.0.0.1', 'DNS:localhost', `DNS:${OUTSIDE}`])
  const { ca, certificate: cert, key } = await read(files)
  setDefaultCACertificates([ca])
  const signers: string[] = []
  const { url, host, close } = await startMock(
    ({ url: path, method, headers }, response, body) => {
      if (path!.includes('openid-configuration')) {
        const endpoints = ['authorization_endpoint', 'token_endpoint', 'jwks_uri'].map(name => [
          name,
          `${url}/adfs/token`,
        ])
        return sendJson(response, { issuer: `${url}/adfs`, ...Object.fromEntries(endpoints) })
      }
      const assertion = new URLSearchParams(String(body)).get('client_assertion')
      if (assertion)
        return sendJson(response, { access_token: `for-${assertion}`, token_type: 'Bearer', expires_in: 3600 })
      // Azure refuses to delete only the blob if it has snapshots.
      if (scheme === 'azure' && method === 'DELETE' && headers['x-ms-delete-snapshots'] !== 'include')
        return response.writeHead(409, { 'x-ms-error-code': 'SnapshotsPresent' }).end()
      signers.push(headers.authorization!)
      response.writeHead(202).end()
    },
    { cert, key },
  )
  t.teardown(close)
  const azure = { azureAccount: 'tavola', azureEndpoint: `${url}/tavola`, azureKeys: folder }
  const google = { gcsEndpoint: url, gcsKeys: folder }
  const opened = openObjects({
    ...azure,
    ...google,
    dataDir: undefined,
    region: 'us-east-1',
    backupStore: `${scheme}://bucket`,
  })
  t.teardown(opened.connection.close)
  const store = opened.probedStore!
  const write = (name: string, text: string) => writeFile(join(folder, name), text)
  return {
    folder,
    files,
    url,
    host,
    signers,
    store,
    write,
    signer: () => store.delete('a').then(() => signers.at(-1)!),
  }
}

test.serial('Azure uses the workload identity until a key appears', async t => {
  const { folder, url, signer, write } = await setUp(t, 'azure')
  await write('token', 'pod')
  Object.assign(process.env, {
    AZURE_AUTHORITY_HOST: url,
    // For every other tenant, the SDK would ask Microsoft whether it knows this authority.
    AZURE_TENANT_ID: 'adfs',
    AZURE_CLIENT_ID: 'client',
    AZURE_FEDERATED_TOKEN_FILE: join(folder, 'token'),
    // After a failure, the chain must not go on to the metadata address.
    AZURE_TOKEN_CREDENTIALS: 'WorkloadIdentityCredential',
  })
  t.is(await signer(), 'Bearer for-pod')
  await write('AZURE_STORAGE_KEY', 'a2V5\n')
  await until(async () => (await signer()).startsWith('SharedKey tavola:'))
})

test.serial('Azure refuses a wrong key, and accepts the right one without a restart', async t => {
  const { options, close } = await startAzurite(['bucket'])
  t.teardown(close)
  const azureKeys = await tempFolder(t)
  const file = join(azureKeys, 'AZURE_STORAGE_KEY')
  await writeFile(file, 'AccountName=tavola;AccountKey=a2V5')
  const { objects, connection } = openObjects({
    ...options,
    azureKeys,
    dataDir: undefined,
    region: 'us-east-1',
    backupStore: 'azure://bucket',
  })
  t.teardown(connection.close)
  await t.throwsAsync(listSorted(objects, ''), {
    instanceOf: BucketDenied,
    message: /must contain only the account's key/,
  })
  await writeFile(file, 'a2V5')
  await until(() => listSorted(objects, '').catch(error => error instanceof BucketDenied && /403/.test(error.message)))
  await copyFile(join(options.azureKeys!, 'AZURE_STORAGE_KEY'), file)
  t.deepEqual(await untilSuccess(() => listSorted(objects, '')), [])
})

// It runs before the other tests of Google, because a process remembers that it has found the server.
test.serial('Google asks again for a metadata server that was late', async t => {
  const { signer } = await setUp(t, 'gs')
  metadata.state.lateProbes = 1
  t.is(await signer(), 'Bearer from-metadata')
  t.is(metadata.state.lateProbes, 0)
})

test.serial('Google uses the current key, and the metadata server without one', async t => {
  const { folder, signer, write } = await setUp(t, 'gs')
  const private_key = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({
    type: 'pkcs8',
    format: 'pem',
  })
  // In another universe the SDK signs its own token. Otherwise it would ask Google for one.
  const keyOf = (client_email: string) => JSON.stringify({ client_email, private_key, universe_domain: 'example.test' })
  const issuer = async () => JSON.parse(Buffer.from((await signer()).split('.')[1]!, 'base64url').toString()).iss
  await write('key.json', '{"private_key": secret')
  const refusal = await t.throwsAsync(signer(), { instanceOf: BucketDenied, message: /key.json must be JSON/ })
  t.notRegex(refusal.message, /secret/)
  await write('key.json', keyOf('old'))
  t.is(await untilSuccess(issuer), 'old')
  await write('key.json', keyOf('new'))
  await until(async () => (await issuer()) === 'new')
  await rm(join(folder, 'key.json'))
  await until(async () => (await signer()) === 'Bearer from-metadata')
})

test.serial("a metadata server's 404 is not taken for a missing object", async t => {
  const { store, signer } = await setUp(t, 'gs')
  metadata.state.tokenStatus = 404
  await t.throwsAsync(getWhole(store, 'a'), { instanceOf: BucketDenied, message: /no access token/ })
  await t.throwsAsync(store.delete('a'), { instanceOf: BucketDenied })
  metadata.state.tokenStatus = 200
  t.is(await signer(), 'Bearer from-metadata')
})

for (const scheme of ['azure', 'gs'])
  for (const name of [OUTSIDE, 'localhost'])
    test.serial(`${scheme} ${name === OUTSIDE ? 'follows' : 'bypasses'} HTTPS_PROXY for ${name}`, async t => {
      const { folder, files, url, host, signers, write } = await setUp(t, scheme)
      await write('AZURE_STORAGE_KEY', 'a2V5')
      const tunnels = new Set<string>()
      const proxy = await startMock((_, response) => response.writeHead(502).end())
      t.teardown(proxy.close)
      const port = Number(host.split(':')[1])
      proxy.server.on('connect', (request, socket) => {
        tunnels.add(request.url!)
        const target = connect(port, '127.0.0.1', () => socket.write('HTTP/1.1 200 OK\r\n\r\n'))
        pipeline(socket, target, socket, () => target.destroy())
      })
      const endpoint = url.replace('127.0.0.1', name)
      const azure = ['--azure-account=tavola', `--azure-endpoint=${endpoint}/tavola`, `--azure-keys=${folder}`]
      const flags = [`--data-dir=${folder}/data`, `--backup-store=${scheme}://bucket`, `--gcs-endpoint=${endpoint}`]
      // Tavola itself adds loopback to NO_PROXY.
      const env = { HTTPS_PROXY: proxy.url, NODE_EXTRA_CA_CERTS: files.ca }
      const tavola = launchTavola([...azure, ...flags], { env })
      t.teardown(() => tavola.kill('SIGKILL'))
      await tavola.ready
      await until(() => signers.length > 0)
      t.deepEqual([...tunnels], name === OUTSIDE ? [`${name}:${port}`] : [])
    })
