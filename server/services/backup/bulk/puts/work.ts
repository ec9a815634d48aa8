/** Runs a bulk put: it lists the input, writes its records, and reports the outcome in the output bucket. */

import type { JobFailure } from '../../../../cluster/jobs/account-jobs.ts'
import type { Metadata } from '../../../../ports/metadata/metadata.ts'
import { openExisting } from '../../../../ports/objects/objects.ts'
import { expectedOwner } from '../../bucket-owner.ts'
import { inputFailure } from '../../storage-failure.ts'
import type { BulkWork, JobParts } from '../work.ts'
import { Ingestion, type IngestionDeps } from './ingestion.ts'
import { BulkInput } from './input.ts'
import { type ObjectResult, storedPages } from './object-results.ts'
import type { PutRecord } from './records.ts'

export type PutDeps = IngestionDeps & { metadata: Metadata }

const INCOMPLETE: JobFailure = {
  code: 'ValidationException',
  message: 'Some of the items failed validation checks and were not ingested',
}

export function putWork(deps: PutDeps): BulkWork<PutRecord> {
  return {
    kind: 'bulk_put',
    run: parts => ingest(parts, deps),
    mayHaveWritten: ({ input }) => input !== undefined,
    tidy: async record => (await storedPages(deps.metadata, record)).map(({ key }) => key),
  }
}

async function ingest(parts: JobParts<PutRecord>, deps: PutDeps): Promise<JobFailure | undefined> {
  const { attempt } = parts
  const { account, status, parameters, input: listed } = attempt.record
  if (status === 'CANCELLING' && !listed) return undefined
  const pages = await storedPages(deps.metadata, attempt.record)
  const results = pages.flatMap(({ value }) => JSON.parse(value) as ObjectResult[])
  const failureOf = (error: unknown) =>
    parts.failureOf(error, (ingestion?.progress ?? attempt.record.checkpoint).processed, inputFailure(error))
  let ingestion: Ingestion | undefined
  let failure: JobFailure | undefined
  try {
    const { S3Bucket, S3BucketOwner } = parameters.input
    const bucket = await openExisting(deps.buckets, S3Bucket, expectedOwner(S3BucketOwner, account))
    const input = await BulkInput.list(bucket, attempt.record)
    await attempt.update({ input: input.summary() })
    ingestion = new Ingestion(deps, parts, input, results)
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
