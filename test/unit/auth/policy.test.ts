// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Policy variables look like template placeholders.
import test from 'ava'
import { Budget, BudgetExceeded, PolicyError } from '../../../server/data/policy/context.ts'
import { decide } from '../../../server/data/policy/decide.ts'
import { parsePolicy } from '../../../server/data/policy/parse.ts'
import { Pattern } from '../../../server/data/policy/pattern.ts'
import type { PolicyKind } from '../../../server/data/policy/policy.ts'
import fc from '../../helpers/fast-check.ts'
import { CALLER, evaluateSimply, type Keys, matchesSimply } from './simple-evaluator.ts'

const TABLE = 'arn:aws:dynamodb:us-east-1:111111111111:table/orders'
const ALLOW = { Effect: 'Allow', Action: '*', Resource: '*' }
const DENY = { ...ALLOW, Effect: 'Deny' }
const UNRELATED = { ...ALLOW, Action: 's3:*' }

type Case = { [kind in PolicyKind]?: object } & {
  isCrossAccount?: boolean
  needsTrust?: boolean
  action?: string
  arn?: string
  keys?: Keys
  Version?: string
}

function outcome(given: Case): 'allow' | 'deny' | 'implicit' {
  const { action = 'dynamodb:GetItem', arn = TABLE, keys = {}, Version = '2012-10-17' } = given
  const policy = (kind: PolicyKind) => given[kind] && parsePolicy({ Version, Statement: given[kind] }, kind)
  const { isAllowed, statement } = decide(
    { ...given, identity: policy('identity'), session: policy('session'), resource: policy('resource') },
    { principal: CALLER, action, resource: arn, budget: new Budget(), get: key => keys[key] },
  )
  return isAllowed ? 'allow' : statement ? 'deny' : 'implicit'
}

function holds(operator: string, expected: unknown, actual: Keys[string]): boolean {
  const keys = { key: actual, user: 'ann', star: '*', list: ['ann'] }
  return outcome({ identity: { ...ALLOW, Condition: { [operator]: { KEY: expected } } }, keys }) === 'allow'
}

/** The negated operator, where there is one, must give the opposite results. */
const OPERATORS: [operators: string, expected: unknown, matching: string[], others: string[]][] = [
  ['StringEquals StringNotEquals', ['a', 'b*', 1], ['a', 'b*', '1'], ['A', 'bb', '', 'a ']],
  ['StringEquals StringNotEquals', 'u-${User}', ['u-ann'], ['u-${User}', 'u-']],
  ['StringEquals StringNotEquals', ['${none}', '${list}', "${none, 'x'}"], ['x'], ['', 'ann', '${none}']],
  ['StringEqualsIgnoreCase StringNotEqualsIgnoreCase', ['Äb', '${user}'], ['äB', 'ANN'], ['ab']],
  ['StringLike StringNotLike', 'a*b?c*a', ['abxca', 'abbbcca', 'a\nb\nca'], ['abca', 'abxc', 'Abxca']],
  ['StringLike StringNotLike', 'ab*ba', ['abba', 'ab.ba'], ['aba']],
  ['StringLike StringNotLike', '??', ['ab', '😀'], ['a', 'abc']],
  ['StringLike StringNotLike', ['${star}', '${*}${?}${$}', '${user}#*'], ['*', '*?$', 'ann#1'], ['a', 'ab$', 'anna#']],
  ['NumericEquals NumericNotEquals', [10, '9007199254740993'], ['10.0', '1e1'], ['9007199254740992', '', 'x']],
  ['NumericLessThan', 10, ['9.99', '-11'], ['10', '100', 'x']],
  ['NumericLessThanEquals', 10, ['9', '10'], ['10.01']],
  ['NumericGreaterThan', '-1.5', ['-1', '0'], ['-1.5', '-2']],
  ['NumericGreaterThanEquals', 0, ['0', '1'], ['-0.1', '']],
  ['DateEquals DateNotEquals', '2020-01-01', ['1577836800', '2020-01-01T01:00:00+01:00'], ['1577836801', 'x']],
  ['DateLessThan', 1577836800, ['2019-12-31T23:59:59.999Z'], ['2020-01-01T00:00Z']],
  ['DateLessThanEquals', '2020-01-01T00:00:00', ['2020-01-01', '2019-12'], ['2020-01-02']],
  ['DateGreaterThan', '2020-01-01', ['2020-01-02'], ['2020-01-01', '0']],
  ['DateGreaterThanEquals', '2020-01-01', ['2020-01-01', '2021-01-01'], ['2019-01-01']],
  ['Bool', true, ['true', 'TRUE'], ['false', '1']],
  ['BinaryEquals', 'YQ==', ['YQ==', 'YQ'], ['Yg==']],
  ['IpAddress NotIpAddress', '10.1.2.3/23', ['10.1.2.0', '10.1.3.255', '::ffff:10.1.2.9'], ['10.1.4.0', '::a01:203']],
  ['IpAddress NotIpAddress', ['2001:DB8::/32', '::1'], ['2001:db8:1:2:3:4:5:6', '0::1'], ['2001:db9::', '0.0.0.1']],
  ['IpAddress NotIpAddress', '0.0.0.0/0', ['255.255.255.255'], ['::', '256.0.0.0', '']],
  [
    'ArnLike ArnNotLike',
    'arn:aws:*:*:1:t/*',
    ['arn:aws:d::1:t/a:b'],
    ['arn:aws:d:r:2:1:t/a', 'arn', 'arn:aws:d::1:T/'],
  ],
  ['ArnEquals ArnNotEquals', 'arn:aws:iam::?:user/${user}', ['arn:aws:iam::1:user/ann'], ['arn:aws:iam::1:user/bo']],
]

for (const [names, expected, matching, others] of OPERATORS)
  for (const [i, operator] of names.split(' ').entries())
    test(`${operator} ${JSON.stringify(expected)}`, t => {
      const isNegated = i === 1
      const [yes, no] = isNegated ? [others, matching] : [matching, others]
      const rows: [string, Keys[string], boolean][] = [
        [operator, undefined, isNegated],
        [operator, yes, false],
        [`${operator}IfExists`, undefined, true],
        [`${operator}IfExists`, no[0], false],
        [`ForAllValues:${operator}`, undefined, true],
        [`ForAllValues:${operator}`, yes, true],
        [`ForAllValues:${operator}`, [...yes, ...no], false],
        [`ForAnyValue:${operator}`, [], false],
        [`ForAnyValue:${operator}`, no, false],
        [`ForAnyValue:${operator}`, [...no, ...yes], true],
      ]
      for (const value of [...yes, ...no]) rows.push([operator, value, yes.includes(value)])
      for (const [form, value, result] of rows) t.is(holds(form, expected, value), result, `${form} ${value}`)
    })

test('a short ARN pattern compares the fields that it has, and needs a colon', t => {
  const matching = ['arn:aws:iam:*', 'arn:aws:iam', 'arn:aws:iam::1', 'arn:*']
  for (const pattern of [...matching, 'arn:aws:dynamodb:*', 'arn:aws:ia', 'arn:aws:iam::2', 'arn', '*'])
    for (const operator of ['ArnEquals', 'ArnLike', 'ArnNotEquals', 'ArnNotLike']) {
      const expected = matching.includes(pattern) !== operator.includes('Not')
      t.is(holds(operator, pattern, 'arn:aws:iam::1:user/ann'), expected, `${operator} ${pattern}`)
    }
})

test('a Deny applies to a prefix if it covers anything under it', t => {
  const denies = (member: string, pattern: string) => {
    const policy = parsePolicy({ Statement: { Effect: 'Deny', Action: '*', [member]: `arn:${pattern}` } }, 'identity')
    const request = { principal: CALLER, action: 's3:GetObject', budget: new Budget(), get: () => undefined }
    return policy.match({ ...request, resource: 'arn:b/in/', isPrefix: true }) !== undefined
  }
  const covering = ['*', 'b/*', 'b/in/*', '?/i*/*']
  const overlapping = ['b/in/', 'b/in/x', 'b/in/x/*', 'b/*.gz', '?/in/?']
  const apart = ['b', 'b/in', 'b/out/*', 'bb/*', '?/?/*']
  for (const pattern of [...covering, ...overlapping, ...apart]) {
    t.is(denies('Resource', pattern), !apart.includes(pattern), pattern)
    t.is(denies('NotResource', pattern), !covering.includes(pattern), `not ${pattern}`)
  }
})

test('Null tests for presence', t => {
  const values = [undefined, [], '', ['a']]
  t.deepEqual(
    values.map(value => holds('Null', true, value)),
    [true, true, false, false],
  )
  t.deepEqual(
    values.map(value => holds('Null', 'false', value)),
    [false, false, true, true],
  )
})

test('actions ignore case and resources do not', t => {
  const rows: [member: string, matching: string[], others: string[]][] = [
    ['Action', ['DynamoDB:getitem', 'dynamodb:*Item', 'dynamodb:?etItem'], ['dynamodb:Get', 'dax:GetItem']],
    ['Resource', [TABLE, 'arn:*', 'arn:aws:dynamodb:*:*:table/or*'], [`${TABLE}/*`, 'arn:*/Orders', 'arn:*${none}']],
  ]
  for (const [member, matching, others] of rows)
    for (const value of [...matching, ...others]) {
      t.is(outcome({ identity: { ...ALLOW, [member]: value } }) === 'allow', matching.includes(value), value)
      const inverted = { ...ALLOW, [member]: undefined, [`Not${member}`]: value }
      t.is(outcome({ identity: inverted }) === 'allow', others.includes(value), value)
    }
})

test('variables need Version 2012-10-17', t => {
  const given = { identity: { ...ALLOW, Resource: 'arn:*/${name}' }, keys: { name: 'orders' } }
  t.deepEqual([outcome(given), outcome({ ...given, Version: '2008-10-17' })], ['allow', 'implicit'])
})

const OWN_POLICIES: Case[] = [
  {},
  { identity: ALLOW },
  { session: ALLOW },
  { identity: ALLOW, session: ALLOW },
  { identity: ALLOW, session: UNRELATED },
  { identity: [ALLOW, DENY] },
  { identity: ALLOW, session: DENY },
]

/** Each letter is the outcome with one of OWN_POLICIES: allow, deny or implicit. */
const COMBINATIONS: [resource: object | undefined, sameAccount: string, crossAccount: string, trust: string][] = [
  [undefined, 'iaiaidd', 'iiiiidd', 'iiiiidd'],
  [{ Principal: { AWS: '222222222222' } }, 'iaiaidd', 'iiiiidd', 'iiiiidd'],
  [{ Principal: { Service: '*' } }, 'iaiaidd', 'iiiiidd', 'iiiiidd'],
  [{ Principal: { AWS: 'arn:aws:iam::111111111111:root' } }, 'iaiaidd', 'iaiaidd', 'iaiaidd'],
  [{ Principal: { AWS: CALLER.roleArn } }, 'aaaaidd', 'iaiaidd', 'aaaaidd'],
  [{ Principal: { AWS: CALLER.arn } }, 'aaaaadd', 'iaiaidd', 'aaaaadd'],
  [{ Principal: '*' }, 'aaaaadd', 'iaiaidd', 'aaaaadd'],
  [{ NotPrincipal: { AWS: CALLER.account } }, 'iaiaidd', 'iiiiidd', 'iiiiidd'],
  [{ Effect: 'Deny', Principal: { AWS: CALLER.account } }, 'ddddddd', 'ddddddd', 'ddddddd'],
  [{ Effect: 'Deny', NotPrincipal: { AWS: CALLER.account } }, 'ddddddd', 'ddddddd', 'ddddddd'],
  [{ Effect: 'Deny', NotPrincipal: { AWS: Object.values(CALLER) } }, 'iaiaidd', 'iiiiidd', 'iiiiidd'],
]

for (const [statement, ...expected] of COMBINATIONS)
  test(`policies combine with the resource policy ${JSON.stringify(statement)}`, t => {
    const resource = statement && { ...ALLOW, ...statement }
    const letters = (setting: Case) => OWN_POLICIES.map(own => outcome({ ...own, ...setting, resource })[0]).join('')
    t.deepEqual([{}, { isCrossAccount: true }, { needsTrust: true }].map(letters), expected)
  })

test('malformed, huge and slow policies are refused', t => {
  const policy = (changes: object) => ({ Version: '2012-10-17', Statement: { ...ALLOW, ...changes } })
  const condition = (operator: string, key: unknown) => policy({ Condition: { [operator]: { key } } })
  const rows: [source: unknown, message: RegExp, kind?: PolicyKind][] = [
    ['{', /not valid JSON/],
    [null, /must be an object/],
    ['{"Id":"a:\\"","Id":"b"}', /twice/],
    [{ Version: '2020' }, /Version/],
    [{}, /at least one/],
    [
      {
        Statement: [
          { ...ALLOW, Sid: 'a' },
          { ...DENY, Sid: 'a' },
        ],
      },
      /unique/,
    ],
    [policy({ Conditions: {} }), /"Conditions"/],
    [policy({ Condition: null }), /must be an object/],
    [policy({ Effect: 'allow' }), /Effect/],
    [policy({ NotAction: '*' }), /either Action/],
    [policy({ Action: [] }), /non-empty/],
    [policy({ Action: 'GetItem' }), /dynamodb:GetItem/],
    [policy({ Resource: 'orders' }), /an ARN/],
    [policy({ Principal: '*' }), /"Principal"/],
    [policy({}), /either Principal/, 'resource'],
    [policy({ Principal: { AWS: 'arn:aws:iam::*:root' } }), /without wildcards/, 'resource'],
    [condition('NullIfExists', true), /operator/],
    [condition('constructor', 'a'), /operator/],
    [condition('StringEquals', {}), /string/],
    [condition('StringEquals', '${a'), /brace/],
    [condition('Bool', 'yes'), /true or false/],
    [condition('NumericEquals', 'a'), /number/],
    [condition('DateEquals', 'May 1'), /date/],
    [condition('IpAddress', '10.0.0.0/33'), /CIDR/],
    [condition('StringLike', `*${'a?'.repeat(65)}*`), /at most 128/],
    [policy({ Sid: 'a'.repeat(20_480) }), /too large/],
    [' '.repeat(2 ** 24), /too large/],
    ['['.repeat(60_000) + ']'.repeat(60_000), /not valid JSON|too large/],
  ]
  for (const [source, message, kind = 'identity'] of rows)
    t.throws(() => parsePolicy(source, kind), { instanceOf: PolicyError, message })
})

test('the work for one request is bounded', t => {
  t.false(holds('StringLike', `${'*a'.repeat(5000)}*b*`, 'a'.repeat(65_000)))
  const names = Array.from({ length: 2000 }, (_, i) => `*${i}*`)
  const values = Array(100_000).fill('attribute')
  t.false(holds('ForAnyValue:StringEquals', names, values))
  t.throws(() => holds('ForAnyValue:StringLike', names, values), { instanceOf: BudgetExceeded })
  t.throws(() => holds('StringLike', '${key}'.repeat(3000), 'a'.repeat(16_000)), { instanceOf: BudgetExceeded })
})

const textOf = (units: string[], maxLength: number) => fc.string({ unit: fc.constantFrom(...units), maxLength })

test('patterns agree with regular expressions', t => {
  const agrees = (pattern: string, text: string) =>
    new Pattern(pattern).matches(text, new Budget()) === matchesSimply(pattern, text)
  t.notThrows(() =>
    fc.assert(fc.property(textOf([...'ab**?'], 8), textOf([...'aab'], 8), agrees), { seed: 1, numRuns: 10_000 }),
  )
})

test('decisions agree with the simple evaluator', t => {
  const some = <T>(element: fc.Arbitrary<T>) => fc.array(element, { minLength: 1, maxLength: 3 })
  const maybe = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined, freq: 3 })
  const either = (name: string, value: fc.Arbitrary<string>) =>
    fc.tuple(fc.constantFrom(name, name, `Not${name}`), some(value)).map(([key, list]) => ({ [key]: list }))
  const text = textOf([...'aA*'], 2)
  const pattern = textOf([...'aA**?', '${x}'], 2)
  const operator = fc.stringMatching(
    /^(ForAllValues:|ForAnyValue:)?String(Not)?(Equals|EqualsIgnoreCase|Like)(IfExists)?$/,
  )
  const Condition = fc.dictionary(operator, fc.dictionary(fc.constantFrom('x', 'y'), some(pattern), { maxKeys: 2 }), {
    maxKeys: 2,
  })
  const actions = either('Action', fc.constantFrom('*', 'd:get*', 'D:*Item', 'd:Scan'))
  const resources = either(
    'Resource',
    pattern.map(value => `arn:${value}`),
  )
  const policy = (more: object) => {
    const rest = fc.record({ Effect: fc.constantFrom('Allow', 'Allow', 'Allow', 'Deny'), Condition, ...more })
    return maybe(some(fc.tuple(rest, actions, resources).map(parts => Object.assign(...parts))))
  }
  const value = maybe(fc.oneof(text, fc.array(text, { maxLength: 2 })))
  const scenarios = fc.record({
    identity: policy({}),
    session: policy({}),
    resource: policy({
      Principal: fc.record({ AWS: some(fc.constantFrom('*', '222222222222', ...Object.values(CALLER))) }),
    }),
    isCrossAccount: fc.boolean(),
    action: fc.constantFrom('d:GetItem', 'd:PutItem', 'd:Scan'),
    arn: text.map(name => `arn:${name}`),
    keys: fc.record({ x: value, y: value }),
  })
  const seen = { allow: 0, deny: 0, implicit: 0 }
  const property = fc.property(scenarios, scenario => {
    const expected = evaluateSimply(scenario)
    seen[expected] += 1
    return outcome(scenario) === expected
  })
  fc.assert(property, { seed: 2, numRuns: 3000 })
  t.true(
    Object.values(seen).every(count => count > 200),
    JSON.stringify(seen),
  )
})

for (const action of ['dynamodb:SearchVectors', 'dynamodb:GetRecords', 'dynamodb:ExportTableToPointInTime'])
  test(`an Allow that limits items or attributes does not allow ${action}`, t => {
    for (const key of ['LeadingKeys', 'attributes', 'Select', 'SecondPartitionKeyValues'])
      for (const operator of ['ForAllValues:StringEquals', 'StringEqualsIfExists', 'StringNotEquals']) {
        const Condition = { [operator]: { [`dynamodb:${key}`]: 'a' } }
        const limited = { ...ALLOW, Condition }
        t.is(outcome({ identity: limited }), 'allow')
        t.is(outcome({ action, identity: limited }), 'implicit')
        t.is(outcome({ action, identity: ALLOW, session: limited }), 'implicit')
        t.is(outcome({ action, resource: { ...limited, Principal: '*' } }), 'implicit')
        t.is(outcome({ action, identity: [limited, ALLOW] }), 'allow')
        t.is(outcome({ action, identity: [ALLOW, { ...DENY, Condition }] }), 'deny')
      }
  })
