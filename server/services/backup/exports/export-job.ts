/** Writes pending exports to their buckets. */

import type { Signal } from '../../../base/async/signal.ts'
import { type JobFailure, listJobs } from '../../../cluster/jobs/account-jobs.ts'
import { JobRecord } from '../../../cluster/jobs/job-record.ts'
import type { Count, JobSource, Task } from '../../../cluster/jobs/job-runner.ts'
import { RetryLimit } from '../../../cluster/jobs/retry-limit.ts'
import { inRegion, realmOf } from '../../../cluster/state/records.ts'
import type { DepsWith } from '../deps.ts'
import { NotUnicode } from '../formats/ion-writer.ts'
import { Damaged } from '../snapshots/verified-objects.ts'
import { storageFailure } from '../storage-failure.ts'
import { type ExportDeps, runExport } from './export-run.ts'
import { EXPORT_ROOTS, type ExportRecord } from './exports.ts'

type ExportJobDeps = ExportDeps & DepsWith<'realm'>

export class ExportJob implements JobSource {
  readonly watched = EXPORT_ROOTS
  readonly #deps: ExportJobDeps
  readonly #retries: RetryLimit

  constructor(deps: ExportJobDeps) {
    this.#deps = deps
    this.#retries = new RetryLimit(deps.clock)
  }

  async tasks(): Promise<Task[]> {
    const { metadata, realm } = this.#deps
    return inRegion(await listJobs<ExportRecord>(metadata, EXPORT_ROOTS), realm.region)
      .filter(({ record }) => record.status === 'IN_PROGRESS')
      .map(({ key, record }) => ({
        key,
        job: { kind: 'export', table: record.tableName },
        run: (signal, count) => this.#export(key, record, signal, count),
      }))
  }

  async #export(key: string, record: ExportRecord, signal: Signal, count: Count): Promise<void> {
    const stored = new JobRecord<ExportRecord>(this.#deps, key)
    let written = 0
    const counting: Count = items => {
      written += items
      count(items)
    }
    const plan = { record, account: realmOf(key).account }
    const writing = stored.reportDuring(runExport(key, plan, this.#deps, signal, counting), () => ({
      written: written || record.written,
    }))
    const outcome = await writing.then(
      result => ({ status: 'COMPLETED' as const, result }),
      error => {
        signal.throwIfAborted()
        const progress = Math.max(written, record.written ?? 0)
        const failure = this.#retries.failure(record.id, error, progress, namedFailure(error))
        return { status: 'FAILED' as const, failure }
      },
    )
    await stored.update({ ...outcome, endedAt: this.#deps.clock.now() })
    this.#retries.forget(record.id)
    await this.#deps.parallelism.jobs.end(key)
  }
}

function namedFailure(error: Error): JobFailure | undefined {
  if (error instanceof NotUnicode) return { code: 'ValidationException', message: error.message }
  return error instanceof Damaged ? { code: 'InternalServerError', message: error.message } : storageFailure(error)
}
