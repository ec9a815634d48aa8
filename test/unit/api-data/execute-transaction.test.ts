import test from 'ava'
import type { DynamoError } from '../../../server/data/model/errors.ts'
import { executeStatement } from '../../../server/services/dynamodb/statements/ExecuteStatement.ts'
import { executeTransaction } from '../../../server/services/dynamodb/statements/ExecuteTransaction.ts'
import { N, S, table } from '../../helpers/table-records.ts'
import { type Handlers, handlersOn, stopHandlers } from './handlers.ts'

test.after.always(stopHandlers)

function given(): Handlers {
  return handlersOn(table('Tab', 'pk'), table('Rng', 'pk sk:N', { global: { byG: { key: 'g' } } }))
}

const statements = (...texts: (string | { Statement: string; [more: string]: unknown })[]) => ({
  TransactStatements: texts.map(text => (typeof text === 'string' ? { Statement: text } : text)),
})

const run = (w: Handlers, ...texts: Parameters<typeof statements>) => w.run(executeTransaction, statements(...texts))
const refused = (w: Handlers, ...texts: Parameters<typeof statements>) =>
  w.refusal(executeTransaction, statements(...texts))
const items = async (w: Handlers, name: string) =>
  (await w.run(executeStatement, { Statement: `SELECT * FROM ${name}` })).Items

test('writes and checks are applied atomically', async t => {
  const w = given()
  await run(w, `INSERT INTO Tab VALUE {'pk': 'a', 'n': 1}`, `INSERT INTO Rng VALUE {'pk': 'b', 'sk': 1}`)
  const all = [
    { Statement: `UPDATE Tab SET n = n + ? WHERE pk = 'a' AND n = 1`, Parameters: [N(5)] },
    `DELETE FROM Rng WHERE pk = 'b' AND sk = 1`,
    `INSERT INTO Tab VALUE {'pk': 'c'}`,
    `EXISTS(SELECT * FROM Tab WHERE pk = 'd' AND pk IS NOT MISSING)`,
  ]
  // Item `d` does not exist yet, so its check fails.
  t.regex(await refused(w, ...all), /\[None, None, None, ConditionalCheckFailed\]$/)
  t.deepEqual(await items(w, 'Tab'), [{ pk: S('a'), n: N(1) }])
  t.deepEqual(await items(w, 'Rng'), [{ pk: S('b'), sk: N(1) }])

  await run(w, `INSERT INTO Tab VALUE {'pk': 'd'}`)
  t.deepEqual(await run(w, ...all), { Responses: [] })
  const left = await items(w, 'Tab')
  t.is(left.length, 3)
  t.deepEqual(await w.run(executeStatement, { Statement: `SELECT n FROM Tab WHERE pk = 'a'` }), {
    Items: [{ n: N(6) }],
  })
  t.deepEqual(await items(w, 'Rng'), [])
})

test('an INSERT of an existing key has the reason DuplicateItem', async t => {
  const w = given()
  await run(w, `INSERT INTO Tab VALUE {'pk': 'a', 'n': 1}`)
  const error = (await run(
    w,
    `INSERT INTO Tab VALUE {'pk': 'b'}`,
    { Statement: `INSERT INTO Tab VALUE {'pk': 'a'}`, ReturnValuesOnConditionCheckFailure: 'ALL_OLD' },
    `UPDATE Tab SET n = 1 WHERE pk = 'c'`,
  ).catch(thrown => thrown)) as DynamoError
  t.is(error.code, 'TransactionCanceledException')
  t.is(
    error.message,
    'Transaction cancelled, please refer cancellation reasons for specific reasons [None, DuplicateItem, ConditionalCheckFailed]',
  )
  t.deepEqual(error.members!.CancellationReasons as unknown, [
    { Code: 'None' },
    { Code: 'DuplicateItem', Message: 'Duplicate primary key exists in table' },
    { Code: 'ConditionalCheckFailed', Message: 'The conditional request failed' },
  ])
  t.deepEqual(await items(w, 'Tab'), [{ pk: S('a'), n: N(1) }])
})

test('the item that failed a condition is returned on request', async t => {
  const w = given()
  await run(w, `INSERT INTO Tab VALUE {'pk': 'a', 'n': 1}`)
  const ReturnValuesOnConditionCheckFailure = 'ALL_OLD'
  for (const Statement of [
    `DELETE FROM Tab WHERE pk = 'a' AND n = 2`,
    `UPDATE Tab SET n = 3 WHERE pk = 'a' AND n = 2`,
  ]) {
    const error = await run(w, { Statement, ReturnValuesOnConditionCheckFailure }).catch(thrown => thrown)
    t.deepEqual(error.members.CancellationReasons[0].Item, { pk: S('a'), n: N(1) }, Statement)
  }
})

test('reads: by whole keys, in order, with conditions and paths', async t => {
  const w = given()
  await run(w, `INSERT INTO Tab VALUE {'pk': 'a', 'm': {'x': 1}}`, `INSERT INTO Rng VALUE {'pk': 'b', 'sk': 1, 'n': 2}`)
  const request = statements(
    `SELECT m.x FROM Tab WHERE pk = 'a'`,
    `SELECT * FROM Rng WHERE sk = 1 AND pk = 'b' AND n > 1`,
    `SELECT * FROM Rng WHERE sk = 2 AND pk = 'b'`,
    `SELECT * FROM Tab WHERE pk = 'z'`,
  )
  t.deepEqual(await w.run(executeTransaction, { ...request, ReturnConsumedCapacity: 'TOTAL' }), {
    Responses: [{ Item: { m: { M: { x: N(1) } } } }, { Item: { pk: S('b'), sk: N(1), n: N(2) } }, {}, {}],
    ConsumedCapacity: [
      { TableName: 'Tab', CapacityUnits: 4, ReadCapacityUnits: 4 },
      { TableName: 'Rng', CapacityUnits: 4, ReadCapacityUnits: 4 },
    ],
  })
})

test('writes cost twice on the table, and once on indexes', async t => {
  const w = given()
  const request = statements(
    `INSERT INTO Rng VALUE {'pk': 'b', 'sk': 1, 'g': 'x'}`,
    `INSERT INTO Rng VALUE {'pk': 'b', 'sk': 2}`,
  )
  const { ConsumedCapacity } = await w.run(executeTransaction, { ...request, ReturnConsumedCapacity: 'INDEXES' })
  t.deepEqual(ConsumedCapacity, [
    {
      TableName: 'Rng',
      CapacityUnits: 5,
      WriteCapacityUnits: 5,
      Table: { CapacityUnits: 4, WriteCapacityUnits: 4 },
      GlobalSecondaryIndexes: { byG: { CapacityUnits: 1, WriteCapacityUnits: 1 } },
    },
  ])
})

test('EXISTS can require that an item is absent, and never returns it', async t => {
  const w = given()
  const Statement = `EXISTS(SELECT owner FROM Tab WHERE pk = 'lock' AND owner IS MISSING)`
  await run(w, Statement, `INSERT INTO Tab VALUE {'pk': 'job'}`)
  t.deepEqual(await items(w, 'Tab'), [{ pk: S('job') }])
  await run(w, `INSERT INTO Tab VALUE {'pk': 'lock', 'owner': 'me'}`)
  const error = await run(w, { Statement, ReturnValuesOnConditionCheckFailure: 'ALL_OLD' }).catch(thrown => thrown)
  t.like(error.members.CancellationReasons, [{ Code: 'ConditionalCheckFailed', Item: undefined }])
})

test('a retry may write a number among its parameters differently', async t => {
  const w = given()
  const Statement = `INSERT INTO Tab VALUE {'pk': 'once', 'n': ?}`
  for (const text of ['30', '3.0e1']) {
    await w.run(executeTransaction, {
      ...statements({ Statement, Parameters: [{ N: text }] }),
      ClientRequestToken: 'r',
    })
  }
  t.deepEqual(await items(w, 'Tab'), [{ pk: S('once'), n: N(30) }])
})

test('a client token is bound to its statements', async t => {
  const w = given()
  const request = (text: string) => ({ ...statements(text), ClientRequestToken: 'token' })
  const insert = `INSERT INTO Tab VALUE {'pk': 'a'}`
  await w.run(executeTransaction, request(insert))
  t.deepEqual(await w.run(executeTransaction, { ...request(insert), ReturnConsumedCapacity: 'NONE' }), {
    Responses: [],
  })
  t.regex(
    await w.refusal(executeTransaction, request(`INSERT INTO Tab VALUE {'pk': 'b'}`)),
    /^IdempotentParameterMismatchException: /,
  )
})

test('invalid transactions are refused', async t => {
  const w = given()
  t.is(
    await refused(w, `SELECT * FROM Tab WHERE pk = 'a'`, `DELETE FROM Tab WHERE pk = 'b'`),
    'ExecuteTransaction API does not support both read and write operations in the same request.',
  )
  t.is(
    await refused(w, `SELECT * FROM Tab WHERE pk = 'a'`, `EXISTS(SELECT * FROM Tab WHERE pk = 'b' AND n = 1)`),
    'ExecuteTransaction API does not support both read and write operations in the same request.',
  )
  t.is(
    await refused(w, `DELETE FROM Tab WHERE pk = 'b'`, `DELETE FROM Tab WHERE pk = 'a' RETURNING ALL OLD *`),
    'Validation failed in TransactStatements[1]: RETURNING clause is not supported in ExecuteTransaction.',
  )
  t.is(
    await refused(w, `SELECT * FROM Rng.byG WHERE g = 'b'`),
    'Validation failed in TransactStatements[0]: Reads on indices are not supported within transactions.',
  )
  const reason = async (Statement: string) => {
    const error = await run(w, Statement).catch(thrown => thrown)
    const [{ Code, Message }] = error.members.CancellationReasons
    return `${Code}: ${Message}`
  }
  t.is(
    await refused(w, `SELECT * FROM Rng WHERE pk = 'b'`),
    'Validation failed in TransactStatements[0]: Select statements within ExecuteTransaction must specify the primary key in the where clause.',
  )
  for (const rest of [`Rng WHERE pk = 'b' AND n = 1`, `Tab WHERE pk = 'b'`]) {
    t.is(
      await refused(w, `DELETE FROM Gone WHERE pk = 'a'`, `EXISTS(SELECT * FROM ${rest})`),
      'Validation failed in TransactStatements[1]: EXISTS() must contain a single item read with additional condition',
    )
  }
  t.is(
    await reason('DELETE FROM Tab WHERE pk = 4'),
    'ValidationError: The provided key element does not match the schema',
  )
  t.regex(await reason(`SELECT m, m.x FROM Tab WHERE pk = 'b'`), /^ValidationError: Two document paths overlap/)
  t.regex(
    await refused(
      w,
      `DELETE FROM Gone WHERE pk = 'a' RETURNING ALL OLD *`,
      `DELETE FROM Rng WHERE sk = 3`,
      `DELETE FROM Tab WHERE pk = 'c'`,
    ),
    /\[ResourceNotFound, ValidationError, None\]$/,
  )
  t.regex(await refused(w, 'DELETE FROM Tab WHERE pk = ?'), /^Validation failed in TransactStatements\[0\]: Number of/)
  t.regex(await refused(w, { Statement: 'DELETE FROM Tab WHERE pk = ?', Parameters: [{ N: 'q' }] }), /^The parameter/)
  t.is(await refused(w, '  '), 'ExecuteTransaction can not have empty statement.')
  t.is(
    await refused(w, `INSERT INTO Tab VALUE {'pk': 'a'}`, `EXISTS(SELECT * FROM Tab WHERE pk = 'a' AND n = 1)`),
    'Transaction request cannot include multiple operations on one item',
  )
  t.is(
    await refused(w, `DELETE FROM Gone WHERE pk = 'a'`),
    'TransactionCanceledException: Transaction cancelled, please refer cancellation reasons for specific reasons [ResourceNotFound]',
  )
  t.regex(await refused(w, 'DELETE Tab'), /^Validation failed in TransactStatements\[0\]: Statement wasn't well formed/)
  t.regex(await refused(w), /'transactStatements' failed to satisfy constraint: Member must have length greater than/)
  const big = { S: 'x'.repeat(300_000) }
  const inserts = Array.from({ length: 15 }, (_, i) => ({
    Statement: `INSERT INTO Tab VALUE {'pk': '${i}', 'x': ?}`,
    Parameters: [big],
  }))
  t.is(await refused(w, ...inserts), 'Transaction payload size cannot exceed 4MB. Payload Size: 4500620')
})
