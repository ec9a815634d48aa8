/** Assembles the backup services that requests use and the jobs that do the work. */

import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { Random } from '../../base/random.ts'
import { JobRunner } from '../../cluster/jobs/job-runner.ts'
import type { AllTables } from '../../cluster/router/all-tables.ts'
import type { Items } from '../../cluster/state/database.ts'
import type { Leaders } from '../../cluster/state/leaders.ts'
import type { Realm } from '../../cluster/state/records.ts'
import type { TableKeys } from '../../ports/encryption/table-keys.ts'
import { BACKUPS, BULK_STARTS, IMPORTS, TABLES } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import type { Buckets, ObjectStore } from '../../ports/objects/objects.ts'
import type { Definition } from '../../telemetry/definition.ts'
import { backupMetrics } from '../../telemetry/service-metrics.ts'
import { ArchiveJob } from './archives/archive-job.ts'
import { Archives } from './archives/archives.ts'
import { AdoptionJob } from './backups/adoption-job.ts'
import { BackupJob } from './backups/backup-job.ts'
import { Backups } from './backups/backups.ts'
import { HealthJob } from './backups/health-job.ts'
import { BulkJob } from './bulk/job.ts'
import { BulkOperations } from './bulk/operations.ts'
import type { AdmitBulk } from './bulk/writer.ts'
import { ExportJob } from './exports/export-job.ts'
import { EXPORT_ROOTS, Exports } from './exports/exports.ts'
import { ImportJob } from './imports/import-job.ts'
import { Imports } from './imports/imports.ts'
import { RestoreJob } from './restores/restore-job.ts'

/** The services that API handlers use. */
export type BackupServices = {
  backups: Backups
  archives: Archives
  exports: Exports
  imports: Imports
  bulk: BulkOperations
}

export type ServiceDeps = {
  metadata: Metadata
  tables: AllTables
  items: Items
  admitBulk: AdmitBulk
  leaders: Leaders
  objects: ObjectStore
  probedStore?: ObjectStore
  buckets: Buckets
  encryption?: TableKeys
  clock: Clock
  random: Random
  logger: Logger
  realm: Realm
  adoptBackups?: boolean
  /** Checks that parsed JSON is a map of attribute values, as on the wire. Errors: DynamoError. */
  checkJson(item: unknown): void
  /** Forwards requests for an immediate archive round, if another process runs the jobs. */
  archive?(tableId: string): void
}

export type BackupSystem = {
  servicesOf(account: string): BackupServices
  /** The runner does the jobs of all accounts. */
  runner: JobRunner
  metrics: Definition[]
  /** Starts the next archive round of a table as soon as possible. */
  archive(tableId: string): void
}

/** The job runner is returned unstarted, because only the controller runs it. */
export function backupServices(deps: ServiceDeps): BackupSystem {
  const healthJob = new HealthJob(deps)
  const archiveJob = new ArchiveJob(deps)
  const sources = [
    new BackupJob(deps),
    new RestoreJob(deps),
    archiveJob,
    new ExportJob(deps),
    new ImportJob(deps),
    new BulkJob(deps),
    healthJob,
    ...(deps.adoptBackups ? [new AdoptionJob(deps)] : []),
  ]
  const runner = new JobRunner(deps, [TABLES, BACKUPS, ...EXPORT_ROOTS, IMPORTS, BULK_STARTS], sources)
  const archive = (tableId: string) => {
    deps.clock.after(archiveJob.want(tableId), () => void runner.poll())
  }
  const servicesOf = (account: string): BackupServices => {
    const own = { ...deps, tables: deps.tables.of(account), realm: { ...deps.realm, account } }
    return {
      backups: new Backups(own),
      archives: new Archives({ ...own, archive: deps.archive ?? archive }),
      exports: new Exports(own),
      imports: new Imports(own),
      bulk: new BulkOperations(own),
    }
  }
  return { servicesOf, runner, archive, metrics: backupMetrics(() => (runner.isActive ? healthJob.health : undefined)) }
}
