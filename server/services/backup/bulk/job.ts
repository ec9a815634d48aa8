/** Runs pending bulk operations on the controller, and removes the records of old ones. */

import type { Signal } from '../../../base/async/signal.ts'
import { passedTime } from '../../../base/clock.ts'
import type { JobFailure } from '../../../cluster/jobs/account-jobs.ts'
import type { Count, JobSource, Task } from '../../../cluster/jobs/job-runner.ts'
import { RetryLimit } from '../../../cluster/jobs/retry-limit.ts'
import { isTransient } from '../../../cluster/jobs/transient.ts'
import { inRegion, type Realm } from '../../../cluster/state/records.ts'
import { DynamoError } from '../../../data/model/errors.ts'
import { BULK_OPERATIONS, BULK_STARTS } from '../../../ports/metadata/keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { openExisting } from '../../../ports/objects/objects.ts'
import { expectedOwner } from '../bucket-owner.ts'
import { inputFailure } from '../storage-failure.ts'
import { Attempt } from './attempt.ts'
import { Ingestion, type IngestionDeps, type JobParts } from './ingestion.ts'
import { BulkInput } from './input.ts'
import { BulkFailure, type BulkRecord, DAY_MS, isRunning } from './records.ts'
import { BulkWriter, type BulkWriterDeps, TableDeleted } from './writer.ts'

export type BulkJobDeps = IngestionDeps & BulkWriterDeps & { metadata: Metadata; realm: Realm }

const HISTORY_MS = 90 * DAY_MS

const INCOMPLETE: JobFailure = {
  code: 'ValidationException',
  message: 'Some of the items failed validation checks and were not ingested',
}

export class BulkJob implements JobSource {
  readonly watched = [BULK_STARTS]
  readonly #deps: BulkJobDeps
  readonly #retries: RetryLimit

  constructor(deps: BulkJobDeps) {
    this.#deps = deps
    this.#retries = new RetryLimit(deps.clock)
  }

  async tasks(): Promise<Task[]> {
    const { metadata, realm, clock } = this.#deps
    return inRegion(await metadata.list(BULK_OPERATIONS), realm.region).flatMap(({ key, value }): Task[] => {
      const record = JSON.parse(value) as BulkRecord
      const job = { kind: 'bulk_put' as const, table: record.parameters.tableName }
      if (isRunning(record)) return [{ key, job, run: (signal, count) => this.#run(key, signal, count) }]
      if (passedTime(clock) - record.startedAt < HISTORY_MS) return []
      return [{ key, run: async () => void (await metadata.commit({ guards: [], deletes: [key] })) }]
    })
  }

  async #run(key: string, signal: Signal, count: Count): Promise<void> {
    const attempt = await Attempt.begin(this.#deps.metadata, key)
    if (!attempt) return
    const writer = new BulkWriter(this.#deps, attempt, signal)
    count(attempt.record.checkpoint.processed)
    if (!attempt.record.outcome) {
      const failure = await this.#ingest({ attempt, writer, signal, count })
      const fenced = attempt.record.input && (await writer.fence().catch(unlessDeleted))
      await attempt.update({ outcome: { failure, usage: fenced?.usage ?? { local: [], global: [] } } })
    }
    if (attempt.record.input) await writer.release().catch(unlessDeleted)
    await attempt.end(this.#deps.clock.now())
    this.#retries.forget(attempt.record.id)
  }

  /** Returns the operation's failure, if any. Throws if the job should be tried again. */
  async #ingest(parts: JobParts): Promise<JobFailure | undefined> {
    const { attempt, signal } = parts
    const { id, status, parameters, input: listed } = attempt.record
    if (status === 'CANCELLING' && !listed) return undefined
    const failureOf = (error: unknown) => {
      signal.throwIfAborted()
      const { processed } = ingestion?.progress ?? attempt.record.checkpoint
      return this.#retries.failure(id, error, processed, namedFailure(error))
    }
    let ingestion: Ingestion | undefined
    let failure: JobFailure | undefined
    try {
      const bucket = await openExisting(
        this.#deps.buckets,
        parameters.input.S3Bucket,
        expectedOwner(parameters.input.S3BucketOwner, attempt.record.account),
      )
      const input = await BulkInput.list(bucket, attempt.record)
      await attempt.update({ input: input.summary() })
      ingestion = new Ingestion(this.#deps, parts, input)
      await ingestion.run()
      await input.checkNotReplaced()
    } catch (error) {
      failure = failureOf(error)
    }
    if (!ingestion) return failure
    const unfinished = await ingestion.finish().then(() => undefined, failureOf)
    const { outputFailure, isIncomplete } = ingestion.progress
    return failure ?? unfinished ?? outputFailure ?? (isIncomplete ? INCOMPLETE : undefined)
  }
}

function namedFailure(error: unknown): JobFailure | undefined {
  if (error instanceof BulkFailure) return error.failure
  if (error instanceof DynamoError && !isTransient(error)) return { code: error.code, message: error.message }
  return inputFailure(error)
}

function unlessDeleted(error: unknown): undefined {
  if (!(error instanceof TableDeleted)) throw error
}
