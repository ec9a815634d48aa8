/** `GET /table-history`, also with several processes and with separate storage nodes. */
import test from 'ava'
import { until } from '../../scripts/harness/wait.ts'
import type { TableHistory } from '../../server/telemetry/history/cluster-history.ts'
import { makeTable, startApi } from './api.ts'

const { node, db } = await startApi()
const headers = {
  'x-amz-date': '20260101T000000Z',
  authorization:
    'AWS4-HMAC-SHA256 Credential=a/20260101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0',
}
const get = (query: string) => fetch(`${node.endpoint}/table-history?${query}`, { headers })

async function totalOf(table: string, figure: string): Promise<number> {
  const { points } = (await (await get(`table=${table}`)).json()) as TableHistory
  return points.reduce((sum, { figures }) => sum + (figures[figure] ?? 0), 0)
}

test('the history counts the requests and errors of all connections', async t => {
  const TableName = await makeTable(db, { key: 'pk:S' })
  const put = (pk: string) =>
    db.putItem({ TableName, Item: { pk: { S: pk } }, ConditionExpression: 'attribute_not_exists(pk)' })
  await Promise.all(Array.from({ length: 12 }, (_, i) => put(`${i}`)))
  await t.throwsAsync(put('0'))
  await until(async () => (await totalOf(TableName, 'writeUnits')) === 13)
  t.deepEqual([await totalOf(TableName, 'writeRequests'), await totalOf(TableName, 'failedConditions')], [12, 1])
})

test('the history refuses unknown tables, ranges and times', async t => {
  const table = await makeTable(db, { key: 'pk:S' })
  t.regex(await (await get('table=missing')).text(), /ResourceNotFoundException/)
  for (const query of ['', `table=${table}&range=day`, `table=${table}&after=-1`, `table=${table}&after=1e99`])
    t.regex(await (await get(query)).text(), /ValidationException/, query)
})
