/** The private CA and the key files of an S3 server. */
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { type ObjectOptions, openObjects } from '../../../server/main/adapters/objects.ts'
import { keysIn } from '../../../server/ports/objects/s3/access-files.ts'
import { issue, read } from '../../helpers/certificates.ts'
import { tempFolder } from '../../helpers/temp.ts'

async function setUp(t: ExecutionContext) {
  const folder = await tempFolder(t)
  const files = await issue(folder, 's3')
  const { certificate: cert, key } = await read(files)
  const signers: string[] = []
  const server = createServer({ cert, key }, (request, response) => {
    const { authorization, 'x-amz-security-token': token = 'none' } = request.headers
    signers.push(`${/Credential=(\w+)/.exec(authorization!)![1]} ${token}`)
    request.resume().on('end', () => response.end())
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => void server.close())
  const write = (name: string, text: string) => writeFile(join(folder, name), `${text}\n`)
  await write('AWS_ACCESS_KEY_ID', 'old')
  await write('AWS_SECRET_ACCESS_KEY', 'secret')
  const s3Endpoint = `https://127.0.0.1:${(server.address() as AddressInfo).port}`
  const usual = { dataDir: undefined, region: 'us-east-1', backupStore: 's3://bucket', s3Endpoint }
  const open = (options: Partial<ObjectOptions> = {}) => {
    const opened = openObjects({ ...usual, s3Ca: files.ca, s3Keys: folder, ...options })
    t.teardown(opened.connection.close)
    return opened
  }
  return { folder, files, signers, write, open }
}

test('a server is trusted only with its own CA', async t => {
  const { folder, open, signers } = await setUp(t)
  for (const s3Ca of [undefined, (await issue(folder, 'other')).ca])
    await t.throwsAsync(open({ s3Ca }).probedStore!.put('a', Buffer.of(1)), { message: /certificate/ })
  await open().probedStore!.put('a', Buffer.of(1))
  // The SDK chooses the connection for a large body in another way.
  await open().objects.put('a', Buffer.alloc(3 * 2 ** 20))
  t.is(signers.length, 2)
})

test('an open store signs with new keys', async t => {
  const { open, signers, write } = await setUp(t)
  const { objects } = open()
  const signer = () => objects.put('a', Buffer.of(1)).then(() => signers.at(-1))
  t.is(await signer(), 'old none')
  await write('AWS_ACCESS_KEY_ID', 'new')
  await write('AWS_SESSION_TOKEN', 'token')
  await until(async () => (await signer()) === 'new token')
})

test('wrong paths are refused, and a folder without a key leaves the search to the SDK', async t => {
  const { folder, files, open } = await setUp(t)
  t.throws(() => open({ s3Ca: files.key }), { message: /--s3-ca must name a certificate/ })
  t.throws(() => open({ s3Keys: join(folder, 'missing') }), { message: /--s3-keys must name a folder/ })
  t.is(keysIn(await tempFolder(t)), undefined)
})
