/** What the metadata records of bulk puts and reverts have in common. */

import type { JobFailure } from '../../../cluster/jobs/account-jobs.ts'

/** The parameters of a request, with defaults filled in. A retry must have the same ones. */
export type BulkParameters = {
  tableName: string
  maxUnits?: number
  tier: 'STANDARD' | 'ACCELERATED'
  clientToken: string
}

/** All records before this point have been written or reported. */
export type Checkpoint = {
  /** The next record has this number in the receipts of partitions. */
  number: number
  processed: number
  failed: number
}

/** Times are epoch milliseconds. */
export type BulkRecord<Parameters extends BulkParameters = BulkParameters, Progress extends Checkpoint = Checkpoint> = {
  id: string
  account: string
  tableId: string
  parameters: Parameters
  status: 'IN_PROGRESS' | 'CANCELLING' | 'COMPLETED' | 'COMPLETED_WITH_ERRORS' | 'CANCELLED' | 'FAILED'
  startedAt: number
  endedAt?: number
  /** Each run of the job takes the next number. Only the latest run may change the record. */
  attempt: number
  checkpoint: Progress
  /**
   * This is set when nothing more will be written. The status changes when the receipts have been released. No write of
   * the operation is dated after `lastTime`.
   */
  outcome?: { failure?: JobFailure; usage: IndexUsage; lastTime?: number }
}

/** Billed bytes by index name. */
export type IndexUsage = { local: [string, number][]; global: [string, number][]; vector?: [string, number][] }

/** Ends an operation as FAILED. */
export class BulkFailure extends Error {
  override name = 'BulkFailure'
  readonly failure: JobFailure

  constructor(failure: JobFailure) {
    super(failure.message)
    this.failure = failure
  }
}

export const DAY_MS = 24 * 3600 * 1000
/** An operation fails after this time. Partitions keep its receipts for a day longer. */
export const MAX_DURATION_MS = 30 * DAY_MS

export function isRunning({ status }: BulkRecord): boolean {
  return status === 'IN_PROGRESS' || status === 'CANCELLING'
}
