/**
 * Polls the cluster state with one request and reports which tables and pools have changed.
 *
 * Every state that a caller gets is compared, and not only those of the polls. A reconciler can see an election that
 * begins and ends between two polls, and must run again when it is over.
 */

import { Periodic } from '../server/base/async/periodic.ts'
import type { Clock } from '../server/base/clock.ts'
import type { Logger } from '../server/base/logger.ts'
import type { Api } from './dataplane/api.ts'
import {
  backupProblem,
  type ClusterState,
  clusterProblem,
  gapProblem,
  keyProblem,
  logProblem,
  replicationProblem,
} from './dataplane/state.ts'

/** `zones` lists the pools whose set of zones has changed. */
export type Changed = { tables: string[]; pools: string[]; zones: string[] }

const POLL_MS = 3000
const FRESH_MS = 1000
const SILENCE_MS = 30_000
const NOTHING: ClusterState = { nodes: [], tables: [], partitions: [], problems: [] }
/** Lags are compared in whole minutes. */
const MINUTE_MS = 60_000

export class Observer {
  readonly #api: Api
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #changed: (changed: Changed) => void
  #asked: { at: number; state: Promise<ClusterState> } | undefined
  #heardAt = Number.NEGATIVE_INFINITY
  #compared = NOTHING
  #last = new Map<string, string>()
  readonly #polling: Periodic

  constructor(api: Api, clock: Clock, logger: Logger, changed: (changed: Changed) => void) {
    this.#api = api
    this.#clock = clock
    this.#logger = logger
    this.#changed = changed
    this.#polling = new Periodic(clock, POLL_MS, () => this.#poll())
  }

  start(): void {
    this.#polling.start()
    void this.#poll()
  }

  stop(): void {
    this.#polling.stop()
  }

  /** Returns the state, at most a second old. Concurrent callers share one request. Errors: ApiError. */
  async state(): Promise<ClusterState> {
    const state = await this.#ask()
    this.#heardAt = this.#clock.monotonic()
    this.#compare(state)
    return state
  }

  #ask(): Promise<ClusterState> {
    const now = this.#clock.monotonic()
    if (!this.#asked || now - this.#asked.at > FRESH_MS) {
      const state = this.#api.cluster()
      this.#asked = { at: now, state }
      // The callers get the error. It is only not cached.
      state.catch(() => {
        this.#asked = undefined
      })
    }
    return this.#asked.state
  }

  /** Whether no API server has answered for 30 seconds. */
  isSilent(): boolean {
    return this.#clock.monotonic() - this.#heardAt > SILENCE_MS
  }

  async #poll(): Promise<void> {
    try {
      await this.state()
    } catch (error) {
      this.#logger.debug({ err: error }, 'cannot read the cluster state')
      // This marks everything as changed, now and again when a server answers.
      if (this.isSilent()) this.#compare(NOTHING)
    }
  }

  #compare(state: ClusterState): void {
    if (state === this.#compared) return
    this.#compared = state
    const now = digest(state)
    const differing = [...new Set([...now.keys(), ...this.#last.keys()])].filter(
      key => now.get(key) !== this.#last.get(key),
    )
    this.#last = now
    const named = (kind: string) => differing.flatMap(key => (key.startsWith(kind) ? [key.slice(kind.length)] : []))
    const changed = { tables: named('table '), pools: named('pool '), zones: named('zones ') }
    if (this.#polling.isStarted && differing.length > 0) this.#changed(changed)
  }
}

/** Summarizes the state that matters to each table and pool as a comparable string. */
function digest(state: ClusterState): Map<string, string> {
  const { nodes, tables, partitions } = state
  const unled = new Map<string, number>()
  for (const { table, leader } of partitions)
    if (table !== null && leader === null) unled.set(table, (unled.get(table) ?? 0) + 1)
  const pools = Map.groupBy(nodes, ({ pool }) => pool ?? '')
  const texts = new Map<string, string>()
  for (const { name, pool, replicas, publishLagMs = -1 } of tables)
    texts.set(
      `table ${name}`,
      [
        replicas.healthy,
        replicas.wanted,
        unled.get(name),
        Math.floor(publishLagMs / MINUTE_MS),
        backupProblem(state, name)?.reason,
        clusterProblem(state, name, pool)?.reason,
        gapProblem(state, name)?.message,
        keyProblem(state, name)?.reason,
        logProblem(state, name)?.reason,
        replicationProblem(state, name)?.reason,
      ].join(),
    )
  for (const [pool, own] of pools) {
    const said = own.map(({ name, live, draining, empty, zone, replicas, healthy }) =>
      [name, live, draining, empty, zone, replicas - healthy].join(' '),
    )
    texts.set(`pool ${pool}`, said.sort().join())
    const zones = own.flatMap(({ live, zone }) => (live ? (zone ?? []) : []))
    texts.set(`zones ${pool}`, [...new Set(zones)].sort().join())
  }
  return texts
}
