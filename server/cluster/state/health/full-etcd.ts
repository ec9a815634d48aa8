/**
 * Finds out whether requests fail because etcd is full. The requests themselves only see partitions without a leader.
 * API servers cannot reach a separate etcd for logs, so storage nodes record its refusals in the metadata.
 */

import { withTimeout } from '../../../base/async/timeout.ts'
import type { Clock } from '../../../base/clock.ts'
import type { DynamoError } from '../../../data/model/errors.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { FREE_ETCD_SPACE } from '../../../ports/etcd/space.ts'
import { LOG_FULL } from '../../../ports/metadata/keys.ts'
import { type Metadata, MetadataLost } from '../../../ports/metadata/metadata.ts'

const REPORT_MS = 5000
/** Replicas keep trying to lead, so they renew the report for as long as etcd is full. */
const REPORT_LIFETIME_MS = 3 * REPORT_MS
const CACHE_MS = 1000
const TIMEOUT_MS = 500

const FULL = `is full (alarm NOSPACE) and refuses writes; ${FREE_ETCD_SPACE}`

/** Returns the function that a storage node calls whenever the log's etcd refuses a write for lack of space. */
export function fullLogReporter(metadata: Metadata, clock: Clock): () => void {
  let reportedAt = Number.NEGATIVE_INFINITY
  return () => {
    if (clock.monotonic() - reportedAt < REPORT_MS) return
    reportedAt = clock.monotonic()
    // This fails if the metadata is in the same etcd, which the API servers then ask themselves.
    metadata.commit({ guards: [], puts: [{ key: LOG_FULL, value: `${clock.now()}` }] }).catch(() => {})
  }
}

/** Errors: MetadataUnavailable. */
export async function isLogFull(metadata: Metadata, now: number): Promise<boolean> {
  const report = await metadata.get(LOG_FULL)
  return report !== undefined && now - Number(report.value) < REPORT_LIFETIME_MS
}

/** Gives an internal error a message that names its cause. `cause` is the original error. It never fails. */
export type ExplainFailure = (
  refusal: DynamoError,
  cause: unknown,
  tables?: TableRecord[],
  waitedMs?: number,
) => Promise<void>

export function failureExplainer(metadata: Metadata, clock: Clock): ExplainFailure {
  let cached: { until: number; message: Promise<string | undefined> } | undefined
  const diagnose = async () => {
    if ((await metadata.space?.())?.isFull) return `etcd ${FULL}`
    return (await isLogFull(metadata, clock.now())) ? `The etcd of the logs ${FULL}` : undefined
  }
  return async (refusal, cause) => {
    const now = clock.monotonic()
    if (!cached || now > cached.until)
      cached = { until: now + CACHE_MS, message: withTimeout(clock, TIMEOUT_MS, diagnose()).catch(messageIfLost) }
    // The first refused writes can be ahead of the diagnosis. Only the text of their error survives RPC.
    const isRefused = String(refusal.cause ?? cause).includes(FREE_ETCD_SPACE)
    refusal.message = (await cached.message) ?? (isRefused ? `etcd ${FULL}` : refusal.message)
  }
}

function messageIfLost(error: unknown): string | undefined {
  return error instanceof MetadataLost ? error.message : undefined
}
