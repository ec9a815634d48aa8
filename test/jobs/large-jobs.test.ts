/** Backups, restores, imports and exports above the size at which they become parallel jobs. */
import { createHash } from 'node:crypto'
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { gunzipSync, gzipSync } from 'node:zlib'
import type { TableCreationParameters } from '@aws-sdk/client-dynamodb'
import { marshall, unmarshall } from '@aws-sdk/util-dynamodb'
import test from 'ava'
import { eventually, until } from '../../scripts/harness/wait.ts'
import { silent } from '../../server/base/logger.ts'
import { active, fill, makeTable, type Plain, startApi, type TableSpec, tableRequest } from '../api/api.ts'
import { backedUp, itemsOf, protect, sorted } from '../api/backups.ts'
import { AwkwardStore } from '../helpers/awkward-objects.ts'
import { makeTempFolder } from '../helpers/temp.ts'
import { likePzstd } from '../helpers/zstd.ts'

const complaints: string[] = []
const complain = (fields: object, message: string) =>
  void complaints.push(`${message} ${(fields as { err?: Error }).err?.stack}`)
const folder = await makeTempFolder()
await writeFile(join(folder.path, 'key'), Buffer.alloc(32, 7).toString('base64'))
const dataDir = join(folder.path, 'data')
/** The first put whose name matches is refused. */
let refused: RegExp | undefined
const refuses: AwkwardStore['refuses'] = (method, name) => {
  if (method !== 'put' || !refused?.test(name)) return false
  refused = undefined
  return true
}
let seed = 0
const { node, db, docs } = await startApi({
  dataDir,
  aroundObjects: store => Object.assign(new AwkwardStore(++seed, store), { refuses }),
  encryptionKeyFile: join(folder.path, 'key'),
  // A table of a few megabytes then needs several partitions. Nothing splits them within a test.
  ...{ splitBytes: 2_000_000, growthMs: 3_600_000 },
  logger: { ...silent, warn: complain, error: complain },
})
test.after.always(() => node.close().then(folder.remove))

const SPEC: TableSpec = {
  key: 'pk:S | sk:N',
  local: { byRank: { key: 'pk:S | rank:N', project: 'KEYS_ONLY' } },
  global: { byColor: { key: 'color:S | rank:N' }, byRare: { key: 'rare:S', project: ['rank'] } },
}
const INDEXES = ['byRank', 'byColor', 'byRare']

/** The text does not compress, and some items are large. */
function itemAt(n: number, version = 0): Plain {
  const text = createHash('shake256', { outputLength: n % 50 === 0 ? 9000 : 900 })
    .update(`${n} ${version}`)
    .digest('base64')
  const rare = n % 10 === 0 ? { rare: `r${n % 30}` } : {}
  return { pk: `p${n % 400}`, sk: n, rank: n + version, color: `c${(n + version) % 7}`, text, ü: '\n"', ...rare }
}
const ITEMS = Array.from({ length: 2000 }, (_, n) => itemAt(n))

/** The rows come first, because reading a global index waits for its earlier writes. */
async function contentOf(TableName: string) {
  const rows = await Promise.all([undefined, ...INDEXES].map(index => itemsOf(docs, TableName, index)))
  const { Table } = await db.describeTable({ TableName })
  const indexes = [...Table!.LocalSecondaryIndexes!, ...Table!.GlobalSecondaryIndexes!]
  return {
    rows,
    totals: [
      [Table!.ItemCount, Table!.TableSizeBytes],
      ...indexes.map(index => [index.ItemCount, index.IndexSizeBytes]),
    ],
  }
}

async function filled(items: Plain[]): Promise<string> {
  const name = await makeTable(db, SPEC)
  await fill(docs, name, items)
  return name
}

const storesOf = async () => readdir(join(dataDir, 'partitions'))
const detached = async () => (await storesOf()).filter(name => /\.(frozen|building|built)$/.test(name))

test.serial('a restored table has the items, indexes and totals of its backup, in more partitions', async t => {
  const source = await filled(ITEMS)
  const wanted = await contentOf(source)
  const BackupArn = await backedUp(db, source)
  await fill(docs, source, [itemAt(1, 1)])
  const before = (await storesOf()).length
  await db.restoreTableFromBackup({ TargetTableName: 'restored', BackupArn })
  await active(db, 'restored')
  t.deepEqual(await contentOf('restored'), wanted)
  await eventually(detached, [])
  t.true((await storesOf()).length - before >= 7)

  // The built stores continue like any others.
  const changes = [itemAt(0, 1), itemAt(50, 1), itemAt(5000)]
  await fill(docs, 'restored', changes)
  await fill(docs, source, [itemAt(1), ...changes])
  for (const TableName of [source, 'restored']) await docs.delete({ TableName, Key: { pk: 'p100', sk: 100 } })
  t.deepEqual(await contentOf('restored'), await contentOf(source))
  t.deepEqual(complaints, [])
})

test.serial('a large archive restores and exports any time', async t => {
  const TableName = await filled(ITEMS)
  await protect(db, TableName)
  const changed = ITEMS.map((item, n) => (n % 9 === 0 ? itemAt(n, 1) : item))
  await fill(
    docs,
    TableName,
    changed.filter((_, n) => n % 9 === 0),
  )
  await docs.delete({ TableName, Key: { pk: 'p3', sk: 3 } })
  const wanted = await contentOf(TableName)
  const time = new Date()
  await until(() => Date.now() > time.getTime())
  await fill(docs, TableName, [itemAt(3, 2), itemAt(4, 2)])
  await db.restoreTableToPointInTime({ SourceTableName: TableName, TargetTableName: 'earlier', RestoreDateTime: time })
  const bucket = join(dataDir, 'buckets', 'out')
  await mkdir(bucket, { recursive: true })
  const { TableArn } = (await db.describeTable({ TableName })).Table!
  const { ExportArn } = (await db.exportTableToPointInTime({ TableArn, S3Bucket: 'out', ExportTime: time }))
    .ExportDescription!
  await active(db, 'earlier')
  t.deepEqual(await contentOf('earlier'), wanted)

  const described = async () => (await db.describeExport({ ExportArn })).ExportDescription!
  await until(async () => (await described()).EndTime)
  const { ExportManifest, ...description } = await described()
  t.like(description, { ExportStatus: 'COMPLETED', ItemCount: 1999, BilledSizeBytes: wanted.totals[0]![1] })
  const linesOf = (text: Buffer) =>
    String(text)
      .trimEnd()
      .split('\n')
      .map(line => JSON.parse(line))
  const exported: Plain[] = []
  for (const file of linesOf(await readFile(join(bucket, ExportManifest!.replace('summary', 'files'))))) {
    const bytes = await readFile(join(bucket, file.dataFileS3Key))
    t.is(createHash('md5').update(bytes).digest('base64'), file.md5Checksum)
    exported.push(...linesOf(gunzipSync(bytes)).map(({ Item }) => unmarshall(Item)))
  }
  t.deepEqual(sorted(exported), wanted.rows[0])
  t.deepEqual(complaints, [])
})

test.serial('an import keeps the last of repeated keys, also in its indexes, and reports what it refuses', async t => {
  const again = ITEMS.filter((_, n) => n % 25 === 0).map(({ sk }) => ({ ...itemAt(sk, 1), text: 'short' }))
  const lineOf = (item: Plain) => `${JSON.stringify({ Item: marshall(item) })}\n`
  const bucket = join(dataDir, 'buckets', 'in')
  await mkdir(bucket, { recursive: true })
  await writeFile(
    join(bucket, 'a.gz'),
    gzipSync([...ITEMS, { ...itemAt(9000), rank: 'no number' }, ...again].map(lineOf).join('')),
  )
  await writeFile(join(bucket, 'b.gz'), gzipSync(`${lineOf(itemAt(7000))}{"Item":{}}\n`))
  const { ImportArn } = (
    await db.importTable({
      S3BucketSource: { S3Bucket: 'in' },
      ...{ InputFormat: 'DYNAMODB_JSON', InputCompressionType: 'GZIP' },
      TableCreationParameters: tableRequest({ ...SPEC, name: 'imported', local: {} }) as TableCreationParameters,
    })
  ).ImportTableDescription!
  const described = async () => (await db.describeImport({ ImportArn })).ImportTableDescription!
  await until(async () => (await described()).EndTime)
  const description = await described()
  t.like(description, { ImportStatus: 'FAILED', ProcessedItemCount: 2083, ImportedItemCount: 2081, ErrorCount: 2 })
  t.regex(description.FailureMessage!, /a\.gz, line 2001: .*Type mismatch for Index Key rank/)
  const twin = await filled([...ITEMS, itemAt(7000)])
  await fill(docs, twin, again)
  for (const index of [undefined, 'byColor', 'byRare'])
    t.deepEqual(await itemsOf(docs, 'imported', index), await itemsOf(docs, twin, index))
  t.is((await db.describeTable({ TableName: 'imported' })).Table!.ItemCount, 2001)
  await eventually(detached, [])
  t.is(complaints.splice(0).length, 2)
})

test.serial('a restored vector index finds its items', async t => {
  const VectorIndexes = [
    {
      IndexName: 'near',
      VectorAttribute: { AttributeName: 'v' },
      ...{
        Dimensions: 2,
        DistanceFunction: 'EUCLIDEAN' as const,
        Projection: { ProjectionType: 'KEYS_ONLY' as const },
      },
    },
  ]
  const source = await makeTable(db, { key: SPEC.key, more: { VectorIndexes } })
  await fill(
    docs,
    source,
    ITEMS.map(item => ({ ...item, v: [item.sk, 1] })),
  )
  await db.restoreTableFromBackup({ TargetTableName: 'vectors', BackupArn: await backedUp(db, source) })
  await active(db, 'vectors')
  const SearchVector = [{ N: '1234.1' }, { N: '1' }]
  const { SearchResults } = await db.searchVectors({ TableName: 'vectors', IndexName: 'near', SearchVector, TopK: 2 })
  t.deepEqual(
    SearchResults!.map(({ Item }) => Item!.sk!.N),
    ['1234', '1235'],
  )
  t.deepEqual(complaints, [])
})

test.serial('an import has all frames of all files, and its backup outlasts a refusal', async t => {
  const lines = ITEMS.map(item => `${JSON.stringify({ Item: marshall(item) })}\n`)
  const frame = () => lines.splice(0, 170).join('')
  for (const region of ['eu', 'eu-west', 'us']) {
    const path = join(dataDir, 'buckets', 'regions', region)
    await mkdir(path, { recursive: true })
    for (const name of ['1', '2']) await writeFile(join(path, name), likePzstd([frame(), frame()]))
  }
  await db.importTable({
    S3BucketSource: { S3Bucket: 'regions' },
    ...{ InputFormat: 'DYNAMODB_JSON', InputCompressionType: 'ZSTD' },
    TableCreationParameters: tableRequest({ key: SPEC.key, name: 'regions' }) as TableCreationParameters,
  })
  await until(async () => (await db.listImports({})).ImportSummaryList!.every(({ EndTime }) => EndTime))
  refused = /^backups\/.*rows-/
  await db.restoreTableFromBackup({ TargetTableName: 'regions-again', BackupArn: await backedUp(db, 'regions') })
  await active(db, 'regions-again')
  t.deepEqual(await itemsOf(docs, 'regions-again'), sorted(ITEMS))
  t.regex(complaints.splice(0).join(), /will be tried again.*is denied/)
})
