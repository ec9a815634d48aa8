/** `dump` and `load` against a server. */

import { existsSync } from 'node:fs'
import { chmod, mkdir, readdir, rm, stat, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { gzipSync, zstdCompressSync } from 'node:zlib'
import test from 'ava'
import { launchTavola } from '../../../scripts/harness/process.ts'
import { eventually, until } from '../../../scripts/harness/wait.ts'
import { connect } from '../../../server/tools/transfer/endpoint.ts'
import { dumpTable } from '../../../server/tools/transfer/files/dump.ts'
import { addIndexes } from '../../../server/tools/transfer/late-indexes.ts'
import { loadSeed } from '../../../server/tools/transfer/seed.ts'
import { describeTable, findTable } from '../../../server/tools/transfer/tables.ts'
import { fill, makeTable, startApi, startOwnApi, tableRequest } from '../../api/api.ts'
import { itemsOf, protect, sorted } from '../../api/backups.ts'
import { vectorIndex } from '../../api/vectors.ts'
import { refusalOf, startApiProxy } from '../../helpers/api-proxy.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { loaderFor } from './loading.ts'
import { exportFiles, folderWith, writeLocalDatabase } from './samples.ts'

const { node, db, docs } = await startApi()
const endpoint = connect({ url: node.endpoint })
const key = [{ AttributeName: 'id', AttributeType: 'S' as const }]
const { load, contentOf, definitionOf } = loaderFor(endpoint)

const item = (id: string, n = 1) => ({ id: { S: id }, n: { N: `${n}` } })
const plain = (id: string, n = 1) => `{"id":"${id}","n":${n}}`

test('a dump restores items, indexes and settings, and ImportTable reads it too', async t => {
  const TableName = await makeTable(db, { key: 'pk:S | sk:N', global: { byG: { key: 'g:N' } } })
  const nested = { set: new Set([1, 2]), list: [null, 'ü"\\\n'] }
  await fill(
    docs,
    TableName,
    Array.from({ length: 60 }, (_, i) => ({ pk: `p${i}`, sk: i, g: i % 4, b: Uint8Array.of(i), nested })),
  )
  await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } })
  await protect(db, TableName)
  const bucket = join(node.dataDir!, 'buckets', 'dumps')
  const { path, items } = await dumpTable(endpoint, TableName, bucket)
  t.is(items, 60)
  await t.throwsAsync(dumpTable(endpoint, TableName, bucket), { message: /already holds the table/ })
  await dumpTable(endpoint, await makeTable(db, { key: 'id:S' }), bucket)

  t.regex(await load(bucket, { table: 'restored' }), /Choose one for --table with --only/)
  t.is(await load(bucket, { table: 'restored', only: [TableName] }), 'Loaded 60 items into the new table restored.')
  const expected = sorted(await itemsOf(docs, TableName))
  t.deepEqual(sorted(await itemsOf(docs, 'restored')), expected)
  t.deepEqual(await definitionOf('restored'), await definitionOf(TableName))

  const { ImportTableDescription } = await db.importTable({
    S3BucketSource: { S3Bucket: 'dumps', S3KeyPrefix: `${path.slice(bucket.length + 1)}/data/` },
    InputFormat: 'DYNAMODB_JSON',
    InputCompressionType: 'GZIP',
    TableCreationParameters: tableRequest({ name: 'imported', key: 'pk:S | sk:N' }) as never,
  })
  const status = async () =>
    (await db.describeImport(ImportTableDescription as never)).ImportTableDescription!.ImportStatus
  t.is(await eventually(status, 'COMPLETED'), 'COMPLETED')
  t.deepEqual(sorted(await itemsOf(docs, 'imported')), expected)
})

test('other users cannot read a new data folder, backup store or dump', async t => {
  const folder = await tempFolder(t)
  await chmod(folder, 0o755)
  const own = await startOwnApi(t, { dataDir: join(folder, 'data'), backupStore: `file://${folder}/store` })
  const TableName = await makeTable(own.db, { key: 'id:S' })
  await own.db.createBackup({ TableName, BackupName: 'first' })
  await until(() => existsSync(join(folder, 'store')))
  for (const name of ['dump', '.']) await dumpTable(connect({ url: own.node.endpoint }), TableName, join(folder, name))
  const modeOf = async (name: string) => (await stat(join(folder, name))).mode & 0o777
  for (const name of ['data', 'store', 'dump', 'AWSDynamoDB']) t.is(await modeOf(name), 0o700, name)
  t.is(await modeOf('.'), 0o755)
  await own.node.close()
})

test('a failed dump leaves nothing, and a killed one is refused', async t => {
  const table = await makeTable(db, { key: 'id:S' })
  const folder = await tempFolder(t)
  const proxy = await startApiProxy(node.endpoint, ({ operation }) =>
    operation === 'Scan' ? refusalOf('AccessDeniedException') : undefined,
  )
  t.teardown(proxy.close)
  await t.throwsAsync(dumpTable(connect({ url: proxy.url }), table, folder), { message: /AccessDenied/ })
  t.deepEqual(await readdir(join(folder, 'AWSDynamoDB')), [])
  await rm(join((await dumpTable(endpoint, table, folder)).path, 'manifest-summary.json'))
  t.regex(await load(folder), /is incomplete/)
})

test("the server's own export in Ion is loaded", async t => {
  const TableName = await makeTable(db, { key: 'id:S' })
  await fill(docs, TableName, [{ id: 'a', n: 1.5, set: new Set(['x']), b: Uint8Array.of(255) }])
  await protect(db, TableName)
  const bucket = join(node.dataDir!, 'buckets', 'exports')
  await mkdir(bucket, { recursive: true })
  const { TableArn } = await describeTable(endpoint, TableName)
  const { ExportDescription } = await db.exportTableToPointInTime({
    TableArn,
    S3Bucket: 'exports',
    S3Prefix: 'a/b',
    ExportFormat: 'ION',
  })
  await eventually(
    async () => (await db.describeExport(ExportDescription as never)).ExportDescription!.ExportStatus,
    'COMPLETED',
  )
  t.regex(await load(bucket, { table: 'from-ion' }), /does not define one.*--key NAME:TYPE/)
  await load(bucket, { table: 'from-ion', key })
  t.deepEqual(await itemsOf(docs, 'from-ion'), await itemsOf(docs, TableName))
})

test('incremental exports are applied in the order of their times, and a gap is an error', async t => {
  const change = (id: string, n?: number) =>
    JSON.stringify({ Metadata: {}, Keys: { id: { S: id } }, OldImage: item(id, 0), NewImage: n && item(id, n) })
  const full = exportFiles(
    'chain',
    [2],
    ['a', 'b', 'c'].map(id => JSON.stringify({ Item: item(id) })),
  )
  const ion = ['$ion_1_0 {Record:{Keys:{id:"a"},NewImage:{id:"a",n:3.}}}', '$ion_1_0 {Record:{Keys:{id:"c"}}}']
  const last = exportFiles('chain', [10, 11], ion, 'ION')
  const older = exportFiles('chain', [1, 2], [change('old', 9)])
  const middle = exportFiles('chain', [2, 10], [change('a', 2), change('b'), change('d', 2)])
  t.regex(
    await load(await folderWith(t, { ...full, ...last }), { key }),
    /No export has the changes of chain from .*T02:00.* to .*T10:00/,
  )
  t.regex(await load(await folderWith(t, { ...full, ...exportFiles('chain', [3], []) })), /both full exports/)
  const output = await load(await folderWith(t, { ...full, ...older, ...middle, ...last }), { key })
  t.regex(output, /export-1-2: It is skipped.*\nLoaded 2 items into the new table chain and deleted 2/)
  t.notRegex(output, /repeated/)
  t.deepEqual(await contentOf('chain'), [plain('a', 3), plain('d', 2)])
  const later = exportFiles('chain', [11, 12], [change('d', 4)])
  t.regex(await load(await folderWith(t, { ...full, ...middle, ...last, ...later })), /^Loaded 2 items/)
  t.deepEqual(await contentOf('chain'), [plain('a', 3), plain('d', 4)])
  t.regex(await load(await folderWith(t, exportFiles('chain', [12, 13], [change('a'), change('d', 5)]))), /^Loaded 1/)
  t.deepEqual(await contentOf('chain'), [plain('d', 5)])
})

test('an export with an altered or missing file writes nothing', async t => {
  const folder = await folderWith(t, exportFiles('altered', [1], [JSON.stringify({ Item: item('a') })]))
  const data = join(folder, 'AWSDynamoDB/export-1/data/export-1.gz')
  await writeFile(data, gzipSync(JSON.stringify({ Item: item('b') })))
  t.regex(await load(folder, { key }), /export-1\.gz: Its checksum differs/)
  await rm(data)
  t.regex(await load(folder, { key }), /^There is no file or folder .*export-1\.gz/)
  t.is(await findTable(endpoint, 'altered'), undefined)
})

test('a folder of dynamodump is loaded with its schema', async t => {
  const ProvisionedThroughput = { NumberOfDecreasesToday: 0, ReadCapacityUnits: 7, WriteCapacityUnits: 9 }
  const Table = { ...tableRequest({ name: 'dumped', key: 'id:S' }), TableStatus: 'ACTIVE', ProvisionedThroughput }
  const folder = await folderWith(t, {
    'dumped/schema.json': { Table, ResponseMetadata: {} },
    'dumped/data/0001.json': { Items: [item('a')], Count: 1, LastEvaluatedKey: { id: { S: 'a' } } },
    'dumped/data/0002.json': { Count: 1, Items: [item('b')] },
    'dumped/data/0003.json': { Items: [] },
  })
  t.notRegex(await load(folder), /only a part/)
  t.deepEqual(await contentOf('dumped'), [plain('a'), plain('b')])
  t.like(await definitionOf('dumped'), { ProvisionedThroughput: { WriteCapacityUnits: 9 } })
  await load(folder, { table: 'on-demand', onDemand: true })
  t.like(await definitionOf('on-demand'), { BillingMode: 'PAY_PER_REQUEST' })
  const other = await makeTable(db, { key: 'n:N' })
  t.regex(await load(folder, { table: other }), /is n:N according to the existing table, but id:S/)

  await writeFile(join(folder, 'dumped/more.csv'), 'id\nc')
  t.regex(await load(folder), /more\.csv: It is skipped/)
  for (const page of ['0002', '0001']) {
    await rm(join(folder, `dumped/data/${page}.json`))
    t.regex(await load(folder), new RegExp(`^The dump .* is incomplete, because data/${page}.json is missing`))
  }
  t.regex(await load(join(folder, 'dumped/data'), { table: 'dumped' }), /numbered, but 0001\.json is missing/)
  t.regex(await load(join(folder, 'dumped/data'), { key }), /Name the table for .*0003\.json/)
})

test('a Workbench model gives tables, indexes and the items of facets', async t => {
  const KeyAttributes = { PartitionKey: key[0] }
  const index = {
    IndexName: 'byN',
    KeyAttributes: { PartitionKey: { AttributeName: 'n', AttributeType: 'N' }, SortKey: key[0] },
  }
  const DataModel = [
    {
      TableData: [item('a')],
      TableFacets: [{ TableData: [item('b')] }, {}],
      TableName: 'model-1',
      KeyAttributes,
      GlobalSecondaryIndexes: [index],
    },
    { TableName: 'model-2', KeyAttributes, TableData: [item('c')] },
  ]
  const output = await load(await folderWith(t, { 'shop.json': { ModelName: 'Shop', DataModel, Drafts: [item('d')] } }))
  t.regex(output, /shop\.json: The member "Drafts" is skipped/)
  t.deepEqual([await contentOf('model-1'), await contentOf('model-2')], [[plain('a'), plain('b')], [plain('c')]])
  t.like(await definitionOf('model-1'), {
    GlobalSecondaryIndexes: [{ KeySchema: [{ AttributeName: 'n' }, { AttributeName: 'id', KeyType: 'RANGE' }] }],
  })
  t.regex(
    await load(await folderWith(t, { 'bad.json': { DataModel: [{ TableName: 'x' }] } })),
    /DataModel\[0\]: KeyAttributes is missing/,
  )
})

test('a database of DynamoDB Local gives tables, settings and items', async t => {
  const folder = await folderWith(t, { 'other/damaged.db': 'SQLite format 3\0 and no more' })
  writeLocalDatabase(join(folder, 'local.db'), 'from.local', [item('a'), item('b')], 3)
  writeLocalDatabase(join(folder, 'old.db'), 'from.old', [], 1)
  await load(join(folder, 'local.db'))
  await load(join(folder, 'old.db'))
  t.deepEqual(await definitionOf('from.old'), await definitionOf('from.local'))
  t.deepEqual(await contentOf('from.local'), [plain('a'), plain('b')])
  t.like(await definitionOf('from.local'), {
    GlobalSecondaryIndexes: [{ IndexName: 'byG' }],
    StreamSpecification: { StreamViewType: 'NEW_IMAGE' },
    timeToLive: { AttributeName: 'expires' },
  })
  t.regex(await load(join(folder, 'other')), /damaged\.db: It cannot be read as a database of DynamoDB Local/)
})

test('in a folder, definitions create the tables, and files are named after them', async t => {
  const put = (id: string) => ({ PutRequest: { Item: item(id) } })
  const folder = await folderWith(t, {
    'a.json': { 'seed-1': [put('e'), put('f')], 'seed-2': [put('g')] },
    'b.json': { RequestItems: { 'seed-1': [{ DeleteRequest: { Key: { id: { S: 'f' } } } }] } },
    'seed-1.csv.gz': gzipSync('id;n\na;1\na;2\n'),
    'seed-2.jsonl.zst': zstdCompressSync(plain('b')),
    'tables/1.json': tableRequest({ name: 'seed-1', key: 'id:S' }),
    'tables/2.json': { Table: tableRequest({ name: 'seed-2', key: 'id:S' }) },
    'README.md': 'id\nx',
  })
  await symlink(folder, join(folder, 'circle'))
  t.regex(await load(folder, { dryRun: true, overwrite: true }), /Would load 2 items into the new table seed-2/)
  t.is(await findTable(endpoint, 'seed-2'), undefined)
  const output = await load(folder, { overwrite: true })
  for (const note of [
    /README.md: It is skipped/,
    /columns are id S, n N/,
    /line 3 of \S+seed-1.csv.gz has the key of line 2\./,
  ])
    t.regex(output, note)
  t.deepEqual(
    [await contentOf('seed-1'), await contentOf('seed-2')],
    [
      [plain('a', 2), plain('e')],
      [plain('b'), plain('g')],
    ],
  )
})

test('a small file is checked before anything is written, and a large one reports how far it got', async t => {
  const row = (i: number, length: number) => `${i},${'x'.repeat(length)}\n`
  const folder = await folderWith(t, {
    'small.csv': `id,s\n${row(1, 1)}${row(2, 410_000)}`,
    'large.csv': `id,s\n${Array.from({ length: 24 }, (_, i) => row(i, 360_000)).join('')}too,many,fields\n`,
    'cut.csv.gz': gzipSync('id\na\n').subarray(0, -5),
  })
  t.regex(await load(join(folder, 'small.csv'), { key }), /small\.csv: Line 3: Item size has exceeded/)
  t.is(await findTable(endpoint, 'small'), undefined)
  t.regex(await load(join(folder, 'cut.csv.gz'), { key }), /damaged or incomplete/)
  const output = await load(join(folder, 'large.csv'), { key })
  t.regex(output, new RegExp(`Line 26: .*\nThe load stopped after ${(await contentOf('large')).length} writes`))
})

test('the commands take their options, and errors name them', async t => {
  const folder = await folderWith(t, { 'price list.csv': Buffer.from('id;unit price\nü;1.234\n', 'latin1') })
  const run = async (...command: string[]) => {
    const launched = launchTavola(['--api', node.endpoint], { command })
    return `${(await launched.exit).code} ${launched.stdout()}${launched.stderr()}`
  }
  const command = ['load', join(folder, 'price list.csv'), '--table', 'prices', '--key', 'id:S', '--encoding', 'latin1']
  t.regex(await run(...command), /^1 .*Line 2: .*--decimal comma.*--type 'unit price=S'/s)
  t.regex(await run(...command, '--decimal', 'comma'), /^0 .*Loaded 1 item/s)
  t.deepEqual(await contentOf('prices'), ['{"id":"ü","unit price":1234}'])
  t.regex(await run('dump', 'prices', join(folder, 'dump'), '--read-capacity', '100'), /^0 Dumped 1 item/)
  t.true(existsSync(join(folder, 'dump', 'AWSDynamoDB')))
})

test('a column has one type in all files and in the table', async t => {
  const text = 'id,zip\na,02134'
  const number = 'id,zip\nb,10115'
  const both = await folderWith(t, { '1.csv': text, '2.csv': number })
  t.regex(await load(both, { table: 'zips', key }), /2\.csv: The columns are id S, zip S \(other items/)
  await load(await folderWith(t, { 'zips.csv': 'id,zip\nc,1' }))
  t.deepEqual(
    (await contentOf('zips')).map(line => JSON.parse(line).zip),
    ['02134', '10115', '1'],
  )

  const reversed = await folderWith(t, { '1.csv': number, '2.csv': text })
  t.regex(await load(reversed, { table: 'reversed', key }), /2\.csv: Line 2: "zip" has the type N .*--type zip=S/)
  t.is(await findTable(endpoint, 'reversed'), undefined)
  t.regex(await load(reversed, { table: 'reversed', key, types: new Map([['zip', 'S']]) }), /Loaded 2 items/)

  const proxy = await startApiProxy(node.endpoint, ({ operation }) =>
    operation === 'Scan' ? refusalOf('AccessDeniedException') : undefined,
  )
  t.teardown(proxy.close)
  t.regex(await load(both, { table: 'zips' }, connect({ url: proxy.url })), /Scan is denied.*Loaded 2 items/s)
})

test('a dry run refuses what the server refuses, and the real run then writes nothing', async t => {
  const shape = {
    name: 'checked',
    key: 'id:S | n:N',
    global: { byG: { key: 'g:S' } },
    local: { byL: { key: 'id:S | l:S' } },
  }
  await load(
    await folderWith(t, { 't.json': { ...tableRequest(shape), VectorIndexes: [vectorIndex({ Dimensions: 2 })] } }),
  )
  const put = (attributes: object) => ({ PutRequest: { Item: { ...item('bad'), ...attributes } } })
  const long = (length: number) => ({ S: 'x'.repeat(length) })
  const good = Array.from({ length: 100 }, (_, i) => put(item(`${i}`)))
  for (const bad of [
    put({ v: { L: [{ N: '1' }] } }),
    put({ v: { L: [{ N: '1' }, { N: '1e39' }] } }),
    put({ id: long(2100) }),
    put({ g: long(2100) }),
    put({ g: long(0) }),
    put({ l: long(1), text: long(250_000) }),
    put({ set: { SS: ['a', 'a'] } }),
    { DeleteRequest: { Key: { ...item('a'), g: long(1) } } },
  ]) {
    await t.throwsAsync(endpoint.call('BatchWriteItem', { RequestItems: { checked: [bad] } }), {
      message: /Validation/,
    })
    const folder = await folderWith(t, { 'checked.jsonl': [...good, bad].map(each => JSON.stringify(each)).join('\n') })
    for (const dryRun of [true, false]) t.regex(await load(folder, { dryRun }), /checked\.jsonl: Line 101: /)
  }
  t.deepEqual(await contentOf('checked'), [])
  const invalid = await folderWith(t, { 't.json': { ...tableRequest({ key: 'id:S' }), BillingMode: 'PROVISIONED' } })
  t.regex(await load(invalid, { dryRun: true }), /cannot be created/)
})

test('a vector index gives its column the type', async t => {
  const table = { ...tableRequest({ name: 'vectors', key: 'id:S' }), VectorIndexes: [vectorIndex({ Dimensions: 2 })] }
  const folder = await folderWith(t, { 't.json': table, 'vectors.csv': 'id,v\na,"[0.1, 0.2]"' })
  await load(folder)
  t.deepEqual(await contentOf('vectors'), ['{"id":"a","v":[0.1,0.2]}'])
  t.regex(await load(folder, { types: new Map([['v', 'JSON']]) }), /Loaded 1 item/)
})

test('a dump restores the items that later indexes leave out', async t => {
  const name = await makeTable(db, { key: 'id:S' })
  await fill(docs, name, [
    { id: 'a', g: 1, v: 'text' },
    { id: 'b', g: 'x', v: [1, 2] },
  ])
  const indexed = {
    ...tableRequest({ name, key: 'id:S', global: { byG: { key: 'g:S' } } }),
    VectorIndexes: [vectorIndex({ Dimensions: 2 })],
  }
  await addIndexes(endpoint, indexed as never, ['byG', 'nearest'])
  const { path } = await dumpTable(endpoint, name, await tempFolder(t))
  t.regex(await load(path, { table: 'late', dryRun: true }), /Would load 2 items/)
  t.regex(await load(path, { table: 'late' }), /byG, nearest.\nLoaded 2 items/)
  t.deepEqual(await contentOf('late'), await contentOf(name))
  t.deepEqual(await definitionOf('late'), await definitionOf(name))
})

test('the faulty maps of a Workbench model are loaded with a note', async t => {
  const maps = {
    plain: { M: { on: true, at: { x: 1 } } },
    twice: { M: { M: { a: { N: '1' } } } },
    valid: { L: [{ M: { M: { N: '2' } } }] },
  }
  const TableData = [{ id: { S: 'a' }, ...maps }]
  const DataModel = [{ TableName: 'faulty', KeyAttributes: { PartitionKey: key[0] }, TableData }]
  t.regex(
    await load(await folderWith(t, { 'm.json': { DataModel } })),
    /Line \d+: .*read as plain JSON.*\nLoaded 1 item/,
  )
  t.deepEqual(JSON.parse((await contentOf('faulty'))[0]!), {
    id: 'a',
    plain: { on: true, at: { x: 1 } },
    twice: { a: 1 },
    valid: [{ M: 2 }],
  })
})

test('templates, the output of create-table and lists of definitions create their tables', async t => {
  const definition = (name: string) => tableRequest({ name, key: 'id:S' })
  const simple = (TableName: unknown) => ({
    Resources: { T: { Type: 'AWS::Serverless::SimpleTable', Properties: { TableName } } },
  })
  const files = {
    'template.YAML': 'Resources: { FromYaml: { Type: AWS::Serverless::SimpleTable } }',
    'stack.json': simple('from-json'),
    'created.json': { TableDescription: { ...definition('from-output'), TableStatus: 'CREATING' } },
    'list.json': [definition('listed-1'), { Table: definition('listed-2') }],
  }
  const folder = await folderWith(t, { ...files, 'open.json': simple({ Ref: 'Name' }) })
  for (const name in files) t.regex(await load(join(folder, name)), /into the new table/)
  for (const name of ['FromYaml', 'from-json', 'from-output', 'listed-1', 'listed-2'])
    t.truthy(await findTable(endpoint, name))
  t.regex(await load(join(folder, 'open.json')), /tavola convert --create --set Name=VALUE/)
})

test('a definition gives its items and settings, and its other members are named', async t => {
  const shape = (name: string) => tableRequest({ name, key: 'id:S' })
  const Tags = [{ Key: 'team', Value: 'a' }]
  const input = { Tags, TableClass: 'STANDARD_INFREQUENT_ACCESS', TimeToLiveSpecification: { AttributeName: 'ends' } }
  const large = Array.from({ length: 4 }, (_, i) => ({ id: `${i}`, text: 'x'.repeat(300_000) }))
  const folder = await folderWith(t, {
    'beside.json': { Table: { ...shape('beside'), ...input }, Seeds: [{ id: 'a', n: 1 }], Alarms: [{ on: 1 }] },
    'inside.json': [{ Table: { items: [item('b')], ...shape('inside') } }, { ...shape('flat'), data: large }],
  })
  t.regex(await load(folder), /"Alarms" is skipped.*Loaded 4 items into the new table flat/s)
  t.deepEqual([await contentOf('beside'), await contentOf('inside')], [[plain('a')], [plain('b')]])
  t.like(await definitionOf('beside'), {
    tags: Tags,
    TableClass: input.TableClass,
    timeToLive: { AttributeName: 'ends' },
  })

  const two = await folderWith(t, { 't.json': { ...shape('two'), Items: [item('a')], Old: [item('b')] } })
  t.regex(await load(two), /lists "Items" and "Old".*--list Items/)
  t.regex(await load(two, { list: 'Old' }), /"Items" is skipped.*\nLoaded 1 item/)
  t.regex(await load(await folderWith(t, { 't.json': { ...shape('two'), Seeds: [{ ID: 'a' }] } })), /lacks the key/)
  const twice = await folderWith(t, { '1.json': shape('twice'), '2.json': { ...shape('twice'), Tags } })
  t.regex(await load(twice), /2\.json: Its definition of twice is skipped/)
})

test('items that describe tables are items if they have the key', async t => {
  const described = ['first', 'second'].map(name => tableRequest({ name, key: 'id:S' }))
  const folder = await folderWith(t, { 'catalog.json': described.map(each => ({ id: each.TableName, ...each })) })
  t.is(await load(folder, { key }), 'Loaded 2 items into the new table catalog.')
  t.is(await load(folder), 'Loaded 2 items into the existing table catalog.')
  await loadSeed(endpoint, { paths: [`catalog=${folder}/catalog.json`], say() {} })
  const byName = await makeTable(db, { key: 'TableName:S' })
  t.regex(await load(await folderWith(t, { 't.json': described }), { table: byName }), /^Loaded 2 items/)
  t.is(await findTable(endpoint, 'first'), undefined)
})

test('equal file names do not merge tables by accident, and the count is that of distinct keys', async t => {
  const files = {
    'people/data.json': [{ id: '1' }, { id: '\ud800' }],
    'sales/data.json': [{ id: '\ud801' }, { id: '1' }],
  }
  const folder = await folderWith(t, files)
  for (const options of [{}, { key }]) t.regex(await load(folder, options), /would both go into a new table data/)
  t.regex(
    await load(folder, { key, table: 'merged', dryRun: true }),
    /^merged: A key is repeated 1 time.*line 5 of \S+sales\S+ has the key of line 2 of \S+people.*\nWould load 3 items/,
  )
  const defined = await folderWith(t, {
    'people/table.json': tableRequest({ name: 'people', key: 'id:S' }),
    'people/data.json': plain('1', 1),
    'sales/table.json': tableRequest({ name: 'sales', key: 'id:S' }),
    'sales/data.json': plain('1', 2),
  })
  await load(defined, { key })
  t.deepEqual([await contentOf('people'), await contentOf('sales')], [[plain('1', 1)], [plain('1', 2)]])
})

test('a key that returns after many others is counted once', async t => {
  const rows = Array.from({ length: 110_000 }, (_, i) => `key-${i}\n`).join('')
  const output = await load(await folderWith(t, { 'many.csv': `id\n${rows}key-109999` }), { key, dryRun: true })
  t.regex(output, /line 110002 .* of line 110001\.\nWould load 110,000 items/)
})

test('a seed warns of all that it skips or may retype', async t => {
  const folder = await folderWith(t, {
    ...exportFiles('seeded', [1], [JSON.stringify({ Item: { id: { S: 'a' }, tags: { SS: ['x'] } } })]),
    'AWSDynamoDB/data/lost.gz': '',
    'tables.yaml': 'Resources: { seeded: { Type: AWS::Serverless::SimpleTable } }',
    'seeded.json': { rows: [{ id: 'a', tags: ['x'] }], total: 1 },
    'seeded.csv': 'id,n\nb,1\nc,many',
    'seeded.ion': '{Item:{id:"d"},Other:{id:"e"}}',
    'seeded.txt': '',
    '.seeded.csv': '',
    'more/.old/seeded.csv': '',
  })
  const warnings: string[] = []
  await loadSeed(endpoint, { paths: [folder], say() {}, warn: sentence => warnings.push(sentence) })
  const skipped = ['lost.gz', 'seeded.txt', '.seeded.csv', '.old'].map(name => `${name}: It is skipped`)
  for (const text of [...skipped, '"total" is', '"Other" is', 'n S (line 3 has', '--type tags=SS', 'A key is repeated'])
    t.true(warnings.join().includes(text), text)
  t.regex(warnings.join('\n'), /--type tags=SS\. These are options of tavola load\./)
  t.is(warnings.length, 9, warnings.join('\n'))
})
