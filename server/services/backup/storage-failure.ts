/** Gives the refusals of buckets the failure codes of DynamoDB's jobs. */

import type { JobFailure } from '../../cluster/jobs/account-jobs.ts'
import { BucketDenied, BucketMissing, NameRefused, ObjectMissing } from '../../ports/objects/objects.ts'
import { NoExportKey } from './encryption.ts'
import { InputChanged } from './planned-files.ts'

/** Returns undefined if the error is not a refusal. */
export function storageFailure(error: unknown): JobFailure | undefined {
  const { message } = error as Error
  if (error instanceof BucketMissing) return { code: 'S3NoSuchBucket', message }
  if (error instanceof BucketDenied) return { code: 'S3AccessDenied', message }
  if (error instanceof NameRefused) return { code: 'S3InvalidPrefix', message }
  if (error instanceof NoExportKey) return { code: 'KmsNotFoundException', message }
  return undefined
}

/** Also knows the failures of a job that reads files. */
export function inputFailure(error: unknown): JobFailure | undefined {
  if (error instanceof ObjectMissing) return { code: 'S3NoSuchKey', message: error.message }
  if (!(error instanceof InputChanged)) return storageFailure(error)
  const message = `The objects under the input prefix were changed during the operation. ${error.message}`
  return { code: 'ObjectModifiedInS3DuringImport', message }
}
