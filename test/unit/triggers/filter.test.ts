/** The pattern language, row by row: a pattern, a record, and whether they match. */
import test from 'ava'
import { verdictOf } from '../../../server/services/triggers/filter/match.ts'
import { type Pattern, parsePattern } from '../../../server/services/triggers/filter/pattern.ts'
import { refusalOf } from '../../../server/services/triggers/filter/refusal.ts'
import { InvalidPattern } from '../../../server/services/triggers/filter/syntax.ts'
import fc from '../../helpers/fast-check.ts'

const RECORD = {
  eventName: 'INSERT',
  eventSourceARN: 'arn:aws:dynamodb:us-east-1:123456789012:table/T/stream/L',
  userIdentity: null,
  dynamodb: {
    ApproximateCreationDateTime: 1_700_000_000,
    SizeBytes: 59,
    Keys: { pk: { S: 'a' } },
    NewImage: {
      pk: { S: 'a' },
      status: { S: 'Paid' },
      price: { N: '10.50' },
      tags: { SS: ['red', 'green'] },
      list: { L: [{ S: 'x' }, { N: '3' }] },
      open: { BOOL: true },
      none: { NULL: true },
      empty: { S: '' },
      toString: { S: 'own' },
      'file.name': { S: 'a*b?\\c.PNG' },
      file: { M: { 'size.kb': { N: '3' } } },
      $or: { S: 'name' },
      street: { S: 'ΟΔΟΣΑ' },
      v4: { S: '10.0.1.7' },
      v6: { S: '2001:db8::1' },
      nothing: { L: [] },
      lines: { L: [{ M: { sku: { S: 'a' }, n: { N: '1' } } }, { M: { sku: { S: 'b' }, n: { N: '2' } } }] },
      'lines.L': { S: 'beside' },
    },
  },
}

const image = (name: string, test: unknown) => ({ dynamodb: { NewImage: { [name]: test } } })

const status = (test: unknown) => image('status', { S: [test] })
const fileName = (test: unknown) => image('file.name', { S: [test] })

function matches(pattern: Pattern, record: unknown): boolean {
  return verdictOf([pattern], JSON.stringify(record)) === 'match'
}

const ROWS: [name: string, pattern: unknown, matches: boolean][] = [
  ['nothing is asked', {}, true],
  ['a text', { eventName: ['INSERT'] }, true],
  ['another text', { eventName: ['REMOVE'] }, false],
  ['one of several', { eventName: ['REMOVE', 'INSERT'] }, true],
  ['the case of a text', { eventName: ['insert'] }, false],
  ['all of several fields', { eventName: ['INSERT'], ...image('status', { S: ['Paid'] }) }, true],
  ['not all of several fields', { eventName: ['INSERT'], ...image('status', { S: ['open'] }) }, false],
  ['an empty text', image('empty', { S: [''] }), true],
  ['null', { userIdentity: [null] }, true],
  ['null where there is something', { eventName: [null] }, false],
  ['a boolean', image('open', { BOOL: [true] }), true],
  ['the other boolean', image('open', { BOOL: [false] }), false],
  ['a number', { dynamodb: { SizeBytes: [59] } }, true],
  ['a text for a number', { dynamodb: { SizeBytes: ['59'] } }, false],
  ['the text of an N', image('price', { N: ['10.50'] }), true],
  ['a number for an N', image('price', { N: [10.5] }), false],
  ['numeric: N is a text', image('price', { N: [{ numeric: ['>', 1] }] }), false],
  ['numeric =', { dynamodb: { SizeBytes: [{ numeric: ['=', 59] }] } }, true],
  ['numeric >', { dynamodb: { SizeBytes: [{ numeric: ['>', 59] }] } }, false],
  ['numeric >=', { dynamodb: { SizeBytes: [{ numeric: ['>=', 59] }] } }, true],
  ['numeric <', { dynamodb: { SizeBytes: [{ numeric: ['<', 60] }] } }, true],
  ['numeric <=', { dynamodb: { SizeBytes: [{ numeric: ['<=', 58.9] }] } }, false],
  ['a range', { dynamodb: { SizeBytes: [{ numeric: ['>', 0, '<=', 59] }] } }, true],
  ['outside of a range', { dynamodb: { SizeBytes: [{ numeric: ['>', 0, '<', 59] }] } }, false],
  ['prefix', image('status', { S: [{ prefix: 'Pa' }] }), true],
  ['not the prefix', image('status', { S: [{ prefix: 'aid' }] }), false],
  ['suffix', image('status', { S: [{ suffix: 'aid' }] }), true],
  ['not the suffix', image('status', { S: [{ suffix: 'Pa' }] }), false],
  ['any case', image('status', { S: [{ 'equals-ignore-case': 'pAID' }] }), true],
  ['any case of another text', image('status', { S: [{ 'equals-ignore-case': 'pai' }] }), false],
  ['anything but', image('status', { S: [{ 'anything-but': ['open'] }] }), true],
  ['anything but what it is', image('status', { S: [{ 'anything-but': ['open', 'Paid'] }] }), false],
  ['anything but, of one', image('status', { S: [{ 'anything-but': 'Paid' }] }), false],
  ['anything but a prefix', image('status', { S: [{ 'anything-but': { prefix: 'P' } }] }), false],
  ['anything but, of what is absent', image('missing', { S: [{ 'anything-but': ['x'] }] }), false],
  ['anything but a number', { dynamodb: { SizeBytes: [{ 'anything-but': [59] }] } }, false],
  ['exists', image('status', { S: [{ exists: true }] }), true],
  ['does not exist', image('status', { S: [{ exists: false }] }), false],
  ['absent', image('missing', { S: [{ exists: false }] }), true],
  ['absent, but asked for', image('missing', { S: [{ exists: true }] }), false],
  ['a field of what is absent', { dynamodb: { OldImage: { status: { S: [{ exists: false }] } } } }, true],
  ['what is no leaf does not exist', { dynamodb: { NewImage: { status: [{ exists: true }] } } }, false],
  ['one of a set', image('tags', { SS: ['green'] }), true],
  ['none of a set', image('tags', { SS: ['blue'] }), false],
  ['one of a list', image('list', { L: { N: ['3'] } }), true],
  ['none of a list', image('list', { L: { N: ['4'] } }), false],
  ['either field', { $or: [{ eventName: ['REMOVE'] }, image('status', { S: ['Paid'] })] }, true],
  ['neither field', { $or: [{ eventName: ['REMOVE'] }, image('status', { S: ['open'] })] }, false],
  ['either, within', { dynamodb: { $or: [{ SizeBytes: [1] }, { SizeBytes: [59] }] } }, true],
  ['either, and a field', { eventName: ['REMOVE'], $or: [{ eventName: ['INSERT'] }] }, false],
  ['a field named as what objects inherit', image('toString', { S: ['own'] }), true],
  ['what objects inherit', { hasOwnProperty: { name: [{ exists: true }] } }, false],
  ['a field of an empty list is absent', image('nothing', { L: { S: [{ exists: false }] } }), true],
  ['dotted names', { 'dynamodb.NewImage.status.S': ['Paid'] }, true],
  ['dotted names of another text', { 'dynamodb.NewImage.status.S': ['open'] }, false],
  ['dotted names of what is present', { 'dynamodb.NewImage.status.S': [{ exists: false }] }, false],
  ['dotted beside nested names', { 'dynamodb.SizeBytes': [1], ...status('Paid') }, false],
  ['dotted names in $or', { $or: [{ eventName: ['REMOVE'] }, { 'dynamodb.Keys.pk.S': ['a'] }] }, true],
  ['$or after a dot', { 'dynamodb.$or': [{ SizeBytes: [1] }, { 'Keys.pk.S': ['a'] }] }, true],
  ['the last list for a field', { 'dynamodb.NewImage.status.S': ['open'], ...status('Paid') }, true],
  ['not the first list for a field', { 'dynamodb.NewImage.status.S': ['Paid'], ...status('open') }, false],
  ['an attribute with a dot', fileName({ exists: true }), true],
  ['an attribute with a dot, nested', image('file', { name: { S: [{ exists: true }] } }), true],
  ['a key of a map with a dot', image('file', { M: { 'size.kb': { N: ['3'] } } }), true],
  ['an attribute whose name leads into a list', image('lines.L', { S: ['beside'] }), true],
  ['an attribute named $or', image('$or', { S: ['name'] }), true],
  ['one element has both', image('lines', { 'L.M.sku.S': ['b'], 'L.M.n.N': ['2'] }), true],
  ['no element has both', image('lines', { 'L.M.sku.S': ['a'], 'L.M.n.N': ['2'] }), false],
  ['a prefix in any case', status({ prefix: { 'equals-ignore-case': 'pA' } }), true],
  ['not a prefix in any case', status({ prefix: { 'equals-ignore-case': 'AID' } }), false],
  ['a prefix that ends with a sigma', image('street', { S: [{ prefix: { 'equals-ignore-case': 'ΟΔΟΣ' } }] }), true],
  ['a suffix in any case', fileName({ suffix: { 'equals-ignore-case': '.png' } }), true],
  ['not a suffix in any case', fileName({ suffix: { 'equals-ignore-case': 'A' } }), false],
  ['a wildcard', status({ wildcard: 'P*i*' }), true],
  ['a wildcard covers the whole text', status({ wildcard: 'P*i' }), false],
  ['a wildcard has a case', status({ wildcard: 'p*' }), false],
  ['a star matches an empty text', image('empty', { S: [{ wildcard: '*' }] }), true],
  ['a question mark is no wildcard', status({ wildcard: 'P?id' }), false],
  ['escapes in a wildcard', fileName({ wildcard: 'a\\*b?\\\\*' }), true],
  ['an escaped star', status({ wildcard: 'P\\*' }), false],
  ['a wildcard for a number', { dynamodb: { SizeBytes: [{ wildcard: '*' }] } }, false],
  ['an IPv4 network', image('v4', { S: [{ cidr: '10.0.0.0/23' }] }), true],
  ['another IPv4 network', image('v4', { S: [{ cidr: '10.0.0.0/24' }] }), false],
  ['an IPv6 network', image('v6', { S: [{ cidr: '2001:db8::/32' }] }), true],
  ['a network of the other family', image('v6', { S: [{ cidr: '0.0.0.0/0' }] }), false],
  ['a network for what is no address', status({ cidr: '0.0.0.0/0' }), false],
  ['anything but prefixes', status({ 'anything-but': { prefix: ['a', 'b'] } }), true],
  ['anything but its prefix', status({ 'anything-but': { prefix: ['a', 'P'] } }), false],
  ['anything but suffixes', status({ 'anything-but': { suffix: ['P', 'a'] } }), true],
  ['anything but its suffix', status({ 'anything-but': { suffix: ['P', 'd'] } }), false],
  ['anything but texts in any case', status({ 'anything-but': { 'equals-ignore-case': ['a', 'b'] } }), true],
  ['anything but itself in any case', status({ 'anything-but': { 'equals-ignore-case': ['a', 'PAID'] } }), false],
  ['anything but a wildcard', status({ 'anything-but': { wildcard: '*x*' } }), true],
  ['anything but its wildcard', status({ 'anything-but': { wildcard: ['*x*', '*a*'] } }), false],
]

for (const [name, pattern, expected] of ROWS)
  test(name, t => {
    t.is(matches(parsePattern(JSON.stringify(pattern)), RECORD), expected)
  })

/** Joins a name with the names below it wherever `joins` says so. */
function dotted(json: object, joins: () => boolean): object {
  const entries = Object.entries(json).flatMap(([name, value]): [string, unknown][] => {
    if (Array.isArray(value)) return [[name, name === '$or' ? value.map(one => dotted(one, joins)) : value]]
    const inner = Object.entries(dotted(value, joins))
    return joins() ? inner.map(([rest, below]) => [`${name}.${rest}`, below]) : [[name, Object.fromEntries(inner)]]
  })
  return Object.fromEntries(entries)
}

test('every mix of dotted and nested names gives the same result', t => {
  fc.assert(
    fc.property(fc.infiniteStream(fc.boolean()), choices => {
      for (const [name, pattern, expected] of ROWS.filter(([name]) => !name.includes('list for a field'))) {
        const text = JSON.stringify(dotted(pattern as object, () => choices.next().value))
        t.is(matches(parsePattern(text), RECORD), expected, `${name}: ${text}`)
      }
    }),
    { numRuns: 30 },
  )
})

test('numbers are compared by their text', t => {
  const at = (text: string) => matches(parsePattern(`{"dynamodb":{"SizeBytes":[${text}]}}`), RECORD)
  t.deepEqual([at('59'), at('59.0'), at('5.9e1')], [true, false, false])
})

test('a pattern may name __proto__', t => {
  const pattern = parsePattern('{"__proto__":{"a":["b"]}}')
  t.false(matches(pattern, RECORD))
  t.true(matches(pattern, JSON.parse('{"__proto__":{"a":"b"}}')))
})

const BROKEN = [
  '',
  '{',
  '[]',
  '"a"',
  '1',
  'null',
  '{"a":"b"}',
  '{"a":1}',
  '{"a":[]}',
  '{"a":[{}]}',
  '{"a":[{"prefix":1}]}',
  '{"a":[{"prefix":"a","suffix":"b"}]}',
  '{"a":[{"contains":"b"}]}',
  '{"a":[{"wildcard":"a**"}]}',
  '{"a":[{"wildcard":"a\\\\b"}]}',
  '{"a":[{"wildcard":"a\\\\"}]}',
  '{"a":[{"wildcard":["a"]}]}',
  '{"a":[{"cidr":"10.0.0.0/33"}]}',
  '{"a":[{"cidr":"host/8"}]}',
  '{"a":[{"prefix":["a"]}]}',
  '{"a":[{"prefix":{"wildcard":"a"}}]}',
  '{"a":[{"suffix":{"equals-ignore-case":1}}]}',
  '{"a":[{"anything-but":{"prefix":[]}}]}',
  '{"a":[{"anything-but":{"prefix":["a",1]}}]}',
  '{"a":[{"anything-but":{"cidr":"10.0.0.0/8"}}]}',
  '{"a":[{"exists":"yes"}]}',
  '{"a":[{"anything-but":[]}]}',
  '{"a":[{"anything-but":[["b"]]}]}',
  '{"a":[{"anything-but":{"exists":true}}]}',
  '{"a":[{"numeric":[]}]}',
  '{"a":[{"numeric":[">"]}]}',
  '{"a":[{"numeric":["!",1]}]}',
  '{"a":[{"numeric":[">","1"]}]}',
  '{"a":[{"numeric":["<",1,">",2]}]}',
  '{"a":[{"numeric":[">",1,"<",2,"=",3]}]}',
  '{"a":[["b"]]}',
  '{"$or":"a"}',
  '{"$or":[]}',
  '{"$or":["a"]}',
]

for (const text of BROKEN)
  test(`invalid pattern: ${text}`, t => {
    t.throws(() => parsePattern(text), { instanceOf: InvalidPattern })
  })

test('arbitrary patterns and records cause no unexpected errors', t => {
  const pattern = fc.oneof(fc.string(), fc.json(), fc.constantFrom(...ROWS.map(([, one]) => JSON.stringify(one))))
  fc.assert(
    fc.property(pattern, fc.jsonValue(), (text, record) => {
      try {
        matches(parsePattern(text), record)
        refusalOf(parsePattern(text))
      } catch (error) {
        if (!(error instanceof InvalidPattern)) throw error
      }
    }),
    { numRuns: 500 },
  )
  const deep = `${'{"a":'.repeat(800)}["b"]${'}'.repeat(800)}`
  t.false(matches(parsePattern(deep), RECORD))
})

test('the longest path is matched and checked', t => {
  const pattern = parsePattern(`{"${'.'.repeat(4086)}":["b"]}`)
  t.true(matches(pattern, { ['.'.repeat(4086)]: 'b' }))
  t.false(matches(pattern, RECORD))
  t.regex(refusalOf(pattern)!, /^No record has a value/)
})

const verdictFor = (tests: unknown[], value: unknown) =>
  verdictOf([parsePattern(JSON.stringify({ a: tests }))], JSON.stringify({ a: value }))
const many = <T>(length: number, make: (i: number) => T) => Array.from({ length }, (_, i) => make(i))

test('large patterns and large records are matched exactly', t => {
  const text = 'a'.repeat(400_000)
  t.is(verdictFor([{ wildcard: `${'*a'.repeat(2000)}*b*` }], text), 'no match')
  t.is(
    verdictFor(
      many(40, i => ({ wildcard: `*b${i}*` })),
      text,
    ),
    'no match',
  )
  t.is(
    verdictFor(
      many(600, i => `x${i}`),
      many(50_000, String),
    ),
    'no match',
  )
})

test('the work for one record is limited', t => {
  const text = 'a'.repeat(400_000)
  t.is(
    verdictFor(
      many(150, i => ({ wildcard: `*b${i}*` })),
      text,
    ),
    'too costly',
  )
  t.is(
    verdictFor(
      many(120, i => ({ 'equals-ignore-case': `${i}` })),
      text,
    ),
    'too costly',
  )
  t.is(
    verdictFor(
      many(200, i => ({ prefix: `x${i}` })),
      many(50_000, String),
    ),
    'too costly',
  )
  const alternatives = parsePattern(JSON.stringify({ a: { $or: many(300, i => ({ [i]: [1] })) } }))
  t.is(verdictOf([alternatives], JSON.stringify({ a: many(30_000, () => ({ S: '' })) })), 'too costly')
})

const NEVER: [pattern: unknown, reason: RegExp][] = [
  [{ NewImage: { status: { S: ['Paid'] } } }, /No record has a value at "NewImage.status.S"/],
  [{ 'dynamodb.newImage.status.S': ['Paid'] }, /No record has a value/],
  [{ 'userIdentity.Type': ['Service'] }, /No record has a value/],
  [{ 'eventName.': ['INSERT'] }, /No record has a value/],
  [{ '.eventName': ['INSERT'] }, /No record has a value/],
  [image('status', ['Paid']), /No record has a value at "dynamodb.NewImage.status"/],
  [image('status', [{ exists: true }]), /No record has a value/],
  [image('list', { L: ['x'] }), /No record has a value/],
  [image('status', { S: { prefix: ['P'] } }), /No record has a value/],
  [{ $or: [{ eventName: ['INSERT'] }, { dynamodb: { $or: [{ Size: [1] }] } }] }, /value at "dynamodb.Size"/],
  [{ 'a.$or': [{ prefix: 'b' }] }, /No record has a value/],
  [{ eventName: ['insert', 'DELETE'] }, /holds "INSERT" or "MODIFY" or "REMOVE"/],
  [image('price', { N: [{ numeric: ['>', 1] }] }), /"dynamodb.NewImage.price.N" can never match.* as a string/],
  [image('price', { N: [10.5] }), /as a string/],
  [image('price', { N: ['10.50', '1e3', 'ten'] }), /shortest form/],
  [image('open', { BOOL: ['true'] }), /holds true or false/],
  [image('none', { NULL: [null] }), /holds true\./],
  [status(null), /holds a string/],
  [{ 'dynamodb.SizeBytes': ['59', 59.5, { prefix: '5' }] }, /whole number/],
  [{ 'dynamodb.SizeBytes': [{ numeric: ['>', 5, '<', 1] }] }, /can never match/],
  [{ 'dynamodb.SizeBytes': [{ numeric: ['>', 5, '<=', 5] }] }, /can never match/],
  [{ dynamodb: { OldImage: {} } }, /empty object in "dynamodb.OldImage"/],
  [{ $or: [{}, { eventName: ['INSERT'] }] }, /empty object/],
  [status({ 'anything-but': { wildcard: `*${'a'.repeat(251)}*` } }), /at most 250 characters/],
]

for (const [pattern, reason] of NEVER)
  test(`refused, but still parsed for stored triggers: ${JSON.stringify(pattern).slice(0, 100)}`, t => {
    t.regex(refusalOf(parsePattern(JSON.stringify(pattern))) ?? 'accepted', reason)
  })

test('patterns that can match are accepted', t => {
  // The record has two values that no stream writes: a null identity and a number with a trailing zero.
  const rows = ROWS.filter(([name, , expected]) => expected && !['null', 'the text of an N'].includes(name))
  const more = [
    image('price', { N: [10.5, '10.5'] }),
    image('status', [{ exists: false }]),
    status({ wildcard: `${'a'.repeat(300)}*${'a'.repeat(250)}*` }),
    { 'dynamodb.SizeBytes': [{ numeric: ['>', -5, '<', 1] }] },
  ]
  for (const pattern of [...rows.map(([, pattern]) => pattern), ...more])
    t.is(refusalOf(parsePattern(JSON.stringify(pattern))), undefined)
})
