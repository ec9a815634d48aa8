/** Zero bytes are escaped twice, so the longest binary keys take more than 18 KB in the store. */
import test from 'ava'
import { equalLarge } from '../helpers/equal.ts'
import { tempFolder } from '../helpers/temp.ts'
import { type Api, indexed, makeTable, type Plain, startOwnApi } from './api.ts'

const TableName = 'long-keys'
const SPEC = {
  name: TableName,
  key: 'pk:B | sk:B',
  local: { local: { key: 'pk:B | l:B' } },
  global: { global: { key: 'g:B | l:B' } },
}
const COUNT = 6

/** Returns zero bytes that end with `last`. */
function zeros(length: number, last = 0): Uint8Array {
  return new Uint8Array(length).with(-1, last)
}

/** The indexes have the reverse order of the table. Some items are large enough for a blob file. */
function itemOf(n: number, length = [0, 9000, 50_000][n % 3]!): Plain {
  const keys = { pk: zeros(2048), sk: zeros(1024, n), g: zeros(2048), l: zeros(1024, COUNT - 1 - n) }
  return { ...keys, n, text: 'x'.repeat(length) }
}

/** Returns the items of all pages, which have two items each. */
async function paged(read: (more: Plain) => Promise<{ Items?: Plain[]; LastEvaluatedKey?: Plain }>): Promise<Plain[]> {
  const items: Plain[] = []
  let ExclusiveStartKey: Plain | undefined
  do {
    const page = await read({ Limit: 2, ExclusiveStartKey })
    items.push(...page.Items!)
    ExclusiveStartKey = page.LastEvaluatedKey
  } while (ExclusiveStartKey)
  return items
}

test('the longest keys of zero bytes work in a table and both kinds of indexes, also after a restart', async t => {
  const check = async ({ docs }: Api, items: Plain[]) => {
    await indexed(docs, TableName, 'global', items.length)
    for (let n = 0; n < COUNT; n++) {
      const { Item } = await docs.get({ TableName, Key: { pk: zeros(2048), sk: zeros(1024, n) } })
      equalLarge(
        t,
        Item,
        items.find(item => item.n === n),
      )
    }
    for (const [IndexName, hash, range] of [
      [undefined, 'pk', 'sk'],
      ['local', 'pk', 'l'],
      ['global', 'g', 'l'],
    ] as const) {
      const sorted = IndexName ? items.toReversed() : items
      equalLarge(t, await paged(more => docs.scan({ TableName, IndexName, ...more })), sorted)
      const conditions: [string, Plain, Plain[]][] = [
        [`begins_with(${range}, :a)`, { ':a': zeros(1023) }, sorted],
        [`${range} = :a`, { ':a': sorted[0]![range] }, sorted.slice(0, 1)],
        [`${range} > :a`, { ':a': sorted[0]![range] }, sorted.slice(1)],
        [`${range} < :a`, { ':a': sorted[3]![range] }, sorted.slice(0, 3)],
        [`${range} BETWEEN :a AND :b`, { ':a': sorted[1]![range], ':b': sorted[3]![range] }, sorted.slice(1, 4)],
      ]
      for (const [condition, values, expected] of conditions)
        for (const ScanIndexForward of [true, false]) {
          const KeyConditionExpression = `${hash} = :hash AND ${condition}`
          const ExpressionAttributeValues = { ':hash': zeros(2048), ...values }
          const query = { TableName, IndexName, KeyConditionExpression, ExpressionAttributeValues, ScanIndexForward }
          const found = await paged(more => docs.query({ ...query, ...more }))
          equalLarge(t, found, ScanIndexForward ? expected : expected.toReversed(), `${IndexName}: ${condition}`)
        }
    }
  }

  const dataDir = await tempFolder(t)
  let api = await startOwnApi(t, { dataDir })
  const restart = async () => {
    await api.node.close()
    api = await startOwnApi(t, { dataDir })
  }
  await makeTable(api.db, SPEC)
  const items = Array.from({ length: COUNT }, (_, n) => itemOf(n))
  for (const Item of items) await api.docs.put({ TableName, Item })
  await check(api, items)
  await restart()
  await check(api, items)

  items[1] = itemOf(1, 10)
  await api.docs.put({ TableName, Item: items[1] })
  const { pk, sk } = items.splice(4, 1)[0]!
  await api.docs.delete({ TableName, Key: { pk, sk } })
  await check(api, items)
  await restart()
  await check(api, items)
})
