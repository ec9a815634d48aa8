/** Tests the console's pure modules for searches and the grid. */
import test from 'ava'
import fc from 'fast-check'
import { adviceFor } from '../../console/model/advice.ts'
import { groupRows, type ItemRow, rankColumns, shownText, sortRows } from '../../console/model/grid.ts'
import { meaningsOf, parsePath, pathText, withPaths } from '../../console/model/paths.ts'
import { buildQuery, defaultSearch, EQUALS, type Filter, originOf, type Search } from '../../console/model/query.ts'
import { fromParameters, toParameters } from '../../console/model/search-text.ts'
import { isSelect, withoutValues } from '../../console/model/statement.ts'
import type { Index, Item, KeyElement, Table } from '../../console/model/types.ts'
import { tokenize } from '../../server/data/partiql/lexer.ts'

const SEED = { seed: 7, numRuns: 500 }

function keys(...names: string[]): KeyElement[] {
  return names.map((AttributeName, i) => ({ AttributeName, KeyType: i === 0 ? 'HASH' : 'RANGE' }))
}

function index(IndexName: string, KeySchema: KeyElement[], ProjectionType: string, IndexStatus = 'ACTIVE'): Index {
  return { IndexName, KeySchema, Projection: { ProjectionType }, IndexStatus, ItemCount: 0, IndexSizeBytes: 0 }
}

const table = {
  TableName: 'orders',
  ItemCount: 5000,
  KeySchema: keys('customer', 'id'),
  AttributeDefinitions: ['customer', 'id', 'status', 'day', 'shop'].map(AttributeName => ({
    AttributeName,
    AttributeType: 'S',
  })),
  GlobalSecondaryIndexes: [
    index('byStatus', keys('status', 'day'), 'KEYS_ONLY'),
    index('byDay', keys('customer', 'day'), 'ALL'),
    index('byShop', keys('shop'), 'ALL', 'CREATING'),
  ],
} as Table

const filter = (name: string, value: string, more: Partial<Filter> = {}): Filter => ({
  ...EQUALS,
  name,
  type: 'S',
  value,
  ...more,
})
const search = (part: Partial<Search>): Search => ({ ...defaultSearch(table), ...part })
const statement = (text: string) => search({ mode: 'PartiQL', statement: text })
const rowsOf = (items: Item[]): ItemRow[] => items.map((item, i) => ({ id: `${i}`, item }))

test('every path can be written and read again', t => {
  const name = fc.string({ unit: fc.constantFrom(...'a."[]0 \n'), minLength: 1 })
  const paths = fc.tuple(name, fc.array(fc.oneof(name, fc.nat(99)))).map(([first, rest]) => [first, ...rest])
  fc.assert(
    fc.property(paths, path => void t.deepEqual(parsePath(pathText(path)), path)),
    SEED,
  )
  t.deepEqual(meaningsOf('a.b[1]'), [['a', 'b', 1], ['a.b[1]']])
  t.deepEqual(meaningsOf('"a.b".c'), [['a.b', 'c']])
  for (const text of ['a[', '.a', 'a..b', '[0]', 'a"b']) t.deepEqual(meaningsOf(text), [[text]])
  const known = withPaths(new Map(), [{ a: { NULL: true } }, { a: { L: [{ M: { 'b.c': { N: '1' } } }] } }])
  t.deepEqual(Object.fromEntries(known), { a: 'L', 'a[0]': 'M', 'a[0]."b.c"': 'N' })
})

test('a dotted name matches in either meaning, and its negation in both', t => {
  const expression = (operator: string) =>
    buildQuery(table, search({ filters: [filter('a.b', 'x', { operator })] })).input.FilterExpression
  t.is(expression('='), '(#n0.#n1 = :v0 OR #n2 = :v0)')
  t.is(expression('<>'), '(#n0.#n1 <> :v0 AND #n2 <> :v0)')
  t.throws(() => buildQuery(table, search({ filters: [filter('total', '1,5', { type: 'N' })] })), {
    message: /^total: /,
  })
})

test('the console and the server agree on whether a statement begins with SELECT', t => {
  const parts = [
    'select',
    'SELECT$',
    'DELETE',
    '--',
    '/*',
    '*/',
    '/',
    '*',
    '\n',
    '\r',
    '\u2028',
    ' ',
    "'",
    '"',
    'ſelect',
  ]
  const statements = fc.array(fc.constantFrom(...parts), { maxLength: 8 }).map(chosen => chosen.join(''))
  fc.assert(
    fc.property(statements, text => {
      const [first] = tokenize(text)
      t.is(isSelect(text), first!.kind === 'name' && first!.text.toUpperCase() === 'SELECT')
    }),
    { ...SEED, numRuns: 3000 },
  )
})

test('a statement without its values keeps names and list positions', t => {
  const cases = [
    [`SELECT * FROM "t1" WHERE a[0] = 'it''s' AND b2 > -1.5e3`, 'SELECT * FROM "t1" WHERE a[0] = ? AND b2 > ?'],
    ['a IN [7] OR b in[8, 9] OR c = true', 'a IN [?] OR b in[?, ?] OR c = ?'],
    [`a = "secret" /* secret */AND b = 'secret`, 'a = ?  AND b = ?'],
    [`a = <<'x'>> -- secret`, 'a = <<?>>  '],
  ]
  for (const [text, expected] of cases) t.is(withoutValues(text!), expected!)
})

test('a link has values only on request, and does not run without them', t => {
  const query = search({
    mode: 'Query',
    index: 'byDay',
    isDescending: true,
    pageSize: 1000,
    keys: [
      { ...EQUALS, value: 'secret&' },
      { operator: 'BETWEEN', value: 'secret 1', upper: 'secret 2' },
    ],
    filters: [filter('a', ''), filter('b', '', { operator: 'attribute_exists' })],
  })
  for (const original of [query, statement(`SELECT * FROM orders WHERE id = 'secret'`)]) {
    t.deepEqual(fromParameters(table, toParameters(table, original, 'with values')), {
      search: original,
      problem: undefined,
    })
    const link = toParameters(table, original, 'without values')
    t.notRegex(link, /secret/)
    t.regex(fromParameters(table, link).problem!, /does not include the values/)
  }
  t.is(toParameters(table, defaultSearch(table), 'with values'), '')
  for (const link of ['index=gone', 'size=1e9', 'mode=DeleteTable', 'filter1=a&filter1.value=b&filter1.is=) OR ('])
    t.regex(fromParameters(table, link).problem!, /does not fit/, link)
})

test('a Query is suggested only where it is valid and reads less', t => {
  const advice = (...filters: Filter[]) => adviceFor(table, search({ filters }))
  const [customer, day, status] = [
    filter('customer', 'c'),
    filter('day', '5', { operator: '>' }),
    filter('status', 's'),
  ]
  t.like(advice(customer, status)!.search, { mode: 'Query', index: '', keys: [customer], filters: [status] })
  t.like(advice(day, customer)!.search, { index: 'byDay', keys: [customer, day], filters: [] })
  t.regex(advice(status)!.text, /index byStatus.*omits items without day.*only the attributes/)
  t.is(advice(status, filter('total', '1', { operator: '>' })), undefined, 'the index lacks the other attribute')
  t.is(advice(filter('shop', 's')), undefined, 'the index is not ready')
  t.is(advice({ ...customer, type: 'N' }), undefined)
  t.is(advice(), undefined)
  t.deepEqual(Object.keys(advice(filter('email', 'e'))!), ['text'])

  t.is(adviceFor(table, search({ mode: 'Query', keys: [customer] })), undefined)
  t.like(adviceFor(table, search({ mode: 'Query', keys: [customer], filters: [day] }))!.search, { index: 'byDay' })
  t.like(adviceFor(table, statement(`select * from orders where "status" = 's';`))!.search, { keys: [status] })
  for (const rest of [`WHERE customer = 'c'`, `."byStatus" WHERE status = 's'`, `WHERE status = 's' OR id = 'a'`])
    t.is(adviceFor(table, statement(`SELECT * FROM orders ${rest}`)), undefined, rest)
})

test('rows can be changed only if their columns are attributes of this table', t => {
  const origin = (text: string) => originOf(table, statement(text))
  t.deepEqual(origin('SELECT * FROM "orders"'), { index: '', hasWholeItems: true })
  t.deepEqual(origin('SELECT * FROM orders.byStatus'), { index: 'byStatus', hasWholeItems: false })
  t.deepEqual(origin('SELECT id, "a b" FROM orders'), { index: '', hasWholeItems: false })
  for (const text of ['SELECT * FROM other', 'SELECT customer, parent.id FROM orders']) t.is(origin(text), undefined)
})

test('numbers are sorted by all their digits, and missing values come last', t => {
  const big = '1234567890123456789012345678901234567'
  const numbers = [`-${big}9`, `-${big}8`, '-10', '-9.5', '-1E-130', '0', '0.05', '0.5', '9', `${big}8`, `${big}9`]
  const items: Item[] = [{}, ...numbers.map(N => ({ a: { N } })).reverse()]
  const sorted = (isDescending: boolean) =>
    sortRows(rowsOf(items), { name: 'a', isDescending }).map(row => row.item.a?.N)
  t.deepEqual(sorted(false), [...numbers, undefined])
  t.deepEqual(sorted(true), [...numbers.toReversed(), undefined])
})

test('keys and full columns come first, and groups collect their rows', t => {
  const items: Item[] = ['x', 'y', 'x'].map((S, i) => ({
    a: i === 0 ? { N: '1' } : { NULL: true },
    b: { M: {} },
    c: { S: 'text' },
    id: { S },
  }))
  t.deepEqual(
    rankColumns(items, ['id']).map(column => column.name),
    ['id', 'c', 'b', 'a'],
  )
  const withNames = (...names: string[]) => Object.fromEntries(names.map(name => [name, { N: '1' }]))
  const order = withNames('type', 'o1', 'o2', 'o3', 'o10')
  t.deepEqual(
    rankColumns([order, order, withNames('type', 'profile')], []).map(column => column.name),
    ['type', 'o1', 'o2', 'o3', 'profile', 'o10'],
  )
  const rows = groupRows(rowsOf(items), ['id'], id => id.includes('x'))
  t.deepEqual(
    rows.map(row => ('title' in row ? row.title : row.id)),
    ['x', '0', '2', 'y'],
  )
  t.is(shownText('ttl', { N: '1e38' }, 'ttl'), '1e38')
})

test('a key condition with only its upper bound is not dropped', t => {
  const between = (upper: string) =>
    search({
      mode: 'Query',
      keys: [
        { ...EQUALS, value: 'c' },
        { operator: 'BETWEEN', value: '', upper },
      ],
    })
  t.throws(() => buildQuery(table, between('9')), { message: /^id: Enter the lower bound/ })
  t.is(buildQuery(table, between('')).input.KeyConditionExpression, '#n0 = :v0')
})
