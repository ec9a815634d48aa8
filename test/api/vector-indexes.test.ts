/** The life of vector indexes: definition, backfill, deletion, restores and imports. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { VectorIndex } from '@aws-sdk/client-dynamodb'
import { marshall } from '@aws-sdk/util-dynamodb'
import test from 'ava'
import { eventually } from '../../scripts/harness/wait.ts'
import { active, attributeDefinitions, fill, makeTable, projection, refusal, startApi, tableRequest } from './api.ts'
import { backedUp } from './backups.ts'
import { IndexName, indexed, nearest, search, validation, vectorIndex, vectorTable } from './vectors.ts'

const { db, docs, node } = await startApi()
const X = [1, 0, 0]
const ITEMS = [
  { pk: 'a', v: X },
  { pk: 'b', v: [1, 1, 0] },
]
const PROVISIONED = {
  BillingMode: 'PROVISIONED' as const,
  ProvisionedThroughput: { ReadCapacityUnits: 1, WriteCapacityUnits: 1 },
}
const ON_DEMAND_ONLY = /: Vector indexes are only supported for PAY_PER_REQUEST tables$/
const describe = async (TableName: string) => (await db.describeTable({ TableName })).Table!

test('a description lists vector indexes apart from secondary indexes', async t => {
  const index = vectorIndex({}, undefined, ['price'])
  const TableName = await vectorTable(db, [index], 'price:N')
  await fill(docs, TableName, ITEMS)
  await indexed(db, TableName, 2)
  const { VectorIndexes, GlobalSecondaryIndexes, TableArn } = await describe(TableName)
  t.deepEqual(VectorIndexes, [
    { ...index, IndexArn: `${TableArn}/index/nearest`, IndexStatus: 'ACTIVE', ItemCount: 2, IndexSizeBytes: 32 },
  ])
  t.is(GlobalSecondaryIndexes, undefined)
  t.regex(await refusal(db.updateTable({ TableName, ...PROVISIONED })), ON_DEMAND_ONLY)
})

test('invalid definitions are refused', async t => {
  const refused = (VectorIndexes: VectorIndex[], attributes = '', more = {}) => {
    const AttributeDefinitions = attributeDefinitions(`pk:S ${attributes}`)
    return refusal(
      db.createTable(tableRequest({ key: 'pk:S', more: { AttributeDefinitions, VectorIndexes, ...more } })),
    )
  }
  const several = (count: number) => Array.from({ length: count }, (_, i) => vectorIndex({ IndexName: `index${i}` }))
  const hashes = ['a', 'b'].map(AttributeName => ({ AttributeName, SearchSchemaElementType: 'HASH' as const }))
  const twenty = Array.from({ length: 20 }, (_, i) => `a${i}`)
  t.regex(await refused([vectorIndex()], '', PROVISIONED), ON_DEMAND_ONLY)
  t.regex(await refused(several(6)), /VectorIndex count exceeds the per-table limit of 5$/)
  t.regex(await refused([vectorIndex({ Dimensions: 4097 })]), /must be between 1 and 4096 inclusive\.$/)
  t.regex(await refused([...several(1), vectorIndex({ Dimensions: 4 })]), /Conflicting attribute definition for 'v'/)
  t.regex(await refused([vectorIndex({}, 'tenant')]), /One element in SearchSchema is not defined/)
  t.regex(await refused([vectorIndex(), vectorIndex()]), /Duplicate index name: nearest$/)
  t.regex(
    await refused([vectorIndex({ SearchSchema: hashes })], 'a:S b:S'),
    /Value '2' at 'SearchSchema' .* HASH count less than or equal to 1$/,
  )
  t.regex(await refused([vectorIndex({ VectorAttribute: { AttributeName: 'pk' } })]), /must not be a key/)
  t.regex(await refused([vectorIndex({ Projection: projection(twenty) })]), /exceeds the limit of 20/)
  t.regex(await refused([vectorIndex()], 'unused:S'), /Some AttributeDefinitions are not used/)
})

test('an inline filter that is also projected counts once', async t => {
  const names = Array.from({ length: 19 }, (_, i) => `a${i}`)
  const SearchSchema = [{ AttributeName: 'a0', SearchSchemaElementType: 'INLINE_FILTER' as const }]
  const more = {
    AttributeDefinitions: attributeDefinitions('pk:S a0:S'),
    VectorIndexes: [vectorIndex({ SearchSchema, Projection: projection(names) })],
  }
  await t.notThrowsAsync(makeTable(db, { key: 'pk:S', more }))
})

test('a new index is filled from the valid items, and can be deleted', async t => {
  const TableName = await makeTable(db, { key: 'pk:S' })
  await fill(docs, TableName, [...ITEMS, { pk: 'short', v: [1] }, { pk: 'wrong filter', v: X, price: 'x' }])
  const creation = {
    AttributeDefinitions: attributeDefinitions('price:N'),
    VectorIndexUpdates: [{ Create: vectorIndex({}, undefined, ['price']) }],
  }
  const { TableDescription } = await db.updateTable({ TableName, ...creation })
  t.like(TableDescription!.VectorIndexes, [{ IndexStatus: 'CREATING', Backfilling: false }])
  await active(db, TableName)
  t.deepEqual(await nearest(db, TableName, X), ['a', 'b'])
  t.regex(await refusal(db.updateTable({ TableName, ...creation })), /already exists/)
  const deletion = [{ Delete: { IndexName } }]
  t.regex(await refusal(db.updateTable({ TableName, GlobalSecondaryIndexUpdates: deletion })), /^ResourceNotFound/)
  t.regex(
    await refusal(db.updateTable({ TableName, VectorIndexUpdates: [...deletion, ...deletion] })),
    /Only 1 online index/,
  )
  await db.updateTable({ TableName, VectorIndexUpdates: deletion })
  t.true(await eventually(async () => (await describe(TableName)).VectorIndexes === undefined, true))
  t.deepEqual((await describe(TableName)).AttributeDefinitions, attributeDefinitions('pk:S'))
  t.is(await refusal(search(db, TableName, X)), validation('The table does not have the specified index: nearest'))
  await docs.put({ TableName, Item: { pk: 'free', v: 'anything' } })
})

test('a restore rebuilds all vector indexes, or the chosen ones', async t => {
  const second = vectorIndex({ IndexName: 'second', DistanceFunction: 'EUCLIDEAN' })
  const TableName = await vectorTable(db, [vectorIndex({}, undefined, ['price']), second], 'price:N')
  await fill(docs, TableName, ITEMS)
  const BackupArn = await backedUp(db, TableName)
  const { BackupDescription } = await db.describeBackup({ BackupArn })
  t.deepEqual(BackupDescription!.SourceTableFeatureDetails!.VectorIndexes![1], second)
  const restore = (TargetTableName: string, more = {}) =>
    db.restoreTableFromBackup({ BackupArn, TargetTableName, ...more })
  t.regex(await refusal(restore('changed', { VectorIndexOverride: [{ ...second, Dimensions: 4 }] })), /does not match/)
  await restore('whole')
  await active(db, 'whole')
  t.deepEqual(await nearest(db, 'whole', X), ['a', 'b'])
  await restore('chosen', { VectorIndexOverride: [second] })
  await active(db, 'chosen')
  t.deepEqual(
    (await describe('chosen')).VectorIndexes!.map(index => index.IndexName),
    ['second'],
  )
  t.deepEqual(await nearest(db, 'chosen', [0, 5, 0], { IndexName: 'second' }), ['b', 'a'])
})

test('an import fills a vector index, and counts invalid vectors as errors', async t => {
  const folder = join(node.dataDir!, 'buckets', 'vectors')
  await mkdir(folder, { recursive: true })
  const lines = [...ITEMS, { pk: 'short', v: [1] }].map(item => `${JSON.stringify({ Item: marshall(item) })}\n`)
  await writeFile(join(folder, 'items.json'), lines.join(''))
  const { TableName, AttributeDefinitions, KeySchema, BillingMode } = tableRequest({ key: 'pk:S' })
  const { ImportTableDescription } = await db.importTable({
    S3BucketSource: { S3Bucket: 'vectors' },
    InputFormat: 'DYNAMODB_JSON',
    TableCreationParameters: {
      TableName,
      AttributeDefinitions,
      KeySchema,
      BillingMode,
      VectorIndexes: [vectorIndex()],
    },
  })
  const state = async () =>
    (await db.describeImport({ ImportArn: ImportTableDescription!.ImportArn })).ImportTableDescription!
  t.true(await eventually(async () => (await state()).ImportStatus !== 'IN_PROGRESS', true))
  t.like(await state(), { ImportedItemCount: 2, ErrorCount: 1 })
  t.deepEqual(await nearest(db, TableName!, X), ['a', 'b'])
})
