/**
 * Collects the current request rates of tables from all API servers, for the console's charts. API servers do not
 * connect to each other, so they report through the metadata, and only for a minute after somebody has asked.
 */
import type { Clock } from '../base/clock.ts'
import type { Logger } from '../base/logger.ts'
import { Periodic } from '../base/periodic.ts'
import type { LeaseKeeper } from '../cluster/state/lease-keeper.ts'
import type { Metadata } from '../ports/metadata/metadata.ts'
import { type Activity, ratesBetween, type Sample, sampleOf, sumOf } from './activity-rates.ts'
import type { Definition } from './definition.ts'

const DEMAND = 'activity/demand'
const REPORTS = 'activity/reports/'
const DEMAND_MS = 60_000
const FIRST_INTERVAL_MS = 1000
const INTERVAL_MS = 5000
/** A server with many busy tables reports less often, so that it writes at most this much to the metadata. */
const BYTES_PER_MS = 2

type Demand = { until: number }
type Deps = { metadata: Metadata; clock: Clock }
type ReporterDeps = Deps & { leaseKeeper: Pick<LeaseKeeper, 'lease'>; logger: Logger }

/** `servers` counts the API servers in the sum. It is 0 until the first reports have arrived. */
export type ClusterActivity = { servers: number; tables: Activity }

/** Returns the latest rates and asks the servers to keep reporting. */
export async function readActivity({ metadata, clock }: Deps): Promise<ClusterActivity> {
  const [demand, reports] = await Promise.all([metadata.get(DEMAND), metadata.list(REPORTS)])
  if (!demand || (JSON.parse(demand.value) as Demand).until < clock.now() + DEMAND_MS / 2) {
    const value = JSON.stringify({ until: clock.now() + DEMAND_MS } satisfies Demand)
    await metadata.commit({ guards: [{ key: DEMAND, version: demand?.version ?? 0 }], puts: [{ key: DEMAND, value }] })
  }
  return { servers: reports.length, tables: sumOf(reports.map(({ value }) => new Map(JSON.parse(value)))) }
}

/** Runs in the main process of each API server. */
export class ActivityReporter {
  readonly #deps: ReporterDeps
  readonly #metrics: () => Promise<Definition[]>
  readonly #schedule: Periodic
  #intervalMs = INTERVAL_MS
  #until = 0
  #previous: Sample | undefined
  #unwatch = () => {}

  constructor(deps: ReporterDeps, metrics: () => Promise<Definition[]>) {
    this.#deps = deps
    this.#metrics = metrics
    this.#schedule = new Periodic(
      deps.clock,
      () => this.#intervalMs,
      () => this.#report(),
      error => deps.logger.debug({ err: error }, 'cannot report table activity; retrying'),
    )
  }

  async start(): Promise<void> {
    this.#unwatch = await this.#deps.metadata.watch(DEMAND, changes => {
      for (const { entry } of changes) if (entry) this.#until = (JSON.parse(entry.value) as Demand).until
      if (!this.#isWanted() || this.#schedule.isStarted) return
      this.#schedule.start()
      this.#schedule.runAfter(0)
    })
  }

  stop(): void {
    this.#unwatch()
    this.#schedule.stop()
  }

  #isWanted(): boolean {
    return this.#deps.clock.now() < this.#until
  }

  async #report(): Promise<void> {
    const { metadata, clock, leaseKeeper } = this.#deps
    const { lease } = leaseKeeper
    if (!lease) return
    const key = REPORTS + lease.id
    if (!this.#isWanted()) return this.#withdraw(key)
    const previous = this.#previous
    this.#previous = await sampleOf(await this.#metrics(), clock.monotonic())
    this.#intervalMs = FIRST_INTERVAL_MS
    if (!previous) return
    const value = JSON.stringify([...ratesBetween(previous, this.#previous)])
    this.#intervalMs = Math.max(INTERVAL_MS, value.length / BYTES_PER_MS)
    await metadata.commit({ guards: [], puts: [{ key, value, lease }] })
  }

  async #withdraw(key: string): Promise<void> {
    this.#previous = undefined
    await this.#deps.metadata.commit({ guards: [], deletes: [key] })
    if (!this.#isWanted()) this.#schedule.stop()
  }
}
