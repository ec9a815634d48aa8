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
import { Attempt } from './attempt.ts'
import { BulkFailure, type BulkRecord, DAY_MS, isRunning } from './records.ts'
import type { BulkWork, JobParts } from './work.ts'
import { BulkWriter, type BulkWriterDeps, TableDeleted } from './writer.ts'

export type BulkJobDeps = BulkWriterDeps & { metadata: Metadata; realm: Realm }

const HISTORY_MS = 90 * DAY_MS

export class BulkJob implements JobSource {
  readonly watched = [BULK_STARTS]
  readonly #deps: BulkJobDeps
  readonly #workOf: (record: BulkRecord) => BulkWork
  readonly #retries: RetryLimit

  constructor(deps: BulkJobDeps, workOf: (record: BulkRecord) => BulkWork) {
    this.#workOf = workOf
    this.#deps = deps
    this.#retries = new RetryLimit(deps.clock)
  }

  async tasks(): Promise<Task[]> {
    const { metadata, realm, clock } = this.#deps
    return inRegion(await metadata.list(BULK_OPERATIONS), realm.region).flatMap(({ key, value }): Task[] => {
      const record = JSON.parse(value) as BulkRecord
      const job = { kind: this.#workOf(record).kind, table: record.parameters.tableName }
      if (isRunning(record)) return [{ key, job, run: (signal, count) => this.#run(key, signal, count) }]
      if (passedTime(clock) - record.startedAt < HISTORY_MS) return []
      return [{ key, run: async () => void (await metadata.commit({ guards: [], deletes: [key] })) }]
    })
  }

  async #run(key: string, signal: Signal, count: Count): Promise<void> {
    const attempt = await Attempt.begin(this.#deps.metadata, key)
    if (!attempt) return
    const writer = new BulkWriter(this.#deps, attempt, signal)
    const work = this.#workOf(attempt.record)
    const failureOf: JobParts['failureOf'] = (error, progress, named) => {
      signal.throwIfAborted()
      return this.#retries.failure(attempt.record.id, error, progress, namedFailure(error) ?? named)
    }
    count(attempt.record.checkpoint.processed)
    if (!attempt.record.outcome) {
      const failure = await work.run({ attempt, writer, signal, count, failureOf })
      const fenced = work.mayHaveWritten(attempt.record) ? await writer.fence().catch(unlessDeleted) : undefined
      const usage = fenced?.usage ?? { local: [], global: [] }
      await attempt.update({ outcome: { failure, usage, lastTime: fenced?.times.latest } })
    }
    if (work.mayHaveWritten(attempt.record)) await writer.release().catch(unlessDeleted)
    const deletes = await work.tidy(attempt.record, signal)
    await attempt.end(this.#deps.clock.now(), deletes)
    this.#retries.forget(attempt.record.id)
  }
}

function namedFailure(error: unknown): JobFailure | undefined {
  if (error instanceof BulkFailure) return error.failure
  return error instanceof DynamoError && !isTransient(error) ? { code: error.code, message: error.message } : undefined
}

function unlessDeleted(error: unknown): undefined {
  if (!(error instanceof TableDeleted)) throw error
}
