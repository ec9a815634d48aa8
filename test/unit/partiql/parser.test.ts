import test from 'ava'
import { bound, MALFORMED, N, refusal, S, where } from './fixtures.ts'

test('a SELECT: paths and their names, table and index, order', t => {
  const text = `select a, m.b, l[0], m."odd name"[1][2] from "Tab"."by x" order by pk desc, "sk"`
  t.deepEqual(bound('select', text), {
    kind: 'select',
    target: { table: 'Tab', index: 'by x' },
    selected: [
      { name: 'a', path: ['a'] },
      { name: 'b', path: ['m', 'b'] },
      { name: 'l[0]', path: ['l', 0] },
      { name: 'odd name[1][2]', path: ['m', 'odd name', 1, 2] },
    ],
    where: undefined,
    order: [
      { attribute: 'pk', descending: true },
      { attribute: 'sk', descending: false },
    ],
  })
})

test('an INSERT: all kinds of values, some of them parameters', t => {
  const text = `INSERT INTO Tab VALUE {'pk': ?, 's': 'it''s', 'n': -1.50, 'p': +2e1, 'yes': true, 'nil': NULL, 'l': [1, 7, []],
    'm': {'__proto__': 'x', 'k': {'d': 'deep'}}, 'ss': <<'a', 'b'>>, 'ns': <<1, 2.0>>, 'b': ?}`
  const { item, size } = bound('insert', text, S('k'), { B: 'AAE=' })
  t.deepEqual(JSON.parse(JSON.stringify(item)), {
    pk: S('k'),
    s: S("it's"),
    n: N('-1.5'),
    p: N('20'),
    yes: { BOOL: true },
    nil: { NULL: true },
    l: { L: [N(1), N(7), { L: [] }] },
    m: { M: JSON.parse('{"__proto__":{"S":"x"},"k":{"M":{"d":{"S":"deep"}}}}') },
    ss: { SS: ['a', 'b'] },
    ns: { NS: ['1', '2'] },
    b: { B: 'AAE=' },
  })
  t.true(size > 50)
})

test('an UPDATE: clauses one after the other or with commas, data, RETURNING', t => {
  const text = `UPDATE Tab SET a = 1, m.b = c + d - ? REMOVE e, l[2] SET f = list_append(f, [1]) SET g = Set_Add(g, <<'x'>>)
    SET h = SET_DELETE(h, <<2>>) WHERE pk = 'k' RETURNING MODIFIED NEW *`
  const { update, where, returning } = bound('update', text, N(5))
  t.deepEqual(update, {
    set: [
      { path: ['a'], value: { value: N(1) } },
      {
        path: ['m', 'b'],
        value: {
          sign: '-',
          left: { sign: '+', left: { path: ['c'] }, right: { path: ['d'] } },
          right: { value: N(5) },
        },
      },
      { path: ['f'], value: { append: [{ path: ['f'] }, { value: { L: [N(1)] } }] } },
    ],
    remove: [['e'], ['l', 2]],
    add: [{ path: ['g'], value: { SS: ['x'] } }],
    delete: [{ path: ['h'], value: { NS: ['2'] } }],
  })
  t.deepEqual(where, { kind: 'compare', comparator: '=', left: { path: ['pk'] }, right: { value: S('k') } })
  t.deepEqual(returning, { of: 'MODIFIED', state: 'NEW' })
})

test('a DELETE, an EXISTS, and a semicolon in the end', t => {
  t.deepEqual(bound('delete', `DELETE FROM Tab WHERE pk = 'k' RETURNING ALL OLD *;`).returning, {
    of: 'ALL',
    state: 'OLD',
  })
  const { target } = bound('exists', `EXISTS(SELECT * FROM "Tab" WHERE pk = 'k' AND a IS MISSING)`)
  t.deepEqual(target, { table: 'Tab', index: undefined })
})

test('conditions: precedence, and the forms that expressions do not have', t => {
  const a = { path: ['a'] }
  const equal = (value: object) => ({ kind: 'compare', comparator: '=', left: a, right: { value } })
  t.deepEqual(where('a = 1 OR NOT a = 2 AND (a = 3 OR a = 4)'), {
    kind: 'or',
    terms: [
      equal(N(1)),
      {
        kind: 'and',
        terms: [
          { kind: 'not', term: equal(N(2)) },
          { kind: 'or', terms: [equal(N(3)), equal(N(4))] },
        ],
      },
    ],
  } as never)
  t.deepEqual(where('((a)) != ((1))'), { kind: 'compare', comparator: '<>', left: a, right: { value: N(1) } } as never)
  t.deepEqual(where('a IS MISSING'), { kind: 'notExists', path: ['a'] })
  t.deepEqual(where('a IS NOT MISSING'), { kind: 'not', term: { kind: 'notExists', path: ['a'] } })
  t.deepEqual(where('a is null'), { kind: 'type', operand: a, type: 'NULL' } as never)
  t.deepEqual(where('a NOT BETWEEN 1 AND 2'), {
    kind: 'not',
    term: { kind: 'between', operand: a, low: { value: N(1) }, high: { value: N(2) } },
  } as never)
  for (const list of ['[1, b]', '(1, b)']) {
    t.deepEqual(where(`a IN ${list}`), { kind: 'in', operand: a, choices: [{ value: N(1) }, { path: ['b'] }] } as never)
  }
  t.deepEqual(where('Size(a) > 2'), {
    kind: 'compare',
    comparator: '>',
    left: { size: a },
    right: { value: N(2) },
  } as never)
  t.deepEqual(where(`attribute_type(a, 'SS')`), { kind: 'type', operand: a, type: 'SS' } as never)
  t.deepEqual(where(`BEGINS_WITH("a", ?)`, S('x')), {
    kind: 'beginsWith',
    operand: a,
    prefix: { value: S('x') },
  } as never)
})

test('names that need quotes', t => {
  t.is(refusal('SELECT data, name, status FROM Tab'), 'none')
  t.is(refusal('SELECT "date", "order" FROM "select"'), 'none')
  for (const name of ['date', 'ORDER', 'user', 'Value']) {
    t.is(refusal(`SELECT ${name} FROM Tab`), `${MALFORMED}Unexpected keyword`)
  }
})

test('the same keywords need quotes at the start of a path and after a dot', t => {
  for (const name of ['index', 'list', 'NEW', 'old', 'modified', 'limit', 'offset', 'string', 'Tuple', 'order']) {
    t.is(refusal(`SELECT * FROM Tab WHERE m.${name} = 1`), `${MALFORMED}Invalid path dot component`)
    t.is(refusal(`UPDATE Tab SET m.${name} = 1 WHERE pk = 'a'`), `${MALFORMED}Invalid path dot component`)
    t.is(refusal(`SELECT * FROM Tab WHERE ${name} = 1`), `${MALFORMED}Unexpected keyword`)
    t.is(refusal(`SELECT ${name} FROM Tab`), `${MALFORMED}Unexpected keyword`)
    t.is(refusal(`SELECT "${name}" FROM Tab WHERE m."${name}" = 1`), 'none')
  }
  t.is(refusal('SELECT * FROM Tab WHERE m.older = 1 AND m.map = 2 AND m.name = 3'), 'none')
})

test('the members of a set cannot be parameters', t => {
  t.regex(refusal(`UPDATE Tab SET q = <<?, ?>> WHERE pk = 'a'`, S('x'), S('y')), /^Unsupported data type in Bag\./)
  t.is(refusal(`UPDATE Tab SET q = ? WHERE pk = 'a'`, { SS: ['x', 'y'] }), 'none')
})

test('the result of a function can be tested with IN', t => {
  t.deepEqual(where('attribute_exists(s) IN [true]'), where('attribute_exists(s)'))
  t.deepEqual(where('attribute_exists(s) NOT IN [true]'), where('NOT attribute_exists(s)'))
})

test('statements that are not well formed', t => {
  const details: Record<string, string> = {
    'SELECTT * FROMM Tab': 'Expected data manipulation',
    'UPDTE Tab SET a = 1': 'Unexpected token after expression',
    'SELECT * FROM Tab; SELECT * FROM Tab': 'Unexpected token after semicolon. (Only one query is allowed.)',
    "INSERT INTO Tab VALUE {'a': 1": 'Expected RIGHT_CURLY',
    "SELECT * FROM Tab WHERE a = 'open": '',
    'SELECT * FROM Tab WHERE a = 2e': '',
    'SELECT * FROM Tab WHERE a # 1': '',
    'UPDATE Tab WHERE pk = 1': 'Expected data manipulation',
    "UPDATE 'Tab' SET a = 1": 'Expected identifier for simple path',
    'DELETE FROM 5': 'Expected identifier for simple path',
    'SELECT FROM Tab': 'Unexpected keyword',
    'SELECT * FROM Tab WHERE a =': 'Missing right-hand side expression of infix operator',
    'SELECT * FROM Tab WHERE a BETWEEN b': 'Expected AND keyword',
    'SELECT * FROM Tab WHERE a BETWEEN b AND': 'Expected expression after AND',
    'SELECT a[3 FROM Tab': 'Expected RIGHT_BRACKET',
    'SELECT * FROM Tab WHERE a b': 'Unexpected token after expression',
    'SELECT * FROM Tab WHERE < 3': 'Unexpected operator',
    'SELECT * FROM Tab WHERE a = 3e-9999999999': '',
    'SELECT a AS b FROM Tab LIMIT 1 )': 'Unexpected token after expression',
    ' ': 'Unexpected term',
    'SELECT * FROM Tab WHERE (a = 1': 'Expected RIGHT_PAREN',
    'SELECT * FROM Tab WHERE a IS 1': 'Expected type name',
    'SELECT DISTINCT a FROM Tab': '',
    'SELECT a.1 FROM Tab': 'Expected FROM after SELECT list',
    'INSERT INTO Tab': 'Unexpected term',
    'INSERT INTO Tab VALUE 5': 'Unexpected term',
    "INSERT INTO Tab VALUE {'a' 1}": 'Expected :',
    'INSERT INTO Tab VALUE {a: 1}': 'Unexpected term',
    "UPDATE Tab SET a = 1 WHERE pk = 'a' RETURNING SOME OLD *":
      'Expected ( MODIFIED | ALL ) ( NEW | OLD ) in each returning element.',
  }
  for (const [text, detail] of Object.entries(details)) t.is(refusal(text), MALFORMED + detail, text)
})

test('invalid statements get the error texts of DynamoDB', t => {
  const texts: Record<string, string> = {
    'SELECT * FROM a.b.c': 'A path may contain at most 2 components in the FROM clause',
    'SELECT "" FROM Tab': 'Path component cannot be an empty string',
    'SELECT * FROM Tab.""': 'Path component cannot be an empty string',
    "INSERT INTO Tab.I VALUE {'a': 1}":
      'FROM clause may only contain a single table name in data manipulation statements at 1:13:3',
    'UPDATE Tab.I SET a = 1': 'This operation is not supported on an index',
    'SELECT * FROM Tab x': 'Aliasing is not supported',
    'SELECT * FROM Tab AS x': 'Aliasing is not supported',
    'SELECT home.city, office.city FROM Tab': 'Duplicate identifiers in select clause: city',
    'SELECT city, home.city FROM Tab': 'Duplicate identifiers in select clause: city',
    'UPDATE Tab SET n = n * 2': 'Unsupported operator in Update Expression. Operator: *',
    'UPDATE Tab SET n = 1 + n / 2': 'Unsupported operator in Update Expression. Operator: /',
    'UPDATE Tab SET l[-2] = 1': 'List index is not within the allowable range; index: [-2] at 1:19:1',
    'UPDATE Tab SET s = set_add(s, <<1>>, <<2>>)': 'SET_ADD must have exactly two arguments at 1:20:7',
    'UPDATE Tab SET s = set_delete(s)': 'SET_DELETE must have exactly two arguments at 1:20:10',
    "INSERT INTO Tab VALUE {'a': <<1, 'b'>>}":
      'Unsupported data type in Bag. DynamoDB only supports either numbers or strings in bags',
    "INSERT INTO Tab VALUE {'a': word}": 'Unsupported data type: word under key root at 1:29:4',
    'SELECT * FROM Tab WHERE age IS FLOAT':
      'Unsupported data type for IS operator: FloatType. Supported data types are ' +
      '[MISSING, NULL, BOOLEAN, BLOB, STRING, NUMERIC, STRUCT, TUPLE, LIST] at 1:25:3',
    "SELECT * FROM Tab WHERE attribute_type(a, 'X')":
      'Invalid attribute type name found; type: X, valid types: {N,BS,L,B,NULL,M,S,SS,NS,BOOL}',
    'INSERT INTO\n "Tab"."I" VALUE {}':
      'FROM clause may only contain a single table name in data manipulation statements at 2:2:5',
    'DELETE FROM Tab.I': 'This operation is not supported on an index',
    "DELETE FROM Tab WHERE pk = 'a' RETURNING MODIFIED OLD *":
      'Invalid returning clause: RETURNING MODIFIED OLD *. Only RETURNING ALL OLD * is allowed in DELETE statements.',
    'SELECT * FROM Tab WHERE contain(a, 1)': 'Unrecognized function: contain at 1:25:7',
    'SELECT COUNT(*) FROM Tab': 'Unexpected path component at 1:8:5',
    'SELECT a, size(b) FROM Tab': 'Unexpected path component at 1:11:4',
    'DROP TABLE Tab': 'Unsupported operation: DropTable',
    'SELECT * FROM Tab WHERE size(a, b) = 1':
      'Incorrect number of operands for operator or function; operator or function: size, number of operands: 2',
    'SELECT * FROM Tab WHERE a < true':
      'Incorrect operand type for operator or function; operator or function: <, operand type: BOOL',
    'SELECT * FROM Tab WHERE a = a':
      'The first operand must be distinct from the remaining operands for this operator or function; ' +
      'operator: =, first operand: [a]',
    'UPDATE Tab SET a = 1, a.b = 2':
      'Two document paths overlap with each other; must remove or rewrite one of these paths; path one: [a, b], path two: [a]',
    'UPDATE Tab SET a = SET_ADD(a, 5)': 'The second argument to SET_ADD must be a value with type SET at 1:28:1',
    "INSERT INTO Tab VALUE {'a': <<>>}": 'Empty bags are not supported',
    "INSERT INTO Tab VALUE {'a': 1e200}":
      'Number overflow. Attempting to store a number with magnitude larger than supported range under root',
  }
  for (const [text, message] of Object.entries(texts)) t.is(refusal(text), message, text)
  const choices = Array.from({ length: 101 }, (_, i) => i).join()
  t.is(
    refusal(`SELECT * FROM Tab WHERE a IN [${choices}]`),
    'The IN operator is provided with too many operands; number of operands: 101',
  )
})

test('the number and the values of parameters are checked', t => {
  const mismatch = "Number of parameters in request and statement don't match."
  t.is(refusal('SELECT * FROM Tab WHERE a = ?'), mismatch)
  t.is(refusal('SELECT * FROM Tab', S('a')), mismatch)
  const deep = JSON.parse(`${'{"L":['.repeat(32)}{"S":""}${']}'.repeat(32)}`)
  t.is(refusal('SELECT * FROM Tab WHERE a = ?', deep), 'Nesting Levels have exceeded supported limits')
  t.is(refusal('SELECT * FROM Tab WHERE a = ?', N('x')), 'The parameter cannot be converted to a numeric value: x')
  t.is(
    refusal(`SELECT * FROM Tab WHERE a = <<'x', 'x'>>`),
    'One or more parameter values were invalid: Input collection [x, x] contains duplicates! under root',
  )
})

test('one parsed text serves many requests', t => {
  const text = 'SELECT * FROM Tab WHERE a = ? AND b = ?'
  for (const value of ['x', 'y']) {
    const { terms } = bound('select', text, S(value), N(1)).where as { terms: { right: unknown }[] }
    t.deepEqual(
      terms.map(({ right }) => right),
      [{ value: S(value) }, { value: N(1) }],
    )
  }
})

test('nesting is limited', t => {
  const deep = (open: string, middle: string, close: string, times = 8000 / (open.length + close.length)) =>
    open.repeat(times) + middle + close.repeat(times)
  const conditions = [deep('(', 'a', ')'), deep('NOT ', 'a = 1', ''), deep('size(', 'a', ')'), deep('(', '', '')]
  for (const text of conditions) t.is(refusal(`SELECT * FROM Tab WHERE ${text}`), `${MALFORMED}Nested too deeply`)
  for (const text of [deep('[', '', ']'), deep("{'a':", '1', '}'), deep('<<', '', '>>'), deep('[', '', '')]) {
    t.is(refusal(`INSERT INTO Tab VALUE {'a': ${text}}`), `${MALFORMED}Nested too deeply`)
  }
  for (const text of [deep('(', 'a', ')'), deep('list_append(', 'a', '')]) {
    t.is(refusal(`UPDATE Tab SET b = ${text}`), `${MALFORMED}Nested too deeply`)
  }
  t.is(
    refusal(`INSERT INTO Tab VALUE {'a': ${deep('[', '', ']', 33)}}`),
    `Nesting Levels have exceeded supported limits under root${'[0]'.repeat(32)}`,
  )
  t.is(refusal(`SELECT * FROM Tab WHERE ${deep('(', 'a', ')', 100)} = 1`), 'none')
  t.is(refusal(`INSERT INTO Tab VALUE {'a': ${deep('[', '1', ']', 31)}}`), 'none')
  t.is(refusal(`SELECT * FROM Tab WHERE a = 1${' = b'.repeat(100)}`), `${MALFORMED}Nested too deeply`)
  t.is(
    refusal(`SELECT a${'.a'.repeat(32)} FROM Tab`),
    'The document path has too many nesting levels; nesting levels: 33',
  )
})

test('the condition and the values of SET may each have 300 operators and calls', t => {
  const tooMany = 'The expression contains too many operators; operator count: 301'
  const update = (sums: number, tests: number) =>
    refusal(`UPDATE Tab SET a = b${' + 1'.repeat(sums)} WHERE size(c) > 0${' OR size(c) > 0'.repeat(tests)}`)
  t.is(update(300, 99), 'none')
  t.is(update(301, 0), tooMany)
  t.is(update(1900, 0), tooMany)
  t.is(update(0, 100), tooMany)
})

test('what DynamoDB does not support is refused by name, and the first phase with a fault wins', t => {
  const from = 'SELECT * FROM Tab'
  const refusals: [string, RegExp][] = [
    [`${from} WHERE a LIKE 'b' LIMIT 20`, /^Unsupported clause: LIMIT at 1:42:2$/],
    [`${from} WHERE a NOT LIKE 'b_' ESCAPE '!'`, /^Unsupported operator in Condition Expression. Operator: like$/],
    [`${from} WHERE a * 1e999 > 2`, /Operator: \*$/],
    [`${from} WHERE false`, /^WHERE clause must contain an expression that resolves to a boolean$/],
    [`${from} WHERE a = 1 OR b`, /^The arguments to AND\/OR must be Expressions$/],
    [`${from} WHERE a IN []`, /^IN operator must have/],
    [`${from} WHERE a IN 'b'`, /^IN operator must have/],
    [`${from} WHERE a IN (SELECT b FROM Other)`, /^IN operator must have/],
    [`${from} WHERE ? IS STRING`, /^The left hand side argument to IS/],
    [`${from} WHERE a < 2 IS NULL`, /^The left hand side argument to IS/],
    [`${from} WHERE a = -0.00`, /^Negative zero decimal is not supported under key root at 1:30:4$/],
    [`${from} WHERE a = {'b': [0, 1e-140]}`, /^Number underflow.* under root\.b\[1\]$/],
    [`${from} WHERE a = <<50, 5e1>>`, /\[50, 5e1\] contains duplicates! under root$/],
    [`${from} WHERE a <= null AND b = b`, /operand type: NULL$/],
    [`${from} ORDER BY doc[1]`, /^Argument to ORDER BY must be of type VariableReference. Type: PATH at 1:28:3$/],
    ['SELECT a[b.c] FROM Tab', /^Unexpected path component at 1:10:1$/],
    [`SELECT 'a' FROM Tab`, /^Unexpected path component at 1:8:3$/],
    ['SELECT a b FROM Tab LIMIT 1', /^Aliasing is not supported$/],
    ['SELECT a b FROM "no table"', /^Table name should be within the length/],
    ['DELETE FROM x AS y', /^Aliasing is not supported$/],
    ['UPDATE Tab SET a = -b', /function: -, number of operands: 1$/],
    ['UPDATE Tab SET a = contains(b, 1)', /^The function is not allowed in an update expression; function: contains$/],
    ['UPDATE Tab SET a = set_delete(b, <<1>>)', /^The first argument to SET_DELETE must equal .* at 1:20:10$/],
    ['UPDATE Tab SET a = if_not_exists(b, b)', /^The first operand must be distinct/],
    [
      'UPDATE Tab SET a = if_not_exists(a, list_append(b, c))',
      /used this way in an expression; function: list_append$/,
    ],
    ['UPDATE Tab SET a = <<>> WHERE b', /^WHERE clause must contain/],
    ['UPDATE Tab SET a = [?]', /^Unsupported data type: \? under key root\[0\]/],
    [`INSERT INTO Tab VALUE {'a': 1, 'a': 1}`, /^Duplicate keys/],
    [`INSERT INTO Tab VALUE {'a': {'b': 1, 'b': 2}}`, /^Duplicate keys/],
  ]
  for (const [text, expected] of refusals) t.regex(refusal(text), expected, text)
  t.regex(refusal('UPDATE Tab SET a = set_add(a, ?)', N(1)), /^The second argument to SET_ADD must be/)
})
