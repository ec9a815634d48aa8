/** Creates a table, fills it from the files in a bucket, and activates it. Invalid items are counted and logged. */

import type { Signal } from '../../../base/async/signal.ts'
import type { JobFailure } from '../../../cluster/jobs/account-jobs.ts'
import { listJobs } from '../../../cluster/jobs/account-jobs.ts'
import { JobRecord } from '../../../cluster/jobs/job-record.ts'
import type { Count, JobSource, Task } from '../../../cluster/jobs/job-runner.ts'
import { RetryLimit } from '../../../cluster/jobs/retry-limit.ts'
import { inRegion, realmOf } from '../../../cluster/state/records.ts'
import { accountOf, inAccount, qualifiedName } from '../../../data/model/account.ts'
import { DynamoError } from '../../../data/model/errors.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { IMPORTS } from '../../../ports/metadata/keys.ts'
import { openExisting } from '../../../ports/objects/objects.ts'
import { expectedOwner } from '../bucket-owner.ts'
import type { DepsWith } from '../deps.ts'
import { deleteUnfilled, endFilling, untilActive } from '../loading/readiness.ts'
import { inputFailure } from '../storage-failure.ts'
import { type FillingDeps, fillTable, NoSpace } from './import-fill.ts'
import { TooManyFiles } from './import-reader.ts'
import type { ImportCounts, ImportRecord } from './imports.ts'

type ImportJobDeps = FillingDeps & DepsWith<'buckets'>

export class ImportJob implements JobSource {
  readonly watched = [IMPORTS]
  readonly #deps: ImportJobDeps
  readonly #retries: RetryLimit

  constructor(deps: ImportJobDeps) {
    this.#deps = deps
    this.#retries = new RetryLimit(deps.clock)
  }

  async tasks(): Promise<Task[]> {
    const { metadata, realm } = this.#deps
    return inRegion(await listJobs<ImportRecord>(metadata, [IMPORTS]), realm.region)
      .filter(({ record }) => record.status === 'IN_PROGRESS')
      .map(({ key, record }) => ({
        key,
        job: { kind: 'import', table: record.table.name },
        run: (signal, count) => this.#import(key, record, signal, count),
      }))
  }

  async #import(key: string, record: ImportRecord, signal: Signal, count: Count): Promise<void> {
    record.table = inAccount(record.table, realmOf(key).account)
    const stored = new JobRecord<ImportRecord>(this.#deps, key)
    const counts: ImportCounts = { ...record.counts }
    let counted = 0
    const failure = await stored.reportDuring(this.#run(key, record, stored, counts, signal), () => {
      count(counts.processed - counted)
      counted = counts.processed
      return { counts }
    })
    if (signal.aborted) return
    const outcome: Pick<ImportRecord, 'status' | 'failure'> = failure
      ? { status: 'FAILED', failure }
      : { status: 'COMPLETED', failure: undefined }
    await stored.update({ ...outcome, counts, endedAt: this.#deps.clock.now() })
    this.#retries.forget(record.id)
    await this.#deps.parallelism.jobs.end(key)
  }

  async #run(
    key: string,
    record: ImportRecord,
    stored: JobRecord<ImportRecord>,
    counts: ImportCounts,
    signal: Signal,
  ): Promise<JobFailure | undefined> {
    try {
      return await this.#createAndFill(key, record, stored, counts, signal)
    } catch (error) {
      if (signal.aborted) throw error
      const progress = Math.max(counts.processed, record.counts.processed)
      const failure = this.#retries.failure(record.id, error, progress, namedFailure(error))
      await deleteUnfilled(this.#deps.tables, record.table)
      return failure
    }
  }

  async #createAndFill(
    key: string,
    record: ImportRecord,
    stored: JobRecord<ImportRecord>,
    counts: ImportCounts,
    signal: Signal,
  ): Promise<JobFailure | undefined> {
    const { tables, buckets } = this.#deps
    const { id } = record.table
    const name = qualifiedName(record.table)
    const present = await tables.latest(name)
    if (present && present.id !== id)
      return { code: 'TableAlreadyExists', message: `Table already exists: ${record.table.name}` }
    if (present && !present.filling) {
      // An earlier attempt filled the table but did not end the job. The table may be in use.
      await untilActive(this.#deps, present, signal)
      return record.failure
    }
    const bucket = await openExisting(
      buckets,
      record.request.bucket,
      expectedOwner(record.request.bucketOwner, accountOf(record.table)),
    )
    const refusal = present ? undefined : await this.#create(record.table)
    if (refusal) return refusal
    await tables.refresh(name)
    if (tables.find(name)?.id !== id) throw new Error(`the table ${name} was made, and is not known here yet`)
    // The cache may still have the partitions from before a recovery or an earlier attempt.
    const empty = (await tables.latest(name))!
    const { table, failure } = await fillTable({ key, record, table: empty, bucket, counts, signal }, this.#deps)
    signal.throwIfAborted()
    // The outcome is saved first, because a later attempt must not read the files again.
    await stored.update({ counts, failure })
    await endFilling(tables, table)
    await untilActive(this.#deps, table, signal)
    return failure
  }

  /** Creates the table, or returns the failure if its encryption key is refused. */
  async #create(table: TableRecord): Promise<JobFailure | undefined> {
    try {
      await this.#deps.tables.create(table)
      return undefined
    } catch (error) {
      if (!(error instanceof DynamoError) || error.code !== 'ValidationException') throw error
      return { code: error.code, message: error.message }
    }
  }
}

function namedFailure(error: unknown): JobFailure | undefined {
  if (error instanceof NoSpace) return { code: 'LimitExceededException', message: error.message }
  if (error instanceof TooManyFiles) return { code: 'S3ObjectsCountLimitExceeded', message: error.message }
  return inputFailure(error)
}
