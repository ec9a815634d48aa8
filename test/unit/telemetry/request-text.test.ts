/** The description of a request shows its expressions, and never its values. */

import test from 'ava'
import fc from 'fast-check'
import { type DescribedInput, MAX_TEXT_LENGTH, requestText } from '../../../server/telemetry/callers/request-text.ts'

const describe = (input: DescribedInput) => requestText(input, 't')
const textOf = (Statement: string) => describe({ Statement })

test('a statement keeps its names and loses its literals and comments', t => {
  const cases = [
    [
      `SELECT id, "a b" FROM "orders"."by-day"\n WHERE day = '2027-01-01' AND total > -1.5e+3 -- secret`,
      'SELECT id, "a b" FROM "orders"."by-day" WHERE day = ? AND total > ?',
    ],
    [
      "INSERT INTO orders VALUE {'id': 'it''s', 'tags': <<'a', 2>>, 'on': true, 'x': NULL}",
      'INSERT INTO orders VALUE {?: ?, ?: <<?, ?>>, ?: ?, ?: ?}',
    ],
    [
      "update orders /* secret */ set m['secret'] = ? where begins_with(id, 'secret') and on = FALSE",
      'update orders set m[?] = ? where begins_with(id, ?) and on = ?',
    ],
    [
      'SELECT * FROM t WHERE a = "secret" OR b IN ("secret", secret) OR c BETWEEN "secret" AND "secret"',
      'SELECT * FROM t WHERE a = ? OR b IN (?, ?) OR c BETWEEN ? AND ?',
    ],
    ["DELETE FROM t WHERE a = 'O'Brien secret'", 'DELETE FROM t WHERE a = ?? ??'],
    ['DELETE FROM t WHERE a = `{secret: 1}` AND b = 2', 'DELETE FROM t WHERE a = ?'],
  ]
  for (const [statement, text] of cases) t.is(textOf(statement!), text!)
})

test('no string changes the text of its statement, even where the statement is cut off', t => {
  const piece = fc.constantFrom("'", '"', '--', '/*', '*/', '`', '\n', '\\', ' FROM x ', 'a = ', 'é😀', 'x'.repeat(400))
  const property = fc.property(fc.array(piece), pieces => {
    const text = textOf(`SELECT * FROM t WHERE a = '${pieces.join('').replaceAll("'", "''")}'`)
    t.regex(text, /^SELECT \* FROM t WHERE a = \?…?$/)
  })
  fc.assert(property, { seed: 1, numRuns: 200 })
})

test('expressions show the names of attributes, but not those of the members of maps', t => {
  const ExpressionAttributeNames = { '#s': 'status', '#u': 'secret' }
  t.is(
    describe({ KeyConditionExpression: 'pk = :p', FilterExpression: '#s.#u[3] <> :v', ExpressionAttributeNames }),
    'key: pk = :p; filter: status.#u[?] <> :v',
  )
})

test('legacy conditions show their names and operators', t => {
  const equal = { ComparisonOperator: 'EQ', AttributeValueList: [{ S: 'secret' }] }
  t.is(describe({ ScanFilter: { a: equal, b: equal }, ConditionalOperator: 'OR' }), 'filter: a EQ ? OR b EQ ?')
  const expected = { Exists: true, Value: { S: 'secret' } }
  t.is(describe({ Expected: { a: expected, b: { Exists: false } } }), 'condition: a EQ ? AND b NULL')
})

test('batches and transactions show their distinct parts for one table only', t => {
  const Statements = ['t WHERE a = 1', 'other WHERE t = 1', 't WHERE a = 2'].map(rest => ({
    Statement: `DELETE FROM ${rest}`,
  }))
  t.is(describe({ Statements: [null, ...Statements] }), 'DELETE FROM t WHERE a = ?')
  const TransactItems: DescribedInput['TransactItems'] = [
    { Put: { TableName: 't', ConditionExpression: 'a = :a' } },
    { Put: { TableName: 'other', ConditionExpression: 'wage = :w' } },
    { Update: { TableName: 'arn:aws:dynamodb:us-east-1:111111111111:table/t', UpdateExpression: 'ADD n :n' } },
  ]
  t.is(describe({ TransactItems }), 'condition: a = :a | update: ADD n :n')
})

test('a long expression is cut off', t => {
  t.is(describe({ FilterExpression: 'a = :a OR '.repeat(400) }).length, MAX_TEXT_LENGTH)
})
