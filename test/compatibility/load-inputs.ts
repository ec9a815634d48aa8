/** Inputs of `tavola load` that an earlier release has loaded. Add one for every form of file that a change could affect. */
import { gzipSync, zstdCompressSync } from 'node:zlib'
import type { ColumnType } from '../../server/data/item-files/options.ts'
import type { LoadOptions } from '../../server/tools/transfer/files/load.ts'
import { tableRequest } from '../api/api.ts'
import { exportFiles, type Files } from '../transfer/files/samples.ts'

/** The files are loaded as one folder. */
export type LoadInput = {
  files: Files
  options?: LoadOptions
  /**
   * This version differs on purpose from the releases that are named. It refuses the input with this message, or loads
   * something else and prints this. The changelog or the upgrade page must say so.
   */
  differs?: { from: string[]; output: RegExp }
}

const keyOf = (AttributeName: string) => [{ AttributeName, AttributeType: 'S' as const }]
const key = keyOf('id')
const types = (name: string, type: ColumnType) => new Map([[name, type]])
const Item = { id: { S: 'a' }, n: { N: '1.5' }, tags: { SS: ['x'] } }
const TABLE = tableRequest({ name: 'things', key: 'id:S' })
const INDEXED = tableRequest({ name: 'things', key: 'id:S', global: { byG: { key: 'g:S' } } })
const MODEL = { TableName: 'things', KeyAttributes: { PartitionKey: key[0] }, TableData: [Item] }
const UNITS = { ReadCapacityUnits: 3, WriteCapacityUnits: 4 }

const items = (file: Files[string], options?: LoadOptions): LoadInput => ({
  files: { 'things.json': file },
  options: { key, ...options },
})
const csv = (...lines: string[]): LoadInput => ({ files: { 'things.csv': lines.join('\n') }, options: { key } })
const file = (content: Files[string]): LoadInput => ({ files: { 'a.json': content } })
const request = (members: object) => file({ ...TABLE, Items: [Item], ...members })
/** The text may repeat names. */
const requestWith = (members: string) => file(`${JSON.stringify(TABLE).slice(0, -1)},${members}}`)
const description = (members: object) =>
  file({ Table: { ...INDEXED, BillingMode: undefined, TableStatus: 'ACTIVE', ...members }, Items: [Item] })
const onDemand = (members: object) =>
  description({ BillingModeSummary: { BillingMode: 'PAY_PER_REQUEST' }, ...members })
const model = (members: object) => file({ DataModel: [{ ...MODEL, ...members }] })
const expiry = (members: object) => request({ TimeToLiveSpecification: { AttributeName: 't', ...members } })
const template = (members: object, Parameters = {}) =>
  file({ Parameters, Resources: { T: { Type: 'AWS::DynamoDB::Table', Properties: { ...TABLE, ...members } } } })
const stream = (StreamEnabled: unknown) => ({ StreamSpecification: { StreamEnabled, StreamViewType: 'NEW_IMAGE' } })
const unlike = (from: string[], output: RegExp, input: LoadInput): LoadInput => ({
  ...input,
  differs: { from, output },
})
const unlike05 = (output: RegExp, input: LoadInput) => unlike(['0.5.0'], output, input)
const unlikeAll = (output: RegExp, input: LoadInput) => unlike(['0.5.0', '0.6.0', '0.7.0'], output, input)

const ITEMS: Record<string, LoadInput> = {
  'CSV with several types': csv('id,n,ok,zip,doc', 'a,1.50,true,007,"[{""S"":""x""}]"', 'b,,FALSE,1,'),
  'CSV from a spreadsheet': csv('\ufeffPrices;', '', 'ID;price', 'a;1.234,5', 'ID;price', 'b;2,5'),
  'CSV with a typed header': csv('id (S),n (S),tags (SS)', 'a,1,"[""x""]"'),
  'CSV whose cells spell the key and a column': csv('id,state,code,kind', '13,Idaho,ID,state', '14,x,id,kind'),
  'CSV with such cells beside a key of letters': csv('id,state,code,kind', 'US-ID,Idaho,ID,state'),
  'CSV whose other cells all spell columns': csv('id,email,name', 'u1,a@example.com,Ann', 'u2,id,name'),
  'CSV with a cell that spells the key': csv('id,country,code', '102,Indonesia,ID'),
  'CSV that repeats a row': csv('id,n', 'a,1', 'a,1'),
  'CSV that repeats a key, and may overwrite': { ...csv('id,n', 'a,1', 'a,2'), options: { key, overwrite: true } },
  'plain JSON': items([{ id: 'a', n: 1, list: [null, { b: true }] }]),
  'packed lines of DynamoDB JSON': items(gzipSync(`${JSON.stringify({ Item })}\n{"id":{"S":"b"}}`)),
  'the answer of a scan': items({ Items: [Item], Count: 1 }),
  'a batch of writes': items({ things: [{ PutRequest: { Item } }] }),
  'Ion with a member that is repeated unchanged': items('$ion_1_0 {Item:{id:"a",n:1.5,n:1.5}}'),
  'an export': { files: exportFiles('things', [1], [JSON.stringify({ Item })]), options: { key } },
  'typed items that describe tables': items([{ TableName: { S: 'a' }, KeySchema: { L: [{ S: 'pk' }] } }], {
    key: keyOf('TableName'),
  }),
  'plain items that describe tables': items([{ TableName: 'a', KeySchema: 'pk, sk' }], { key: keyOf('TableName') }),
  'a wrapped list of definitions as items': items({ tables: [TABLE] }, { key: keyOf('TableName') }),
  'an item that contains a definition': items({ id: 'a', schema: TABLE }),
  'such an item beside the definition of its table': { files: { 'a.json': TABLE, 'data.json': { id: 'a', TABLE } } },
  'items beside a nested definition': items({ schema: INDEXED, rows: [{ id: 'a' }] }),
}

const DEFINITIONS: Record<string, LoadInput> = {
  'a request with settings': request({
    ...INDEXED,
    ...stream(true),
    Tags: [{ Key: 'a', Value: 'b' }],
    PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true, RecoveryPeriodInDays: 7 },
  }),
  'a provisioned description': description({ ProvisionedThroughput: UNITS }),
  'the definition of a dump': file({ table: TABLE, settings: { timeToLive: { AttributeName: 't' }, recovery: {} } }),
  'a template': template(stream(true)),
  'repeated comments': requestWith('"//":"one","//":"two","doc":[{"a":1},{"a":1,"a":2}]'),
  'a repeated name of the table': requestWith('"TableName":"things"'),
  'two lists of items with one name': requestWith('"Items":[{"id":"a"}],"Items":[{"id":"b"}]'),
  'the status of a time to live': expiry({ TimeToLiveStatus: 'ENABLED' }),
  'a time to live that is 1': expiry({ Enabled: 1 }),
  'a time to live with only its attribute': expiry({}),
  'settings that are false': request({ TimeToLiveSpecification: false, PointInTimeRecoverySpecification: false }),
  'empty insights': request({ ContributorInsightsSpecification: {} }),
  'no recovery for no days': request({
    PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: false, RecoveryPeriodInDays: 0 },
  }),
  'settings that are a text': request({ settings: 'x' }),
  'notes beside the items': request({ notes: ['a', { id: 'x' }], data: ['a', { id: 'x' }] }),
  'a shortened description': description({
    Replicas: ['eu-west-1'],
    BillingModeSummary: 'PAY_PER_REQUEST',
    TableClassSummary: 'STANDARD',
    SSEDescription: 'none',
  }),
  'a description with empty members': onDemand({
    ProvisionedThroughput: { ReadCapacityUnits: '', WriteCapacityUnits: '' },
    OnDemandThroughput: { MaxReadRequestUnits: '' },
    StreamSpecification: false,
  }),
  'a description with placeholders for units': onDemand({ ProvisionedThroughput: { ReadCapacityUnits: '-' } }),
  'a folder of dynamodump with a type that contradicts its key': {
    files: { 'schema.json': { Table: TABLE }, 'data/0001.json': { Items: [Item] } },
    options: { types: types('id', 'N') },
  },
  'a provisioned model': model({ ProvisionedCapacitySettings: { ProvisionedThroughput: UNITS } }),
  'a model with empty units': model({
    BillingMode: 'PAY_PER_REQUEST',
    ProvisionedCapacitySettings: { ProvisionedThroughput: { ReadCapacityUnits: '', WriteCapacityUnits: '' } },
  }),
  'a model with empty members': model({ TableData: {}, TableFacets: '', ProvisionedCapacitySettings: false }),
  'a model with two lists of tables': file(
    `{${[MODEL, { ...MODEL, TableName: 'others' }].map(table => `"DataModel":[${JSON.stringify(table)}]`)}}`,
  ),
  'a type that is meant for the file beside a model': {
    files: {
      'a.json': {
        DataModel: [
          MODEL,
          {
            TableName: 'areas',
            KeyAttributes: { PartitionKey: { AttributeName: 'zip', AttributeType: 'N' } },
            TableData: [{ zip: { N: '1' } }],
          },
        ],
      },
      'things.csv': 'id,zip\nb,10115',
    },
    options: { types: types('zip', 'S') },
  },
}

const INTENDED_DIFFERENCES: Record<string, LoadInput> = {
  'different rows with one key': unlikeAll(/with a different item/, csv('id,n', 'a,1', 'a,2')),
  'two texts for one number': unlikeAll(/would become the same number/, csv('id,ver', 'a,1.10', 'b,1.1')),
  'joined CSV files': unlike05(/header with other columns/, csv('id,a,b', '1,x,y', 'id,b,a', '2,y,x')),
  'a row that is mostly the header': unlike05(
    /header with other columns/,
    csv('id,password,role', 'id,password,viewer'),
  ),
  'a line end after zstd': unlike05(
    /damaged or incomplete/,
    items(Buffer.concat([zstdCompressSync('{"id":"a"}'), Buffer.from('\n')])),
  ),
  'Ion with two values for a name': unlike(['0.5.0', '0.6.0'], /"n" appears twice/, items('{Item:{id:"a",n:1,n:2}}')),
  'two names of the table': unlike05(/"TableName" appears twice/, requestWith('"TableName":"others"')),
  'a time to live that is 0': unlike05(/^Loaded 1 item/, expiry({ Enabled: 0 })),
  'a time to live that is on and off': unlike(
    ['0.5.0', '0.6.0'],
    /Enabled is skipped/,
    expiry({ Enabled: true, TimeToLiveStatus: 'DISABLED' }),
  ),
  'a time to live with an unknown member': unlike05(/Enabled is missing/, expiry({ Comment: 'x' })),
  'a model whose items are no list': unlike05(/TableData must be a list/, model({ TableData: Item })),
  'a stream that is switched off in a template': unlike05(/^Loaded 0 items/, template(stream(false))),
  'a stream that depends on an unknown value': unlike05(
    /value of On is not known/,
    template(stream({ Ref: 'On' }), { On: { Type: 'String' } }),
  ),
}

export const LOAD_INPUTS: Record<string, LoadInput> = { ...ITEMS, ...DEFINITIONS, ...INTENDED_DIFFERENCES }
