/**
 * Collects the current request rates of tables from all API servers, for the console's charts. API servers do not
 * connect to each other, so they report through the metadata, and only for a minute after somebody has asked.
 */

import type { Logger } from '../base/logger.ts'
import { type ReporterDeps, rateReporter } from '../cluster/state/reports/rate-reporter.ts'
import { ACTIVITY_DEMAND, ACTIVITY_REPORTS } from '../ports/metadata/keys.ts'
import { type FiguresByTable, ratesBetween, sampleOf, sumOf } from './activity-rates.ts'
import type { Definition } from './definition.ts'

const DEMAND_MS = 60_000
const FIRST_INTERVAL_MS = 1000
const INTERVAL_MS = 5000
/** A server with many busy tables reports less often, so that it writes at most this much to the metadata. */
const BYTES_PER_MS = 2

type Demand = { until: number }

/** `servers` counts the API servers in the sum. It is 0 until the first reports have arrived. */
export type ClusterActivity = { servers: number; tables: FiguresByTable }

/** Returns the latest rates and asks the servers to keep reporting. */
export async function readActivity({ metadata, clock }: Omit<ReporterDeps, 'leaseKeeper'>): Promise<ClusterActivity> {
  const [demand, reports] = await Promise.all([metadata.get(ACTIVITY_DEMAND), metadata.list(ACTIVITY_REPORTS)])
  if (!demand || (JSON.parse(demand.value) as Demand).until < clock.now() + DEMAND_MS / 2) {
    const value = JSON.stringify({ until: clock.now() + DEMAND_MS } satisfies Demand)
    await metadata.commit({
      guards: [{ key: ACTIVITY_DEMAND, version: demand?.version ?? 0 }],
      puts: [{ key: ACTIVITY_DEMAND, value }],
    })
  }
  return { servers: reports.length, tables: sumOf(reports.map(({ value }) => new Map(JSON.parse(value)))) }
}

/** Runs in the main process of each API server. */
export function activityReporter(deps: ReporterDeps & { logger: Logger }, metrics: () => Promise<Definition[]>) {
  const { clock, logger } = deps
  return rateReporter(deps, {
    demandKey: ACTIVITY_DEMAND,
    isExpired: ({ until }: Demand) => clock.now() >= until,
    prefix: ACTIVITY_REPORTS,
    firstIntervalMs: FIRST_INTERVAL_MS,
    intervalMs: (_, length) => Math.max(INTERVAL_MS, length / BYTES_PER_MS),
    sample: async () => sampleOf(await metrics(), clock.monotonic()),
    between: (before, after) => [...ratesBetween(before, after)],
    onError: err => logger.debug({ err }, 'cannot report table activity; retrying'),
  })
}
