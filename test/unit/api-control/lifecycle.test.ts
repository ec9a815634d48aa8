import test from 'ava'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { describeContinuousBackups } from '../../../server/services/backup/api/DescribeContinuousBackups.ts'
import { updateContinuousBackups } from '../../../server/services/backup/api/UpdateContinuousBackups.ts'
import { createTable } from '../../../server/services/dynamodb/tables/CreateTable.ts'
import { deleteTable } from '../../../server/services/dynamodb/tables/DeleteTable.ts'
import { describeEndpoints } from '../../../server/services/dynamodb/tables/DescribeEndpoints.ts'
import { describeTable } from '../../../server/services/dynamodb/tables/DescribeTable.ts'
import { listTables } from '../../../server/services/dynamodb/tables/ListTables.ts'
import fc from '../../helpers/fast-check.ts'
import {
  ARN,
  type Catalog,
  definitions,
  IN_USE,
  type Json,
  keySchema,
  openCatalog,
  refused,
  simple,
} from './catalog.ts'

const TAB = { TableName: 'Tab' }
const MISSING = 'Requested resource not found: Table: Tab not found'

async function withTable(request: object = {}): Promise<Catalog> {
  const w = openCatalog()
  await w.run(createTable, simple(request))
  await w.settle()
  return w
}

const named: [given: string, code: string, message: string][] = [
  ['Tab', 'ResourceNotFoundException', MISSING],
  [`${ARN}Tab`, 'ResourceNotFoundException', MISSING],
  ['arn:aws:dynamodb:eu-west-1:999999999999:table/Tab', 'AccessDeniedException', 'Access is denied'],
  [
    'arn:aws:dynamodb:eu-west-2:123456789012:table/Tab',
    'ValidationException',
    "1 validation error detected: Invalid AWS region in 'arn:aws:dynamodb:eu-west-2:123456789012:table/Tab'",
  ],
  [
    `${ARN}Tab/index/Ind`,
    'ValidationException',
    `1 validation error detected: Value '${ARN}Tab/index/Ind' at 'tableName' failed to satisfy constraint: Table name of ARN must satisfy regular expression pattern: [a-zA-Z0-9_.-]+`,
  ],
  [
    `${ARN}T`,
    'ValidationException',
    `1 validation error detected: Value '${ARN}T' at 'tableName' failed to satisfy constraint: Table name of ARN must have length greater than or equal to 3`,
  ],
  [
    'arn:aws:dynamodb:eu-west-1:123456789012:queue/Tab',
    'ValidationException',
    "1 validation error detected: Invalid resource type in 'arn:aws:dynamodb:eu-west-1:123456789012:queue/Tab'",
  ],
  ['arn:aws:dynamodb:eu-west-2:999999999999:queue/T', 'AccessDeniedException', 'Access is denied'],
  ['arn:aws:dynamodb:eu-west-1::table/T', 'AccessDeniedException', 'Access is denied'],
]

for (const [given, code, message] of named) {
  test(`a table that is not there, by ${given}`, async t => {
    await refused(t, openCatalog().run(describeTable, { TableName: given }), code, message)
    await refused(t, openCatalog().run(deleteTable, { TableName: given }), code, message)
  })
}

test('DescribeTable shows the current sizes of the table and its indexes', async t => {
  const index = (IndexName: string, ...key: string[]) => ({
    IndexName,
    KeySchema: keySchema(...key),
    Projection: { ProjectionType: 'INCLUDE', NonKeyAttributes: ['n'] },
  })
  const w = await withTable({
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: definitions('r:S', 'h:S'),
    KeySchema: keySchema('h', 'r'),
    LocalSecondaryIndexes: [index('Loc', 'h', 'r')],
    GlobalSecondaryIndexes: [index('Ind', 'r'), index('toString', 'h')],
  })
  w.setStatistics({
    table: { items: 3, bytes: 300 },
    indexes: { Loc: { items: 2, bytes: 20 }, Ind: { items: 1, bytes: 10 } },
  })
  const { Table } = await w.run(describeTable, { TableName: `${ARN}Tab` })
  t.like(Table, { TableName: 'Tab', TableStatus: 'ACTIVE', ItemCount: 3, TableSizeBytes: 300 })
  t.deepEqual(Table.AttributeDefinitions, definitions('h:S', 'r:S'))
  t.deepEqual(Table.LocalSecondaryIndexes, [
    { ...index('Loc', 'h', 'r'), IndexArn: `${ARN}Tab/index/Loc`, ItemCount: 2, IndexSizeBytes: 20 },
  ])
  const [first, second] = Table.GlobalSecondaryIndexes
  t.deepEqual(first, {
    ...index('Ind', 'r'),
    IndexArn: `${ARN}Tab/index/Ind`,
    ItemCount: 1,
    IndexSizeBytes: 10,
    IndexStatus: 'ACTIVE',
    ProvisionedThroughput: { NumberOfDecreasesToday: 0, ReadCapacityUnits: 0, WriteCapacityUnits: 0 },
    WarmThroughput: { ReadUnitsPerSecond: 12_000, WriteUnitsPerSecond: 4000, Status: 'ACTIVE' },
  })
  t.like(second, { ItemCount: 0, IndexSizeBytes: 0 })
})

test('DeleteTable answers with the table DELETING; then it is gone', async t => {
  const w = await withTable()
  const { TableDescription } = await w.run(deleteTable, TAB)
  t.like(TableDescription, { TableName: 'Tab', TableStatus: 'DELETING' })
  t.is((await w.run(describeTable, TAB)).Table.TableStatus, 'DELETING')
  await refused(t, w.run(deleteTable, TAB), 'ResourceInUseException', `${IN_USE}Table is being deleted: Tab`)
  await w.settle()
  await refused(t, w.run(describeTable, TAB), 'ResourceNotFoundException', MISSING)
})

test('DeleteTable respects the protection', async t => {
  const w = await withTable({ DeletionProtectionEnabled: true })
  const message =
    'Resource cannot be deleted as it is currently protected against deletion. Disable deletion protection first.'
  await refused(t, w.run(deleteTable, TAB), 'ValidationException', message)
})

const busy: [state: (record: TableRecord) => Partial<TableRecord>, message: string][] = [
  [() => ({ status: 'CREATING' }), 'Table is being created: Tab'],
  [() => ({ status: 'UPDATING' }), 'Table: Tab is in the process of being updated.'],
  [() => ({ status: 'UPDATING', updating: 'STREAM' }), 'Cannot delete table while stream is being enabled/disabled.'],
  [
    ({ globalIndexes: [index] }) => ({ globalIndexes: [{ ...index!, status: 'CREATING', backfilling: true }] }),
    'Cannot delete table while indexes are being created, updated, or deleted.',
  ],
]

for (const [state, message] of busy) {
  test(`DeleteTable waits: ${message}`, async t => {
    const index = { IndexName: 'Ind', KeySchema: keySchema('h'), Projection: { ProjectionType: 'ALL' } }
    const w = await withTable({ BillingMode: 'PAY_PER_REQUEST', GlobalSecondaryIndexes: [index] })
    await w.put('Tab', state(w.record('Tab')))
    await refused(t, w.run(deleteTable, TAB), 'ResourceInUseException', IN_USE + message)
  })
}

test('ListTables: pages hold all names once, in order, whatever the limit and start', async t => {
  const tableName = fc.stringMatching(/^[a-zA-Z0-9_.-]{3,5}$/)
  const property = fc.asyncProperty(
    fc.uniqueArray(tableName, { maxLength: 12 }),
    tableName,
    fc.integer({ min: 1, max: 5 }),
    async (names, start, Limit) => {
      const w = openCatalog()
      for (const TableName of names) await w.run(createTable, simple({ TableName }))
      const seen: string[] = []
      let next: string | undefined = start
      do {
        const page: Json = await w.run(listTables, { Limit, ExclusiveStartTableName: next })
        t.true(page.TableNames.length <= Limit)
        seen.push(...page.TableNames)
        next = page.LastEvaluatedTableName
      } while (next !== undefined)
      const bytes = (name: string) => Buffer.from(name)
      const expected = names.filter(name => Buffer.compare(bytes(name), bytes(start)) > 0)
      t.deepEqual(
        seen,
        expected.sort((a, b) => Buffer.compare(bytes(a), bytes(b))),
      )
    },
  )
  await fc.assert(property, { numRuns: 50, seed: 1 })
})

test('ListTables: no last name when the page ends where the tables do', async t => {
  const w = await withTable()
  t.deepEqual(await w.run(listTables, { Limit: 1 }), { TableNames: ['Tab'] })
  t.deepEqual(await openCatalog().run(listTables, {}), { TableNames: [] })
})

test('ListTables: a limit of 0 or 101', async t => {
  for (const [Limit, rest] of [
    [0, 'greater than or equal to 1'],
    [101, 'less than or equal to 100'],
  ]) {
    const message = `1 validation error detected: Value '${Limit}' at 'limit' failed to satisfy constraint: Member must have value ${rest}`
    await refused(t, openCatalog().run(listTables, { Limit }), 'ValidationException', message)
  }
})

test('DescribeContinuousBackups', async t => {
  const w = await withTable()
  t.deepEqual(await w.run(describeContinuousBackups, TAB), {
    ContinuousBackupsDescription: {
      ContinuousBackupsStatus: 'ENABLED',
      PointInTimeRecoveryDescription: { PointInTimeRecoveryStatus: 'DISABLED' },
    },
  })
  await w.put('Tab', { status: 'CREATING' })
  const creating = await w.run(describeContinuousBackups, TAB)
  t.is(creating.ContinuousBackupsDescription.ContinuousBackupsStatus, 'DISABLED')
  const missing = w.run(describeContinuousBackups, { TableName: 'Not' })
  await refused(t, missing, 'TableNotFoundException', 'Table not found: Not')
})

test('DescribeEndpoints names localhost if the request has no host', async t => {
  t.deepEqual(await openCatalog().run(describeEndpoints, {}), {
    Endpoints: [{ Address: 'localhost', CachePeriodInMinutes: 1440 }],
  })
})

test('the response of DeleteTable has no schema and no creation date', async t => {
  const w = openCatalog()
  await w.run(createTable, simple())
  await w.settle()
  const { TableDescription } = await w.run(deleteTable, { TableName: 'Tab' })
  t.like(TableDescription, {
    TableName: 'Tab',
    KeySchema: undefined,
    AttributeDefinitions: undefined,
    CreationDateTime: undefined,
  })
})

test('without a backup store, point-in-time recovery can be disabled but not enabled', async t => {
  const w = openCatalog()
  await w.run(createTable, simple())
  await w.settle()
  const set = (PointInTimeRecoveryEnabled: boolean) =>
    w.run(updateContinuousBackups, {
      TableName: 'Tab',
      PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled },
    })
  await refused(t, set(true), 'ValidationException', 'no backup store')
  t.is(w.record('Tab').pointInTimeRecovery, undefined)
  await t.notThrowsAsync(set(false))
})
