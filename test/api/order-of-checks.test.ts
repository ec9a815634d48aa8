/** Which fault a request with several reports, and whether it comes before the condition. */
import type { Update } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { INVALID_PARAMETER, invalid, refusal, sharedTable, startApi, tableRequest } from './api.ts'

const { db } = await startApi()
const TableName = sharedTable(db, { key: 'pk:S | sk:S', global: { byOwner: { key: 'holder:S' } } })
const Key = { pk: { S: 'p' }, sk: { S: 's' } }
const FALSE = 'attribute_exists(nothing)'

const transact = (update: Omit<Update, 'TableName'>) =>
  db.transactWriteItems({ TransactItems: [{ Update: { TableName, ...update } }] })

test('the type of a computed index key is checked before the condition', async t => {
  const set = (value: string) =>
    invalid(db.updateItem({ TableName, Key, UpdateExpression: `SET holder = ${value}`, ConditionExpression: FALSE }))
  const mismatch = (type: string) =>
    `${INVALID_PARAMETER}Type mismatch for Index Key holder Expected: S Actual: ${type} IndexName: byOwner`
  t.is(await set('a - b'), mismatch('{N,HD,DOUBLE,FLOAT}'))
  t.is(await set('list_append(a, b)'), mismatch('L'))
  t.regex(await set('a'), /^ConditionalCheckFailedException/)
})

test("an update's empty index key fails a transaction only if the condition holds", async t => {
  const update = { Key, UpdateExpression: 'SET holder = :h', ExpressionAttributeValues: { ':h': { S: '' } } }
  t.regex(await refusal(transact({ ...update, ConditionExpression: FALSE })), /\[ConditionalCheckFailed]$/)
  for (const ConditionExpression of [`NOT ${FALSE}`, undefined]) {
    t.regex(await refusal(transact({ ...update, ConditionExpression })), /^ValidationException: .* empty string value/)
  }
})

test('an assignment to a key cancels a transaction although the key is empty', async t => {
  const request = transact({ Key: { ...Key, pk: { S: '' } }, UpdateExpression: 'SET sk = a' })
  t.regex(await refusal(request), /^TransactionCanceledException: .*\[ValidationError]$/)
})

test('Query refuses a value that is too long for a key', async t => {
  const ExpressionAttributeValues = { ':h': { S: 'h'.repeat(3000) } }
  const request = { TableName, IndexName: 'byOwner', KeyConditionExpression: 'holder = :h', ExpressionAttributeValues }
  t.regex(await invalid(db.query(request)), /Size of hashkey has exceeded/)
})

test('Scan checks the ranges of numbers, then its expressions, and then that segments are paired', async t => {
  const ranges = await invalid(db.scan({ TableName, TotalSegments: 0, Segment: -1, Limit: 0 }))
  t.deepEqual(ranges.match(/(?<=Value at ')\w+/g), ['Limit', 'Segment', 'TotalSegments'])
  t.regex(await invalid(db.scan({ TableName, Segment: 1, ProjectionExpression: '#a' })), /^Invalid Projection/)
})

test('too long an attribute name is not echoed', async t => {
  const name = 'n'.repeat(65_536)
  const message = 'Attribute name is too large, must be less than 65536 bytes'
  const get = db.getItem({ TableName, Key, ProjectionExpression: '#n', ExpressionAttributeNames: { '#n': name } })
  t.is(await invalid(get), `${message} for key #n`)
  const update = db.updateItem({ TableName, Key, AttributeUpdates: { [name]: { Action: 'DELETE' } } })
  t.is(await invalid(update), `1 validation error detected: ${message}`)
})

test('CreateTable checks its tags before its definition', async t => {
  const request = tableRequest({ key: 'pk:S', more: { BillingMode: 'PROVISIONED', Tags: [{ Key: '?', Value: '' }] } })
  t.is(await invalid(db.createTable(request)), 'The Tag Key provided is invalid, Key: ?')
})
