/** Every file that Tavola writes gives the same items when it is read again. */
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import { csvLines } from '../../../console/model/csv.ts'
import { jsonLines } from '../../../console/model/item-json.ts'
import type { Item } from '../../../console/model/types.ts'
import { eventually } from '../../../scripts/harness/wait.ts'
import { BatchWriter } from '../../../server/tools/transfer/batch-writer.ts'
import { connect } from '../../../server/tools/transfer/endpoint.ts'
import { dumpTable } from '../../../server/tools/transfer/files/dump.ts'
import { loadPaths } from '../../../server/tools/transfer/files/load.ts'
import { scanTable } from '../../../server/tools/transfer/parallel-scan.ts'
import { describeTable } from '../../../server/tools/transfer/tables.ts'
import { makeTable, startApi, tableRequest } from '../../api/api.ts'
import { protect } from '../../api/backups.ts'
import fc from '../../helpers/fast-check.ts'
import { hardItems } from '../../unit/item-files/hard-items.ts'
import { folderWith } from './samples.ts'

const { node, db } = await startApi()
const endpoint = connect({ url: node.endpoint })

/** Ion is Unicode text, which cannot hold half of a surrogate pair. JSON.stringify escapes only those. */
const isUnicode = (item: Item) => !/\\ud[89a-f]/.test(JSON.stringify(item))

async function itemsIn(table: string, key: string): Promise<Item[]> {
  const all: Item[] = []
  await scanTable(endpoint, { table }, ({ items }) => void all.push(...(items as Item[])))
  return all.sort((a, b) => (a[key]!.S! < b[key]!.S! ? -1 : 1))
}

/** Returns the description of the ended export, the bucket's name and folder, and the prefix of the data files. */
async function exported(name: string, ExportFormat: 'DYNAMODB_JSON' | 'ION') {
  const S3Bucket = `bucket-${name.toLowerCase().replace(/[^a-z\d]/g, '')}`
  const folder = join(node.dataDir!, 'buckets', S3Bucket)
  await mkdir(folder, { recursive: true })
  await protect(db, name)
  const { TableArn } = await describeTable(endpoint, name)
  const { ExportArn } = (await db.exportTableToPointInTime({ TableArn, S3Bucket, ExportFormat })).ExportDescription!
  const describe = async () => (await db.describeExport({ ExportArn })).ExportDescription!
  await eventually(async () => (await describe()).ExportStatus === 'IN_PROGRESS', false)
  const S3KeyPrefix = `AWSDynamoDB/${ExportArn!.split('/').at(-1)}/data/`
  return { description: await describe(), folder, S3Bucket, S3KeyPrefix }
}

const CASES = [
  { seed: 1, key: 'id', format: 'DYNAMODB_JSON' },
  { seed: 2, key: 'Item', format: 'ION' },
  { seed: 3, key: 'S', format: 'DYNAMODB_JSON' },
] as const

for (const { seed, key, format } of CASES)
  test(`dumps, downloads and exports in ${format} keep all items with the key ${key}`, async t => {
    const shape = { key: `${key}:S` }
    const name = await makeTable(db, shape)
    const writer = new BatchWriter(endpoint, { table: await describeTable(endpoint, name) })
    for (const item of fc.sample(hardItems(key), { seed, numRuns: 120 }).flat())
      if (format !== 'ION' || isUnicode(item)) await writer.put(item)
    await writer.flush()
    const items = await itemsIn(name, key)
    t.is(new Set(items.flatMap(item => Object.values(item).flatMap(Object.keys))).size, 10, 'All types occur.')

    const files = await folderWith(t, { csv: [...csvLines(items, [key])].join(''), json: jsonLines(items).join('') })
    const dump = await dumpTable(endpoint, name, files)
    const { description, folder, ...S3BucketSource } = await exported(name, format)
    t.is(description.ExportStatus, 'COMPLETED')
    for (const path of [join(files, 'csv'), join(files, 'json'), dump.path, folder]) {
      const table = await makeTable(db, shape)
      await loadPaths(endpoint, [path], { table })
      t.deepEqual(await itemsIn(table, key), items, path)
    }

    const { ImportTableDescription } = await db.importTable({
      S3BucketSource,
      InputFormat: format,
      InputCompressionType: 'GZIP',
      TableCreationParameters: tableRequest({ ...shape, name: `${name}-imported` }) as never,
    })
    const { ImportArn } = ImportTableDescription!
    await eventually(
      async () => (await db.describeImport({ ImportArn })).ImportTableDescription!.ImportStatus,
      'COMPLETED',
    )
    t.deepEqual(await itemsIn(`${name}-imported`, key), items)
  })

test('an export in ION fails rather than change half of a surrogate pair', async t => {
  const name = await makeTable(db, { key: 'id:S' })
  const items = fc.sample(hardItems('id'), { seed: 4, numRuns: 120 }).flat()
  const writer = new BatchWriter(endpoint, { table: await describeTable(endpoint, name) })
  for (const item of items) await writer.put(item)
  await writer.flush()
  t.false((await itemsIn(name, 'id')).every(isUnicode))
  const { description } = await exported(name, 'ION')
  t.like(description, { ExportStatus: 'FAILED', FailureCode: 'ValidationException', ExportManifest: undefined })
  t.regex(description.FailureMessage!, /surrogate pair.*DYNAMODB_JSON/)
})
