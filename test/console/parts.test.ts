/** Tests what needs no browser: the served files, table activity and the console's pure modules. */

import { execFileSync } from 'node:child_process'
import { globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import test from 'ava'
import { nodeState, replicaText, type ClusterStatus as ShownStatus } from '../../console/model/cluster.ts'
import { csvLines } from '../../console/model/csv.ts'
import { SNIPPETS } from '../../console/model/snippets.ts'
import { isSelect } from '../../console/model/statement.ts'
import { cellText } from '../../console/model/values.ts'
import { silent } from '../../server/base/logger.ts'
import { systemRandom } from '../../server/base/random.ts'
import type { ClusterStatus } from '../../server/cluster/controller/cluster-status.ts'
import { diagnosisOf } from '../../server/cluster/controller/diagnosis.ts'
import { statusText } from '../../server/cluster/controller/status-text.ts'
import { type ConsoleOptions, consoleReply } from '../../server/gateway/http/console.ts'
import { LIBRARIES, SHARED } from '../../server/gateway/http/console-sources.ts'
import type { HttpRequest } from '../../server/gateway/http/message.ts'
import type { Call } from '../../server/gateway/operation.ts'
import { LocalMetadata } from '../../server/ports/metadata/local/local.ts'
import { tableActivityReport } from '../../server/services/dynamodb/insights/activity.ts'
import { activityReporter, readActivity } from '../../server/telemetry/activity.ts'
import type { Definition } from '../../server/telemetry/definition.ts'
import { ManualClock } from '../helpers/manual-clock.ts'
import { startTestNode } from '../helpers/node.ts'

const FOLDER = fileURLToPath(new URL('../../console/', import.meta.url))

async function get(path: string, options: ConsoleOptions = { console: 'on' }, headers = {}) {
  return consoleReply({ method: 'GET', headers, socket: { localPort: 8000 } } as HttpRequest, path, options)
}

test('the console is served only where it is turned on, and leaves the health check alone', async t => {
  t.is(await get('/console/', {}), undefined)
  t.is(await get('/console/', { console: 'on', consolePort: 8080 }), undefined)
  t.is(await get('/'), undefined)
  t.like(await get('/', { consolePort: 8000 }), { status: 302 })
  t.like(await get('/console'), { status: 302 })
})

test('only the files of the console are served, with a strict policy', async t => {
  for (const name of [
    '../package.json',
    '../bin/tavola.js',
    '%2e%2e/bin/tavola.js',
    'tsconfig.json',
    'ui',
    '__proto__',
  ])
    t.like(await get(`/console/${name}`), { status: 404 }, name)
  const headers = (await get('/console/'))!.headers!
  const header = (name: string) => headers[headers.indexOf(name) + 1]!
  t.regex(header('Content-Security-Policy'), /^default-src 'none';.*frame-ancestors 'none'/)
  t.notRegex(header('Content-Security-Policy'), /unsafe/)
  t.like(await get('/console/', undefined, { 'if-none-match': header('ETag') }), { status: 304, body: '' })
})

test('what the console reads with GET is not kept by browsers or proxies', async t => {
  const node = await startTestNode({ inMemory: true })
  t.teardown(() => node.close())
  for (const path of ['/admin/auth', '/admin/cluster', '/table-activity', '/2015-03-31/event-source-mappings'])
    t.is((await fetch(node.endpoint + path)).headers.get('cache-control'), 'no-store', path)
})

test('every file in the import map is served, and no other file of the server', async t => {
  const { imports } = JSON.parse(/"importmap">(.*?)</.exec(String((await get('/console/'))!.body))![1]!)
  t.truthy(imports['style-mod'], 'the dependencies of a library are included')
  for (const url of Object.values<string>(imports)) t.like(await get(`/console${url.slice(1)}`), { status: 200 }, url)
  for (const name of ['server/gateway/http/console.ts', 'vendor/koa/lib/application.js', 'vendor/preact/package.json'])
    t.like(await get(`/console/${name}`), { status: 404 }, name)
})

test('the console imports only lower layers, its libraries and the shared files of the server', t => {
  const layerOf = (file: string) => ['..', 'model', 'api', 'ui', 'pages', 'main.tsx'].indexOf(file.split('/')[0]!)
  const shared = globSync(
    SHARED.map(entry => `../server/${entry.replace(/\/$/, '/**/*.ts')}`),
    { cwd: FOLDER },
  )
  for (const file of [...globSync('**/*.{ts,tsx}', { cwd: FOLDER }), ...shared]) {
    const text = readFileSync(join(FOLDER, file), 'utf8')
    for (const [, specifier] of text.matchAll(/(?:^(?:import|export|\})[^'\n]* from |import\()'([^']+)'/gm)) {
      const target = join(dirname(file), specifier!)
      const isAllowed = specifier!.startsWith('.')
        ? shared.includes(target) || (layerOf(target) > 0 && layerOf(target) <= layerOf(file))
        : LIBRARIES.includes(specifier!)
      t.true(isAllowed, `${file} imports ${specifier}`)
    }
  }
})

test('CSV contains no formulas and keeps numbers', t => {
  const texts = ['=1+1', ' @A1', '\t-2', 'a;+3', 'a\n"=4', 'a-b, "c"']
  const items = texts.map(S => ({ '=x': { S } }))
  t.deepEqual(
    [...csvLines(items, [])].map(line => line.trim()),
    [`"'=x (S)"`, `"'=1+1"`, `"' @A1"`, `"\t'-2"`, `"a;'+3"`, `"a\n'""=4"`, '"a-b, ""c"""'],
  )
  t.is([...csvLines([{ n: { N: '-1.5' } }], [])][1], '-1.5\r\n')
})

test('cells reveal invisible characters and sort number sets by value', t => {
  const values = [{ S: 'a "b"' }, { S: '007' }, { S: 'a\u200bb' }, { S: 'a\tb' }, { NS: ['10', '9'] }, { BOOL: false }]
  t.deepEqual(values.map(cellText), ['a "b"', '"007"', '"a\\u200bb"', '"a\\tb"', '<<9, 10>>', 'false'])
})

test('comments neither hide a SELECT nor make a write look like one', t => {
  t.true(isSelect('-- a\n/* b */ SELECT * FROM notes'))
  t.false(isSelect(`/* select */ UPDATE notes SET a = '*/ select' WHERE id = 'a'`))
})

test('code snippets keep text as it is and decode binary values', t => {
  const S = `it's $HOME "B": "x" true`
  const request = {
    operation: 'Scan',
    input: { ConsistentRead: true, ExpressionAttributeValues: { ':s': { S }, ':b': { B: 'AP8=' } } },
  }
  const server = { endpoint: 'http://127.0.0.1:8000', region: 'us-east-1' }
  const printLastArgument = 'aws() { for last; do :; done; printf %s "$last"; }'
  t.deepEqual(
    JSON.parse(execFileSync('sh', ['-c', `${printLastArgument}\n${SNIPPETS.CLI(request, server)}`]).toString()),
    request.input,
  )
  for (const part of [JSON.stringify(S), '"ConsistentRead": True,', 'base64.b64decode("AP8=")'])
    t.true(SNIPPETS.Python(request, server).includes(part), part)
  for (const part of [JSON.stringify(S), 'Buffer.from("AP8=", "base64")'])
    t.true(SNIPPETS.JavaScript(request, server).includes(part), part)
})

test('the cluster is described in the words of tavola status', t => {
  const place = { name: 'one', zone: 'a', pool: 'default', address: null, replicas: 1, healthy: 0, leaders: 0 }
  const node = { ...place, live: false, awaySince: '2026-01-01T00:00:00Z', draining: true, empty: false }
  const replica = { node: 'one', state: 'away' as const, healthy: false, lag: 3, bytes: 0 }
  const partitions = [{ id: 'p', name: 'orders/1', table: 'orders', leader: null, replicas: [replica] }]
  for (const levels of [[], ['note'], ['risk', 'note'], ['down', 'risk']] as const) {
    const problems = levels.map(level => ({ level, reason: 'NodeDown' as const, what: '', doing: '' }))
    const status: ClusterStatus = {
      at: '2026-01-01T03:05:00Z',
      nodes: [node],
      tables: [],
      partitions,
      moves: [],
      problems,
    }
    const shown: ShownStatus = { services: [], diagnosis: diagnosisOf(problems), ...status }
    for (const text of [shown.diagnosis.headline, nodeState(node, shown.at), replicaText(replica)])
      t.true(statusText(status, true).includes(text), text)
  }
})

test('activity is summed over servers, kept within its account, and reported only on demand', async t => {
  const clock = new ManualClock()
  const metadata = new LocalMetadata(':memory:', systemRandom)
  t.teardown(() => metadata.close())
  for (const perSecond of [2, 3]) {
    const read = () =>
      ['orders', '222222222222:carts'].map(table => ({
        labels: { table, cause: 'key-range' },
        value: 99 + (perSecond * clock.monotonic()) / 1000,
      }))
    const metric: Definition = { name: 'tavola_consumed_read_capacity_units_total', help: '', kind: 'counter', read }
    const metrics = [metric, { ...metric, name: 'tavola_throttle_causes_total' }]
    const leaseKeeper = { lease: await metadata.lease() }
    await activityReporter({ metadata, clock, leaseKeeper, logger: silent }, async () => metrics).start()
  }
  const ask = () =>
    tableActivityReport(() => readActivity({ metadata, clock })).handle({}, { account: '222222222222' } as Call)
  await clock.advance(10_000)
  t.deepEqual(await ask(), { servers: 0, tables: [] })
  await clock.advance(10_000)
  t.deepEqual(await ask(), {
    servers: 2,
    tables: [{ name: 'carts', figures: { readUnits: 5, 'throttled:key-range': 5 } }],
  })
  await clock.advance(70_000)
  t.deepEqual(await metadata.list('activity/reports/'), [])
})
