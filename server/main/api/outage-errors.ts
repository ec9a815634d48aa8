/** Gives a client's internal error the cause that the status names. The request itself only saw a missing answer. */

import { recent } from '../../base/async/recent.ts'
import { withTimeout } from '../../base/async/timeout.ts'
import type { Clock } from '../../base/clock.ts'
import type { Outage } from '../../cluster/controller/causes.ts'
import { TOKENS_TABLE } from '../../cluster/router/idempotency-tokens.ts'
import { NO_LEADER } from '../../cluster/router/leader-client.ts'
import type { ExplainFailure } from '../../cluster/state/health/full-etcd.ts'
import { qualifiedName } from '../../data/model/account.ts'
import { internalServerError } from '../../data/model/errors.ts'

const UNEXPLAINED = [internalServerError().message, NO_LEADER]
/** Requests that fail sooner are typical of a failover. They must be retried at once, and must not burden etcd. */
const STALLED_MS = 2000
/** A stalled request waits this much longer if no recent diagnosis exists. */
const WAIT_MS = 3000
const REFRESH_MS = 1000
const VALID_MS = 10_000

export function withOutages(explain: ExplainFailure, read: () => Promise<Outage[]>, clock: Clock): ExplainFailure {
  let known = { outages: [] as Outage[], at: Number.NEGATIVE_INFINITY }
  const isKnown = () => clock.monotonic() - known.at < VALID_MS
  const refresh = recent(clock, REFRESH_MS, async () => {
    known = { outages: await read(), at: clock.monotonic() }
  })
  return async (refusal, cause, tables = [], waitedMs = 0) => {
    // Without a diagnosis, the client gets the original error, which is already logged.
    const refreshed = waitedMs >= STALLED_MS && withTimeout(clock, WAIT_MS, refresh()).catch(() => {})
    await explain(refusal, cause, tables)
    if (!UNEXPLAINED.includes(refusal.message)) return
    if (!isKnown()) await refreshed
    // Transactions also depend on the hidden table of tokens.
    const names = [...tables.map(qualifiedName), TOKENS_TABLE]
    const outage = known.outages.find(({ tables }) => !tables || names.some(name => tables.includes(name)))
    if (outage && isKnown()) refusal.message = `${outage.told}. Retry the request; \`tavola status\` has the details.`
  }
}
