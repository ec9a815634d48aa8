/** A load uses every byte, member and option, or says that it did not. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { gzipSync, zstdCompressSync } from 'node:zlib'
import test from 'ava'
import type { ColumnType } from '../../../server/data/item-files/options.ts'
import type { describe } from '../../../server/services/dynamodb/tables/describe.ts'
import { connect } from '../../../server/tools/transfer/endpoint.ts'
import { readDefinitionFile } from '../../../server/tools/transfer/files/definition-file.ts'
import { loadSeed } from '../../../server/tools/transfer/seed.ts'
import { describeTable, findTable } from '../../../server/tools/transfer/tables.ts'
import { fill, makeTable, startApi, tableRequest } from '../../api/api.ts'
import { vectorIndex } from '../../api/vectors.ts'
import { startApiProxy } from '../../helpers/api-proxy.ts'
import { loaderFor } from './loading.ts'
import { exportFiles, type Files, folderWith, writeLocalDatabase } from './samples.ts'

type Description = ReturnType<typeof describe>

const { node, db, docs } = await startApi()
const endpoint = connect({ url: node.endpoint })
const { load, contentOf, definitionOf } = loaderFor(endpoint)
const key = [{ AttributeName: 'id', AttributeType: 'S' as const }]
const Item = { id: { S: 'a' }, mail: { S: 'x' }, n: { N: '1' } }
const shape = (name: string) => tableRequest({ name, key: 'id:S' })
const lines = (...values: object[]) => values.map(value => JSON.stringify(value)).join('\n')
const model = (TableName: string) => ({ TableName, KeyAttributes: { PartitionKey: key[0] }, TableData: [Item] })

test('all frames of zstd are loaded, and a rest that is no frame is an error', async t => {
  const [a, b] = [zstdCompressSync('{"id":"a"}\n'), zstdCompressSync('{"id":"b"}\n')]
  const skippable = Buffer.from('502a4d180400000000000000', 'hex')
  const loadJoined = async (...frames: Buffer[]) =>
    load(await folderWith(t, { 'frames.json.zst': Buffer.concat(frames) }), { key })
  t.regex(await loadJoined(a, b), /^Loaded 2 items/)
  t.regex(await loadJoined(skippable, a, skippable, b), /^Loaded 2 items/)
  for (const rest of [b.subarray(0, -2), Buffer.from('{"id":"c"}')])
    t.regex(await loadJoined(a, rest), /damaged or incomplete/)
})

test('a file that differs from the plan fails the load', async t => {
  const folder = await folderWith(t, { 'cut.csv': 'id\na\nb\n', 'grown.csv': 'id\na\n' })
  writeLocalDatabase(join(folder, 'local.db'), 'emptied', [Item], 3)
  // The first request follows the plan.
  async function loadChanged(name: string, change: (path: string) => void): Promise<string> {
    const proxy = await startApiProxy(node.endpoint, () => void change(join(folder, name)))
    return load(join(folder, name), { key }, connect({ url: proxy.url })).finally(proxy.close)
  }
  t.regex(await loadChanged('cut.csv', path => writeFileSync(path, 'id\na\n')), /had 7 bytes .* but 5 were read/)
  t.regex(await loadChanged('grown.csv', path => writeFileSync(path, 'id\na\nb')), /had 5 bytes .* but 6 were read/)
  const empty = (path: string) => {
    const database = new DatabaseSync(path)
    database.exec('DELETE FROM emptied')
    database.close()
  }
  t.regex(await loadChanged('local.db', empty), /had 1 rows .* but 0 were read/)
})

const SOURCES: Record<string, Files> = {
  export: exportFiles('any', [1], [lines({ Item })]),
  ion: exportFiles('any', [1], ['$ion_1_0 {Item:{id:"a",mail:"x",n:1.}}'], 'ION'),
  changes: exportFiles('any', [1, 2], [lines({ Metadata: {}, Keys: { id: Item.id }, NewImage: Item })]),
  dynamodump: { 'schema.json': { Table: shape('any') }, 'data/0001.json': { Items: [Item] } },
  workbench: { 'a.json': { DataModel: [model('any')] } },
  definition: { 'a.json': { Table: shape('any'), Items: [Item] } },
  batch: { 'a.json': { any: [{ PutRequest: { Item } }] } },
  typed: { 'a.json': Item },
  plain: { 'a.json': { id: 'a', mail: 'x', n: 1 } },
  local: {},
}

test('every source applies an option, or says that it has no effect', async t => {
  const types = new Map(Object.entries<ColumnType>({ mail: 'SKIP', n: 'S', tags: 'SS' }))
  for (const [name, files] of Object.entries(SOURCES)) {
    const folder = await folderWith(t, files)
    if (name === 'local') writeLocalDatabase(join(folder, 'a.db'), 'any', [Item], 3)
    const table = `options-${name}`
    const output = await load(folder, { table, key, types, delimiter: ':', decimal: ',', header: ['id'] })
    const unused = [...output.matchAll(/Using --(.*) has no effect/g)].map(([, option]) => option)
    const stated = name === 'plain' ? [] : ['type n=S']
    t.deepEqual(unused, [...stated, "delimiter ':'", 'decimal comma', 'header id', 'type tags=SS'], output)
    t.deepEqual(await contentOf(table), [lines({ id: 'a', n: name === 'plain' ? '1' : 1 })], name)
    t.regex(await load(folder, { table, types: new Map([['id', 'SKIP']]) }), /gives "id" the type S, not SKIP/)
  }
  const options = { table: 'options-plain', dryRun: true }
  t.regex(
    await load(await folderWith(t, { 'a.json': { id: 'a', Tags: ['x'] } }), { ...options, types }),
    /tags=SS has no effect on "Tags"/,
  )
  const fixed = { ...options, overwrite: true, format: 'csv', encoding: 'latin1', list: 'rows' } as const
  t.regex(
    await load(await folderWith(t, SOURCES.export!), fixed),
    /--format csv has no.*--encoding latin1 has no.*--list rows has no/s,
  )
  t.deepEqual((await load(await folderWith(t, { 'a.csv': 'id:n' }), { ...fixed, delimiter: ':' })).match(/--\w+/g), [
    '--list',
  ])
})

/** Yields a copy for each object outside the items, in which that object has one more member. */
function* withStrayMember(value: unknown): Generator<object> {
  if (typeof value !== 'object' || value === null || value === Item) return
  if (!Array.isArray(value)) yield { ...value, stray: { N: '5' } }
  for (const [name, inner] of Object.entries(value))
    for (const changed of withStrayMember(inner))
      yield Array.isArray(value) ? value.with(Number(name), changed) : { ...value, [name]: changed }
}

test('a stray member is named at every level of wrappers, definitions and templates', async t => {
  const table = {
    ...tableRequest({ name: 'strict', key: 'id:S', global: { byG: { key: 'g:S' } } }),
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
    TimeToLiveSpecification: { AttributeName: 't', Enabled: true },
    Tags: [{ Key: 'a', Value: 'b' }],
  }
  const resource = { Type: 'AWS::DynamoDB::Table', Properties: table }
  for (const file of [
    { RequestItems: { strict: [{ PutRequest: { Item } }] } },
    { Table: table, Items: [{ Item }] },
    [{ table: shape('strict'), settings: { recovery: {} } }],
    { DataModel: [{ ...model('strict'), TableFacets: [{ TableData: [] }] }] },
    resource,
  ]) {
    const check = async (json: object) =>
      load(await folderWith(t, { 'a.json': file === resource ? { Resources: { T: json } } : json }), {
        key,
        dryRun: true,
      })
    t.regex(await check(file), /^Would load .*$/)
    for (const changed of withStrayMember(file)) t.regex(await check(changed), /stray.*\nWould load/, lines(changed))
  }
  const ion = await folderWith(t, { 'strict.ion': '{Record:{Keys:{id:"a"},NewImage:{id:"a"},stray:5.}}' })
  t.regex(await load(ion, { key, dryRun: true }), /"stray" of Record is skipped/)
})

test('a seed warns of a property that is indented too little', async t => {
  const yaml = 'Resources: { Indented: { Type: AWS::Serverless::SimpleTable, DependsOn: [], Tags: { a: b } } }'
  const warnings: string[] = []
  await loadSeed(endpoint, {
    paths: [await folderWith(t, { 't.yaml': yaml })],
    say() {},
    warn: text => warnings.push(text),
  })
  t.regex(warnings.join('\n'), /^.*Skipped Indented\.Tags.*$/)
})

test('a setting is on only if its definition says so', async t => {
  const define = async (name: string, expiry: object) => {
    const settings = {
      TimeToLiveSpecification: { AttributeName: 't', ...expiry },
      PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: 'True' },
    }
    const StreamSpecification = { StreamEnabled: 'false', StreamViewType: 'KEYS_ONLY' }
    return load(await folderWith(t, { 'a.json': { ...shape(name), StreamSpecification, ...settings, Items: [Item] } }))
  }
  t.regex(await define('kept', { Enabled: 'False' }), /^Loaded 1 item/)
  t.like(await definitionOf('kept'), {
    timeToLive: undefined,
    StreamSpecification: undefined,
    recovery: { RecoveryPeriodInDays: 35 },
  })
  for (const expiry of [{ Enabled: 2 }, { Enabled: null }, { TimeToLiveStatus: 'PAUSED' }, { enabled: false }])
    t.regex(await define('doubtful', expiry), /TimeToLiveSpecification.*(true or false|Enabled is missing)/)
  t.is(await findTable(endpoint, 'doubtful'), undefined)
})

test('a description is read without a note, unless the new table differs from it', async t => {
  await endpoint.call('CreateTable', {
    ...tableRequest({
      name: 'described',
      key: 'id:S | n:N',
      global: { byG: { key: 'g:S' } },
      local: { byL: { key: 'id:S | l:S' } },
    }),
    VectorIndexes: [vectorIndex({ Dimensions: 2 })],
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
    OnDemandThroughput: { MaxReadRequestUnits: 50 },
    TableClass: 'STANDARD_INFREQUENT_ACCESS',
  })
  const Table = await describeTable(endpoint, 'described')
  t.regex(await load(await folderWith(t, { 'a.json': { Table } }), { table: 'redescribed' }), /^Loaded 0 items.*$/)
  t.deepEqual(await definitionOf('redescribed'), await definitionOf('described'))
  const folder = await folderWith(t, { 'a.json': { Table: { ...shape('unitless'), BillingMode: 'PROVISIONED' } } })
  t.regex(await load(folder, { dryRun: true }), /BillingMode of the table "unitless" becomes "PAY_PER_REQUEST"/)
})

test('a full description is read without a warning', async t => {
  await endpoint.call('CreateTable', tableRequest({ name: 'full', key: 'id:S', global: { byG: { key: 'g:S' } } }))
  const described = (await describeTable(endpoint, 'full')) as unknown as Description
  const time = 1_700_000_000
  const { TableName, TableArn, TableId, TableStatus, CreationDateTime, KeySchema, AttributeDefinitions } = described
  // The compiler requires every member that DescribeTable can return, so a new one cannot be forgotten here.
  const Table: Record<keyof Description, unknown> = {
    ...{ TableName, TableArn, TableId, TableStatus, CreationDateTime, KeySchema, AttributeDefinitions },
    TableSizeBytes: 0,
    ItemCount: 0,
    LocalSecondaryIndexes: [],
    GlobalSecondaryIndexes: described.GlobalSecondaryIndexes!.map(index => ({ ...index, Backfilling: false })),
    VectorIndexes: [],
    BillingModeSummary: { BillingMode: 'PAY_PER_REQUEST', LastUpdateToPayPerRequestDateTime: time },
    ProvisionedThroughput: {
      ...described.ProvisionedThroughput,
      LastIncreaseDateTime: time,
      LastDecreaseDateTime: time,
    },
    OnDemandThroughput: { MaxReadRequestUnits: 50 },
    WarmThroughput: described.WarmThroughput,
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
    LatestStreamLabel: 'label',
    LatestStreamArn: `${TableArn}/stream/label`,
    SSEDescription: { Status: 'ENABLED', SSEType: 'KMS' },
    TableClass: undefined,
    TableClassSummary: { TableClass: 'STANDARD', LastUpdateDateTime: time },
    DeletionProtectionEnabled: false,
    RestoreSummary: { SourceTableArn: TableArn, RestoreDateTime: time, RestoreInProgress: false },
    GlobalTableSettingsReplicationMode: undefined,
    GlobalTableVersion: '2019.11.21',
    DisassociationProtectionEnabled: true,
    Replicas: [],
  }
  t.regex(await load(await folderWith(t, { 'a.json': { Table } }), { table: 'refull' }), /^Loaded 0 items.*$/)
  // The new table does not get the mode of replication, so that member is reported like an unknown one.
  for (const member of ['GlobalTableSettingsReplicationMode', 'NewMember']) {
    const folder = await folderWith(t, { 'a.json': { Table: { ...Table, [member]: 'ENABLED' } } })
    t.regex(await load(folder, { table: 'other', dryRun: true }), new RegExp(`"${member}" of Table is skipped`))
  }
})

test('a definition with a part of a scan gets a warning', async t => {
  const page = async (LastEvaluatedKey: object | null) =>
    load(await folderWith(t, { 'a.json': { Table: shape('paged'), Items: [Item], Count: 1, LastEvaluatedKey } }))
  t.regex(await page({ id: Item.id }), /only a part of the table/)
  t.regex(await page(null), /^Loaded 1 item/)
})

test('types are compared with items beyond the first page of a scan', async t => {
  const TableName = await makeTable(db, { key: 'id:S | n:N' })
  const large = [1, 2, 3, 4].map(n => ({ id: 'a', n, text: 'x'.repeat(380_000) }))
  await fill(docs, TableName, [...large, { id: 'a', n: 5, zip: '10115' }])
  await load(await folderWith(t, { 'a.csv': 'id,n,zip\na,5,10115' }), { table: TableName })
  t.is((await docs.get({ TableName, Key: { id: 'a', n: 5 } })).Item!.zip, '10115')
})

test('items may stand on the lines below their definition', async t => {
  const folder = await folderWith(t, {
    'backup.json': lines(shape('lined'), Item, { id: { S: 'b' } }),
    'wrong.json': lines(shape('lined'), Item, {}),
    'inventory.json': lines({ ...shape('listed'), id: 'a' }, { id: 'b' }),
  })
  t.is(await load(join(folder, 'backup.json')), 'Loaded 2 items into the new table lined.')
  t.regex(await load(join(folder, 'wrong.json')), /Line 3: The item lacks the key/)
  t.regex(await load(join(folder, 'inventory.json')), /There is no table inventory/)
  t.is(await load(join(folder, 'inventory.json'), { key }), 'Loaded 2 items into the new table inventory.')
})

test('an empty file is named, and fails the load only if there is no other', async t => {
  const folder = await folderWith(t, { 'a.json.gz': gzipSync(''), 'b.json.gz': gzipSync(lines({ Item })) })
  t.regex(await load(folder, { table: 'sparse', key }), /a\.json\.gz: It is skipped.*\nLoaded 1 item/)
  t.regex(await load(join(folder, 'a.json.gz'), { table: 'sparse' }), /There is nothing to load/)
})

test('a definition is found after many items, and a comment above it is named', async t => {
  const Items = ['a', 'b', 'c', 'd'].map(id => ({ id, text: 'x'.repeat(400_000) }))
  t.is(
    await load(await folderWith(t, { 'a.json': { Items, Table: shape('trailing') } })),
    'Loaded 4 items into the new table trailing.',
  )
  for (const comment of ['// Orders', '# Orders', '/*\n * Orders\n */'])
    t.regex(
      await load(await folderWith(t, { 'orders.json': `${comment}\n${lines(shape('orders'))}` })),
      /Line 1: This is not valid JSON/,
    )
})

test('an index of a Workbench model cannot change the type of the key', async t => {
  const index = { IndexName: 'byId', KeyAttributes: { PartitionKey: { AttributeName: 'id', AttributeType: 'N' } } }
  const DataModel = [{ ...model('retyped'), TableData: [], GlobalSecondaryIndexes: [index] }]
  t.regex(await load(await folderWith(t, { 'a.json': { DataModel } })), /another key gives this attribute the type "S"/)
})

test('the settings of a dump are read unchanged', async t => {
  const settings = {
    timeToLive: { AttributeName: 'false' },
    recovery: { RecoveryPeriodInDays: 7 },
    tags: [{ Key: 'Ref', Value: '{{resolve:ssm:a}}' }],
    policy: { document: '{}', tableArn: 'arn' },
    scaling: [{ MinCapacity: 1, Policies: [{ TargetValue: 70.125, DisableScaleIn: true }] }],
  }
  const folder = await folderWith(t, { 'table.json': { table: shape('any'), settings } })
  const { definition, notes } = await readDefinitionFile(join(folder, 'table.json'))
  t.deepEqual([definition!.settings, notes], [settings, []])
})
