/** The summaries of the jobs in which other processes than the controller take part. See ../jobs/README.md. */
import { PARALLEL_JOBS } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'

export type ParallelJobKind = 'backup' | 'recovery-base' | 'restore' | 'import' | 'export' | 'revert'

export type JobAbout = {
  /** All attempts at one job have the same ID. That of a backup, export or import is the metadata key of its record. */
  id: string
  kind: ParallelJobKind
  /** The qualified name and the ID of the table. A restore or import names the table that it fills. */
  table: string
  tableId: string
}

/** Times are epoch milliseconds. */
export type JobSummary = JobAbout & {
  attempt: string
  since: number
  /** The progress from 0 to 1, the time at which it last grew, and the time that the rest takes at the recent pace. */
  progress: number
  advancedAt?: number
  remainingMs?: number
  /** Which node lacks the space for the job, while it waits for that. */
  lacksSpace?: string
  /** The bytes that the whole job adds to each node. */
  needs?: Record<string, number>
}

/** Errors: MetadataUnavailable. */
export async function listParallelJobs(metadata: Pick<Metadata, 'list'>): Promise<JobSummary[]> {
  return (await metadata.list(PARALLEL_JOBS)).map(({ value }) => JSON.parse(value) as JobSummary)
}
