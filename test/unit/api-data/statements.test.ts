import { hash } from 'node:crypto'
import test from 'ava'
import { dynamo } from '../../../server/data/model/errors.ts'
import { Interrupted } from '../../../server/engine/replica/errors.ts'
import { batchExecuteStatement } from '../../../server/services/dynamodb/statements/BatchExecuteStatement.ts'
import { executeStatement } from '../../../server/services/dynamodb/statements/ExecuteStatement.ts'
import { N, S, table } from '../../helpers/table-records.ts'
import { type Handlers, handlersOn, type Json, stopHandlers } from './handlers.ts'

test.after.always(stopHandlers)

function given(): Handlers {
  return handlersOn(
    table('Tab', 'pk'),
    table('Rng', 'pk sk:N', {
      local: { byN: { key: 'pk n:N', projection: { ProjectionType: 'KEYS_ONLY' } } },
      global: { byG: { key: 'g n:N', projection: { ProjectionType: 'KEYS_ONLY' } }, new: { key: 'g', creating: true } },
    }),
  )
}

const run = (w: Handlers, Statement: string, more: object = {}) => w.run(executeStatement, { Statement, ...more })
const refused = (w: Handlers, Statement: string, more: object = {}) =>
  w.refusal(executeStatement, { Statement, ...more })
const batch = (w: Handlers, texts: (string | object)[], more: object = {}) =>
  w.run(batchExecuteStatement, {
    Statements: texts.map(text => (typeof text === 'string' ? { Statement: text } : text)),
    ...more,
  })

/** Items (a, 1) to (a, 4) and (b, 1) to (b, 4); `n` counts down. */
async function filled(): Promise<Handlers> {
  const w = given()
  for (const pk of ['a', 'b']) {
    for (const sk of [1, 2, 3, 4]) {
      await run(w, `INSERT INTO Rng VALUE {'pk': '${pk}', 'sk': ${sk}, 'n': ${10 - sk}, 'g': 'g', 'x': 'y'}`)
    }
  }
  return w
}

async function pages(w: Handlers, Statement: string, Limit: number): Promise<Json[][]> {
  const found: Json[][] = []
  let NextToken: string | undefined
  do {
    const page = await run(w, Statement, { Limit, NextToken })
    found.push(page.Items)
    NextToken = page.NextToken
  } while (NextToken !== undefined)
  return found
}

test('a SELECT of several partition keys, page by page', async t => {
  const w = await filled()
  const keys = (items: Json[]) => items.map(({ pk, sk }) => pk.S + sk.N).join(' ')
  const shown = async (rest: string, limit: number) => (await pages(w, `SELECT * FROM Rng ${rest}`, limit)).map(keys)
  t.deepEqual(await shown(`WHERE pk IN ['b', 'a'] AND sk > 1`, 2), ['b2 b3', 'b4 a2', 'a3 a4', ''])
  t.deepEqual(await shown(`WHERE pk IN ['b', 'a'] ORDER BY sk DESC`, 3), ['b4 a4 b3', 'a3 b2 a2', 'b1 a1'])
  t.deepEqual(await shown(`WHERE pk IN ['b', 'a'] AND x = 'z'`, 5), ['', ''])
  const byN = (rest: string) => pages(w, `SELECT pk, sk FROM Rng.byN ${rest}`, 3).then(all => all.map(keys))
  t.deepEqual(await byN(`WHERE pk IN ['b', 'a'] ORDER BY n`), ['b4 a4 b3', 'a3 b2 a2', 'b1 a1'])
  t.deepEqual(
    await byN(`WHERE pk IN ['b', 'a'] ORDER BY n DESC, pk`),
    ['a1 b1 a2', 'b2 a3 b3', 'a4 b4', ''].slice(0, 3),
  )
})

test('NextToken is bound to its statement and parameters', async t => {
  const w = await filled()
  const Statement = 'SELECT * FROM Rng WHERE pk = ?'
  const { NextToken, LastEvaluatedKey } = await run(w, Statement, { Parameters: [S('a')], Limit: 1 })
  t.deepEqual(LastEvaluatedKey, { pk: S('a'), sk: N(1) })
  const more = { Parameters: [S('a')], NextToken }
  t.is((await run(w, Statement, more)).Items.length, 3)
  t.is(await refused(w, Statement, { ...more, Parameters: [S('b')] }), 'NextToken does not match request')
  t.is(await refused(w, `${Statement} AND sk > 1`, more), 'NextToken does not match request')
  t.is(await refused(w, `DELETE FROM Rng WHERE pk = ? AND sk = 1`, more), 'NextToken does not match request')
  for (const token of ['x', '***', `${NextToken}=`, `${NextToken} `]) {
    t.is(await refused(w, Statement, { ...more, NextToken: token }), 'Invalid NextToken')
  }
  const forged = Buffer.concat([Buffer.from(NextToken, 'base64url').subarray(0, 18), Buffer.of(1, 2, 3)])
  t.is(await refused(w, Statement, { ...more, NextToken: forged.toString('base64url') }), 'Invalid NextToken')
})

test('indexes: what they can and cannot answer', async t => {
  const w = await filled()
  t.is(await refused(w, 'SELECT * FROM Rng.byX'), 'The table does not have the specified index')
  t.is(
    await refused(w, `SELECT * FROM Rng.byG WHERE g = 'g'`, { ConsistentRead: true }),
    'Strongly consistent read is not supported on Global Secondary Indexes',
  )
  t.is(
    await refused(w, `SELECT x, y.z FROM Rng.byG WHERE g = 'g'`),
    'One or more parameter values were invalid: Global secondary index byG does not project [x, y]',
  )
  for (const index of ['byG', 'byN']) {
    t.is(
      await refused(w, `SELECT * FROM Rng.${index} WHERE ${index === 'byG' ? 'g' : 'pk'} = 'a' AND x = 'y'`),
      `One or more parameter values were invalid: Secondary index ${index} does not project one or more filter attributes: [x]`,
    )
  }
  t.is(await refused(w, 'SELECT * FROM Rng."new"'), 'Cannot read from backfilling global secondary index: new')
  const { Items, ConsumedCapacity } = await run(w, `SELECT x FROM Rng.byN WHERE pk = 'a' AND n < 8`, {
    ReturnConsumedCapacity: 'INDEXES',
  })
  t.deepEqual(Items, [{ x: S('y') }, { x: S('y') }])
  t.deepEqual(ConsumedCapacity, {
    TableName: 'Rng',
    CapacityUnits: 1.5,
    Table: { CapacityUnits: 1 },
    LocalSecondaryIndexes: { byN: { CapacityUnits: 0.5 } },
  })
})

test('writes check their key and conditions', async t => {
  const w = await filled()
  const noKey = 'Where clause does not contain a mandatory equality on all key attributes'
  for (const text of [
    'DELETE FROM Rng',
    `UPDATE Rng SET x = 1 WHERE pk = 'a'`,
    `DELETE FROM Rng WHERE pk = 'a' AND sk > 1`,
  ]) {
    t.is(await refused(w, text), noKey)
  }
  t.is(
    await refused(w, `UPDATE Rng SET sk = 1 WHERE pk = 'a' AND sk = 1`),
    'One or more parameter values were invalid: Cannot update attribute sk. This attribute is part of the key',
  )
  t.is(
    await refused(w, 'DELETE FROM Tab WHERE pk = 5'),
    "Key attribute's data type should match its data type in table's schema: Key pk",
  )
  t.is(
    await refused(w, `INSERT INTO Rng VALUE {'pk': 'a', 'sk': 1}`),
    'DuplicateItemException: Duplicate primary key exists in table',
  )
  t.is(
    await refused(w, `UPDATE Tab SET x = 1 WHERE pk = 'none'`),
    'ConditionalCheckFailedException: The conditional request failed',
  )
  t.deepEqual(await run(w, `DELETE FROM Tab WHERE pk = 'none'`), { Items: [] })
  t.is(
    await refused(w, `EXISTS(SELECT * FROM Tab WHERE pk = 'a')`),
    'EXISTS can only be used in ExecuteTransaction write requests.',
  )
  t.is(
    await refused(w, `INSERT INTO Tab VALUE {'pk': 'a', 'x': ?}`, { Parameters: [S('x'.repeat(409_600))] }),
    'Item size has exceeded the maximum allowed size',
  )
})

test('an update may fill an item to the last byte', async t => {
  const w = given()
  await run(w, `INSERT INTO Tab VALUE {'pk': 'a'}`)
  const room = 409_600 - 'pk'.length - 'a'.length - 'x'.length
  const update = `UPDATE Tab SET x = ? WHERE pk = 'a'`
  t.is(
    await refused(w, update, { Parameters: [S('x'.repeat(room + 1))] }),
    'Item size to update has exceeded the maximum allowed size',
  )
  t.deepEqual(await run(w, update, { Parameters: [S('x'.repeat(room))] }), { Items: [] })
})

test('a batch of reads returns items and errors in request order', async t => {
  const w = await filled()
  const answer = await batch(
    w,
    [
      `SELECT n FROM Rng WHERE pk = 'a' AND sk = 1`,
      `SELECT * FROM Rng WHERE pk = 'a' AND sk = 9`,
      `SELECT * FROM Rng WHERE pk = 'a' AND sk = 2 AND n = 0`,
      `SELECT * FROM Rng WHERE pk = 'a'`,
      `SELECT * FROM Rng.byG WHERE g = 'g' AND n = 9`,
      `SELECT * FROM Gone WHERE pk = 'a'`,
      'SELECT',
      { Statement: 'SELECT n FROM Rng WHERE pk = ? AND sk = ?', Parameters: [S('b'), N(1)], ConsistentRead: true },
    ],
    { ReturnConsumedCapacity: 'TOTAL' },
  )
  const keyMissing = {
    Error: {
      Code: 'ValidationError',
      Message: 'Select statements within BatchExecuteStatement must specify the primary key in the where clause.',
    },
  }
  t.deepEqual(answer, {
    Responses: [
      { TableName: 'Rng', Item: { n: N(9) } },
      { TableName: 'Rng' },
      { TableName: 'Rng' },
      keyMissing,
      keyMissing,
      { Error: { Code: 'ResourceNotFound', Message: 'Requested resource not found' } },
      {
        Error: {
          Code: 'ValidationError',
          Message: "Statement wasn't well formed, can't be processed: Unexpected term",
        },
      },
      { TableName: 'Rng', Item: { n: N(9) } },
    ],
    ConsumedCapacity: [{ TableName: 'Rng', CapacityUnits: 2.5 }],
  })
})

test('an IN with one value names a key in a batch', async t => {
  const w = await filled()
  const select = `SELECT n FROM Rng WHERE pk IN ['a'] AND sk IN [1]`
  t.deepEqual((await batch(w, [select])).Responses, [{ TableName: 'Rng', Item: { n: N(9) } }])
  const twice = batch(w, [select, `SELECT n FROM Rng WHERE pk = 'a' AND sk = 1`])
  await t.throwsAsync(twice, { any: true, message: 'Provided list of item keys contains duplicates' })
})

test('the writes of a batch succeed or fail independently', async t => {
  const w = await filled()
  w.faults.set('slow', dynamo('ThrottlingException', 'Too fast'))
  w.faults.set('held', dynamo('TransactionConflictException', 'Transaction is ongoing for the item'))
  w.faults.set('lost', new Interrupted('the leader is gone'))
  const failing = `DELETE FROM Rng WHERE pk = 'a' AND sk = 2 AND n = 0`
  const { Responses } = await batch(w, [
    `INSERT INTO Rng VALUE {'pk': 'c', 'sk': 1}`,
    `INSERT INTO Rng VALUE {'pk': 'a', 'sk': 1}`,
    { Statement: failing, ReturnValuesOnConditionCheckFailure: 'ALL_OLD' },
    `UPDATE Rng SET x = 1 WHERE pk = 'a' AND sk = 3 RETURNING MODIFIED NEW *`,
    `INSERT INTO Tab VALUE {'pk': 'slow'}`,
    `INSERT INTO Tab VALUE {'pk': 'held'}`,
    `INSERT INTO Tab VALUE {'pk': 'lost'}`,
  ])
  const codes = Responses.map(({ TableName, Error: error }: Json) => [TableName, error?.Code])
  t.deepEqual(codes, [
    ['Rng', undefined],
    ['Rng', 'DuplicateItem'],
    ['Rng', 'ConditionalCheckFailed'],
    ['Rng', undefined],
    ['Tab', 'ThrottlingError'],
    ['Tab', 'TransactionConflict'],
    ['Tab', 'InternalServerError'],
  ])
  t.is(Responses[2].Error.Item.sk.N, '2')
  t.deepEqual(Responses[3].Item, { x: N(1) })
})

test('an invalid batch is refused as a whole', async t => {
  const w = await filled()
  const refusal = (...texts: string[]) =>
    w.refusal(batchExecuteStatement, { Statements: texts.map(Statement => ({ Statement })) })
  t.is(
    await refusal(`SELECT * FROM Tab WHERE pk = 'a'`, `DELETE FROM Tab WHERE pk = 'b'`),
    'Read and write requests together in the same batch is not supported.',
  )
  t.is(
    await refusal(`DELETE FROM Tab WHERE pk = 'a'`, `INSERT INTO Tab VALUE {'pk': 'a'}`),
    'Provided list of item keys contains duplicates',
  )
  t.regex(await refusal(), /'statements' failed to satisfy constraint: Member must have length greater than/)
  t.regex(await refusal(...Array.from({ length: 26 }, () => 'x')), /Member must have length less than or equal to 25/)
})

test('a statement is 8,192 characters at most', async t => {
  const w = given()
  const text = (length: number) => `SELECT * FROM Tab WHERE at1 = '${'x'.repeat(length - 32)}'`
  t.is(text(8192).length, 8192)
  t.deepEqual(await run(w, text(8192)), { Items: [] })
  t.regex(
    await refused(w, text(8193)),
    /at 'statement' failed to satisfy constraint: Member must have length less than/,
  )
})

test('an update may start with FROM, and its parameters count in the order of the text', async t => {
  const w = await filled()
  const text = 'FROM Rng WHERE pk = ? AND sk = 1 SET c = ? REMOVE x RETURNING ALL NEW *'
  const { Items } = await run(w, text, { Parameters: [S('a'), N(5)] })
  t.deepEqual(Items, [{ pk: S('a'), sk: N(1), n: N(9), g: S('g'), c: N(5) }])
  t.is(
    await refused(w, 'FROM Rng SET c = 1'),
    'Where clause does not contain a mandatory equality on all key attributes',
  )
  t.regex(await refused(w, `FROM Rng WHERE pk = 'a'`), /Expected data manipulation$/)
})

test('the result of a function can be compared with a boolean', async t => {
  const w = await filled()
  await run(w, `UPDATE Rng REMOVE x WHERE pk = 'a' AND sk = 1`)
  const count = async (condition: string, ...Parameters: object[]) =>
    (await run(w, `SELECT * FROM Rng WHERE ${condition}`, Parameters.length > 0 ? { Parameters } : {})).Items.length
  t.is(await count('attribute_exists(x) = true'), 7)
  t.is(await count('false = attribute_exists(x)'), 1)
  t.is(await count(`begins_with(x, 'y') <> true`), 1)
  t.is(await count('attribute_exists(x) = ?', { BOOL: true }), 7)
  t.is(await count('attribute_exists(x) = ?', { BOOL: false }), 1)
  t.is(await count(`attribute_exists(x) = 'true'`), 0)
  t.regex(await refused(w, 'SELECT * FROM Rng WHERE attribute_exists(x) < true'), /operand type: BOOL$/)
  t.is(await count('sk > 3 = true'), 2)
  t.is(await count('(sk > 2) <> (n > 7)'), 8)
  t.is(await count('true IN [attribute_not_exists(x), sk = 4]'), 3)
  t.is(await count(`attribute_type(contains(x, 'y'), 'BOOL')`), 8)
  t.is(await count('pk = attribute_exists(x)'), 0)
  t.is(await count(`'text' IS MISSING`), 0)
})

test('each sort key range of an OR is read and charged by itself', async t => {
  const w = await filled()
  const text = `SELECT * FROM Rng WHERE pk = 'a' AND (sk > 2 OR sk < 2)`
  const { ConsumedCapacity } = await run(w, text, { ConsistentRead: true, ReturnConsumedCapacity: 'TOTAL' })
  t.is(ConsumedCapacity.CapacityUnits, 2)
  const keys = async (statement: string, limit: number) =>
    (await pages(w, statement, limit))
      .flat()
      .map(({ pk, sk }) => pk.S + sk.N)
      .join(' ')
  for (const limit of [1, 2, 10]) {
    t.is(await keys(text, limit), 'a1 a3 a4')
    const merged = `SELECT * FROM Rng WHERE pk IN ['a', 'b'] AND (sk > 2 OR sk < 2) ORDER BY sk`
    t.is(await keys(merged, limit), 'a1 b1 a3 b3 a4 b4')
    t.is(await keys(`${merged} DESC`, limit), 'a4 b4 a3 b3 a1 b1')
  }
})

test('a partition key of the wrong type finds nothing in a scan', async t => {
  const w = await filled()
  t.regex(await refused(w, 'SELECT * FROM Rng WHERE pk = 1 AND sk BETWEEN 1 AND 2'), /schema: Key pk$/)
  t.deepEqual(await run(w, 'SELECT * FROM Rng WHERE pk = 1 AND sk >= 1 AND sk < 3'), { Items: [] })
})

test('PartiQL has its own errors for paths into keys and for unpadded binaries', async t => {
  const w = given()
  t.regex(await refused(w, 'SELECT pk.a FROM Tab'), /are not allowed: Key pk$/)
  t.regex(
    await refused(w, 'SELECT * FROM Tab WHERE b = ?', { Parameters: [{ L: [{ B: 'YQ' }] }] }),
    /multiple of 4 bytes but found: 2$/,
  )
})

test('a DELETE of a missing item succeeds whatever its condition says', async t => {
  const w = await filled()
  const remove = (sk: number) => refused(w, `DELETE FROM Rng WHERE pk = 'a' AND sk = ${sk} AND x = 'other'`)
  t.is(await remove(9), 'none')
  t.regex(await remove(1), /^ConditionalCheckFailedException/)
})

test('an OR cannot read a partition key both whole and by sort key', async t => {
  const w = await filled()
  const select = (other: string) => `SELECT * FROM Rng WHERE (pk = 'a' AND sk = 1) OR ${other}`
  t.regex(await refused(w, select(`pk = 'a'`)), /^Overlapping conditions/)
  t.regex((await batch(w, [select(`pk = 'a'`)])).Responses[0].Error.Message, /^Overlapping conditions/)
  t.is((await run(w, select(`pk = 'b'`))).Items.length, 5)
  t.is((await run(w, select(`pk = 'a' OR x = 'y'`))).Items.length, 8)
})

test('a local index refuses a filter on unprojected attributes only beside a key condition', async t => {
  const w = await filled()
  t.is(
    await refused(w, `SELECT * FROM Rng.byN WHERE pk = 'a' AND x = 'y'`),
    'One or more parameter values were invalid: Secondary index byN does not project one or more filter attributes: [x]',
  )
  t.deepEqual((await run(w, `SELECT * FROM Rng.byN WHERE (pk = 'a' AND x = 'y') OR (pk = 'b' AND x = 'y')`)).Items, [])
})

test('an invalid statement of a batch names its table only if it has reached its item', async t => {
  const { Responses } = await batch(await filled(), [
    `UPDATE Rng SET x = x + 1 WHERE pk = 'a' AND sk = 1`,
    `UPDATE Rng SET x = 1 WHERE pk = 'a'`,
  ])
  t.like(Responses, [
    { TableName: 'Rng', Error: { Code: 'ValidationError' } },
    { TableName: undefined, Error: { Code: 'ValidationError' } },
  ])
})

const keysOf = (items: Json[]) => items.map(({ pk, sk }) => pk.S + sk.N).join(' ')

test('whole keys are read in key order, and each uses one unit of the limit', async t => {
  const w = await filled()
  const Statement = `SELECT * FROM Rng WHERE pk IN ['b', 'a'] AND sk IN [10, 2]`
  t.deepEqual((await pages(w, Statement, 2)).map(keysOf), ['a2', 'b2'])
  t.deepEqual((await pages(w, `${Statement} ORDER BY sk DESC`, 3)).map(keysOf), ['a2', 'b2'])
  t.is((await run(w, Statement, { Limit: 2 })).LastEvaluatedKey, undefined)
  const full = await run(w, `SELECT n FROM Rng WHERE pk IN ['b', 'a'] AND sk = 3`, { Limit: 2 })
  t.like(full, { LastEvaluatedKey: { pk: S('b'), sk: N(3) }, NextToken: undefined })
})

test('a page of whole keys ends before the item that would exceed a megabyte', async t => {
  const w = given()
  for (const pk of 'uvw')
    await run(w, `INSERT INTO Tab VALUE {'pk': '${pk}', 'x': ?}`, { Parameters: [S('x'.repeat(390_000))] })
  const found = await pages(w, `SELECT pk FROM Tab WHERE pk IN ['w', 'v', 'u']`, 9)
  t.deepEqual(
    found.map(page => page.map(({ pk }) => pk.S).join('')),
    ['uv', 'w'],
  )
})

test('a merge of different ranges goes on after the last of them has ended', async t => {
  const text = `SELECT * FROM Rng WHERE pk = 'a' AND sk > 2 OR pk = 'b' AND sk <= 1 ORDER BY sk`
  t.is(keysOf((await pages(await filled(), text, 1)).flat()), 'b1 a3 a4')
})

test('tokens have the digest with which 0.8 keeps the order, and both digests of 0.8 are accepted', async t => {
  const w = await filled()
  const Statement = `SELECT * FROM Rng WHERE pk = 'b' ORDER BY pk`
  const { NextToken } = await run(w, Statement, { Limit: 2 })
  const tokenWith = (...marks: string[]) => {
    const digest = hash('sha256', JSON.stringify([Statement, [], ...marks]), 'buffer').subarray(0, 16)
    return Buffer.concat([digest, Buffer.from(NextToken, 'base64url').subarray(16)]).toString('base64url')
  }
  t.is(NextToken, tokenWith('reordered'))
  for (const token of [NextToken, tokenWith()])
    t.is(keysOf((await run(w, Statement, { NextToken: token })).Items), 'b2 b1')
  await t.throwsAsync(run(w, Statement, { NextToken: tokenWith('other') }), { message: /does not match request/ })
})

test('an index treats an attribute that it lacks as missing, unless the read is by key', async t => {
  const w = await filled()
  for (const rest of [`byG WHERE x = 'y'`, `byN WHERE pk = 'b' AND n <> 0 AND x = 'y'`]) {
    t.deepEqual((await run(w, `SELECT sk FROM Rng.${rest}`)).Items, [], rest)
  }
  t.is(keysOf((await run(w, `SELECT * FROM Rng.byN WHERE pk = 'a' AND x = 'y' OR pk = 'b' AND n = 6`)).Items), 'b4')
})

test('SET takes if_not_exists, names in brackets and values in parentheses', async t => {
  const w = given()
  await run(w, `INSERT INTO Tab VALUE {'pk': ('k'), 'doc': {}}`)
  const text = `UPDATE Tab SET seen = (if_not_exists(seen, 10) + 3) - -(1), doc['a b'] = ('p', 'q') WHERE @pk = 'k'`
  await run(w, text)
  const { Items } = await run(w, `${text} AND 'q' IN <<'z', doc['a b'][1]>> RETURNING ALL NEW *`)
  t.deepEqual(Items, [{ pk: S('k'), seen: N(18), doc: { M: { 'a b': { L: [S('p'), S('q')] } } } }])
})

test('a write has one value for each key attribute', async t => {
  const w = await filled()
  t.regex(
    await refused(w, `DELETE FROM Rng WHERE pk = 'a' AND sk = 1 AND pk = 'b'`),
    /^Multiple conditions on same key pk\./,
  )
  t.is(await refused(w, `DELETE FROM Rng WHERE pk = 'a' AND sk = 1 AND sk = 1.0`), 'none')
  t.regex(await refused(w, `DELETE FROM Rng WHERE pk = 1 AND sk = 'a'`), /schema: Key sk$/)
  t.is(await refused(w, `INSERT INTO Rng VALUE {'sk': 1}`), 'Key attribute should be present in the item: Key pk')
})

test('a batch charges for failed conditions, and an invalid statement is neither a read nor a write', async t => {
  const w = await filled()
  const report = { ReturnConsumedCapacity: 'INDEXES' }
  const failing = [`INSERT INTO Rng VALUE {'pk': 'a', 'sk': 1}`, `UPDATE Rng SET x = 0 WHERE pk = 'z' AND sk = 1`]
  t.is((await batch(w, failing, report)).ConsumedCapacity, undefined)
  const others = [
    `UPDATE Rng SET x = 0 WHERE pk = 'b' AND sk = 1`,
    `SELECT * FROM Gone WHERE pk = 'a'`,
    'SELECT * FROM Tab',
  ]
  const { ConsumedCapacity } = await batch(w, [...failing, ...others], report)
  t.deepEqual(ConsumedCapacity, [
    {
      TableName: 'Rng',
      CapacityUnits: 4,
      Table: { CapacityUnits: 1 },
      GlobalSecondaryIndexes: { new: { CapacityUnits: 1 } },
    },
  ])
})

test('a batch names the table for the faults of the operation on the item', async t => {
  const texts = [
    `SET pk = 'c' WHERE`,
    'SET g = 5 WHERE',
    'SET x = 1 WHERE NOT pk[0] = 1 AND',
    'SET x = 1 WHERE pk[0] = 1 AND',
  ]
  const { Responses } = await batch(given(), [...texts.map(text => `UPDATE Rng ${text} pk = 'a' AND sk = 1`), ' '])
  t.deepEqual(
    Responses.map(({ TableName }: Json) => TableName),
    ['Rng', 'Rng', 'Rng', undefined, undefined],
  )
  t.regex(Responses[2].Error.Message, /Key: pk$/)
  t.regex(Responses[3].Error.Message, /Key pk$/)
  t.is(Responses[4].Error.Message, 'The statement was empty.')
})
