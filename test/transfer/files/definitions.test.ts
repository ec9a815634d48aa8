/** A definition is refused for what would lose or change data, and at most gets a warning for the rest. */
import test, { type ExecutionContext } from 'ava'
import type { ColumnType } from '../../../server/data/item-files/options.ts'
import { connect } from '../../../server/tools/transfer/endpoint.ts'
import { readDefinitionFile } from '../../../server/tools/transfer/files/definition-file.ts'
import type { LoadOptions } from '../../../server/tools/transfer/files/load.ts'
import type { TableSource } from '../../../server/tools/transfer/files/source.ts'
import { startApi, tableRequest } from '../../api/api.ts'
import { loaderFor } from './loading.ts'
import { type Files, folderWith } from './samples.ts'

const { node } = await startApi()
const { load, contentOf, definitionOf } = loaderFor(connect({ url: node.endpoint }))
const shape = (name: string) => tableRequest({ name, key: 'id:S' })
/** Returns the text of a definition with further members, which may repeat a name. */
const withMembers = (name: string, members: string) => `${JSON.stringify(shape(name)).slice(0, -1)},${members}}`
const keyOf = (AttributeName: string) => [{ AttributeName, AttributeType: 'S' as const }]

async function loadFiles(t: ExecutionContext, files: Files, options?: LoadOptions): Promise<string> {
  const folder = await folderWith(t, files)
  return (await load(folder, options)).replaceAll(`${folder}/`, '')
}

async function read(t: ExecutionContext, file: Files[string]): Promise<TableSource> {
  return readDefinitionFile(`${await folderWith(t, { 'a.json': file })}/a.json`)
}

test('a repeated member is refused only if it is used and its values differ', async t => {
  const notesOn = async (members: string) => (await read(t, withMembers('any', members))).notes
  t.deepEqual(await notesOn('"TableName":"any","Tags":[{"Key":"a"}],"Tags":[{"Key":"a"}]'), [])
  t.deepEqual(await notesOn('"ProvisionedThroughput":{"NumberOfDecreasesToday":0,"NumberOfDecreasesToday":1}'), [])
  for (const members of [
    '"x":"a","x":"b"',
    '"x":[{"a":1},{"a":1,"a":2}]',
    '"x":[{"a":1}],"x":"b"',
    '"x":{"a":1,"a":2}',
  ])
    t.deepEqual(await notesOn(members), ['The member "x" is skipped.'], members)
  for (const members of [
    '"TableName":"other"',
    '"KeySchema":[]',
    '"Tags":[{"Key":"a","Key":"b"}]',
    '"TimeToLiveSpecification":{"AttributeName":"t","Enabled":false,"Enabled":true}',
    '"PointInTimeRecoverySpecification":{"PointInTimeRecoveryEnabled":true},"PointInTimeRecoverySpecification":{}',
    '"settings":{"scaling":[{"MinCapacity":1,"MinCapacity":2}]}',
    '"Items":[{"id":"a"}],"Items":{"id":"b"}',
    '"Items":[{"id":"a","n":1,"n":2}]',
  ])
    t.regex(await loadFiles(t, { 'a.json': withMembers('any', members) }), /^a.json: .*appears twice\.$/, members)
  await loadFiles(t, { 'a.json': withMembers('twice', '"Items":[{"id":"a"}],"x":1,"Items":[{"id":"b"}]') })
  t.deepEqual(await contentOf('twice'), ['{"id":"a"}', '{"id":"b"}'])
})

test('a time to live is on only if something says so and nothing says off', async t => {
  const define = (TimeToLiveSpecification: unknown) => read(t, { ...shape('any'), TimeToLiveSpecification })
  const expiryOf = async (expiry: unknown) => (await define(expiry)).definition!.settings.timeToLive
  const AttributeName = 't'
  for (const on of [{}, { Enabled: 1 }, { TimeToLiveStatus: 'ENABLED' }, { TimeToLiveStatus: 'ENABLING' }])
    t.deepEqual(await expiryOf({ AttributeName, ...on }), { AttributeName })
  const contradiction = { Enabled: true, TimeToLiveStatus: 'DISABLED' }
  for (const off of [
    ...[0, '', 'DISABLED'].map(Enabled => ({ Enabled })),
    { TimeToLiveStatus: 'DISABLING' },
    { Enabled: false, TimeToLiveStatus: 'ENABLED' },
    contradiction,
  ])
    t.is(await expiryOf({ AttributeName, ...off }), undefined)
  for (const blank of [{}, false, '', { AttributeName: '' }, { TimeToLiveStatus: 'DISABLED' }])
    t.is(await expiryOf(blank), undefined)
  t.deepEqual((await define({ AttributeName, ...contradiction })).notes, [
    'The member TimeToLiveSpecification.Enabled is skipped: TimeToLiveStatus turns the setting off.',
  ])
  await t.throwsAsync(define({ AttributeName, Comment: 'x' }), { message: /Enabled is missing/ })
  await t.throwsAsync(define({ Enabled: true }), { message: /AttributeName is missing/ })
})

test('a member that is empty or switched off counts as missing', async t => {
  const names =
    `GlobalSecondaryIndexes LocalSecondaryIndexes VectorIndexes Tags ProvisionedThroughput OnDemandThroughput
    WarmThroughput StreamSpecification SSESpecification ResourcePolicy TableClass TimeToLiveSpecification settings
    PointInTimeRecoverySpecification ContributorInsightsSpecification lateIndexes`.split(/\s+/)
  const { definition } = await read(t, shape('any'))
  for (const blank of [false, '', 0, {}, []]) {
    const file = { ...shape('any'), ...Object.fromEntries(names.map(name => [name, blank])) }
    const found = await read(t, file)
    t.deepEqual([found.definition, found.notes], [definition, []])
    const Table = { ...file, Replicas: blank, BillingModeSummary: blank, SSEDescription: blank }
    t.deepEqual((await read(t, { Table })).notes, [])
  }
})

test('an invalid member that the table can do without is named', async t => {
  for (const [name, value] of Object.entries({
    settings: 'x',
    PointInTimeRecoverySpecification: true,
    ContributorInsightsSpecification: 'x',
    Replicas: ['eu-west-1'],
    BillingModeSummary: 'PAY_PER_REQUEST',
    TableClassSummary: 'STANDARD',
    SSEDescription: 'KMS',
    ProvisionedThroughput: { ReadCapacityUnits: 'n/a' },
  })) {
    const { notes, definition } = await read(t, { Table: { ...shape('any'), [name]: value } })
    t.regex(notes!.join('\n'), new RegExp(`^The member Table.${name} is skipped: .*must be.*$`))
    t.is(definition!.table.BillingMode, 'PAY_PER_REQUEST')
  }
  const provisioned = {
    ...shape('any'),
    BillingMode: 'PROVISIONED',
    ProvisionedThroughput: { ReadCapacityUnits: 'n/a' },
  }
  await t.throwsAsync(read(t, { Table: provisioned }), { message: /must be a number/ })
})

test('a list that begins with a text holds items only if its name says so', async t => {
  const list = ['a', { id: 'x' }]
  const check = (members: object) => loadFiles(t, { 'a.json': { ...shape('any'), ...members } }, { dryRun: true })
  t.regex(await check({ notes: list, Items: [{ id: 'a' }] }), /"notes" is skipped.\nWould load 1 item/)
  t.regex(await check({ Items: list }), /An item must be a JSON object/)
})

test('items that describe tables are loaded if their KeySchema is no list', async t => {
  const files = { 'catalog.json': [{ TableName: 'orders', KeySchema: 'pk, sk' }] }
  t.regex(await loadFiles(t, files), /The definition is invalid/)
  t.is(await loadFiles(t, files, { key: keyOf('TableName') }), 'Loaded 1 item into the new table catalog.')
  t.deepEqual(await contentOf('catalog'), ['{"TableName":"orders","KeySchema":"pk, sk"}'])
})

test('a model gives the units of its table, and its empty members count as missing', async t => {
  const ProvisionedThroughput = { ReadCapacityUnits: 3, WriteCapacityUnits: 4 }
  const model = (TableName: string, members: object) => ({
    TableName,
    KeyAttributes: { PartitionKey: keyOf('id')[0] },
    ...members,
  })
  const DataModel = [
    model('units', { ProvisionedCapacitySettings: { ProvisionedThroughput } }),
    model('blank', { TableData: {}, TableFacets: '', ProvisionedCapacitySettings: false }),
    model('no-units', {
      BillingMode: 'PAY_PER_REQUEST',
      ProvisionedCapacitySettings: { ProvisionedThroughput: { ReadCapacityUnits: '', WriteCapacityUnits: '' } },
    }),
  ]
  await loadFiles(t, { 'a.json': { DataModel } })
  t.like(await definitionOf('units'), { ProvisionedThroughput })
  for (const name of ['blank', 'no-units']) t.like(await definitionOf(name), { BillingMode: 'PAY_PER_REQUEST' })
})

test("a type that contradicts a model's key applies to the other files", async t => {
  const PartitionKey = { AttributeName: 'zip', AttributeType: 'N' }
  const DataModel = [{ TableName: 'areas', KeyAttributes: { PartitionKey }, TableData: [{ zip: { N: '1' } }] }]
  const files = { 'a.json': { DataModel }, 'b.json': shape('people'), 'people.csv': 'id,zip\na,10115' }
  const types = new Map<string, ColumnType>([['zip', 'S']])
  t.regex(await loadFiles(t, files, { types }), /^a.json: Using --type zip=S has no effect on areas, which gives "zip"/)
  t.deepEqual([await contentOf('areas'), await contentOf('people')], [['{"zip":1}'], ['{"id":"a","zip":"10115"}']])
  t.regex(await loadFiles(t, { 'areas.csv': 'zip\n2' }, { types }), /The table gives "zip" the type N, not S/)
})

test('definitions are found within members of any name, also when the load is repeated', async t => {
  const layouts: ((table: object) => object)[] = [
    table => ({ tables: [table] }),
    table => ({ Orders: table }),
    table => ({ dynamodb: { tables: [{ Table: table }] } }),
    table => [{ definition: table }],
  ]
  for (const [i, layout] of layouts.entries()) {
    const files = { [`nested${i}.json`]: layout({ ...shape(`nested${i}`), Items: [{ id: 'a' }] }) }
    for (const state of ['new', 'existing'])
      t.is(await loadFiles(t, files), `Loaded 1 item into the ${state} table nested${i}.`)
  }
  t.is(
    await loadFiles(t, { 'a.json': { version: 2, all: { Tags: shape('first'), b: shape('second'), c: 1 } } }),
    `a.json: The member "version" is skipped.\na.json: The member "c" of "all" is skipped.
Loaded 0 items into the new table first.\nLoaded 0 items into the new table second.`,
  )
})

test('a nested definition is not read if the file may hold items, and the error says where it is', async t => {
  for (const others of [{ rows: [{ id: 'a' }] }, { Item: { id: 'a' } }, { Items: [] }])
    t.regex(
      await loadFiles(t, { 'mixed.json': { schema: shape('any'), ...others } }),
      /definition at "schema" is not read/,
    )
  const invalid = { tables: [{ ...shape('any'), KeySchema: [] }] }
  t.regex(await loadFiles(t, { 'invalid.json': invalid }), /"tables"\[0\]: KeySchema is empty/)
  const item = { id: 'a', schema: shape('registry') }
  t.is(
    await loadFiles(t, { 'registry.json': item }, { key: keyOf('id') }),
    'Loaded 1 item into the new table registry.',
  )
})

test('an Ion item may repeat a name only with the same value', async t => {
  const files = { 'ion.ion': '{Item:{id:"a",n:1.5,n:1.5}}\n{Item:{id:"b",n:1,n:2}}' }
  t.is(await loadFiles(t, files, { key: keyOf('id') }), 'ion.ion: Line 2: The name "n" appears twice.')
})

test('a template in JSON may repeat a member that no table uses', async t => {
  const Resources = JSON.stringify({ Notes: { Type: 'AWS::Serverless::SimpleTable' } })
  const files = { 'stack.json': `{"Metadata":{"//":"a","//":"b"},"Resources":${Resources}}` }
  t.regex(
    await loadFiles(t, files, { dryRun: true }),
    /repeats the field.*\nWould load 0 items into the new table Notes/,
  )
})
