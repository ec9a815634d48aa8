/** Tests what the item editor and the upload do without a browser: printing, parsing, checking and reading files. */
import { execFileSync } from 'node:child_process'
import { constants, deflateRawSync, gzipSync } from 'node:zlib'
import test from 'ava'
import fc from 'fast-check'
import { toDrafts, toItem, withText, withType } from '../../console/model/draft.ts'
import { checkedItem } from '../../console/model/item-check.ts'
import { type Choices, itemsOf, previewFile } from '../../console/model/item-file.ts'
import { itemJson } from '../../console/model/item-json.ts'
import { parseItem } from '../../console/model/item-parser.ts'
import { mergeChanges } from '../../console/model/merge.ts'
import { statementProblem } from '../../console/model/statement-problem.ts'
import { problemOf, type TextProblem } from '../../console/model/text-problem.ts'
import type { Item, Table, Value } from '../../console/model/types.ts'
import { changedNames } from '../../console/model/values.ts'
import { sampleTable } from '../../server/data/item-files/known-types.ts'

const DIGITS = '12345678901234567890123456789012345678'
const table = {
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
} as Table

const texts = fc.oneof(
  fc.string({ unit: 'binary', maxLength: 5 }),
  fc.constantFrom('$SS', '$B', '$M', 'S', 'N', '__proto__', 'caf\\', 'café', '\r\n', '\u200b'),
)
const numbers = fc.constantFrom('0', '-1.5', DIGITS, `-0.${DIGITS}`, `1${'0'.repeat(125)}`)
const binaries = fc.base64String({ maxLength: 8 }).map(text => btoa(atob(text)))
const setOf = (members: fc.Arbitrary<string>) => fc.uniqueArray(members, { minLength: 1, maxLength: 3 })
const { map: maps } = fc.letrec<{ value: Value; map: Item }>(tie => ({
  value: fc.oneof(
    { maxDepth: 3 },
    texts.map(S => ({ S })),
    numbers.map(N => ({ N })),
    binaries.map(B => ({ B })),
    fc.constantFrom<Value>({ BOOL: true }, { BOOL: false }, { NULL: true }),
    setOf(texts).map(SS => ({ SS })),
    setOf(numbers).map(NS => ({ NS })),
    setOf(binaries).map(BS => ({ BS })),
    fc.array(tie('value'), { maxLength: 3 }).map(L => ({ L })),
    tie('map').map(M => ({ M })),
  ),
  map: fc.array(fc.tuple(texts.filter(Boolean), tie('value')), { maxLength: 3 }).map(Object.fromEntries),
}))

test('every item survives the form, plain JSON and DynamoDB JSON', t => {
  const survives = (attributes: Item) => {
    const item = { ...attributes, id: { S: 'a' } }
    for (const format of ['plain', 'typed'] as const) t.deepEqual(parseItem(itemJson(item, format), table), item)
    t.deepEqual(checkedItem(toItem(toDrafts(item))), item)
  }
  survives({ a: { M: { $SS: { L: [{ S: 'x' }] } } }, b: { M: { $M: { M: { S: { S: 'x' } } } } } })
  fc.assert(fc.property(maps, survives), { seed: 1, numRuns: 300 })
})

test('plain JSON has bare numbers and wrapped sets, and begins with the key', t => {
  const item = { a: { NS: [DIGITS] }, b: { B: 'AP8=' }, id: { S: 'x' } }
  t.is(itemJson(item, 'plain', ['id']), `{\n  "id": "x",\n  "a": {"$NS": [${DIGITS}]},\n  "b": {"$B": "AP8="}\n}`)
})

function marked(text: string, problem: TextProblem | undefined): string {
  return problem ? `${text.slice(problem.from, problem.to)} | ${problem.message}` : 'no problem'
}

test('a mistake in JSON is marked where it is, and names its attribute', t => {
  const cases: [string, RegExp][] = [
    ['{"id": "a" "b": 1}', /^"b" \| .*expected a comma/],
    ['{"id": "a", b: 1}', /^b \| .*double quotes/],
    ['{"id": "a", "n": 1, "n": 2}', /"n" appears twice/],
    ['{"id": "a"} x', /^x \| .*expected the end/],
    ['{"id": "a"', /ends before/],
    ['[]', /must be a JSON object/],
    ['{"a": 1}', /needs its key attribute "id"/],
    ['{"id": 7}', /^7 \| id: .*type String/],
    [`{"id": "a", "b": {"c": [1, ${DIGITS}9]}}`, /^\d{39} \| b\.c\[1\]: .*38 digits/],
    ['{"id": "a", "b": {"$NS": [1, 1.0]}}', /^1\.0 \| b\[1\]: The set already contains 1/],
    ['{"id": "a", "b": {"$SS": []}}', /^\[\] \| b: A set needs/],
    ['{"id": "a", "b": {"$B": "!"}}', /^"!" \| b: .*not base64/],
    ['{"id": {"S": "a"}, "b": {"N": "1,5"}}', /^"1,5" \| b: .*not a number/],
    ['{"id": {"S": "a"}, "b": {"BOOL": "true"}}', /^"true" \| b: Expected true or false/],
    ['{"id": {"S": "a"}, "b": 2}', /^2 \| b: The key is in DynamoDB JSON/],
    [`{"id": "a", "b": ${'['.repeat(33)}${']'.repeat(33)}}`, /^\[\] \| .*32 levels/],
    ['['.repeat(1_000_000), /nested more than/],
  ]
  for (const [text, expected] of cases)
    t.regex(
      marked(
        text,
        problemOf(() => parseItem(text, table)),
      ),
      expected,
    )
  t.truthy(parseItem(`{"id": "a", "b": ${'['.repeat(32)}${']'.repeat(32)}}`, table))
})

test('a mistake in a statement is marked where it is', t => {
  for (const valid of ['', `SELECT "a)" FROM tab -- it's\nWHERE a IN [<<'(', 'it''s'>>, ?] /* { */`])
    t.is(statementProblem(valid), undefined)
  // Each statement has its mistake between the bars.
  const mistakes = {
    "SELECT * FROM tab WHERE a = |'|x": 'This string is not closed.',
    'SELECT * FROM tab WHERE (a IN [1|)|': 'Expected ] here.',
    '|SELEC| * FROM tab': 'Expected data manipulation.',
    'SELECT * |FORM| t': 'Expected FROM after SELECT list.',
    'SELECT |DISTINCT| a FROM tab': 'This is not supported.',
    'SELECT *\nFROM tab WHERE |upper|(a)': 'Unrecognized function: upper.',
    'SELECT * FROM tab WHERE |order| = 1': 'Unexpected keyword.',
    'SELECT * FROM tab WHERE stra|ß|e = 1': 'Put a name with ß in double quotes, and a string in single quotes.',
    'SELECT * FROM tab WHERE a = |=| 1': 'Unexpected operator.',
    'SELECT * FROM tab WHERE a BETWEEN 1 |OR| 2': 'Expected AND keyword.',
    'SELECT * FROM tab LIMIT |5|': 'Unsupported clause: LIMIT.',
    'SELECT * FROM tab WHERE a = ||': 'The statement is incomplete.',
    'INSERT INTO tab VALUE {|"id"|: 1}': 'Unexpected term.',
    'UPDATE |tab|.i SET a = 1': 'This operation is not supported on an index.',
    'UPDATE tab SET |""| = 1 WHERE id = 1': 'Path component cannot be an empty string.',
  }
  for (const [text, message] of Object.entries(mistakes)) {
    const place = { from: text.indexOf('|'), to: text.lastIndexOf('|') - 1 }
    t.deepEqual(statementProblem(text.replaceAll('|', '')), { message, ...place }, text)
  }
})

test('attributes may have the names of built-in properties', t => {
  const item = parseItem('{"__proto__": "a", "constructor": {"__proto__": 1}, "id": "a"}', table)
  t.is(JSON.stringify(toItem(toDrafts(item))), JSON.stringify(item))
  t.is(JSON.stringify(mergeChanges({}, item, {}).mine), JSON.stringify(item))
  t.deepEqual(changedNames(item, {}), ['__proto__', 'constructor', 'id'])
})

test('a merge keeps the edits of different members, and has both values of a conflict', t => {
  const itemOf = (json: string) => parseItem(json === '' ? '{"id": "a"}' : `{"id": "a", "v": ${json}}`, table)
  const cases: [base: string, mine: string, theirs: string, merged: string, withTheirs?: string][] = [
    ['{"city": 1, "zip": 1}', '{"city": 1, "zip": 2}', '{"city": 3, "zip": 1}', '{"city": 3, "zip": 2}'],
    ['{"a": 1, "b": 1}', '{"a": 2, "b": 2}', '{"a": 3, "b": 1}', '{"a": 2, "b": 2}', '{"a": 3, "b": 2}'],
    ['', '{"a": 1}', '{"b": 1}', '{"a": 1, "b": 1}'],
    ['{"a": 1}', '{"a": 2}', '', '{"a": 2}', ''],
    ['{"$NS": [1, 2]}', '{"$NS": [2, 3]}', '{"$NS": [1, 2, 4]}', '{"$NS": [2, 3, 4]}'],
    ['{"$NS": [1, 2]}', '{"$NS": [1]}', '{"$NS": [2]}', ''],
    ['{"$NS": [1]}', '{"$NS": [2]}', '{"$SS": ["1"]}', '{"$NS": [2]}', '{"$SS": ["1"]}'],
    ['[1]', '[1, 2]', '[1, 3]', '[1, 3, 2]'],
    ['[1]', '[1, 2, 3]', '[1, 2]', '[1, 2, 3]', '[1, 2]'],
    ['[1, 2, 3]', '[1, 2, 4]', '[2, 3]', '[2, 4]'],
    ['[1, 2, 3]', '[4, 2, 5]', '[1, 6, 3]', '[4, 6, 5]'],
    ['[{"a": 1, "b": 1}]', '[{"a": 2, "b": 1}]', '[{"a": 1, "b": 2}]', '[{"a": 2, "b": 2}]'],
    ['[{"a": 1}, 2]', '[{"a": 1, "b": 1}, 2]', '[2, {"a": 1}]', '[{"a": 1, "b": 1}, 2]', '[2, {"a": 1}]'],
  ]
  for (const [base, mine, theirs, merged, withTheirs = merged] of cases) {
    const result = mergeChanges(itemOf(base), itemOf(mine), itemOf(theirs))
    const wrong = [...changedNames(result.mine, itemOf(merged)), ...changedNames(result.theirs, itemOf(withTheirs))]
    t.deepEqual(wrong, [], `${mine} and ${theirs} give ${JSON.stringify(result)}`)
  }
})

test('typed binary values must be base64, which may be wrapped', t => {
  t.deepEqual(checkedItem({ a: { B: 'aGVs\nbG8' } }), { a: { B: 'aGVsbG8=' } })
  t.throws(() => checkedItem({ a: { B: 'hello!' } }), { message: /^a: "hello!" is not base64/ })
})

test('editing a string keeps its kinds of line breaks', t => {
  const [draft] = toDrafts({ text: { S: 'a\r\nb\nc' } })
  t.is(withText(draft!, 'A\nb\nc\nd').text, 'A\r\nb\nc\r\nd')
})

test('changing the type of an attribute keeps its content', t => {
  const item = { a: { M: { b: { N: '1' } } } }
  const set = withType(toDrafts(item)[0]!, 'SS')
  t.deepEqual(toItem([set]), { a: { SS: ['1'] } })
  t.deepEqual(toItem([withType(withType(set, 'NULL'), 'M')]), item)
  t.deepEqual(toItem([withType(toDrafts({ a: { S: 'x' } })[0]!, 'SS')]), { a: { SS: ['x'] } })
})

function sourceOf(content: string | Buffer, choices: Choices = {}) {
  return { file: new Blob([Buffer.from(content)]), table, choices }
}

test('a preview has the columns of a file, and only the last item with a key is uploaded', async t => {
  const source = sourceOf(gzipSync('{"id": "a", "n": 1}\n{"id": "b", "n": "x"}\n\n{"id": "a"}\n'))
  const preview = await previewFile(source)
  t.like(preview, { format: 'JSON', count: 3, firstRepeat: [1, 4], isComplete: true })
  t.deepEqual(preview.columns.get('n'), { count: 2, types: new Set(['N', 'S']), examples: [{ N: '1' }, { S: 'x' }] })
  const lines: number[] = []
  for await (const { line } of itemsOf(source, preview)) lines.push(line)
  t.deepEqual(lines, [2, 4])
})

test('an upload applies each option, or says that it has no effect', async t => {
  const choices = { delimiter: ';', types: new Map([['mail', 'SKIP' as const]]) }
  const source = { ...sourceOf('{"id": {"S": "a"}, "mail": {"S": "x"}}'), choices }
  const preview = await previewFile(source)
  t.deepEqual(preview.notes, ['Using the option Delimiter has no effect, because no file is read as CSV.'])
  t.deepEqual((await itemsOf(source, preview).next()).value.item, { id: { S: 'a' } })
})

test('a preview compares plain JSON with the table, and names what it skips', async t => {
  const sample = () => sampleTable(async () => ({ Items: [{ id: { S: 'a' }, tags: { SS: ['x'] } }] }))
  const { notes } = await previewFile({ ...sourceOf('{"Table": {}, "Seeds": [{"id": "a", "tags": ["x"]}]}'), sample })
  t.regex(notes.join('\n'), /"Table" is skipped.*\n.*use the type String set for "tags"/)
})

test('the problem of a file is worded for the controls of the console', async t => {
  const cases: [string | Buffer, RegExp][] = [
    [' \n', /no items/],
    [gzipSync('{"id": "a"}').subarray(0, -4), /damaged/],
    [Buffer.from('id\né\n', 'latin1'), /use the encoding windows-1252/],
    ['id;n\na;1,234\n', /^Line 2: .*use the decimal point.*use the decimal comma/],
    ['id;ver\na;1.10\nb;1.1\n', /^Line 3: .*same number.*use the type Number for "ver".*use the type String/],
    ['a,b\n', /use the option Column names/],
    [`{"id": "a", "n": ${DIGITS}9}`, /use the type String for "n"/],
  ]
  for (const [file, message] of cases) t.regex((await previewFile(sourceOf(file))).problem!.message, message)
  t.true((await previewFile(sourceOf(cases.at(-1)![0]))).columns.has('n'), 'the column is offered')
})

test('an upload that expands to 8 GiB is refused within a memory cap', t => {
  const mebibyte = deflateRawSync(Buffer.alloc(1024 ** 2, ' '), { finishFlush: constants.Z_FULL_FLUSH })
  const input = Buffer.concat([gzipSync('').subarray(0, 10), ...Array(8192).fill(mebibyte)])
  const program = `
    const { previewFile } = await import(process.argv[1])
    const file = new Blob(await process.stdin.toArray())
    const { problem } = await previewFile({ file, table: ${JSON.stringify(table)}, choices: {} })
    console.log(JSON.stringify({ message: problem.message, peakKb: process.resourceUsage().maxRSS }))`
  const module = import.meta.resolve('../../console/model/item-file.ts')
  const flags = ['--max-old-space-size=64', '--input-type=module', '-e', program, module]
  const { message, peakKb } = JSON.parse(execFileSync(process.execPath, flags, { input }).toString())
  t.regex(message, /up to 128 MiB/)
  t.true(peakKb < 1024 ** 2)
})
