/** The backups, restores, exports and imports of one table. */
import { gunzipSync } from 'node:zlib'
import type { DynamoDB } from '@aws-sdk/client-dynamodb'
import { waitFor } from '../../../scripts/harness/wait.ts'
import type { Matcher } from './gate.ts'
import { BUCKET, type Site } from './site.ts'
import { active, type Contents, contentsOf, definitionOf, describe, type Item, read } from './tables.ts'

type Job = {
  name: string
  isRunning(): Promise<boolean>
  /** Waits for the job's end, and returns the items that it has produced. */
  result(): Promise<Contents>
}

export type HeldJob = Job & { isHeld(): boolean; expected: Contents }

const IMPORTED_FILES = 3

/**
 * Starts a backup, a restore, an export and an import with the items of a table. Each gets one object through the gate,
 * and then waits.
 */
export async function startHeldJobs(site: Site, table: string, items: Item[], backup: string): Promise<HeldJob[]> {
  const { db, gate } = site
  const { TableId } = await describe(db, table)
  const held = async (matches: Matcher, start: () => Promise<Job>) => {
    const isHeld = gate.hold(matches)
    return { ...(await start()), isHeld, expected: contentsOf(items) }
  }
  const like = (pattern: string) => (request: string) => new RegExp(pattern).test(request)
  const readsRows = like(`^GET /backups/.*/${backup.split('/').at(-1)}/.*/rows-`)
  // The request for a restore reads the whole backup once before it is answered.
  const seen = new Set<string>()
  const readsRowsAgain = (request: string) => {
    const isRepeated = seen.has(request)
    seen.add(request)
    return isRepeated && readsRows(request)
  }
  return Promise.all([
    held(like(`^PUT /backups/backups/${TableId}/`), () => startBackup(site, table)),
    held(readsRowsAgain, () => startRestore(db, backup, `restored-${table}`)),
    held(like(`^PUT /${BUCKET}/export-${table}/(?!.*_started)`), () => startExport(site, table)),
    held(like(`^GET /${BUCKET}/imported-${table}/`), () => startImport(site, `imported-${table}`, items)),
  ])
}

export async function startBackup({ db }: Site, TableName: string): Promise<Job & { arn: string }> {
  const BackupArn = (await db.createBackup({ TableName, BackupName: 'backup' })).BackupDetails!.BackupArn!
  const id = BackupArn.split('/').at(-1)!
  const status = async () => (await db.describeBackup({ BackupArn })).BackupDescription!.BackupDetails!.BackupStatus
  return {
    name: `the backup of ${TableName}`,
    arn: BackupArn,
    isRunning: async () => (await status()) === 'CREATING',
    async result() {
      await waitFor(`${BackupArn} is available`, status, status => status === 'AVAILABLE')
      return (await startRestore(db, BackupArn, `restored-${id}`)).result()
    },
  }
}

async function startRestore(db: DynamoDB, BackupArn: string, TargetTableName: string): Promise<Job> {
  await db.restoreTableFromBackup({ BackupArn, TargetTableName })
  return fillingOf(db, TargetTableName)
}

/** Without a time, it restores the latest one. */
export async function restoreToTime(db: DynamoDB, SourceTableName: string, time?: Date): Promise<Contents> {
  const TargetTableName = `${SourceTableName}-${time?.getTime() ?? 'latest'}`
  const when = time ? { RestoreDateTime: time } : { UseLatestRestorableTime: true }
  await db.restoreTableToPointInTime({ SourceTableName, TargetTableName, ...when })
  return fillingOf(db, TargetTableName).result()
}

function fillingOf(db: DynamoDB, table: string): Job {
  return {
    name: `the table ${table}`,
    isRunning: async () => (await describe(db, table)).TableStatus === 'CREATING',
    result: () => active(db, table).then(() => read(db, table)),
  }
}

async function startExport({ db, s3 }: Site, table: string): Promise<Job> {
  const request = { TableArn: (await describe(db, table)).TableArn, S3Bucket: BUCKET, S3Prefix: `export-${table}` }
  const { ExportArn } = (await db.exportTableToPointInTime(request)).ExportDescription!
  const show = async () => (await db.describeExport({ ExportArn })).ExportDescription!
  const get = async (Key: string) => (await s3.getObject({ Bucket: BUCKET, Key })).Body!.transformToByteArray()
  const linesOf = (bytes: Uint8Array) => Buffer.from(bytes).toString().split('\n').filter(Boolean)
  return {
    name: `the export of ${table}`,
    isRunning: async () => (await show()).ExportStatus === 'IN_PROGRESS',
    async result() {
      const ended = await waitFor(`${ExportArn} ends`, show, ({ ExportStatus }) => ExportStatus !== 'IN_PROGRESS')
      const items: Item[] = []
      if (ended.ExportStatus !== 'COMPLETED') throw new Error(`The export failed: ${JSON.stringify(ended)}`)
      for (const file of linesOf(await get(ended.ExportManifest!.replace('-summary', '-files'))))
        for (const line of linesOf(gunzipSync(await get(JSON.parse(file).dataFileS3Key))))
          items.push(JSON.parse(line).Item)
      if (ended.ItemCount !== items.length) throw new Error(`The export counts ${ended.ItemCount} of ${items.length}.`)
      return contentsOf(items)
    },
  }
}

async function startImport({ db, s3 }: Site, table: string, items: Item[]): Promise<Job> {
  for (let file = 0; file < IMPORTED_FILES; file++) {
    const lines = items.filter((_, i) => i % IMPORTED_FILES === file).map(Item => `${JSON.stringify({ Item })}\n`)
    await s3.putObject({ Bucket: BUCKET, Key: `${table}/${file}.json`, Body: lines.join('') })
  }
  const { ImportTableDescription } = await db.importTable({
    InputFormat: 'DYNAMODB_JSON',
    S3BucketSource: { S3Bucket: BUCKET, S3KeyPrefix: `${table}/` },
    TableCreationParameters: definitionOf(table),
  })
  const { ImportArn } = ImportTableDescription!
  const show = async () => (await db.describeImport({ ImportArn })).ImportTableDescription!
  return {
    name: `the import of ${table}`,
    isRunning: async () => (await show()).ImportStatus === 'IN_PROGRESS',
    async result() {
      const ended = await waitFor(`${ImportArn} ends`, show, ({ ImportStatus }) => ImportStatus !== 'IN_PROGRESS')
      if (ended.ImportStatus !== 'COMPLETED' || ended.ImportedItemCount !== items.length)
        throw new Error(`The import is not whole: ${JSON.stringify(ended)}`)
      return fillingOf(db, table).result()
    },
  }
}
