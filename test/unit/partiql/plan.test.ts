import test from 'ava'
import type { Plan, QueryPlan } from '../../../server/data/partiql/plan.ts'
import { planItem, planSelect } from '../../../server/data/partiql/plan.ts'
import { bound, keyOf, N, refusalOf, S, where } from './fixtures.ts'

const PS = keyOf('pk sk')

function plan(rest: string, key = PS): Plan {
  return planSelect(bound('select', `SELECT * FROM Tab ${rest}`), key)
}

/** Formats a plan as one line: partition keys, sort key conditions and the remaining filter. */
function shown(rest: string, key = PS): string {
  const made = plan(rest, key)
  const filter = made.filter ? ` filter ${made.filter.kind}` : ''
  if (made.kind === 'scan') return `scan${filter}`
  const lookups = made.lookups.map(({ hash, range }) => {
    const value = (v: object) => Object.values(v)[0]
    return [...hash.map(value), ...range.map(({ operator, values }) => `${operator} ${values.map(value)}`)].join(' ')
  })
  return `${lookups.join(' | ')}${made.merged ? ' merged' : ''}${made.reverse ? ' reverse' : ''}${filter}`
}

test('a key condition is looked up, whatever is around it', t => {
  t.is(shown(`WHERE pk = 'a'`), 'a')
  t.is(shown(`WHERE 'a' = pk AND 'm' > sk`), 'a < m')
  t.is(shown(`WHERE x = 1 AND (sk BETWEEN 'a' AND 'b' AND pk = 'a')`), 'a BETWEEN a,b filter compare')
  t.is(shown(`WHERE begins_with(sk, 'x') AND pk = 'a' AND size(x) = 1 AND y = 2`), 'a begins_with x filter and')
  t.is(shown(`WHERE pk = 'a' AND sk > 'b' AND sk = 'c'`), 'a = c filter compare')
  t.is(shown(`WHERE pk = 'a' AND pk = 'b'`), 'a filter compare')
})

test('IN and an OR of equalities become one lookup per value', t => {
  t.is(shown(`WHERE pk IN ['b', 'a']`), 'b | a')
  t.is(shown(`WHERE pk = 'a' OR 'b' = pk OR pk IN ('c', 'd')`), 'a | b | c | d')
  t.is(shown(`WHERE (pk = 'a' OR pk = 'b') AND sk = 'x'`), 'a = x | b = x')
  t.is(shown(`WHERE pk IN ['a', 'b', 'c'] AND pk IN ['a', 'x']`), 'a | x filter in')
  t.is(shown(`WHERE (pk = 'a' AND x = 1) OR (pk = 'b' AND sk = 'y')`), 'a | b = y filter or')
  t.is(shown(`WHERE pk = 'b' OR pk = 'a' AND sk = 'y'`), 'a = y | b')
  t.is(shown('WHERE pk IN [20, 3]', keyOf('pk:N')), '3 | 20')
})

test('a statement without partition keys is a scan', t => {
  t.is(shown(''), 'scan')
  for (const rest of [
    `sk = 'a'`,
    `pk > 'a'`,
    `pk <> 'a'`,
    `NOT pk = 'a'`,
    `pk NOT IN ['a']`,
    `pk = 'a' OR x = 1`,
    'pk = x',
    `pk IN ['a', x]`,
    `pk.a = 'a'`,
    `size(pk) = 1`,
    `begins_with(pk, 'a')`,
  ]) {
    t.regex(shown(`WHERE ${rest}`), /^scan filter/, rest)
  }
})

test('only conditions with constants limit the sort key range', t => {
  for (const test of ['x < sk', `sk BETWEEN 'a' AND x`]) {
    t.regex(
      refusalOf(() => plan(`WHERE pk = 'a' AND ${test}`)),
      /^Filter Expression can only contain non-primary key/,
    )
  }
  const partly = `WHERE pk = 'a' AND sk IN ['x', y]`
  t.is(shown(partly), 'a = x')
  t.regex((plan(partly) as QueryPlan).refusal!.message, /^Filter Expression can only contain non-primary key/)
  t.is(shown(`WHERE pk = 'a' AND sk <> 'x'`), 'a filter compare')
  t.is(shown(`WHERE pk = 'a' AND sk = 'x'`, keyOf('pk')), 'a filter compare')
})

test('the order of items', t => {
  t.is(shown(`WHERE pk = 'a' ORDER BY sk DESC`), 'a reverse')
  t.is(shown(`WHERE pk IN ['b', 'a', 'c'] ORDER BY pk DESC, sk`), 'c | b | a')
  t.is(shown(`WHERE pk IN ['b', 'a'] ORDER BY pk, sk DESC`), 'a | b reverse')
  t.is(shown(`WHERE pk IN ['b', 'a'] ORDER BY sk DESC`), 'b | a merged reverse')
  t.is(shown(`WHERE pk IN ['b', 'a'] ORDER BY sk, pk`), 'a | b merged')
  t.is(shown(`WHERE pk IN [10, 9, -1.5] ORDER BY pk`, keyOf('pk:N')), '-1.5 | 9 | 10 reverse')
  const refused = (rest: string) => refusalOf(() => plan(rest))
  t.is(refused('ORDER BY sk'), 'Must have WHERE clause in the statement when using ORDER BY clause.')
  t.is(
    refused(`WHERE sk = 'a' ORDER BY sk`),
    'Must have at least one non-optional hash key condition in WHERE clause when using ORDER BY clause.',
  )
  t.is(refused(`WHERE pk = 'a' ORDER BY x`), 'Attribute x in ORDER BY clause must be part of the primary key')
})

test('named sort keys are looked up in order, unless they are too many or are no keys', t => {
  t.is(shown(`WHERE pk = 'a' AND sk IN ['y', 'x']`), 'a = x | a = y')
  t.is(shown(`WHERE pk = 'a' AND (sk = 'x' OR sk = 'y') ORDER BY sk DESC`), 'a = y | a = x reverse')
  t.is(shown(`WHERE pk = 'a' AND sk IN ['x', 1] AND sk <> 'z'`), 'a filter and')
  const many = Array.from({ length: 51 }, (_, i) => `'${i}'`).join()
  t.is(shown(`WHERE pk IN ['a', 'b'] AND sk IN [${many}]`), 'a | b filter in')
})

test('the ranges of an OR are looked up in order, and must not overlap', t => {
  t.is(shown(`WHERE pk = 'a' AND (sk > 'm' OR begins_with(sk, 'b') OR sk = 'm')`), 'a begins_with b | a = m | a > m')
  t.is(shown(`WHERE pk IN ['a', 'a'] AND sk <> 'm' AND (sk > 'b' OR sk > 'c')`), 'a filter and')
  for (const rest of [
    `pk = 'k' AND (sk > 'm' OR x = 1)`,
    `pk = 'k' AND x = 1 OR pk = 'k' AND y = 1`,
    `pk = 'k' AND sk IN ['m', 'n', 'm']`,
    `pk = 'k' AND pk = 'k' AND sk < 'n' OR pk = 'k' AND begins_with(sk, 'm')`,
    `pk = 'k' OR pk = 'k'`,
    `pk = 'k' OR pk IN ['j', 'k']`,
    `pk = 'k' AND (sk <= 'm' OR sk >= 'm')`,
    `pk = 'k' AND (sk = 'm' OR sk = 'm')`,
  ]) {
    t.is(
      refusalOf(() => plan(`WHERE ${rest}`)),
      'Overlapping conditions with range keys are not supported in where clause',
      rest,
    )
  }
})

test('invalid key values are refused', t => {
  const refused = (rest: string) => refusalOf(() => plan(rest))
  const unfit = "Key attribute's data type should match its data type in table's schema: Key "
  for (const rest of ['pk = 5', `pk IN ['a', 5]`, 'pk = 5 OR x = 1']) t.is(refused(`WHERE ${rest}`), `${unfit}pk`)
  t.is(refused('WHERE pk = 5 AND sk > 5'), `${unfit}sk`)
  t.is(refused('WHERE x = 1 OR pk = 5'), 'none')
  t.is(shown(`WHERE pk = 'a' AND sk = 5 AND sk < 'c'`), 'a < c filter compare')
  t.regex(refused(`WHERE pk = '${'é'.repeat(1025)}'`), /Size of hashkey has exceeded/)
  t.regex(refused(`WHERE pk = 'a' AND sk BETWEEN 'a' AND '${'é'.repeat(513)}'`), /size of all range keys/)
  t.is(refused(`WHERE pk = '${'é'.repeat(1024)}' AND sk < '${'é'.repeat(512)}'`), 'none')
  t.regex(refused(`WHERE pk = ''`), /cannot contain an empty string value. Key: pk$/)
  const many = Array.from({ length: 51 }, (_, i) => `'${i}'`).join()
  t.is(refused(`WHERE pk IN [${many}]`), 'Too many decomposed read operations for a given query.')
  t.is(shown(`WHERE pk IN [${many}] AND NOT sk = 'a'`), 'scan filter and')
})

test('a clause with astronomically many branches is planned from its first ones', t => {
  t.is(shown(`WHERE ${Array(140).fill(`pk IN ['a', 'a', 'a', 'a']`).join(' AND ')}`), 'a filter and')
})

test('one item is named by equalities on its whole key', t => {
  const key = { pk: S('a'), sk: N(1) }
  const PN = keyOf('pk sk:N')
  t.deepEqual(planItem(where(`sk = 1 AND pk = 'a'`), PN), { key, rest: undefined })
  t.deepEqual(planItem(where(`1 = sk AND (x IS MISSING AND pk = 'a')`), PN), {
    key,
    rest: { kind: 'notExists', path: ['x'] },
  })
  for (const text of [`pk = 'a'`, `pk = 'a' AND sk > 1`, `pk = 'a' OR sk = 1`, `pk IN ['a', 'b'] AND sk = 1`]) {
    t.is(planItem(where(text), PN), undefined, text)
  }
  t.is(planItem(undefined, PN), undefined)
})
