/** Finds out whether a request has failed because a key service is down. The request only sees a missing leader. */

import { withTimeout } from '../../../base/async/timeout.ts'
import type { Clock } from '../../../base/clock.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import type { ExplainFailure } from './full-etcd.ts'
import { ENCRYPTION_PROBLEMS, type ServiceProblem } from './service-problems.ts'

const CACHE_MS = 1000
const TIMEOUT_MS = 500

/** Extends `explain` with what the controller has recorded about the keys of the request's own tables. */
export function withKeyFailures(explain: ExplainFailure, metadata: Metadata, clock: Clock): ExplainFailure {
  let cached: { until: number; failures: Promise<ServiceProblem[]> } | undefined
  const read = async () =>
    (await metadata.list(ENCRYPTION_PROBLEMS))
      .map(({ value }) => JSON.parse(value) as ServiceProblem)
      .filter(({ reason }) => reason === 'EncryptionKeyFailed' || reason === 'EncryptionKeyInaccessible')
  return async (refusal, cause, tables = []) => {
    await explain(refusal, cause, tables)
    const now = clock.monotonic()
    // If the problems cannot be read, the client gets the refusal without this explanation.
    if (!cached || now > cached.until)
      cached = { until: now + CACHE_MS, failures: withTimeout(clock, TIMEOUT_MS, read()).catch(() => []) }
    const names = tables.map(qualifiedName)
    const failure = (await cached.failures).find(({ table = '' }) => names.includes(table))
    if (failure) refusal.message = `${refusal.message.replace(/\.$/, '')}; ${failure.what}`
  }
}
