/** The S3 adapter against servers that refuse requests or stall. */
import { hash } from 'node:crypto'
import { createServer, type RequestListener, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import test, { type ExecutionContext } from 'ava'
import { BucketDenied, BucketMissing, deleteAll, getWhole } from '../../../server/ports/objects/objects.ts'
import { S3Buckets, S3Connection, S3ObjectStore } from '../../../server/ports/objects/s3/s3.ts'

// These settings keep the SDK from searching for credentials.
process.env.AWS_ACCESS_KEY_ID = process.env.AWS_SECRET_ACCESS_KEY = 'test'
process.env.AWS_EC2_METADATA_DISABLED = 'true'

async function connected(t: ExecutionContext, answer: RequestListener): Promise<S3Connection> {
  const server = createServer(answer)
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  const connection = new S3Connection({ endpoint: `http://127.0.0.1:${port}`, region: 'us-east-1' })
  t.teardown(async () => {
    await connection.close()
    server.close()
    server.closeAllConnections()
  })
  return connection
}

test('every operation reports denied access', async t => {
  const connection = await connected(t, (request, response) => {
    request.resume()
    response.writeHead(403, { 'Content-Type': 'application/xml' })
    response.end('<Error><Code>AccessDenied</Code><Message>Not for you.</Message></Error>')
  })
  const objects = new S3ObjectStore(connection, 'b', '')
  const denied = { instanceOf: BucketDenied, message: 'access to the bucket b is denied: Not for you.' }
  await t.throwsAsync(objects.put('a', Buffer.of(1)), denied)
  await t.throwsAsync(getWhole(objects, 'a'), denied)
  await t.throwsAsync(deleteAll(objects, ''), denied)
  await t.throwsAsync(objects.delete('a'), denied)
})

test('closing the connection aborts requests to a stalled server', async t => {
  const { promise: asked, resolve: ask } = Promise.withResolvers<void>()
  const connection = await connected(t, () => ask())
  const objects = new S3ObjectStore(connection, 'b', '')
  const putting = objects.put('a', Buffer.of(1))
  await asked
  await Promise.all([connection.close(), t.throwsAsync(putting, { name: 'AbortError' })])
  await t.throwsAsync(objects.put('a', Buffer.of(1)), { name: 'AbortError' })
})

test('an interrupted download resumes', async t => {
  const ranges: (string | undefined)[] = []
  const connection = await connected(t, ({ headers }, response) => {
    ranges.push(headers.range)
    const from = Number(/\d+/.exec(headers.range ?? '0')![0])
    response.writeHead(from > 0 ? 206 : 200, { ETag: '"e"', 'Content-Length': 6 - from })
    response.write('abcdef'.slice(from, from + 3), () => response.destroy())
  })
  t.is(String(await getWhole(new S3ObjectStore(connection, 'b', ''), 'a')), 'abcdef')
  t.deepEqual(ranges, [undefined, 'bytes=3-'])
})

function refuse(response: ServerResponse, status: number, code: string): void {
  response.writeHead(status).end(`<Error><Code>${code}</Code><Message>Refused.</Message></Error>`)
}

test('a bucket that requires checksums and denies listing can be written to', async t => {
  const stored: string[] = []
  const connection = await connected(t, async (request, response) => {
    const body = Buffer.concat(await request.toArray())
    if (request.method !== 'PUT') return refuse(response, 403, 'AccessDenied')
    if (request.headers['content-md5'] !== hash('md5', body, 'base64')) return refuse(response, 400, 'InvalidRequest')
    stored.push(String(body))
    response.end()
  })
  await (await new S3Buckets(connection).open('b'))!.put('a', Buffer.from('content'))
  t.deepEqual(stored, ['content'])
})

for (const [status, code, message] of [
  [301, 'PermanentRedirect', /--s3-region/],
  [400, 'AuthorizationHeaderMalformed', /--s3-region/],
  [400, 'IllegalLocationConstraintException', /--s3-region/],
  [400, 'InvalidRequest', /refuses the request/],
] as const)
  test(`${code} is a permanent error`, async t => {
    const connection = await connected(t, (_, response) => refuse(response, status, code))
    const bucket = await new S3Buckets(connection).open('b')
    await t.throwsAsync(bucket!.put('a', Buffer.of(1)), { instanceOf: BucketDenied, message })
  })

test('a missing bucket is a permanent error', async t => {
  const connection = await connected(t, (_, response) => refuse(response, 404, 'NoSuchBucket'))
  await t.throwsAsync(new S3ObjectStore(connection, 'b', '').put('a', Buffer.of(1)), { instanceOf: BucketMissing })
})

test('the client ignores endpoints from the environment, such as AWS_ENDPOINT_URL', async t => {
  const { client } = await (await connected(t, () => t.fail())).load()
  t.true(client.config.ignoreConfiguredEndpointUrls)
})

test('a delete succeeds if only the object is missing', async t => {
  const connection = await connected(t, ({ url }, response) =>
    refuse(response, 404, url!.startsWith('/b/') ? 'NoSuchKey' : 'NoSuchBucket'),
  )
  await t.notThrowsAsync(new S3ObjectStore(connection, 'b', '').delete('a'))
  await t.throwsAsync(new S3ObjectStore(connection, 'gone', '').delete('a'), { instanceOf: BucketMissing })
})

test('a truncated listing fails if its token is missing or stays the same', async t => {
  for (const token of ['', '<NextContinuationToken>same</NextContinuationToken>']) {
    const page = `<ListBucketResult><IsTruncated>true</IsTruncated>${token}</ListBucketResult>`
    const connection = await connected(t, (_, response) => response.end(page))
    await t.throwsAsync(Array.fromAsync(new S3ObjectStore(connection, 'b', '').list('')), { message: /incomplete/ })
  }
})

test('a download fails if the server ignores the range with which it resumes', async t => {
  const connection = await connected(t, ({ headers }, response) => {
    response.writeHead(200, { ETag: '"e"', 'Content-Length': 6 })
    if (headers.range) response.end('abcdef')
    else response.write('abc', () => response.destroy())
  })
  await t.throwsAsync(getWhole(new S3ObjectStore(connection, 'b', ''), 'a'), { message: /did not continue/ })
})
