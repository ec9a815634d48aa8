/** Parsing in slices agrees with JSON.parse and lets other requests pass. */
import { deepStrictEqual } from 'node:assert'
import test from 'ava'
import type { DynamoError } from '../../../server/data/model/errors.ts'
import { parseJson } from '../../../server/data/model/json.ts'
import { parseObject, parseObjectInSteps } from '../../../server/gateway/http/json.ts'
import fc from '../../helpers/fast-check.ts'
import { start } from './harness.ts'

const NO_WAIT = { nextStep: async () => {} }

const blank = fc.constantFrom('', '', '', ' ', '\r\n\t     ')
const padded = (text: fc.Arbitrary<string>) => fc.tuple(blank, text, blank).map(parts => parts.join(''))
const string = fc
  .oneof(
    fc.constantFrom('a', 'b', '2', '1', '__proto__', 'toString', '\\u0061', '\\ud800'),
    fc.string({ unit: fc.constantFrom(...'[]{},:é😀', '\\"', '\\\\', 'x'.repeat(30)) }),
  )
  .map(text => `"${text}"`)

/** Texts are generated instead of values, so that they include repeated names and unusual spellings. */
const { object } = fc.letrec<Record<'value' | 'array' | 'object', string>>(tie => {
  const list = (member: fc.Arbitrary<string>) => padded(fc.array(member, { maxLength: 4 }).map(String))
  const scalar = fc.constantFrom('0', '-0', '1.5E+3', '1e999', 'true', 'null')
  return {
    value: padded(fc.oneof({ maxDepth: 4, depthSize: 'max' }, scalar, string, tie('array'), tie('object'))),
    array: list(tie('value')).map(text => `[${text}]`),
    object: list(fc.tuple(padded(string), tie('value')).map(pair => pair.join(':'))).map(text => `{${text}}`),
  }
})
const edit = fc.tuple(fc.nat(), fc.nat(2), fc.constantFrom('', '[1]', '{}', ...',,,[]{}:"\\1\0\uFEFF'))

/** The text shows the order of the members. */
async function outcome(parse: () => unknown): Promise<unknown> {
  try {
    const value = await parse()
    return [value, JSON.stringify(value)]
  } catch (error) {
    return (error as DynamoError).toBody()
  }
}

async function assertSame(text: string, sliceBytes?: number): Promise<void> {
  const body = Buffer.from(text)
  deepStrictEqual(
    await outcome(() => parseObjectInSteps(body, NO_WAIT, sliceBytes)),
    await outcome(() => parseObject(body)),
  )
}

test('valid and damaged texts give the result of JSON.parse with any slice size', async t => {
  const edits = fc.array(edit, { maxLength: 2 })
  const property = fc.asyncProperty(padded(object), edits, fc.integer({ min: 1, max: 40 }), (valid, edits, size) => {
    const characters = [...valid]
    for (const [at, removed, added] of edits) characters.splice(at % (characters.length + 1), removed, added)
    return assertSame(characters.join(''), size)
  })
  await t.notThrowsAsync(fc.assert(property, { numRuns: 1000 }))
})

test('names with escapes survive, in their order and at any depth', t => {
  const name = fc.oneof(fc.string({ unit: fc.constantFrom(...'\\\n"n:_0'), maxLength: 3 }), fc.constant('__proto__'))
  const value = fc.object({ key: name, values: [name, fc.constant(null), fc.nat()], maxDepth: 3, maxKeys: 3 })
  const survives = (value: object) =>
    JSON.stringify(parseJson(JSON.stringify(value, null, 1))) === JSON.stringify(value)
  fc.assert(fc.property(value, survives), { numRuns: 500 })
  t.deepEqual(parseJson('{"x":0,"caf\\\\":1}'), { x: 0, 'caf\\': 1 })
  t.deepEqual(parseJson('{"x":0,"caf\\u00e9" :1,"\\u0078":2}'), { x: 2, café: 1 })
  t.notThrows(() => parseJson(`${'['.repeat(30_000)}{"\\\\":1}${']'.repeat(30_000)}`))
})

test('the limit of depth is the same, and takes precedence over a syntax error', async t => {
  for (const depth of [999, 1000])
    for (const value of ['1', '[1,]', '[}'])
      await t.notThrowsAsync(
        assertSame(`{"a":${value}${' '.repeat(600_000)},"b":${'['.repeat(depth)}${']'.repeat(depth)}}`),
      )
})

const strings = (count: number) => `[${'"a",'.repeat(count - 1)}"a"]`
const parseWide = (text: string) => parseObjectInSteps(Buffer.from(text), NO_WAIT)

test('a request that is too wide gets the error of the oversized parameter', async t => {
  const half = `{"SS":${strings(130_000)}}`
  const values = `{"a":${half},"b":{"L":[${half}]}}`
  const cases: [string, RegExp][] = [
    [`{"Item":${values}}`, /^Item size has exceeded/],
    [`{"RequestItems":{"AttributeUpdates":[{"PutRequest":{ "\\u0049tem" :${values}}}]}}`, /^Item size has exceeded/],
    [`{"ExpressionAttributeValues":${values}}`, /^ExpressionAttributeValues exceeds max size/],
    [`{"AttributeUpdates":{${'"a":{},'.repeat(260_000)}"a":{}}}`, /^Item size to update/],
    [`{"TransactItems":[${'{},'.repeat(260_000)}{}]}`, /more than 250000 members/],
    [`{"AttributesToGet":${strings(250_257)}}`, /more than 250000 members/],
  ]
  for (const [text, message] of cases) await t.throwsAsync(parseWide(text), { code: 'ValidationException', message })
})

test('the limit of width admits the widest items, also in batches and transactions', async t => {
  const item = `{"Item":{"a":{"BS":${strings(204_800)}}}}`
  const texts = [
    `{"AttributesToGet":${strings(250_256)}}`,
    `{"Item":{"a":{"L":[${Array(409_000).fill('{"S":""}')}]}}}`,
    `{"Item":{"a":{"L":[${Array(1590).fill(`{"BS":${strings(256)}}`)}]}}}`,
    `{"RequestItems":{"table":[{"PutRequest":${item}},{"PutRequest":${item}}]}}`,
    `{"TransactItems":[{"Put":${item}},{"Put":${item}}]}`,
  ]
  for (const text of texts) await t.notThrowsAsync(parseWide(text))
})

test.serial('the event loop turns between the slices of simultaneous large bodies', async t => {
  const harness = await start(t)
  const { parse } = JSON
  t.teardown(() => void Object.assign(JSON, { parse }))
  let [inTurn, most] = [0, 0]
  JSON.parse = text => {
    if (inTurn === 0) setImmediate(() => (inTurn = 0))
    inTurn += text.length
    most = Math.max(most, inTurn)
    return parse(text)
  }
  const run = '{"N":"1"},'.repeat(20_000)
  const values = [`[${run.repeat(10)}1]`, `${`[${run}`.repeat(10)}1${']'.repeat(10)}`]
  const replies = values.map(value => harness.send('Echo', { body: `{"Unknown":${value},"Text":"a"}` }))
  for (const { body } of await Promise.all(replies)) t.is(body.toString(), '{"Text":"a"}')
  t.true(most > 0 && most < 1_500_000, `${most} characters were parsed in one turn`)
})
