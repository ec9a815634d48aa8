/** `GET /table-callers`: what it shows, and to whom. It also runs with several processes and with separate nodes. */
import test from 'ava'
import { until } from '../../scripts/harness/wait.ts'
import type { CallerReport } from '../../server/telemetry/history/cluster-history.ts'
import { clientOf, RETRYING } from '../helpers/clients.ts'
import { startTestNode } from '../helpers/node.ts'
import { tempFolder } from '../helpers/temp.ts'
import { BANK, keyOf, policyOf, SHOP, signedFetch, tableOf, writeCredentials } from './access.ts'
import { create } from './api.ts'

const arnOf = (table: string) => `arn:aws:dynamodb:us-east-1:${SHOP}:table/${table}`

test('a team sees the callers and expressions of its own tables, and no values', async t => {
  const credentials = await writeCredentials(await tempFolder(t), {
    shop: {},
    limited: { policy: policyOf({ Resource: arnOf('orders') }, { Action: 'tavola:GetMetrics' }) },
    excluded: { policy: policyOf({}, { Effect: 'Deny', Resource: arnOf('wages') }) },
    teller: { account: BANK },
  })
  const { endpoint, close } = await startTestNode({ inMemory: true, credentials })
  t.teardown(close)
  const as = (user: string) => clientOf(endpoint, { credentials: keyOf(user), ...RETRYING })
  const get = async (user: string, query = '') =>
    (await signedFetch(user, { method: 'GET', url: `${endpoint}/table-callers${query}` })).text
  const db = as('shop')
  const ResourcePolicy = JSON.stringify(policyOf({ Principal: { AWS: BANK }, Resource: arnOf('orders') }))
  const AttributeDefinitions = ['pk', 'day'].map(AttributeName => ({ AttributeName, AttributeType: 'S' as const }))
  const KeySchema = [{ AttributeName: 'day', KeyType: 'HASH' as const }]
  const GlobalSecondaryIndexes = [{ IndexName: 'byDay', KeySchema, Projection: { ProjectionType: 'ALL' as const } }]
  await create(db, tableOf('orders', { ResourcePolicy, AttributeDefinitions, GlobalSecondaryIndexes }))
  await create(db, tableOf('wages'))

  for (const n of [1, 2, 3]) await db.executeStatement({ Statement: `INSERT INTO orders VALUE {'pk': 'secret${n}'}` })
  await as('limited').executeStatement({ Statement: "SELECT * FROM orders WHERE note = 'secret'" })
  await as('excluded').executeStatement({ Statement: "SELECT * FROM orders.byDay WHERE pk = 'secret'" })
  const ScanFilter = { pk: { ComparisonOperator: 'EQ' as const, AttributeValueList: [{ S: 'secret1' }] } }
  await as('teller').scan({ TableName: arnOf('orders'), ScanFilter })
  await t.throwsAsync(as('teller').scan({ TableName: arnOf('wages') }), { name: 'AccessDeniedException' })
  await db.getItem({ TableName: 'wages', Key: { pk: { S: 'secret' } } })

  let report!: CallerReport
  await until(async () => {
    report = JSON.parse(await get('shop'))
    return report.callers.reduce((sum, { requests }) => sum + requests, 0) === 7
  })
  const user = (name: string) => `arn:aws:iam::${SHOP}:user/${name}`
  t.deepEqual(report.callers.map(row => [row.caller, row.operation, row.table, row.scanned, row.returned]).sort(), [
    [`account ${BANK}`, 'Scan', 'orders', 3, 1],
    [user('excluded'), 'ExecuteStatement', 'orders', 0, 0],
    [user('limited'), 'ExecuteStatement', 'orders', 3, 0],
    [user('shop'), 'ExecuteStatement', 'orders', 0, 0],
    [user('shop'), 'GetItem', 'wages', 0, 0],
  ])
  t.deepEqual([...new Set(report.slowest.map(({ index = '-', expression }) => `${index} ${expression}`))].sort(), [
    '- ',
    '- INSERT INTO orders VALUE {?: ?}',
    '- SELECT * FROM orders WHERE note = ?',
    '- filter: pk EQ ?',
    'byDay SELECT * FROM orders.byDay WHERE pk = ?',
  ])
  t.notRegex(JSON.stringify(report), /secret|teller/)

  t.like(JSON.parse(await get('teller')), { account: BANK, callers: { length: 0 } })
  t.regex(await get('teller', `?table=${arnOf('orders')}`), /AccessDeniedException|ValidationException/)
  for (const name of ['limited', 'excluded']) {
    for (const query of ['', '?table=wages']) t.regex(await get(name, query), /AccessDeniedException/)
    const text = await get(name, '?table=orders')
    t.true(text.includes('"Scan"') && !text.includes('wages'), text)
  }
})
