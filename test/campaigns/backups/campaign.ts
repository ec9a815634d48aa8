/**
 * Each job loses processes in its middle, and must continue from its checkpoints. The restored table must be the source at
 * one time, which is checked item by item against the writers' own history.
 */
import assert from 'node:assert/strict'
import { zstdCompressSync } from 'node:zlib'
import { waitFor, waitForSuccess } from '../../../scripts/harness/wait.ts'
import { deleteAll } from '../../../server/ports/objects/objects.ts'
import { IMPORTED_ROWS } from '../../../server/services/backup/imports/import-source.ts'
import type { LoadPlan } from '../../../server/services/backup/loading/plan.ts'
import { READ_TABLE } from '../../../server/services/backup/loading/read-back.ts'
import { RESTORED_ROWS } from '../../../server/services/backup/restores/restore-source.ts'
import type { FrozenPlan } from '../../../server/services/backup/snapshots/frozen-reader.ts'
import { FROZEN_ROWS } from '../../../server/services/backup/snapshots/frozen-rows.ts'
import { checkItems, checkOneTime, ITEM_BYTES, itemAt, TABLE, WRITERS, Writer } from './history.ts'
import { BUCKET, LONG, type Site, startSite } from './site.ts'

export type BackupsOptions = { megabytes: number; usesS3: boolean; report(line: string): void }

type Campaign = { site: Site; items: number; report(line: string): void }

const FILE_ITEMS = 25_000
const RESTORED = 'Restored'

/** Throws at the first violation. */
export async function runBackups({ megabytes, usesS3, report }: BackupsOptions): Promise<void> {
  const site = await startSite(usesS3)
  const campaign = { site, items: Math.floor((megabytes * 1e6) / ITEM_BYTES), report }
  let hasPassed = false
  try {
    await importItems(campaign)
    const writers = Array.from({ length: WRITERS }, (_, id) => new Writer(id, campaign.items))
    let isOver = false
    const writing = Promise.all(writers.map(writer => writer.run(site.apis, () => isOver)))
    await waitFor('every writer has committed', () => writers.every(({ times }) => times.length > 20))
    const backup = await Promise.race([backUp(campaign), writing as Promise<never>]).finally(() => (isOver = true))
    await writing
    // The disk then needs no room for two tables.
    await ask(site, 'DeleteTable', { TableName: TABLE })
    await waitForSuccess('the source is gone', async () => !(await site.catalog.latest(TABLE)), LONG)
    await restore(campaign, backup.arn)
    await compare(campaign, writers, backup)
    await waitFor(
      'nothing of the jobs is left',
      async () => [...(await site.jobs()), ...(await site.detachedStores())],
      left => left.length === 0,
    )
    hasPassed = true
  } finally {
    if (!hasPassed) report(`the cluster's files and logs are kept in ${site.folder}`)
    await site.stop(hasPassed)
  }
}

/** Asks until one of the servers answers, and returns the only member of the answer. */
async function ask<T>({ apis }: Site, operation: string, input: object): Promise<T> {
  let attempts = 0
  return Object.values(await waitForSuccess(operation, () => apis[attempts++ % apis.length]!(operation, input)))[0] as T
}

async function importItems({ site, items, report }: Campaign): Promise<void> {
  for (let first = 0; first < items; first += FILE_ITEMS) {
    const numbers = Array.from({ length: Math.min(FILE_ITEMS, items - first) }, (_, at) => first + at)
    const text = numbers.map(n => `{"Item":${JSON.stringify(itemAt(n, 0))}}\n`).join('')
    await site.bucket.put(`in/${first}.json.zst`, zstdCompressSync(text, { chunkSize: 1024 * 1024 }))
  }
  const keyOf = (AttributeName: string) => [{ AttributeName, KeyType: 'HASH' }]
  const Projection = { ProjectionType: 'INCLUDE', NonKeyAttributes: ['version'] }
  const { ImportArn } = await ask<{ ImportArn: string }>(site, 'ImportTable', {
    ...{ S3BucketSource: { S3Bucket: BUCKET }, InputFormat: 'DYNAMODB_JSON', InputCompressionType: 'ZSTD' },
    TableCreationParameters: {
      ...{ TableName: TABLE, BillingMode: 'PAY_PER_REQUEST', KeySchema: keyOf('pk') },
      AttributeDefinitions: ['pk', 'group'].map(AttributeName => ({ AttributeName, AttributeType: 'S' })),
      GlobalSecondaryIndexes: [{ IndexName: 'byGroup', KeySchema: keyOf('group'), Projection }],
    },
  })
  report(`the import of ${items} items has begun`)
  const { job, step } = await site.midway('import', IMPORTED_ROWS)
  const checkContinued = await site.follow(job)
  await (await site.killNode(builderOf(step.plan)))()
  await site.killWorker()
  report('the node that builds a store and the server that runs the parts were killed')
  const described = () =>
    ask<{ EndTime?: number; ImportStatus: string; ImportedItemCount: number }>(site, 'DescribeImport', { ImportArn })
  const { ImportStatus, ImportedItemCount } = await waitFor(
    'the import ends',
    described,
    ({ EndTime }) => Boolean(EndTime),
    LONG,
  )
  assert.deepEqual([ImportStatus, ImportedItemCount], ['COMPLETED', items])
  checkContinued()
  await deleteAll(site.bucket, 'in/')
  report(`the import has ended, with ${(await site.catalog.latest(TABLE))!.partitions.length} partitions`)
}

function builderOf(plan: unknown): string {
  const { table, replicas } = plan as LoadPlan
  return replicas[table.partitions[0]!.id]![0]!
}

/** Returns the backup with the bounds of its time. */
async function backUp({ site, report }: Campaign): Promise<{ arn: string; from: number; to: number }> {
  const from = Date.now()
  const created = ask<{ BackupArn: string }>(site, 'CreateBackup', { TableName: TABLE, BackupName: 'large' })
  const { job, step } = await site.midway('backup', FROZEN_ROWS)
  const to = Date.now()
  const checkContinued = await site.follow(job)
  const { BackupArn } = await created
  const statusOf = async () =>
    (await ask<{ BackupDetails: { BackupStatus: string } }>(site, 'DescribeBackup', { BackupArn })).BackupDetails
      .BackupStatus
  const note = async (event: string) => report(`${event}; the backup is ${await statusOf()}`)
  const splitting = site.split(TABLE).then(() => note('a partition has split'))
  const reader = (step.plan as FrozenPlan).parts.at(-1)!.nodes[0]!
  assert.equal(await statusOf(), 'CREATING', 'the table is too small for this campaign')
  const [restart] = await Promise.all([site.killNode(reader), site.killController()])
  await note(`${reader} and the controller were killed`)
  await Promise.all([restart(), splitting])
  await waitFor('the backup ends', statusOf, status => status === 'AVAILABLE', LONG)
  checkContinued()
  report('the backup has ended')
  return { arn: BackupArn, from, to }
}

async function restore({ site, report }: Campaign, BackupArn: string): Promise<void> {
  await ask(site, 'RestoreTableFromBackup', { TargetTableName: RESTORED, BackupArn })
  report('the restore has begun')
  const { job, step } = await site.midway('restore', RESTORED_ROWS)
  const checkContinued = await site.follow(job)
  const builder = builderOf(step.plan)
  await Promise.all([site.killNode(builder).then(restart => restart()), site.killController()])
  report(`${builder} and the controller were killed while the items were sent`)
  await site.midway('restore', READ_TABLE)
  await Promise.all([site.killNode(builder).then(restart => restart()), site.killWorker()])
  report(`${builder} and the other server were killed while the items were read back`)
  const isActive = async () => (await site.catalog.latest(RESTORED))!.status === 'ACTIVE'
  await waitForSuccess('the restore ends', isActive, LONG)
  checkContinued()
  // The other replicas must have everything by now.
  await site.killNode(builder)
  const { partitions, matchedSource } = (await site.catalog.latest(RESTORED))!
  assert.equal(matchedSource, true)
  report(`the restore has ended, with ${partitions.length} partitions; ${builder} stays down for the comparison`)
}

async function compare(
  { site, items, report }: Campaign,
  writers: Writer[],
  { from, to }: { from: number; to: number },
) {
  const counts: number[] = []
  for (const { id } of writers) {
    const request = { TableName: RESTORED, Key: { pk: { S: `counter ${id}` } }, ConsistentRead: true }
    counts.push(Number((await ask<{ version: { N: string } }>(site, 'GetItem', request)).version.N))
  }
  checkOneTime(writers, counts, from, to)
  const changes = new Map(writers.flatMap(writer => [...writer.changesAfter(counts[writer.id]!)]))
  const found = await checkItems(site.apis[0]!, RESTORED, items, changes)
  const { ItemCount } = await ask<{ ItemCount: number }>(site, 'DescribeTable', { TableName: RESTORED })
  assert.equal(ItemCount, found + WRITERS)
  const written = writers.map(({ times }) => times.length - 1)
  report(`all ${found} items equal the source after the transactions ${counts} of ${written}`)
  await Promise.all(site.cluster.storage.map(node => node.pid ?? node.start()))
}
