/** Imports known files during the faults. The new table and its index must have exactly their items. */
import { isDeepStrictEqual } from 'node:util'
import type { Item } from '../../server/data/model/item.ts'
import { insist, sleep } from './backup.ts'
import { scan } from './checks/indexes.ts'
import type { Driver } from './driver.ts'
import type { Json, World } from './world.ts'

const IMPORTED = 'imported'
const INDEX = 'by-file'
const FILES = Array.from({ length: 6 }, (_, file) =>
  Array.from({ length: 3 }, (_, line): Item => ({ p: { S: `i${file}-${line}` }, file: { S: `f${file}` } })),
)
const ITEMS = FILES.flat()

const keyed = (AttributeName: string) => [{ AttributeName, KeyType: 'HASH' }]

const ATTEMPTS = 20
const RETRY_MS = 3000

const REQUEST = {
  S3BucketSource: { S3Bucket: 'bucket', S3KeyPrefix: 'input/' },
  InputFormat: 'DYNAMODB_JSON',
  TableCreationParameters: {
    TableName: IMPORTED,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: ['p', 'file'].map(AttributeName => ({ AttributeName, AttributeType: 'S' })),
    KeySchema: keyed('p'),
    GlobalSecondaryIndexes: [{ IndexName: INDEX, KeySchema: keyed('file'), Projection: { ProjectionType: 'ALL' } }],
  },
}

/** Resolves when the import that begins after `at` has ended, and has counted each item once. */
export async function importFiles(world: World, at: number): Promise<void> {
  for (const [number, items] of FILES.entries())
    await world.objects.put(`input/${number}`, Buffer.from(items.map(Item => JSON.stringify({ Item })).join('\n')))
  await sleep(world, at)
  await runImport(world, 1)
}

async function runImport(world: World, attempt: number): Promise<void> {
  // A wrong clock lets the token of an attempt without an answer expire, and the table is then in use.
  const isInUse = (error: Json) => (error.code === 'ResourceInUseException' ? undefined : Promise.reject(error))
  await insist(world, 'ImportTable', { ...REQUEST, ClientToken: `import-${attempt}` }).catch(isInUse)
  const hasEnded = ({ ImportSummaryList }: Json) => ImportSummaryList.every(({ EndTime }: Json) => EndTime)
  const { ImportSummaryList: all } = await insist(world, 'ListImports', {}, hasEnded)
  const { ImportArn } = all.find(({ ImportStatus }: Json) => ImportStatus === 'COMPLETED') ?? all[0]
  const { ImportTableDescription: ended } = await insist(world, 'DescribeImport', { ImportArn })
  // An import fails while a disk is full, and its message asks for a new one. The faults end, so one succeeds.
  if (ended.FailureMessage?.startsWith('The table does not fit') && attempt < ATTEMPTS)
    return sleep(world, RETRY_MS).then(() => runImport(world, attempt + 1))
  if (ended.ImportStatus !== 'COMPLETED' || ended.ImportedItemCount !== ITEMS.length)
    throw new Error(
      `the import is ${ended.ImportStatus} with ${ended.ImportedItemCount} items: ${ended.FailureMessage}`,
    )
}

export function checkImported(driver: Driver): void {
  const itemsIn = (index?: string) => scan(driver, index, IMPORTED).sort((a, b) => (a.p!.S! < b.p!.S! ? -1 : 1))
  const items = itemsIn()
  if (!isDeepStrictEqual(items, ITEMS))
    throw new Error(`the imported table differs from its files: it has ${items.map(({ p }) => p!.S).join()}`)
  driver.wait('the index of the imported table has its items', () => isDeepStrictEqual(itemsIn(INDEX), ITEMS))
}
