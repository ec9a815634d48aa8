/** A client token recognizes a retry by what it does, however it is written. */
import type { AttributeValue, TransactWriteItem } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { refusal, sharedTable, startApi } from './api.ts'

const { db, docs } = await startApi()
const TableName = sharedTable(db, { key: 'pk:S' })
const MISMATCH = /^IdempotentParameterMismatchException/

const send = (ClientRequestToken: string, ...TransactItems: TransactWriteItem[]) =>
  refusal(db.transactWriteItems({ ClientRequestToken, TransactItems }))
const stored = async (pk: string) => (await docs.get({ TableName, Key: { pk }, ConsistentRead: true })).Item

function update(pk: string, UpdateExpression: string, values: Record<string, AttributeValue>): TransactWriteItem {
  return { Update: { TableName, Key: { pk: { S: pk } }, UpdateExpression, ExpressionAttributeValues: values } }
}

for (const count of [1, 12]) {
  test(`a retry of ${count} updates may change placeholders and the order of clauses and sets`, async t => {
    const keys = Array.from({ length: count }, (_, i) => `reworded-${count}-${i}`)
    const first = (pk: string) =>
      update(pk, 'ADD visits :one, colors :set', { ':one': { N: '1' }, ':set': { SS: ['red', 'blue'] } })
    const again = (pk: string) =>
      update(pk, 'add colors :c,visits :v', { ':c': { SS: ['blue', 'red'] }, ':v': { N: '1.0' } })
    for (const make of [first, again, first]) t.is(await send(`reworded-${count}`, ...keys.map(make)), 'done')
    for (const pk of keys) t.is((await stored(pk))!.visits, 1)
  })
}

test('a request that does something else does not match', async t => {
  const values = { ':a': { L: [{ S: 'x' }, { S: 'y' }] }, ':b': { N: '2' } }
  const text = 'SET one = :a, two = :b'
  const { Update } = update('other', text, values)
  t.is(await send('other', { Update }), 'done')
  for (const action of [
    update('other', 'SET one = :b, two = :a', values),
    update('other', text, { ...values, ':a': { L: [{ S: 'y' }, { S: 'x' }] } }),
    update('other', text, { ...values, ':b': { S: '2' } }),
    update('other', 'SET one = :a ADD two :b', values),
    update('another', text, values),
    { Update: { ...Update!, ConditionExpression: 'attribute_exists(pk)' } },
  ]) {
    t.regex(await send('other', action), MISMATCH)
  }
})

test('a cancelled transaction commits once when it is retried in other words', async t => {
  const add = (name: string) => {
    const { Update } = update('late', `ADD visits ${name}`, { [name]: { N: '1' } })
    return send('late', { Update: { ...Update!, ConditionExpression: 'attribute_exists(pk)' } })
  }
  t.regex(await add(':a'), /^TransactionCanceledException/)
  await docs.put({ TableName, Item: { pk: 'late' } })
  for (const name of [':b', ':c', ':a']) t.is(await add(name), 'done')
  t.is((await stored('late'))!.visits, 1)
})

test('statements match by their meaning', async t => {
  await docs.put({ TableName, Item: { pk: 'statement', visits: 0 } })
  const add = (amount: string) => {
    const Statement = `UPDATE "${TableName}" SET visits = visits + ${amount} WHERE pk = 'statement'`
    return refusal(db.executeTransaction({ ClientRequestToken: 'statement', TransactStatements: [{ Statement }] }))
  }
  for (const amount of ['5', '5.00']) t.is(await add(amount), 'done')
  t.regex(await add('6'), MISMATCH)
  t.is((await stored('statement'))!.visits, 5)
})

test('a token may have 36 code points', async t => {
  const action = update('long', 'ADD visits :v', { ':v': { N: '1' } })
  t.is(await send('𝄞'.repeat(36), action), 'done')
  t.regex(await send('𝄞'.repeat(37), action), /less than or equal to 36$/)
})
