/**
 * The controller task that moves replicas and leaders. Each round reads records and reports, asks the planner for the
 * next steps, and commits each with a guard. All state is in the records, so another controller can continue.
 * The same records and reports show which operations make no progress.
 */

import { withPauses } from '../../../base/async/pausing.ts'
import { Periodic } from '../../../base/async/periodic.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import { CONTROLLER } from '../../../ports/metadata/keys.ts'
import type { Commit, Metadata } from '../../../ports/metadata/metadata.ts'
import { ClusterState } from '../../state/cluster-state.ts'
import { Stalls } from '../../state/health/stalls.ts'
import type { LeaseKeeper } from '../../state/lease-keeper.ts'
import { type ControllerRecord, partitionKey } from '../../state/records.ts'
import { askForReports, askForSpaces, type Reporters } from '../../state/reports/replica-reports.ts'
import { waitsOf } from '../waits.ts'
import { type ClusterView, clusterViewOf } from './cluster-view.ts'
import { NodeLiveness } from './node-liveness.ts'
import { MOVE_LIMITS, type MoveLimits, nextSteps, type RebalanceStep } from './planner.ts'
import { Weights } from './weights.ts'

export type RebalancerDeps = {
  metadata: Metadata
  leaseKeeper: LeaseKeeper
  reporters: Reporters
  clock: Clock
  logger: Logger
  /** The sampler of splits supplies the work of the partitions. Without it, only sizes and numbers count. */
  weights?: Weights
}

export type RebalancerOptions = ControllerRecord & {
  limits?: MoveLimits
  intervals?: RebalanceIntervals
}

export type RebalanceIntervals = {
  /** The interval between rounds while a move or transfer is in progress. */
  busyMs: number
  /** The interval between rounds otherwise. */
  idleMs: number
  /** A node must be up for this long before leadership returns to it. */
  steadyMs: number
  /** The backoff after a failed move. */
  joinAgainMs: number
  /** The backoff after a failed leadership transfer. */
  leadAgainMs: number
}

const INTERVALS: RebalanceIntervals = {
  busyMs: 1000,
  idleMs: 5000,
  steadyMs: 5000,
  joinAgainMs: 60_000,
  leadAgainMs: 10_000,
}
/** A change starts a round after this delay, so that a burst of changes is handled at once. */
const SOON_MS = 50
/** After a round, pause up to ten times as long as it took, so that constant changes do not keep the planner busy. */
const PAUSE_FACTOR = 10
/** A round reads the reports of all replicas. After one that had nothing to do, the pause grows with their number. */
const PAUSE_MS_PER_PARTITION = { busy: 0.2, otherwise: 1 }
/** A change of the work starts a round after this delay. */
const WORK_MS = 15_000
/** While all is well, records and work announce their changes. Sizes change slowly, and are compared at this interval. */
const CALM_MS = 600_000

/** `busy` expects more work soon. `waiting` depends on the time or on reports, for example while a node is down. */
type Outlook = 'busy' | 'waiting' | 'calm'

export class Rebalancer {
  readonly #deps: RebalancerDeps
  readonly #options: RebalancerOptions
  readonly #intervals: RebalanceIntervals
  #running: { state: ClusterState; liveness: NodeLiveness; stalls: Stalls } | undefined
  /** The end of each backoff, by partition and node. */
  readonly #backoffs = new Map<string, number>()
  readonly #weights: Weights
  readonly #rounds: Periodic
  /** When the next round is due, by the monotonic clock. */
  #due = Number.POSITIVE_INFINITY
  #isInRound = false
  /** The minimum pause before the next round. */
  #pauseMs = 0
  /** The earliest time of the next round, by the monotonic clock. */
  #notBefore = 0
  /** A record changed during the current round. */
  #isStale = false

  constructor(deps: RebalancerDeps, options: RebalancerOptions) {
    this.#deps = deps
    this.#options = options
    this.#intervals = options.intervals ?? INTERVALS
    this.#weights = deps.weights ?? new Weights()
    this.#weights.onChange = () => this.#wake(WORK_MS)
    this.#rounds = new Periodic(deps.clock, this.#intervals.idleMs, () => this.#round())
  }

  async start(): Promise<void> {
    const state = new ClusterState()
    const liveness = new NodeLiveness(state, this.#deps, this.#intervals.steadyMs)
    const own = { state, liveness, stalls: new Stalls(this.#deps, 'stalled-tables') }
    this.#running = own
    await this.#announce()
    await state.watch(this.#deps.metadata, () => this.#wake(SOON_MS))
    if (this.#running !== own) return state.stop()
    this.#rounds.start()
    this.#wake(0)
  }

  stop(): void {
    this.#rounds.stop()
    this.#due = Number.POSITIVE_INFINITY
    this.#running?.state.stop()
    this.#running = undefined
  }

  /** Publishes the controller's settings. */
  async #announce(): Promise<void> {
    const { metadata, leaseKeeper } = this.#deps
    const { placement, repairAfterMs, authentication } = this.#options
    const { lease } = leaseKeeper
    if (!lease) return
    await metadata.commit({
      guards: [],
      puts: [{ key: CONTROLLER, value: JSON.stringify({ placement, repairAfterMs, authentication }), lease }],
    })
  }

  #wake(ms: number): void {
    const { clock } = this.#deps
    const wait = Math.max(ms, this.#pauseMs, this.#notBefore - clock.monotonic())
    const due = clock.monotonic() + wait
    if (this.#isInRound) this.#isStale = true
    if (!this.#rounds.isStarted || due >= this.#due || this.#isInRound) return
    this.#due = due
    this.#rounds.runAfter(wait)
  }

  async #round(): Promise<void> {
    this.#due = Number.POSITIVE_INFINITY
    this.#isInRound = true
    this.#isStale = false
    const startedAt = this.#deps.clock.monotonic()
    const outlook = await this.#planAndCommit()
    this.#isInRound = false
    const { busyMs, idleMs } = this.#intervals
    this.#pauseMs = Math.min(busyMs, (this.#deps.clock.monotonic() - startedAt) * PAUSE_FACTOR)
    const partitions = this.#running?.state.partitions.size ?? 0
    const restMs = partitions * PAUSE_MS_PER_PARTITION[outlook === 'busy' ? 'busy' : 'otherwise']
    this.#notBefore = this.#deps.clock.monotonic() + Math.min(idleMs, restMs)
    this.#wake(this.#isStale ? SOON_MS : { busy: busyMs, waiting: idleMs, calm: CALM_MS }[outlook])
  }

  /** Plans and commits the next steps. */
  async #planAndCommit(): Promise<Outlook> {
    const running = this.#running
    if (!running) return 'waiting'
    const { state, liveness, stalls } = running
    const { clock, reporters, logger } = this.#deps
    try {
      await liveness.note()
      const [reports, spaces] = await Promise.all([
        askForReports(reporters, state.nodes.values(), clock),
        askForSpaces(reporters, state.nodes.values(), clock),
      ])
      if (this.#running !== running) return 'waiting'
      this.#weights.forgetAllBut(state.partitions)
      const insight = { observation: liveness, spaces, weights: this.#weights }
      const view = await withPauses(clock, clusterViewOf(state, reports, this.#options, clock.now(), insight))
      const plan = nextSteps(view, this.#options.limits ?? MOVE_LIMITS, (id, node) => this.#isInBackoff(id, node))
      const steps = await withPauses(clock, plan)
      if (this.#running !== running) return 'waiting'
      for (const step of steps) await this.#commit(step)
      const leaders = (id: string) => state.leaders.get(id)
      const waits = waitsOf({ tables: state.existingTables, partitions: view.partitions, leaders, reports })
      await stalls.observe(waits)
      if (steps.length > 0 || view.partitions.some(({ record }) => record.move || record.lead)) return 'busy'
      return this.#isCalm(view) && waits.length === 0 ? 'calm' : 'waiting'
    } catch (error) {
      logger.warn({ err: error }, 'a rebalancing round failed; retrying')
      return 'busy'
    }
  }

  #isCalm({ nodes, partitions }: ClusterView): boolean {
    const now = this.#deps.clock.monotonic()
    // A backoff may have ended after the planner asked about it.
    const hadBackoffs = this.#backoffs.size > 0
    for (const [key, until] of this.#backoffs) if (until <= now) this.#backoffs.delete(key)
    if (hadBackoffs || ![...nodes.values()].every(({ live, steady }) => live && steady)) return false
    return partitions.every(
      ({ record, healthy, hasDeadRows }) => !hasDeadRows && record.replicas.every(node => healthy.has(node)),
    )
  }

  /** Commits a step. If the guard fails, the newer record's watch event starts another round. */
  async #commit({ partition: { record, version, name }, next, what, givesUp }: RebalanceStep): Promise<void> {
    const { metadata, logger, clock } = this.#deps
    const { id } = record
    if (givesUp) {
      const { joinAgainMs, leadAgainMs } = this.#intervals
      const again = clock.monotonic() + (next.lead === record.lead ? joinAgainMs : leadAgainMs)
      this.#backOff(id, next.lead === record.lead ? record.move?.joining : record.lead?.node, again)
    }
    const key = partitionKey(id)
    const commit: Commit = { guards: [{ key, version }], puts: [{ key, value: JSON.stringify(next) }] }
    if (await metadata.commit(commit)) logger.info({ partition: id, name }, what)
  }

  #backOff(partition: string, node: string | undefined, until: number): void {
    if (node !== undefined) this.#backoffs.set(`${partition} ${node}`, until)
  }

  #isInBackoff(partition: string, node: string): boolean {
    if (this.#backoffs.size === 0) return false
    const until = this.#backoffs.get(`${partition} ${node}`)
    if (until === undefined) return false
    if (until > this.#deps.clock.monotonic()) return true
    this.#backoffs.delete(`${partition} ${node}`)
    return false
  }
}
