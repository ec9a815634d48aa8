/** The metadata records of bulk operations. */

import type { Compression } from '../../../base/files/decompress.ts'
import type { JobFailure } from '../../../cluster/jobs/account-jobs.ts'
import { exportsFolder } from '../exports/exports.ts'

export type OutputType = 'ERROR' | 'CONDITION_CHECK_FAILURE'

/** The parameters of StartBulkPutItems, with defaults filled in. */
export type BulkParameters = {
  tableName: string
  input: {
    S3Bucket: string
    S3BucketOwner: string
    S3KeyPrefix?: string
    InputFormat: 'DYNAMODB_JSON' | 'ION'
    InputCompressionType: Compression
  }
  output: {
    S3Bucket: string
    S3BucketOwner: string
    S3KeyPrefix?: string
    S3SseAlgorithm?: 'AES256' | 'KMS'
    S3SseKmsKeyId?: string
    OutputType: OutputType[]
  }
  maxUnits?: number
  tier: 'STANDARD' | 'ACCELERATED'
  clientToken: string
}

/** Everything before this point of the input has been written or reported. */
export type Checkpoint = {
  /** The next record is the one at `index` in the input object at `object`. Both count from 0. */
  object: number
  index: number
  /** The next record has this number in the receipts of partitions. */
  number: number
  processed: number
  failed: number
  inputBytes: number
  tableBytes: number
  /** The number of output files of each type. */
  outputFiles: Record<OutputType, number>
  /** An input object could not be read to its end. */
  isIncomplete?: boolean
  /** The output cannot be written. The items are written all the same. */
  outputFailure?: JobFailure
}

/** Times are epoch milliseconds. */
export type BulkRecord = {
  id: string
  account: string
  tableId: string
  parameters: BulkParameters
  status: 'IN_PROGRESS' | 'CANCELLING' | 'COMPLETED' | 'COMPLETED_WITH_ERRORS' | 'CANCELLED' | 'FAILED'
  startedAt: number
  endedAt?: number
  /** Each run of the job takes the next number. Only the latest run may change the record. */
  attempt: number
  /** This is set before the first write. The digest covers the names and versions of the input objects. */
  input?: { bytes: number; digest: string }
  checkpoint: Checkpoint
  /** This is set when nothing more will be written. The status changes when the receipts have been released. */
  outcome?: { failure?: JobFailure; usage: IndexUsage }
}

/** Billed bytes by index name. */
export type IndexUsage = { local: [string, number][]; global: [string, number][]; vector?: [string, number][] }

export const FIRST_CHECKPOINT: Checkpoint = {
  object: 0,
  index: 0,
  number: 0,
  processed: 0,
  failed: 0,
  inputBytes: 0,
  tableBytes: 0,
  outputFiles: { ERROR: 0, CONDITION_CHECK_FAILURE: 0 },
}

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

/** The names of all objects that bulk operations write start with this text. */
export function bulkOutputFolder(prefix: string | undefined): string {
  return `${exportsFolder(prefix)}BulkOperation/`
}

/** The names of all objects that this operation writes start with this text. */
export function outputRoot({ parameters, account, id }: BulkRecord): string {
  return `${bulkOutputFolder(parameters.output.S3KeyPrefix)}${account}:${id}`
}
