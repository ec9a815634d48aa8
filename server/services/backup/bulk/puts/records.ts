/** The metadata records of bulk puts. */

import type { Compression } from '../../../../base/files/decompress.ts'
import type { JobFailure } from '../../../../cluster/jobs/account-jobs.ts'
import { exportsFolder } from '../../exports/exports.ts'
import type { BulkParameters, BulkRecord, Checkpoint } from '../records.ts'

export type OutputType = 'ERROR' | 'CONDITION_CHECK_FAILURE'

/** The parameters of StartBulkPutItems, with defaults filled in. */
export type PutParameters = BulkParameters & {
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
}

/** Everything before this point of the input has been written or reported. */
export type PutCheckpoint = Checkpoint & {
  /** The next record is the one at `index` in the input object at `object`. Both count from 0. */
  object: number
  index: number
  inputBytes: number
  tableBytes: number
  /** The number of output files of each type. */
  outputFiles: Record<OutputType, number>
  /** An input object could not be read to its end. */
  isIncomplete?: boolean
  /** The output cannot be written. The items are written all the same. */
  outputFailure?: JobFailure
}

export type PutRecord = BulkRecord<PutParameters, PutCheckpoint> & {
  /** This is set before the first write. The digest covers the names and versions of the input objects. */
  input?: { bytes: number; digest: string }
}

export const FIRST_CHECKPOINT: PutCheckpoint = {
  object: 0,
  index: 0,
  number: 0,
  processed: 0,
  failed: 0,
  inputBytes: 0,
  tableBytes: 0,
  outputFiles: { ERROR: 0, CONDITION_CHECK_FAILURE: 0 },
}

/** The names of all objects that bulk operations write start with this text. */
export function bulkOutputFolder(prefix: string | undefined): string {
  return `${exportsFolder(prefix)}BulkOperation/`
}

/** The names of all objects that this operation writes start with this text. */
export function outputRoot({ parameters, account, id }: PutRecord): string {
  return `${bulkOutputFolder(parameters.output.S3KeyPrefix)}${account}:${id}`
}
