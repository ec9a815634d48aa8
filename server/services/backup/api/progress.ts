/** The pages that show how far a job is, because DynamoDB's responses have no members for that. */

import { jobsPrefix } from '../../../cluster/jobs/account-jobs.ts'
import { type JobSummary, listParallelJobs, type ParallelJobKind } from '../../../cluster/state/parallel-jobs.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { operation } from '../../../gateway/operation.ts'
import { tableName } from '../../../gateway/shape/common.ts'
import { required, string, structure } from '../../../gateway/shape/shape.ts'
import { BACKUPS, IMPORTS } from '../../../ports/metadata/keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { findForControl } from '../../dynamodb/tables/find.ts'
import { SECOND } from '../../dynamodb/tables/limits.ts'
import { EXPORT_ROOTS } from '../exports/exports.ts'
import type { BackupCall } from '../services.ts'
import { type JobKind, parseJobArn } from './arn.ts'
import { findExport } from './export.ts'

/** `Progress` is from 0 to 1. A job that is small or does not run has none of the members. */
type JobProgress = { Progress?: number; RemainingSeconds?: number; WaitsForSpace?: true }

const ROOTS: Record<JobKind, string[]> = { backup: [BACKUPS], import: [IMPORTS], export: EXPORT_ROOTS }
const jobArn = required(string({ max: 1024 }))

/** Each page needs the permission of the operation that describes its subject. */
export function progressPages(metadata: Metadata) {
  async function ofArn(call: BackupCall, kind: JobKind, arn: string): Promise<JobProgress> {
    const { table, id } = parseJobArn(call, kind, arn)
    const keys = ROOTS[kind].map(root => jobsPrefix(root, call, table) + id)
    return progressOf((await listParallelJobs(metadata)).find(job => keys.includes(job.id)))
  }

  async function ofTable({ id }: TableRecord, kinds: ParallelJobKind[]): Promise<JobProgress> {
    return progressOf((await listParallelJobs(metadata)).find(job => job.tableId === id && kinds.includes(job.kind)))
  }

  return [
    operation({
      name: 'BackupProgress',
      kind: 'control',
      http: { path: '/backup-progress' },
      input: structure({ BackupArn: jobArn }),
      permissions: ({ BackupArn }, resources) => [
        { action: 'dynamodb:DescribeBackup', resource: resources.plain(BackupArn) },
      ],
      handle: ({ BackupArn }, call: BackupCall) => ofArn(call, 'backup', BackupArn),
    }),
    operation({
      name: 'ImportProgress',
      kind: 'control',
      http: { path: '/import-progress' },
      input: structure({ ImportArn: jobArn }),
      permissions: ({ ImportArn }, resources) => [
        { action: 'dynamodb:DescribeImport', resource: resources.plain(ImportArn) },
      ],
      handle: ({ ImportArn }, call: BackupCall) => ofArn(call, 'import', ImportArn),
    }),
    // It also has the items written so far. DescribeExport has a count only at the end.
    operation({
      name: 'ExportProgress',
      kind: 'control',
      http: { path: '/export-progress' },
      input: structure({ ExportArn: jobArn }),
      permissions: ({ ExportArn }, resources) => [
        { action: 'dynamodb:DescribeExport', resource: resources.plain(ExportArn) },
      ],
      async handle({ ExportArn }, call: BackupCall) {
        const { result, written = 0 } = await findExport(call, ExportArn)
        return { ItemCount: result?.items ?? written, ...(await ofArn(call, 'export', ExportArn)) }
      },
    }),
    // The restore or import that fills a new table.
    operation({
      name: 'TableProgress',
      kind: 'control',
      http: { path: '/table-progress' },
      input: structure({ TableName: required(tableName) }),
      permissions: ({ TableName }, resources) => [
        { action: 'dynamodb:DescribeTable', resource: resources.table(TableName) },
      ],
      handle: ({ TableName }, call: BackupCall) => ofTable(findForControl(call, TableName), ['restore', 'import']),
    }),
    // The base that point-in-time recovery is taking.
    operation({
      name: 'RecoveryProgress',
      kind: 'control',
      http: { path: '/recovery-progress' },
      input: structure({ TableName: required(tableName) }),
      permissions: ({ TableName }, resources) => [
        { action: 'dynamodb:DescribeContinuousBackups', resource: resources.table(TableName) },
      ],
      handle: ({ TableName }, call: BackupCall) => ofTable(findForControl(call, TableName), ['recovery-base']),
    }),
  ]
}

/** The names and disks of the nodes are left out, because only administrators may see them. */
function progressOf(job: JobSummary | undefined): JobProgress {
  if (!job) return {}
  const { progress, remainingMs, lacksSpace } = job
  if (lacksSpace !== undefined) return { Progress: progress, WaitsForSpace: true }
  return { Progress: progress, ...(remainingMs !== undefined && { RemainingSeconds: Math.ceil(remainingMs / SECOND) }) }
}
