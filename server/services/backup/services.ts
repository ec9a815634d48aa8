/** Assembles the backup services that requests use and the jobs that do the work. */

import type { JobBudget } from '../../base/scheduler/job-budget.ts'
import { JobRunner } from '../../cluster/jobs/job-runner.ts'
import { ParallelJobs } from '../../cluster/jobs/parallel/parallel-jobs.ts'
import { PartWorker } from '../../cluster/jobs/parallel/part-worker.ts'
import type { AllTables } from '../../cluster/router/all-tables.ts'
import type { LeaseKeeper } from '../../cluster/state/lease-keeper.ts'
import type { Call } from '../../gateway/operation.ts'
import type { MainProcessCalls } from '../../gateway/service.ts'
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
import { putWork } from './bulk/puts/work.ts'
import { isRevert } from './bulk/reverts/records.ts'
import { Reverts } from './bulk/reverts/reverts.ts'
import { revertWork } from './bulk/reverts/work.ts'
import type { AdmitBulk } from './bulk/writer.ts'
import type { BackupDeps } from './deps.ts'
import { ExportJob } from './exports/export-job.ts'
import { Exports } from './exports/exports.ts'
import { ImportJob } from './imports/import-job.ts'
import { Imports } from './imports/imports.ts'
import { JOB_ERRORS } from './parallel/errors.ts'
import { JobThreads } from './parallel/job-threads.ts'
import type { Parallelism } from './parallel/parallelism.ts'
import { partWork } from './parallel/part-work.ts'
import { RestoreJob } from './restores/restore-job.ts'
import { RestoreSources } from './restores/sources.ts'
import { acceptanceJob } from './store/acceptance.ts'

/** The services that API handlers use. */
export type BackupServices = {
  backups: Backups
  archives: Archives
  exports: Exports
  imports: Imports
  bulk: BulkOperations
  reverts: Reverts
  sources: RestoreSources
  /** Returns the services of an account that has consented to a restore. */
  ofOwner(account: string): BackupServices
}

export type BackupCall = Call & { backup: BackupServices }

export type ServiceDeps = Omit<BackupDeps, 'parallelism'> & {
  tables: AllTables
  admitBulk: AdmitBulk
  jobBudget?: JobBudget
  leaseKeeper: LeaseKeeper
  parallelDeps: Omit<Parallelism, 'jobs' | 'onThread'>
  adoptBackups?: boolean
  acceptBackupStore?: string
  inMain: MainProcessCalls['inMain']
}

export type BackupSystem = {
  servicesOf(account: string): BackupServices
  /** The runner does the jobs of all accounts. */
  runner: JobRunner
  /** The worker runs the parts of jobs, on any API server. */
  worker: PartWorker
  metrics: Definition[]
  stop(): Promise<void>
}

/** The job runner is returned unstarted, because only the controller runs it. */
export function backupServices(given: ServiceDeps): BackupSystem {
  const threads = new JobThreads(given.jobBudget)
  const jobs = new ParallelJobs({ ...given, errorClasses: JOB_ERRORS, startWorker: () => worker.start() })
  const deps = { ...given, parallelism: { jobs, onThread: threads.run, ...given.parallelDeps } }
  const work = partWork(deps)
  const isController = (): boolean => runner.isActive
  const { saveMs } = deps.parallelism
  const workOf = (step: string) => work.get(step)
  const worker = new PartWorker({ ...given, errorClasses: JOB_ERRORS, saveMs, isController, workOf })
  const healthJob = new HealthJob(deps)
  const archiveJob = new ArchiveJob({ ...deps, poll: () => void runner.poll() })
  const sources = [
    new BackupJob({ ...deps, finishArchive: (table, signal) => archiveJob.finish(table, signal) }),
    new RestoreJob(deps),
    archiveJob,
    new ExportJob(deps),
    new ImportJob(deps),
    new BulkJob(deps, record => (isRevert(record) ? revertWork(deps) : putWork(deps))),
    healthJob,
    jobs,
    ...(deps.acceptBackupStore === undefined ? [] : [acceptanceJob(deps, deps.acceptBackupStore)]),
    ...(deps.adoptBackups ? [new AdoptionJob(deps)] : []),
  ]
  const runner: JobRunner = new JobRunner(deps, 'backup', sources)
  const archive = deps.inMain('archive', tableId => archiveJob.want(tableId))
  const servicesOf = (account: string): BackupServices => {
    const own = { ...deps, tables: deps.tables.of(account), realm: { ...deps.realm, account } }
    return {
      backups: new Backups(own),
      archives: new Archives({ ...own, archive }),
      exports: new Exports(own),
      imports: new Imports(own),
      bulk: new BulkOperations(own),
      reverts: new Reverts(own),
      sources: new RestoreSources(deps),
      ofOwner: servicesOf,
    }
  }
  const stop = () => Promise.all([runner.stop(), worker.stop()]).then(() => threads.close())
  const metrics = backupMetrics(() => (runner.isActive ? healthJob.health : undefined))
  return { servicesOf, runner, worker, metrics, stop }
}
