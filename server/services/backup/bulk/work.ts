/** What a kind of bulk operation contributes to the job that runs them all. */
import type { Signal } from '../../../base/async/signal.ts'
import type { JobFailure } from '../../../cluster/jobs/account-jobs.ts'
import type { Count } from '../../../cluster/jobs/job-runner.ts'
import type { Attempt } from './attempt.ts'
import type { BulkRecord } from './records.ts'
import type { BulkWriter } from './writer.ts'

export type JobParts<R extends BulkRecord = BulkRecord> = {
  attempt: Attempt<R>
  writer: BulkWriter
  signal: Signal
  count: Count
  /** Returns the failure for an error, or throws if the job should be tried again. An error with a `named` one is final. */
  failureOf(error: unknown, progress: number, named?: JobFailure): JobFailure
}

export type BulkWork<R extends BulkRecord = BulkRecord> = {
  /** The name of the job in logs and metrics. */
  kind: string
  /** Continues from the checkpoint, and returns the operation's failure, if any. Throws if it should be tried again. */
  run(parts: JobParts<R>): Promise<JobFailure | undefined>
  /** Whether partitions may have receipts of the operation. */
  mayHaveWritten(record: R): boolean
  /** Removes what only the running operation needed, and returns the keys that are deleted when it ends. */
  tidy(record: R, signal: Signal): Promise<string[]>
}
