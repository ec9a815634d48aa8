/** Rules that span several item operations: the size limit, error wordings, missing items and large requests. */
import test from 'ava'
import { resourceNotFound } from '../../../server/data/model/errors.ts'
import type { AttributeValue } from '../../../server/data/model/item.ts'
import type { Operation } from '../../../server/gateway/operation.ts'
import { batchGetItem } from '../../../server/services/dynamodb/items/BatchGetItem.ts'
import { batchWriteItem } from '../../../server/services/dynamodb/items/BatchWriteItem.ts'
import { deleteItem } from '../../../server/services/dynamodb/items/DeleteItem.ts'
import { getItem } from '../../../server/services/dynamodb/items/GetItem.ts'
import { putItem } from '../../../server/services/dynamodb/items/PutItem.ts'
import { query } from '../../../server/services/dynamodb/items/Query.ts'
import { scan } from '../../../server/services/dynamodb/items/Scan.ts'
import { updateItem } from '../../../server/services/dynamodb/items/UpdateItem.ts'
import { executeStatement } from '../../../server/services/dynamodb/statements/ExecuteStatement.ts'
import { transactGetItems } from '../../../server/services/dynamodb/transactions/TransactGetItems.ts'
import { transactWriteItems } from '../../../server/services/dynamodb/transactions/TransactWriteItems.ts'
import fc from '../../helpers/fast-check.ts'
import { N, S, table } from '../../helpers/table-records.ts'
import { value } from '../model/arbitraries.ts'
import { handlersOn, stopHandlers } from './handlers.ts'

test.after.always(stopHandlers)

const TableName = 'Users'
const Key = { pk: S('k') }
const ITEM = { TableName, Key }
const ONE = '1 validation error detected: '
const INVALID = 'One or more parameter values were invalid: '
const LIMIT = 409_600
const UPDATE_TOO_LARGE = 'Item size to update has exceeded the maximum allowed size'

const users = () =>
  handlersOn(table(TableName, 'pk', { global: { byMail: { key: 'mail' } } }), table('Orders', 'pk sk:N'))
const actions = (...TransactItems: object[]) => ({ TransactItems })
const puts = (...items: object[]) => ({ RequestItems: { Users: items.map(Item => ({ PutRequest: { Item } })) } })
const using = (v: AttributeValue) => ({ ExpressionAttributeValues: { ':v': v } })
const update = (UpdateExpression: string, v?: AttributeValue) => ({ ...ITEM, UpdateExpression, ...(v && using(v)) })
const nested = (levels: number): AttributeValue => (levels === 0 ? S('x') : { M: { a: nested(levels - 1) } })
const sum = (numbers: number[]) => numbers.reduce((a, b) => a + b, 0)

/** Counts bytes without using the server's code. */
function plainSize({ S, N, B, SS, NS, BS, L, M }: AttributeValue): number {
  if (S !== undefined) return Buffer.from(S).length
  if (B !== undefined) return Buffer.from(B, 'base64').length
  if (N !== undefined) return plainNumberSize(N)
  if (L) return 3 + sum(L.map(element => 1 + plainSize(element)))
  if (M) return 3 + sum(Object.entries(M).map(([name, member]) => 1 + Buffer.from(name).length + plainSize(member)))
  const members = SS?.map(S => ({ S })) ?? NS?.map(N => ({ N })) ?? BS?.map(B => ({ B }))
  return members ? sum(members.map(plainSize)) : 1
}

function plainNumberSize(text: string): number {
  const unsigned = text.replace('-', '')
  const groups = unsigned.replace(/^0\.0*|0+$/g, '').split('.')
  return 1 + text.length - unsigned.length + sum(groups.map(digits => Math.ceil(digits.length / 2)))
}

/** The key outweighs the overhead of an update expression, so that the limit of the item applies first. */
const LONG_KEY = 'k'.repeat(50)

/** Returns one request for each way to write the item `{ pk, a, b }`. */
function writesOf(a: AttributeValue, b: AttributeValue): [Operation, object][] {
  const Key = { pk: S(LONG_KEY) }
  const put = { TableName, Item: { ...Key, a, b } }
  const set = { ...update('SET a = :a, b = :b'), Key, ExpressionAttributeValues: { ':a': a, ':b': b } }
  const insert = "INSERT INTO Users VALUE {'pk': ?, 'a': ?, 'b': ?}"
  return [
    [executeStatement, { Statement: insert, Parameters: [S(LONG_KEY.toUpperCase()), a, b] }],
    [putItem, put],
    [updateItem, set],
    [updateItem, { TableName, Key, AttributeUpdates: { a: { Value: a }, b: { Value: b } } }],
    [batchWriteItem, puts(put.Item)],
    [transactWriteItems, actions({ Put: put })],
    [transactWriteItems, actions({ Update: set })],
    [executeStatement, { Statement: 'UPDATE Users SET a = ? SET b = ? WHERE pk = ?', Parameters: [a, b, Key.pk] }],
  ]
}

test('every write path accepts 409,600 bytes and refuses one more', async t => {
  const property = fc.asyncProperty(fc.array(value, { minLength: 5 }), async L => {
    const { refusal } = users()
    const padding = 'x'.repeat(LIMIT - `pk${LONG_KEY}ab`.length - plainSize({ L }))
    for (const write of writesOf({ L }, S(padding))) t.is(await refusal(...write), 'none')
    for (const write of writesOf({ L }, S(`${padding}x`))) {
      t.regex(await refusal(...write), /^Item size (to update )?has exceeded|\[ValidationError\]$/)
    }
  })
  await fc.assert(property, { seed: 1, numRuns: 20 })
})

test('an update expression has a size limit of its own, even if its values are not stored', async t => {
  const { run, refusal } = users()
  const overheads = { 'SET c = :v': 23, 'SET c = :v REMOVE tmp': 27, 'SET c = if_not_exists(c, :v)': 78 }
  for (const [text, overhead] of Object.entries(overheads)) {
    const sized = (bytes: number) => update(text, S('x'.repeat(bytes - overhead)))
    t.is(await refusal(updateItem, sized(LIMIT)), 'none', text)
    t.is(await refusal(updateItem, sized(LIMIT + 1)), UPDATE_TOO_LARGE, text)
    const Update = { ...sized(LIMIT + 1), ConditionExpression: 'attribute_exists(nothing)' }
    t.is(await refusal(transactWriteItems, actions({ Update })), UPDATE_TOO_LARGE, text)
  }
  await run(updateItem, { ...ITEM, AttributeUpdates: { c: { Value: S('x'.repeat(LIMIT - 'pkkc'.length)) } } })
  t.regex(await refusal(transactWriteItems, actions({ Update: update('SET d = :v', N(1)) })), /\[ValidationError\]$/)
})

test('an index key that is too long is reported with its name and index', async t => {
  const { refusal } = users()
  const mail = S('x'.repeat(2049))
  const text = `${INVALID}Size limit exceeded for Index Key mail Actual Size: 2049 bytes Max Size: 2048 bytes IndexName: byMail`
  t.is(await refusal(putItem, { TableName, Item: { ...Key, mail } }), text)
  t.is(await refusal(batchWriteItem, puts({ ...Key, mail })), text)
  t.is(await refusal(updateItem, update('SET mail = :v', mail)), text)
})

test('names and placeholders that are too long are not repeated in the error', async t => {
  const { refusal } = users()
  t.is(
    await refusal(putItem, { TableName, Item: { ...Key, ['n'.repeat(65_536)]: N(1) } }),
    `${ONE}Attribute name is too large, must be less than 65536 bytes`,
  )
  t.regex(
    await refusal(deleteItem, { TableName, Key: { ['n'.repeat(65_536)]: N(1) } }),
    /must be less than 65536 bytes$/,
  )
  for (const [map, value] of Object.entries({ ExpressionAttributeNames: 'a', ExpressionAttributeValues: N(1) })) {
    t.is(
      await refusal(scan, { TableName, FilterExpression: 'a = b', [map]: { ['!'.repeat(256)]: value } }),
      `${map} contains invalid key: The expression attribute map contains a key that is too long; size of key: 256`,
    )
  }
})

test('an unknown ConditionalOperator has its own text', async t => {
  const text = 'Failed to satisfy constraint: Member must satisfy enum value set: [ALL, OR]'
  const input = { ...ITEM, Item: Key, ConditionalOperator: 'XOR' }
  for (const write of [putItem, updateItem, deleteItem]) t.is(await users().refusal(write, input), ONE + text)
  for (const read of [query, scan]) t.is(await users().refusal(read, input), text)
})

test('list_append can build the longest list that fits', async t => {
  const L = Array(110_000).fill(S(''))
  t.is(await users().refusal(updateItem, update('SET l = list_append(:v, :v)', { L })), 'none')
})

test('an update that only removes does not create an item', async t => {
  const { run } = users()
  for (const Update of [update('REMOVE x'), update('REMOVE x.y'), update('DELETE s :v', { SS: ['a'] })]) {
    t.deepEqual(await run(updateItem, { ...Update, ReturnValues: 'ALL_NEW' }), {})
    await run(transactWriteItems, actions({ Update }))
    t.deepEqual(await run(getItem, ITEM), {})
  }
  await run(updateItem, update('SET a = :v REMOVE x.y', N(1)))
  t.deepEqual(await run(getItem, ITEM), { Item: { ...Key, a: N(1) } })
})

test('a value that is only compared has the nesting limit too', async t => {
  const send = (levels: number) =>
    users().refusal(updateItem, { ...update('REMOVE b', nested(levels)), ConditionExpression: 'a = :v' })
  t.regex(await send(31), /^ConditionalCheckFailed/)
  t.regex(await send(32), /Nesting Levels/)
})

test('list_append cannot be nested', async t => {
  for (const text of ['list_append(list_append(:v, :v), :v)', 'list_append(:v, list_append(:v, :v))']) {
    t.regex(await users().refusal(updateItem, update(`SET a = ${text}`, { L: [] })), /this way .* list_append$/)
  }
})

test('each operation words an invalid value in its own way', async t => {
  const { refusal } = users()
  const cases: [AttributeValue, current: string, older: string][] = [
    [
      { SS: ['z', 'y', 'z'] },
      `${INVALID}Input collection ["y", "z", "z"] contains duplicates.`,
      `${INVALID}Input collection [z, y, z] contains duplicates.`,
    ],
    [
      N(''),
      'The parameter cannot be converted to a numeric value: ',
      'The parameter cannot be converted to a numeric value',
    ],
    [
      N('1e2147483647'),
      'Number overflow. Attempting to store a number with magnitude larger than supported range',
      'Number underflow. Attempting to store a number with magnitude smaller than supported range',
    ],
    [
      N('1E9223372036854775807'),
      'Number overflow. Attempting to store a number with magnitude larger than supported range',
      'The parameter cannot be converted to a numeric value: 1E9223372036854775807',
    ],
  ]
  for (const [pk, current, older] of cases) {
    t.is(await refusal(putItem, { TableName, Item: { pk } }), ONE + current)
    t.is(await refusal(updateItem, update('SET a = :v', pk)), ONE + current)
    t.is(await refusal(deleteItem, { TableName, Key: { pk } }), ONE + current)
    t.is(await refusal(getItem, { TableName, Key: { pk } }), current)
    t.is(await refusal(transactWriteItems, actions({ Update: update('SET a = :v', pk) })), current)
    t.is(await refusal(batchWriteItem, puts({ pk })), older)
    t.is(await refusal(scan, { TableName, FilterExpression: 'a = :v', ...using(pk) }), current)
  }
})

test('a JSON null is reported by name, after other invalid values', async t => {
  const put = (Item: object) => users().refusal(putItem, { TableName, Item })
  t.is(await put({ m: { M: { inner: null } } }), 'The supplied Item contains a null AttributeValue: inner is null')
  t.is(await put({ l: { L: [null] } }), 'The supplied Item contains a null AttributeValue')
  t.is(await put({ a: null, b: N('x') }), 'The parameter cannot be converted to a numeric value: x')
})

test('binary values are stored as canonical base64', async t => {
  const { run, refusal } = users()
  for (const [sent, stored] of Object.entries({ QUI: 'QUI=', 'QQ=': 'QQ==', '-Q==': '/Q==', 'Q-Q=': '//Q=' })) {
    await run(putItem, { TableName, Item: { ...Key, b: { B: sent }, s: { BS: [sent] } } })
    t.deepEqual((await run(getItem, ITEM)).Item, { ...Key, b: { B: stored }, s: { BS: [stored] } })
    t.regex(await refusal(putItem, { TableName, Item: { s: { BS: [sent, stored] } } }), /contains duplicates/)
  }
})

test('table names have 3 to 255 characters in all item operations', async t => {
  const { refusal } = users()
  for (const name of ['a', 'ab', 'a'.repeat(256)]) {
    const single = { TableName: name, Key, Item: Key }
    const requests: [Operation, object][] = [
      ...[getItem, putItem, updateItem, deleteItem, query, scan].map((op): [Operation, object] => [op, single]),
      [batchGetItem, { RequestItems: { [name]: { Keys: [Key] } } }],
      [batchWriteItem, { RequestItems: { [name]: [{ PutRequest: single }] } }],
      [transactGetItems, actions({ Get: single })],
      [transactWriteItems, actions({ Put: single })],
    ]
    for (const request of requests) t.regex(await refusal(...request), /^1 validation error .* must have length/)
  }
})

test('BatchGetItem refuses both forms of projection, even for different tables', async t => {
  const RequestItems = {
    Users: { Keys: [Key], ProjectionExpression: 'a' },
    Orders: { Keys: [Key], AttributesToGet: ['a'] },
  }
  t.regex(await users().refusal(batchGetItem, { RequestItems }), /^Can not use both expression and non-expression/)
})

test('transactions accept names and values without an expression', async t => {
  const { run } = users()
  const action = { ...ITEM, Item: Key, ExpressionAttributeNames: { '#a': 'a' }, ...using(N(1)) }
  await run(transactWriteItems, actions({ Put: action }))
  t.deepEqual(await run(transactGetItems, actions({ Get: action })), { Responses: [{ Item: Key }] })
  await run(transactWriteItems, actions({ Delete: action }))
  t.deepEqual(await run(getItem, ITEM), {})
})

test('a transaction reports its first invalid action', async t => {
  const { refusal } = users()
  const nameless = { Put: { TableName, Item: { ...Key, '': N(1) } } }
  for (const levels of [40, 150]) {
    const deep = { Put: { TableName, Item: { ...Key, a: nested(levels) } } }
    t.is(await refusal(transactWriteItems, actions(nameless, deep)), `${INVALID}Empty attribute name`)
    t.regex(await refusal(transactWriteItems, actions(deep, nameless)), /^Nesting Levels/)
  }
})

test('an empty index key fails the request, and a wrong type cancels the transaction', async t => {
  const send = (action: object) => users().refusal(transactWriteItems, actions(action))
  t.regex(await send({ Update: update('SET mail = :v', S('')) }), /^One or more .* attempted to update a secondary/)
  t.regex(await send({ Put: { TableName, Item: { ...Key, mail: S('') } } }), /^One or more .* IndexKey: mail$/)
  t.regex(await send({ Update: update('SET mail = :v', N(1)) }), /^TransactionCanceledException/)
})

test('a key condition reports the first fault in its text', async t => {
  const send = (KeyConditionExpression: string) =>
    users().refusal(query, { TableName, KeyConditionExpression, ...using(N(1)) })
  t.regex(await send('pk = :x AND begins_with(sk, :v)'), /not defined; attribute value: :x$/)
  t.regex(await send('begins_with(sk, :v) AND pk = :x'), /operand type: N$/)
})

const largeItems = (count: number) =>
  Array.from({ length: count }, (_, i) => ({ pk: S(`${i}`), v: S('x'.repeat(400_000)) }))

test('large batches and transactions yield between items, and small ones never do', async t => {
  const { run, yields } = users()
  const turnsDuring = async (work: Promise<unknown>) => {
    const before = yields()
    await work
    return yields() - before
  }
  const items = largeItems(10)
  t.is(await turnsDuring(run(batchWriteItem, puts(Key, { pk: S('other') }))), 0)
  t.true((await turnsDuring(run(batchWriteItem, puts(...items)))) >= 28)
  t.deepEqual((await run(getItem, { TableName, Key: { pk: S('9') } })).Item, items[9])
  t.true(
    (await turnsDuring(run(transactWriteItems, actions(...items.map(Item => ({ Put: { TableName, Item } })))))) >= 8,
  )
})

test('a large batch validates all slices before it writes, and reports a failure of an early slice', async t => {
  const { run, refusal, faults } = users()
  t.is(
    await refusal(batchWriteItem, puts(...largeItems(3), { pk: N(1) })),
    'The provided key element does not match the schema',
  )
  t.is((await run(scan, { TableName })).Count, 0)
  faults.set('0', resourceNotFound())
  t.regex(await refusal(batchWriteItem, puts(...largeItems(3))), /^ResourceNotFoundException/)
})

test('a literal of the wrong type for an index key is refused before the condition', async t => {
  const { run, refusal } = users()
  await run(putItem, { TableName, Item: { ...Key, age: N(1) } })
  const mismatch = (type: string) =>
    `${INVALID}Type mismatch for Index Key mail Expected: S Actual: ${type} IndexName: byMail`
  const failing = { ConditionExpression: 'attribute_not_exists(pk)' }
  t.is(await refusal(updateItem, { ...update('SET mail = :v', N(1)), ...failing }), mismatch('N'))
  t.is(await refusal(updateItem, { ...update('ADD mail :v', N(1)), ...failing }), mismatch('N'))
  t.is(await refusal(updateItem, { ...update('DELETE mail :v', { SS: ['a'] }), ...failing }), mismatch('SS'))
  t.is(await refusal(updateItem, { ...ITEM, AttributeUpdates: { mail: { Value: N(1) } } }), mismatch('N'))
  t.is(await refusal(executeStatement, { Statement: `UPDATE Users SET mail = 1 WHERE pk = 'none'` }), mismatch('N'))
  t.is(
    await refusal(updateItem, update('SET mail = age')),
    'The update expression attempted to update the secondary index key to unsupported type',
  )
  const check = { ConditionCheck: { ...ITEM, Key: { pk: S('other') }, ConditionExpression: 'attribute_exists(pk)' } }
  for (const wrong of [
    { Update: update('SET mail = :v', N(1)) },
    { Put: { TableName, Item: { ...Key, mail: N(1) } } },
  ]) {
    t.regex(await refusal(transactWriteItems, actions(check, wrong)), /\[None, ValidationError\]$/)
  }
})

test('legacy parameters cannot name the empty attribute', async t => {
  const { refusal } = users()
  const empty = `${INVALID}Empty attribute name`
  t.is(await refusal(getItem, { ...ITEM, AttributesToGet: ['a', ''] }), empty)
  t.is(await refusal(scan, { TableName, AttributesToGet: [''] }), empty)
  t.is(await refusal(updateItem, { ...ITEM, AttributeUpdates: { '': { Value: N(1) } } }), ONE + empty)
})

test('a batch reports an empty name in the older wording', async t => {
  t.is(await users().refusal(batchWriteItem, puts({ ...Key, m: { M: { '': N(1) } } })), 'Empty attribute name')
})

test('attribute_type reports a repeated path before the type of its operand', async t => {
  t.regex(
    await users().refusal(scan, { TableName, FilterExpression: 'attribute_type(a.b, a.b)' }),
    /must be distinct .* operator: attribute_type, first operand: \[a, b\]$/,
  )
})

test('too many actions or too long a token hide all other violations of a transaction', async t => {
  const { refusal } = users()
  const tooLong = (name: string, max: number) =>
    `${ONE}Value at '${name}' failed to satisfy constraint: Member must have length less than or equal to ${max}`
  const wrong = { ...actions({}), ReturnConsumedCapacity: 'SOME' }
  t.is(
    await refusal(transactWriteItems, { ...wrong, ClientRequestToken: 't'.repeat(37) }),
    tooLong('ClientRequestToken', 36),
  )
  for (const operation of [transactGetItems, transactWriteItems])
    t.is(await refusal(operation, { ...wrong, TransactItems: Array(101).fill({}) }), tooLong('TransactItems', 100))
})

test('a list index has no leading zero', async t => {
  const { refusal } = users()
  t.is(
    await refusal(getItem, { ...ITEM, ProjectionExpression: 'l[01]' }),
    'Invalid ProjectionExpression: Syntax error; token: "1", near: "01]"',
  )
  t.is(await refusal(getItem, { ...ITEM, ProjectionExpression: 'l[0], l[10]' }), 'none')
})

test('Scan reports an invalid number before other faults of its values', async t => {
  const { refusal } = users()
  const inLists = (levels: number): AttributeValue => (levels === 0 ? N('bob') : { L: [inLists(levels - 1)] })
  const notNumeric = 'The parameter cannot be converted to a numeric value: bob'
  t.is(await refusal(scan, { TableName, ...using(N('bob')) }), notNumeric)
  t.is(await refusal(scan, { TableName, FilterExpression: 'a = :v', ...using(inLists(33)) }), notNumeric)
  t.regex(await refusal(scan, { TableName, FilterExpression: 'a = :v', ...using(nested(32)) }), /^Nesting Levels/)
})
