/** A cluster whose jobs stay in progress because it has no controller, with a summary for each of them. */
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { TableCreationParameters } from '@aws-sdk/client-dynamodb'
import type { ExecutionContext } from 'ava'
import type { JobSummary, ParallelJobKind } from '../../server/cluster/state/parallel-jobs.ts'
import type { ServerOptions } from '../../server/main/server.ts'
import {
  ARCHIVES,
  BACKUPS,
  CONTROLLER_ELECTION,
  EXPORTS,
  IMPORTS,
  PARALLEL_JOBS,
} from '../../server/ports/metadata/keys.ts'
import { clientOf, RETRYING } from '../helpers/clients.ts'
import { makeCluster } from '../helpers/in-process-cluster.ts'
import { makeTempFolder } from '../helpers/temp.ts'
import { create, tableRequest } from './api.ts'
import { backedUp, protect } from './backups.ts'

export const OWNER = { accessKeyId: 'OWNERKEY', secretAccessKey: 'the-secret-of-the-owner' }

export type HeldJobs = { endpoint: string; BackupArn: string; ImportArn: string; ExportArn: string }

/**
 * `orders` has a backup at 10% and an export at 20%, and `carts` a base at 30%. The import of `imported` is at 40%, and
 * the restore of `restored` waits for space. Each percent stands for a remaining minute.
 */
export async function holdJobs(t: ExecutionContext, options: Partial<ServerOptions> = {}): Promise<HeldJobs> {
  const folder = await makeTempFolder()
  const world = makeCluster()
  const { metadata } = world
  t.teardown(() => world.close().then(folder.remove))
  for (const name of ['store', 'bucket']) await mkdir(join(folder.path, name))
  const settings = { replicas: 1, backupStore: `file://${folder.path}/store`, buckets: `file://${folder.path}` }
  const connect = (endpoint: string) => clientOf(endpoint, { credentials: { ...OWNER }, ...RETRYING })
  await world.storage('one')
  const first = await world.server(settings)
  const before = connect(first.endpoint)
  for (const name of ['orders', 'carts']) await create(before, tableRequest({ name, key: 'pk:S' }))
  const source = await backedUp(before, 'orders')
  await protect(before, 'orders')
  const controller = (await metadata.get(CONTROLLER_ELECTION))!
  await first.close()
  await metadata.commit({ guards: [], puts: [{ key: CONTROLLER_ELECTION, value: controller.value }] })

  const { endpoint } = await world.server({ ...settings, ...options })
  const db = connect(endpoint)
  const describe = async (TableName: string) => (await db.describeTable({ TableName })).Table!
  const { BackupDetails } = await db.createBackup({ TableName: 'orders', BackupName: 'large' })
  const { TableArn } = await describe('orders')
  // The export of a later time would wait for the archive, which no longer advances.
  const ExportTime = new Date(JSON.parse((await metadata.list(ARCHIVES))[0]!.value).latest)
  const { ExportDescription } = await db.exportTableToPointInTime({ TableArn, ExportTime, S3Bucket: 'bucket' })
  await db.updateContinuousBackups({
    TableName: 'carts',
    PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
  })
  const { ImportTableDescription: imported } = await db.importTable({
    ...{ S3BucketSource: { S3Bucket: 'bucket' }, InputFormat: 'DYNAMODB_JSON' },
    TableCreationParameters: tableRequest({ name: 'imported', key: 'pk:S' }) as TableCreationParameters,
  })
  await db.restoreTableFromBackup({ TargetTableName: 'restored', BackupArn: source })

  async function summarize(kind: ParallelJobKind, table: string, percent: number, more: Partial<JobSummary> = {}) {
    const tableId = more.tableId ?? (await describe(table)).TableId!
    const figures = { since: Date.now(), progress: percent / 100, remainingMs: percent * 60_000 }
    const summary: JobSummary = { id: kind, attempt: kind, kind, table, tableId, ...figures, ...more }
    await metadata.commit({ guards: [], puts: [{ key: PARALLEL_JOBS + kind, value: JSON.stringify(summary) }] })
  }
  const newestIn = async (root: string) => (await metadata.list(root)).at(-1)!.key
  await summarize('backup', 'orders', 10, { id: await newestIn(BACKUPS) })
  await summarize('export', 'orders', 20, { id: await newestIn(EXPORTS) })
  await summarize('recovery-base', 'carts', 30)
  await summarize('import', 'imported', 40, { id: await newestIn(IMPORTS), tableId: imported!.TableId })
  await summarize('restore', 'restored', 0, { lacksSpace: 'one has 3.0 GB of disk left, and needs 9.0 GB' })
  const { BackupArn } = BackupDetails!
  return { endpoint, BackupArn: BackupArn!, ImportArn: imported!.ImportArn!, ExportArn: ExportDescription!.ExportArn! }
}
