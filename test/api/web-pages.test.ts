/** A server without required authentication serves only the user's own web pages. */
import test from 'ava'
import { hostNames, origins } from '../../server/main/cli/options/parsers.ts'
import { sharedTable, startApi, startOwnApi } from './api.ts'
import { apiHeaders, call, exchange } from './http.ts'

const { db, node } = await startApi({
  inMemory: true,
  console: 'on',
  cors: origins('https://App.example:443/, chrome-extension://abc'),
  allowedHosts: hostNames('DynamoDB.test:8000'),
})
const { endpoint } = node
const TableName = sharedTable(db, { key: 'pk:S' })

/** The statuses of a request on the lean path, one that Koa serves, a preflight, and the pages. */
async function statuses(headers: Record<string, string>, at = endpoint): Promise<number[]> {
  const chunked = { ...apiHeaders('ListTables'), 'Transfer-Encoding': 'chunked', ...headers }
  const replies = await Promise.all([
    call(at, 'ListTables', {}, headers),
    exchange(at, { headers: chunked, body: '{}' }),
    exchange(at, { method: 'OPTIONS', headers: { Origin: 'http://localhost', ...headers } }),
    ...['/admin/cluster', '/metrics', '/console/'].map(path => exchange(at, { method: 'GET', path, headers })),
  ])
  return [...new Set(replies.map(({ status }) => status))]
}

test('foreign pages and names are refused on every route', async t => {
  const pages = ['https://other.example', 'null', 'http://localhost.other.example', 'http://127.0.0.1.other.example']
  for (const Origin of [...pages, 'http://app.example', 'http://192.0.2.1:8000'])
    t.deepEqual(await statuses({ Origin }), [403], Origin)
  for (const Host of ['other.example:8000', '127.0.0.1.other.example', 'host.docker.internal.other.example'])
    for (const page of [{}, { Origin: `http://${Host}`, 'Sec-Fetch-Site': 'same-origin' }] as object[])
      t.deepEqual(await statuses({ Host, ...page }), [403], Host)
})

test('a refused request has no effect, and its answer says what to do', async t => {
  const page = await call(endpoint, 'DeleteTable', { TableName }, { Origin: 'https://other.example' })
  t.regex(page.text, /AccessDeniedException.*start it with --cors https:\/\/other\.example\./)
  t.is(page.headers['access-control-allow-origin'], undefined)
  const name = await call(endpoint, 'DeleteTable', { TableName }, { Host: 'other.example:8000' })
  t.regex(name.text, /--allowed-hosts other\.example\./)
  t.is((await db.describeTable({ TableName })).Table!.TableStatus, 'ACTIVE')
})

test('local pages, containers, the console behind a proxy and named origins are served', async t => {
  const local = ['http://localhost:3000', 'http://127.0.0.1:5173', 'http://[::1]', 'https://shop.localhost']
  for (const Origin of [...local, 'https://app.example', 'chrome-extension://abc'])
    t.deepEqual(await statuses({ Origin }), [200], Origin)
  const containers = ['host.docker.internal:8000', 'host.containers.internal', '172.17.0.1:8000']
  for (const Host of [...containers, 'LOCALHOST:8000', '[::1]:8000', 'dynamodb.test:8443'])
    t.deepEqual(await statuses({ Host }), [200], Host)
  t.deepEqual(await statuses({ Host: 'dynamodb.test', Origin: 'https://dynamodb.test' }), [200])
  t.deepEqual(await statuses({ Origin: 'https://proxy.example', 'Sec-Fetch-Site': 'same-origin' }), [200])
})

test('only required authentication admits all pages', async t => {
  const preflight = { method: 'OPTIONS', headers: { Origin: 'https://other.example', Host: 'tavola.example' } }
  for (const [auth, status] of Object.entries({ permissive: 403, required: 200 })) {
    const own = await startOwnApi(t, { inMemory: true, auth: auth as 'required' })
    t.is((await exchange(own.node.endpoint, preflight)).status, status)
  }
})

test('the options take no wildcard', t => {
  for (const text of ['*', 'https://*.example', 'app.example', 'https://app.example/page', 'null'])
    t.throws(() => origins(text), { message: /one origin/ })
  for (const text of ['*', 'http://dynamodb.test']) t.throws(() => hostNames(text), { message: /one name/ })
})
