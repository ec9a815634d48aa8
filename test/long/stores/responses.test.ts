/** Responses that the real services can give, and the emulators do not. */
import { hash } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import type { ServerResponse } from 'node:http'
import { join } from 'node:path'
import { inspect } from 'node:util'
import { gzipSync } from 'node:zlib'
import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { openObjects } from '../../../server/main/adapters/objects.ts'
import { BucketDenied, BucketMissing, getWhole, listSorted } from '../../../server/ports/objects/objects.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { type Handler, sendJson, startGoogleMetadata, startMock } from './mocks.ts'

type Dialect = {
  scheme: string
  page(response: ServerResponse, names: string[], next: string): void
  error(response: ServerResponse, status: number, isBucketMissing?: boolean): void
  headersOf(bytes: Buffer): Record<string, string | number>
}

const XML = { 'content-type': 'application/xml' }
const md5Of = (bytes: Buffer) => hash('md5', bytes, 'base64')
const blob = (name: string, more = '') =>
  `<Blob><Name>${name}</Name><Properties><Etag>1</Etag><Content-Length>1</Content-Length></Properties>${more}</Blob>`

const AZURE: Dialect = {
  scheme: 'azure',
  page(response, names, next) {
    const blobs = [
      blob('folder', '<Metadata><hdi_isfolder>true</hdi_isfolder></Metadata>'),
      blob('other', '<Metadata><Hdi_isfolder>true</Hdi_isfolder></Metadata>'),
      ...names.map(name => blob(name)),
    ]
    const contents = `<Blobs>${names.length > 0 ? blobs.join('') : ''}</Blobs><NextMarker>${next}</NextMarker>`
    response.writeHead(200, XML).end(`<EnumerationResults ContainerName="bucket">${contents}</EnumerationResults>`)
  },
  error(response, status, isBucketMissing) {
    const code = isBucketMissing ? 'ContainerNotFound' : 'Other'
    response.writeHead(status, { ...XML, 'x-ms-error-code': code })
    response.end(`<Error><Code>${code}</Code><Message>the reason</Message></Error>`)
  },
  headersOf: bytes => ({ etag: '"7"', 'content-md5': md5Of(bytes), 'content-length': bytes.length }),
}

const GOOGLE: Dialect = {
  scheme: 'gs',
  page(response, names, nextPageToken) {
    const items = names.length > 0 ? names.map(name => ({ name, size: '1', generation: '1' })) : undefined
    sendJson(response, { kind: 'storage#objects', items, nextPageToken })
  },
  error(response, code, isBucketMissing) {
    const message = isBucketMissing ? 'The specified bucket does not exist.' : 'the reason'
    sendJson(response, { error: { code, message } }, code)
  },
  headersOf: bytes => ({
    'x-goog-generation': 7,
    'x-goog-hash': `crc32c=AAAAAA==, md5=${md5Of(bytes)}`,
    'content-length': bytes.length,
  }),
}

const metadata = await startGoogleMetadata()
test.after.always(metadata.close)

for (const { scheme, page, error, headersOf } of [AZURE, GOOGLE]) {
  /** The store sends each request twice at most. */
  const open = async (t: ExecutionContext, handle: Handler) => {
    const [{ url, close }, azureKeys] = [await startMock(handle), await tempFolder(t)]
    t.teardown(close)
    await writeFile(join(azureKeys, 'AZURE_STORAGE_KEY'), 'a2V5')
    const options = { azureAccount: 'tavola', azureEndpoint: `${url}/tavola`, azureKeys, gcsEndpoint: url }
    const opened = openObjects({
      ...options,
      dataDir: undefined,
      region: 'us-east-1',
      backupStore: `${scheme}://bucket`,
    })
    t.teardown(opened.connection.close)
    return { store: opened.probedStore!, ...opened }
  }

  test(`${scheme}: a list continues after empty pages and a failure, and omits directories`, async t => {
    const tokens: (string | undefined)[] = []
    const { store } = await open(t, ({ url }, response) => {
      const count = tokens.push(/(?:marker|pageToken)=(\w+)/.exec(url!)?.[1])
      if (count === 3) return error(response, 503)
      page(response, count === 2 ? ['a'] : count === 5 ? ['b'] : [], count < 5 ? `t${count}` : '')
    })
    t.deepEqual(
      (await listSorted(store, '')).map(({ name }) => name),
      ['a', 'b'],
    )
    t.deepEqual(tokens, [undefined, 't1', 't2', 't2', 't4'])
  })

  test(`${scheme}: the page of another server is not taken for an empty list`, async t => {
    const { store } = await open(t, (_, response) =>
      response.writeHead(200, XML).end('<html><body>Welcome</body></html>'),
    )
    await t.throwsAsync(listSorted(store, ''), { message: /not a list|blobItems/ })
  })

  test(`${scheme}: only passing failures are repeated, and no error holds the request`, async t => {
    let [status, requests] = [0, 0]
    const { store } = await open(t, (_, response) => error(response, status, ++requests > 0 && status === 404))
    for (status of [400, 401, 403, 404, 408, 409, 429, 500, 503]) {
      requests = 0
      const thrown = await t.throwsAsync(store.put('a', Buffer.from('private')))
      const isPassing = [408, 429, 500, 503].includes(status)
      t.deepEqual([requests, thrown instanceof BucketDenied], [isPassing ? 2 : 1, !isPassing], `${status}`)
      t.regex(thrown.message, status === 404 ? /does not exist/ : /the reason/)
      t.notRegex(inspect(thrown, { depth: 9 }), /private|Buffer|authorization/i)
    }
    status = 404
    await t.throwsAsync(getWhole(store, 'a'), { instanceOf: BucketMissing })
    await t.throwsAsync(store.delete('a'), { instanceOf: BucketMissing })
  })

  test(`${scheme}: an upload carries its checksum`, async t => {
    const bytes = Buffer.from('some bytes')
    const { store } = await open(t, ({ headers }, response, body) => {
      t.is(headers['x-ms-blob-content-md5'] ?? /"md5Hash":"(.*?)"/.exec(String(body))?.[1], md5Of(bytes))
      sendJson(response, { name: 'a' }, 201)
    })
    await store.put('a', bytes)
  })

  test(`${scheme}: an interrupted download continues with the same version`, async t => {
    const bytes = Buffer.from('0123456789')
    let interrupt = () => {}
    const { store } = await open(t, ({ url, headers }, response) => {
      const range = headers['x-ms-range'] ?? headers.range
      interrupt = () => void response.destroy()
      if (!range) return response.writeHead(200, headersOf(bytes)).write(bytes.subarray(0, 4))
      t.is(range, 'bytes=4-')
      t.true(headers['if-match'] === '"7"' || url!.includes('ifGenerationMatch=7'))
      const rest = bytes.subarray(4)
      response.writeHead(206, { ...headersOf(rest), 'content-range': 'bytes 4-9/10' }).end(rest)
    })
    const pieces: string[] = []
    for await (const piece of store.get('a')) if (pieces.push(String(piece)) === 1) interrupt()
    t.deepEqual(pieces, ['0123', '456789'])
  })

  test(`${scheme}: a download is verified, and is not decompressed`, async t => {
    const bytes = gzipSync('text')
    const { store } = await open(t, ({ url }, response) => {
      response.writeHead(200, { ...headersOf(bytes), 'content-encoding': 'gzip' })
      response.end(url!.includes('damaged') ? Buffer.alloc(bytes.length) : bytes)
    })
    t.deepEqual(await getWhole(store, 'a'), bytes)
    await t.throwsAsync(getWhole(store, 'damaged'), { message: /checksum/ })
  })

  test(`${scheme}: an abandoned download and a closed store end their requests`, async t => {
    let pending = 0
    const { store, connection } = await open(t, ({ method }, response) => {
      pending += 1
      response.on('close', () => (pending -= 1))
      if (method === 'GET') response.writeHead(200, headersOf(Buffer.alloc(9))).write('a')
    })
    for await (const _ of store.get('a')) break
    await until(() => pending === 0)
    const calls = [store.put('a', Buffer.of(1)), getWhole(store, 'a')].map(call =>
      t.throwsAsync(call, { message: /closed/ }),
    )
    await until(() => pending === 2)
    await connection.close()
    await Promise.all(calls)
    await until(() => pending === 0)
  })
}
