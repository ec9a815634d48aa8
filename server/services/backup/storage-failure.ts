/** Gives the refusals of buckets the failure codes of DynamoDB's jobs. */

import type { JobFailure } from '../../cluster/jobs/account-jobs.ts'
import { BucketDenied, BucketMissing, NameRefused } from '../../ports/objects/objects.ts'
import { NoExportKey } from './encryption.ts'

/** Returns undefined if the error is not a refusal, so that a retry may help. */
export function storageFailure(error: unknown): JobFailure | undefined {
  const { message } = error as Error
  if (error instanceof BucketMissing) return { code: 'S3NoSuchBucket', message }
  if (error instanceof BucketDenied) return { code: 'S3AccessDenied', message }
  if (error instanceof NameRefused) return { code: 'S3InvalidPrefix', message }
  if (error instanceof NoExportKey) return { code: 'KmsNotFoundException', message }
  return undefined
}
