/** SearchVectors: scores, conditions, projections, capacity and errors. */
import type { SearchVectorsCommandInput } from '@aws-sdk/client-dynamodb'
import { marshall } from '@aws-sdk/util-dynamodb'
import test from 'ava'
import { randomOf } from '../../scripts/harness/random.ts'
import { eventually } from '../../scripts/harness/wait.ts'
import { fill, makeTable, projection, refusal, startApi } from './api.ts'
import { apiHeaders } from './http.ts'
import { IndexName, indexed, nearest, numbers, search, validation, vectorIndex, vectorTable } from './vectors.ts'

const { db, docs, node } = await startApi({ inMemory: true })
const X = [1, 0, 0]
let shop = ''

test.serial.before(async () => {
  const index = vectorIndex({ Projection: projection(['title']) }, 'tenant', ['price', 'colour'])
  shop = await vectorTable(db, [index], 'tenant:S price:N colour:S')
  await fill(docs, shop, [
    { pk: 'a', tenant: 't', v: [1, 0, 0], price: 1, colour: 'red', title: 'A', hidden: 1 },
    { pk: 'b', tenant: 't', v: [1, 0.1, 0], price: 2, colour: '' },
    { pk: 'c', tenant: 't', v: [1, 1, 0], price: 3 },
    { pk: 'd', tenant: 't', v: [0, 1, 0], colour: 'blue' },
    { pk: 'other', tenant: 'u', v: [1, 0, 0] },
    { pk: 'no tenant', v: [1, 0, 0] },
    { pk: 'no vector', tenant: 't' },
  ])
  await indexed(db, shop, 5)
})

/** Supplies the values that the expression uses. */
function where(SearchConditionExpression: string): Partial<SearchVectorsCommandInput> {
  const all = Object.entries({ ':t': 't', ':one': 1, ':two': 2, ':red': 'red', ':empty': '' })
  const used = all.filter(([name]) => new RegExp(`${name}\\b`).test(SearchConditionExpression))
  return {
    SearchConditionExpression,
    ExpressionAttributeValues: used.length > 0 ? marshall(Object.fromEntries(used)) : undefined,
  }
}

test('a filter tells numbers apart that differ only in their 19th digit', async t => {
  const TableName = await vectorTable(db, [vectorIndex({}, undefined, ['n'])], 'n:N')
  for (const pk of '123')
    await db.putItem({ TableName, Item: { pk: { S: pk }, v: { L: numbers(X) }, n: { N: `179000000000000000${pk}` } } })
  await eventually(async () => (await search(db, TableName, X)).SearchResults!.length, 3)
  const expected = { 'n <> :n': '13', 'n > :n': '3', 'n < :n': '1', 'NOT n = :n': '13', 'n = :n': '2' }
  for (const [SearchConditionExpression, keys] of Object.entries(expected)) {
    const ExpressionAttributeValues = { ':n': { N: '1790000000000000002' } }
    const { SearchResults } = await search(db, TableName, X, { SearchConditionExpression, ExpressionAttributeValues })
    const found = SearchResults!.map(({ Item }) => Item!.pk!.S).sort()
    t.is(found.join(''), keys, SearchConditionExpression)
  }
})

test('each distance function has its score and its order', async t => {
  const functions = ['COSINE', 'EUCLIDEAN', 'DOT_PRODUCT'] as const
  const TableName = await vectorTable(
    db,
    functions.map(name => vectorIndex({ IndexName: name, DistanceFunction: name })),
  )
  const vectors = { same: [2, 0, 0], near: [0.6, 0.8, 0], zero: [0, 0, 0], opposite: [-3, 0, 0] }
  await fill(
    docs,
    TableName,
    Object.entries(vectors).map(([pk, v]) => ({ pk, v })),
  )
  await indexed(db, TableName, 4)
  const scores = async (IndexName: string, TopK = 4) =>
    (await search(db, TableName, X, { IndexName, TopK })).SearchResults!.map(({ Item, Score }) => [Item!.pk!.S, Score])
  t.deepEqual(await scores('COSINE'), [
    ['same', 0],
    ['near', 0.3999999761581421],
    ['zero', 1],
    ['opposite', 2],
  ])
  t.deepEqual(await scores('DOT_PRODUCT'), [
    ['same', 2],
    ['near', Math.fround(0.6)],
    ['zero', 0],
    ['opposite', -3],
  ])
  t.deepEqual((await scores('EUCLIDEAN')).at(-1), ['opposite', 4])
  t.deepEqual(
    (await scores('EUCLIDEAN', 1)).map(([pk]) => pk),
    ['near'],
  )
})

for (const [condition, expected] of [
  ['', 'abcd'],
  ['AND price = :two', 'b'],
  ['AND price <> :two', 'acd'],
  ['AND price < :two', 'a'],
  ['AND :two <= price', 'bc'],
  ['AND price BETWEEN :one AND :two', 'ab'],
  ['AND :two BETWEEN price AND :two', 'ab'],
  ['AND colour IN (:red, :empty)', 'ab'],
  ['AND (colour = :red OR price > :two)', 'ac'],
  ['AND NOT price >= :two', 'ad'],
  ['AND attribute_exists(colour) AND attribute_not_exists(price)', 'd'],
] as const)
  test(`the condition "tenant = :t ${condition}" finds ${expected}`, async t => {
    t.deepEqual(await nearest(db, shop, X, where(`tenant = :t ${condition}`)), [...expected])
  })

const FORM = 'Invalid SearchConditionExpression: '
for (const [condition, message] of [
  ['', `${FORM}The expression can not be empty;`],
  ['price.net = :one', `${FORM}SearchConditionExpression cannot have conditions on nested attributes`],
  [
    'price = colour',
    `${FORM}Invalid condition in SearchConditionExpression: Multiple attribute names used in one condition`,
  ],
  [':one = :two', `${FORM}Invalid condition in SearchConditionExpression: No attribute names used in a condition`],
  ['begins_with(colour, :red)', `${FORM}The function is not allowed in a search condition; function: begins_with`],
  ['size(colour) = :one', `${FORM}The function is not allowed in a search condition; function: size`],
  [
    Array(51).fill('price = :one').join(' OR '),
    `${FORM}The expression contains too many conditions; number of conditions: 51, maximum: 50`,
  ],
  ['price = :one', 'SearchConditionExpression must have all HASH attributes in configured SearchSchema'],
  [
    'tenant = :t OR price = :one',
    'SearchConditionExpression must use = on the HASH attribute, not inside OR or NOT; HASH attribute: tenant',
  ],
  [
    'tenant = :t AND tenant = :red',
    'SearchConditionExpression must contain only one condition on the HASH attribute; to search more than one HASH value, make one SearchVectors call for each value',
  ],
  [
    'tenant = :t AND title = :red',
    'SearchConditionExpression must not contain any attributes that is not in SearchSchema. Invalid attribute: title',
  ],
  [
    'tenant = :t AND colour < :red',
    'SearchConditionExpression allows this operator only on Number (N) attributes; operator: <, attribute: colour, attribute type: S',
  ],
  [
    'tenant = :one',
    "Type of 'tenant' attribute in SearchConditionExpression (N) does not match type in search schema (S)",
  ],
] as const)
  test(`the condition "${condition.slice(0, 40)}" is refused`, async t => {
    t.is(await refusal(search(db, shop, X, where(condition))), validation(message))
  })

test('invalid searches are refused', async t => {
  const refused = (more: object, vector = X) => refusal(search(db, shop, vector, { ...where('tenant = :t'), ...more }))
  t.is(
    await refusal(search(db, shop, X)),
    validation('SearchConditionExpression must be provided when SearchSchema has a HASH key'),
  )
  t.is(
    await refused({ TableName: 'missing', TopK: 101 }),
    validation("Provided TopK value '101' is out of valid range. The value must be between 1 and 100 inclusive"),
  )
  t.is(await refused({ TableName: 'missing' }), 'ResourceNotFoundException: Requested resource not found')
  t.is(await refused({ IndexName: 'missing' }), validation('The table does not have the specified index: missing'))
  t.is(await refused({}, [1, 2]), validation('Input search vector dimension 2 does not match vector index dimension 3'))
  for (const value of [{ S: '1' }, { N: '0x1' }, { N: '' }, { N: '4e38' }, { N: '1', S: '1' }])
    t.regex(await refused({ SearchVector: [value, ...numbers([1, 2])] }), /Search vector contains invalid values/)
  t.regex(await refused({ TopK: undefined }), /^ValidationException: missing field `TopK` at line 1 column \d+$/)
  t.regex(
    await refused({ ReturnConsumedCapacity: 'ALL' }),
    /^ValidationException: Value 'ALL' at 'returnConsumedCapacity'/,
  )
})

test('a result has the projected attributes, and the vector only on request', async t => {
  const items = async (more: object) =>
    (await search(db, shop, X, { ...where('tenant = :t'), TopK: 2, ...more })).SearchResults!.map(({ Item }) => Item)
  t.deepEqual((await items({}))[0], marshall({ pk: 'a', tenant: 't', price: 1, colour: 'red', title: 'A' }))
  t.deepEqual(await items({ ProjectionExpression: 'title, #h', ExpressionAttributeNames: { '#h': 'hidden' } }), [
    marshall({ title: 'A' }),
    {},
  ])
  t.deepEqual((await items({ ProjectionExpression: 'v' }))[1], { v: { L: [{ N: '1.0' }, { N: '0.1' }, { N: '0.0' }] } })
})

test('a whole score is printed as a float', async t => {
  const input = { TableName: shop, IndexName, SearchVector: numbers(X), TopK: 1, ...where('tenant = :t') }
  const response = await fetch(node.endpoint, {
    method: 'POST',
    headers: apiHeaders('SearchVectors'),
    body: JSON.stringify(input),
  })
  t.regex(await response.text(), /"Score":0\.0}/)
})

test('the index follows puts, updates, transactions, statements and deletes', async t => {
  const TableName = await vectorTable(db, [vectorIndex({}, 'tenant')], 'tenant:S')
  const finds = async (keys: string[]) =>
    t.deepEqual(await eventually(() => nearest(db, TableName, X, where('tenant = :t')), keys), keys)
  const set = (pk: string, name: string, value: unknown) => ({
    TableName,
    Key: { pk },
    UpdateExpression: `SET ${name} = :x`,
    ExpressionAttributeValues: { ':x': value },
  })
  await docs.put({ TableName, Item: { pk: 'a', tenant: 't', v: [1, 1, 0] } })
  await docs.executeStatement({
    Statement: `INSERT INTO "${TableName}" VALUE {'pk': 'b', 'tenant': 't', 'v': [1, 2, 0]}`,
  })
  await finds(['a', 'b'])
  await docs.transactWrite({ TransactItems: [{ Update: set('b', 'v', X) }, { Update: set('c', 'tenant', 't') }] })
  await finds(['b', 'a'])
  await docs.update(set('b', 'tenant', 'u'))
  await docs.update(set('c', 'v', [0, 1, 0]))
  await finds(['a', 'c'])
  await docs.update({ TableName, Key: { pk: 'a' }, UpdateExpression: 'REMOVE v' })
  await docs.delete({ TableName, Key: { pk: 'c' } })
  await finds([])
})

test('every write path refuses an invalid vector, HASH value or filter', async t => {
  const TableName = shop
  const put = (Item: object) => refusal(db.putItem({ TableName, Item: { pk: { S: 'bad' }, ...Item } }))
  const opening = 'One or more parameter values are not valid. One or more parameter values were invalid . '
  const short = `${opening}Invalid size for parameter v, Expected: 3, Actual: 2. IndexName: nearest`
  t.is(await put(marshall({ v: [1, 2] })), validation(short))
  t.is(
    await put(marshall({ v: 'text' })),
    validation(
      'One or more parameter values were invalid. Invalid type for parameter v, Expected: 32-bit floating point number list IndexName: nearest',
    ),
  )
  t.is(
    await put({ v: { L: numbers([1, 3.5e38, 1]) } }),
    validation(
      `${opening}Invalid value for parameter v[1], Value: 3.5E+38 is outside valid range [-3.4028235E38, 3.4028235E38]. IndexName: nearest`,
    ),
  )
  t.regex(
    await put(marshall({ v: [1, 'x', 1] })),
    /v\[1\], Expected: 32-bit floating point number, Actual: S\. IndexName/,
  )
  t.regex(await put(marshall({ price: 'x' })), /Type mismatch for Index Key price Expected: N Actual: S/)
  t.regex(
    await put(marshall({ tenant: '' })),
    /cannot contain an empty string value\. IndexName: nearest, IndexKey: tenant$/,
  )
  const Item = { pk: 'bad', v: [1, 2] }
  const puts = [{ pk: 'good' }, Item].map(Item => ({ PutRequest: { Item } }))
  t.is(await refusal(docs.batchWrite({ RequestItems: { [TableName]: puts } })), validation(short))
  const update = { UpdateExpression: 'SET v = if_not_exists(v, :v)', ExpressionAttributeValues: { ':v': [1, 2] } }
  t.is(await refusal(docs.update({ TableName, Key: { pk: 'bad' }, ...update })), validation(short))
  t.regex(await refusal(docs.transactWrite({ TransactItems: [{ Put: { TableName, Item } }] })), /Validation/)
  t.is(
    await refusal(docs.executeStatement({ Statement: `INSERT INTO "${TableName}" VALUE {'pk': 'bad', 'v': [1, 2]}` })),
    validation(short),
  )
  for (const pk of ['bad', 'good'])
    t.is((await docs.get({ TableName, Key: { pk }, ConsistentRead: true })).Item, undefined)
})

test('Query, Scan and PartiQL cannot read a vector index, nor SearchVectors another index', async t => {
  const key = { KeyConditionExpression: 'tenant = :t', ExpressionAttributeValues: { ':t': 't' } }
  t.is(
    await refusal(docs.query({ TableName: shop, IndexName, ...key })),
    validation('Query operation not supported on this index type.'),
  )
  t.is(
    await refusal(db.scan({ TableName: shop, IndexName })),
    validation('Scan operation not supported on this index type.'),
  )
  t.regex(
    await refusal(db.executeStatement({ Statement: `SELECT * FROM "${shop}".${IndexName}` })),
    /not supported on this index type/,
  )
  const plain = await makeTable(db, { key: 'pk:S', global: { [IndexName]: { key: 'g:S' } } })
  t.is(await refusal(search(db, plain, X)), validation('The table does not have the specified index: nearest'))
})

test('searches and writes are metered in bytes', async t => {
  const TableName = await vectorTable(db, [vectorIndex({ Dimensions: 300 })])
  const Item = { pk: 'a', v: Array(300).fill(1) }
  const put = async () => (await docs.put({ TableName, Item, ReturnConsumedCapacity: 'INDEXES' })).ConsumedCapacity
  t.deepEqual(await put(), {
    TableName,
    CapacityUnits: 2,
    Table: { CapacityUnits: 2 },
    VectorIndexes: { nearest: { VectorWriteRequestBytes: 1204 } },
  })
  t.is((await put())!.VectorIndexes, undefined)
  await indexed(db, TableName, 1)
  const report = { ReturnConsumedCapacity: 'TOTAL' as const }
  t.like(await search(db, TableName, Item.v, report), { ConsumedCapacity: { VectorSearchRequestBytes: 2403 } })
  t.like(await search(db, shop, X, { ...where('tenant = :t'), ...report }), {
    ConsumedCapacity: { VectorSearchRequestBytes: 1024 },
  })
  const metrics = await (await fetch(`${node.endpoint}/metrics`)).text()
  t.regex(metrics, new RegExp(`tavola_vector_write_request_bytes_total\\{table="${TableName}".*\\} 1204`))
})

test('an indexed vector costs 4 bytes per dimension in the table, whatever its digits', async t => {
  const TableName = await vectorTable(db, [vectorIndex({ Dimensions: 1100 })])
  const report = { TableName, ReturnConsumedCapacity: 'TOTAL' as const }
  for (const number of [1, 0.123456789012345]) {
    const Key = { pk: String(number) }
    const answers = [
      await docs.put({ ...report, Item: { ...Key, v: Array(1100).fill(number) } }),
      await docs.get({ ...report, Key, ConsistentRead: true }),
      await docs.delete({ ...report, Key }),
    ]
    t.deepEqual(
      answers.map(({ ConsumedCapacity }) => ConsumedCapacity!.CapacityUnits),
      [5, 2, 5],
    )
  }
})

test('vectors that are too close for their codes still get exact results', async t => {
  const random = randomOf(1, 0)
  const TableName = await vectorTable(db, [vectorIndex({ Dimensions: 128, DistanceFunction: 'EUCLIDEAN' })])
  // The codes tell these two distant clusters apart, but not their members.
  const point = (i: number) => Array.from({ length: 128 }, (_, at) => (at % 2 === i % 2 ? 1000 : 0) + random.below(9))
  const items = Array.from({ length: 1200 }, (_, i) => ({ pk: `${i}`, v: point(i) }))
  await fill(docs, TableName, items)
  await indexed(db, TableName, items.length)
  const query = point(0)
  const distances = items.map(({ v }) => Math.sqrt(v.reduce((sum, x, at) => sum + (x - query[at]!) ** 2, 0)))
  const { SearchResults } = await search(db, TableName, query, { TopK: 5 })
  t.deepEqual(
    SearchResults!.map(({ Score }) => Score),
    distances.sort((a, b) => a - b).slice(0, 5),
  )
})

test('results above 16 MB are refused', async t => {
  const TableName = await vectorTable(db, [vectorIndex()])
  for (let i = 0; i < 43; i++) await docs.put({ TableName, Item: { pk: `${i}`, v: X, filler: 'x'.repeat(400_000) } })
  await indexed(db, TableName, 43)
  t.regex(
    await refusal(search(db, TableName, X, { TopK: 100 })),
    /^ValidationException: The search results exceed 16 MB/,
  )
  t.is((await nearest(db, TableName, X, { TopK: 100, ProjectionExpression: 'pk' })).length, 43)
})
