/** Huge, deep and endless input ends with a stated limit, and large files need little memory. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { gzipSync } from 'node:zlib'
import test from 'ava'
import { folderWith } from './samples.ts'

const READER = fileURLToPath(new URL('../../../server/data/item-files/item-file.ts', import.meta.url))

/** Each file is a start and a text that is repeated, for ever unless a size in MB is given. */
const PROGRAM = `
const { openItemFile } = await import(process.argv[1])
const table = { KeySchema: [{ AttributeName: 'id' }], AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }] }
for (const [start, repeated, megabytes = Infinity, end = ''] of JSON.parse(process.argv[2])) {
  const piece = Buffer.from(repeated.repeat(65536 / repeated.length))
  function* bytes() {
    yield Buffer.from(start)
    for (let i = 0; i < megabytes * 16; i++) yield piece
    yield Buffer.from(end)
  }
  let count = 0
  try {
    for await (const _ of (await openItemFile(bytes(), { table, optionName: String })).entries) count++
    console.log(count)
  } catch (error) {
    console.log(error.message)
  }
}`

async function outcomes(heapMb: number, files: (string | number)[][]): Promise<string[]> {
  const flags = [`--max-old-space-size=${heapMb}`, '--input-type=module', '-e', PROGRAM, READER, JSON.stringify(files)]
  return (await promisify(execFile)(process.execPath, flags)).stdout.trim().split('\n')
}

test('endless input ends with a stated limit in a heap of 128 MB', async t => {
  const cases: [string, string, RegExp][] = [
    ['{"id":"', 'x', /^Line 1: .* at most 8 MB/],
    ['[{"id":', '1', /^Line 1: .* at most 8 MB/],
    ['[{"id":"a"', ' ', /^Line 1: .* at most 8 MB/],
    ['{"id":"a","l":[', '{},', /^Line 1: .* a million values/],
    ['', '[', /^Line 1: .* more than 100 levels/],
    ['', '{"a":', /^Line 1: .* more than 100 levels/],
    ['', 'x', /^Line 1: .* header of at most 1 MB/],
    ['', '\0', /^Line 1: .* zero byte/],
    ['id,a\n1,', 'x', /^Line 2: .* at most 8 MB/],
    ['id,a\n1,"', '""\n', /^Line 2: .* at most 8 MB/],
    ['id,a\n', ',', /^Line 2: .* at most 16,384 fields/],
  ]
  const messages = await outcomes(
    128,
    cases.map(([start, repeated]) => [start, repeated]),
  )
  for (const [i, [, , pattern]] of cases.entries()) t.regex(messages[i]!, pattern)
})

test('files of twice the size of the heap are read', async t => {
  const text = 'x'.repeat(4000)
  const item = `{"id":"a","s":"${text}"}`
  const counts = await outcomes(48, [
    ['{"Items":[', `${item},`, 96, `${item}]}`],
    ['id,s\n', `a,"${text}"\n`, 96],
  ])
  t.deepEqual(counts, [`${96 * 16 * 16 + 1}`, `${96 * 16 * 16}`])
})

/** Reads each file as `load` does, without a server. */
const LOADER = `
const { findSources } = await import(process.argv[1])
const table = { KeySchema: [{ AttributeName: 'id' }], AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }] }
for (const path of process.argv.slice(2))
  try {
    const [source] = (await findSources([{ path }], {})).sources
    for (const part of source.parts) for await (const _ of (await part.open({ table, optionName: String }, () => {})).entries);
    console.log('Read ' + source.table)
  } catch (error) {
    console.log(error.message)
  }`

test('templates, Ion and cells end with a stated limit in a heap of 256 MB, and the largest template is read', async t => {
  const megabyte = gzipSync('x'.repeat(2 ** 20))
  const statement = { Effect: 'Allow', Action: ['sqs:SendMessage'], Resource: { 'Fn::GetAtt': ['Queue', 'Arn'] } }
  const Policy = { Type: 'AWS::IAM::Policy', Properties: { Statement: Array(11_000).fill(statement) } }
  const cases: [name: string, content: string | Buffer, message: RegExp][] = [
    ['lists.yaml', '['.repeat(400_000) + ']'.repeat(400_000), /limit is 100 levels/],
    ['blocks.yaml', '- '.repeat(400_000), /limit is 100 levels/],
    ['wide.yaml', `[${'[],'.repeat(340_000)}]`, /more than 450000 values/],
    ['nests.yaml', `[${'[[[[[[[[]]]]]]]],'.repeat(26_000)}]`, /more than 450000 values/],
    ['faults.yaml', `[${','.repeat(449_000)}]`, /line 1 is not valid YAML/],
    [
      'large.yaml',
      JSON.stringify({ Resources: { Policy, Large: { Type: 'AWS::Serverless::SimpleTable' } } }),
      /^Read Large$/,
    ],
    // The damaged end of the file would be reported if the reader went on after the limit.
    [
      'line.ion.gz',
      Buffer.concat([gzipSync('{Item:{id:"'), ...Array(400).fill(megabyte)]).subarray(0, -5),
      /^Line 1: .*too long/,
    ],
    ['deep.csv', `id (S),l (L)\na,${'['.repeat(4_000_000)}`, /^Line 2: .*100 levels/],
    ['many.csv', `id (S),l (L)\na,"[${'[],'.repeat(2_000_000)}[]]"`, /^Line 2: .*million values/],
    ['escapes.csv', `id (S)\n${"'".repeat(3_000_000)}${' '.repeat(5_000_000)}`, /^Read escapes$/],
  ]
  const folder = await folderWith(t, Object.fromEntries(cases))
  const sources = fileURLToPath(new URL('../../../server/tools/transfer/files/sources.ts', import.meta.url))
  const flags = ['--max-old-space-size=256', '--input-type=module', '-e', LOADER, sources]
  const { stdout } = await promisify(execFile)(process.execPath, [
    ...flags,
    ...cases.map(([name]) => join(folder, name)),
  ])
  for (const [i, [, , message]] of cases.entries()) t.regex(stdout.split('\n')[i]!, message)
})
