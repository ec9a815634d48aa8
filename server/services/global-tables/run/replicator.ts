/** The controller task that keeps one run for each global table, and finishes the tables that have left their groups. */

import type { Signal } from '../../../base/async/signal.ts'
import { passedTime } from '../../../base/clock.ts'
import { invariant } from '../../../base/invariant.ts'
import { Supervisor } from '../../../cluster/jobs/supervisor.ts'
import { LeaderClient } from '../../../cluster/router/leader-client.ts'
import { progressKey, type RegionProgress } from '../../../cluster/state/regions.ts'
import { accountOf, qualifiedName } from '../../../data/model/account.ts'
import { hasGroup, isGlobal, isGone, peersOf, selfOf } from '../../../data/model/replication-group.ts'
import type { GlobalTable, TableRecord } from '../../../data/model/table.ts'
import type { Server } from '../../../gateway/service.ts'
import { REPLICATION, SCALABLE_TARGETS } from '../../../ports/metadata/keys.ts'
import { RequestMeter } from '../../../telemetry/request.ts'
import { Epochs, epochsPrefix } from '../epochs.ts'
import type { PeerReport } from '../metrics.ts'
import type { Timing } from '../timing.ts'
import type { RunDeps } from './deps.ts'
import { IdleWatch } from './idle-watch.ts'
import { RegionRun } from './region-run.ts'

const DAY_MS = 86_400_000
/** It exceeds the time after which peers give up on a region. */
const KEEP_ENDED_MS = 30 * DAY_MS

/** `table` is the record that the run was last woken for. */
type Running = { run: RegionRun; table: TableRecord }

export class Replicator {
  readonly #server: Server
  readonly #timing: Timing
  readonly #supervisor: Supervisor<Running>
  readonly #idleWatch: IdleWatch
  /** The last progress of the runs that have ended since the records were tidied. */
  readonly #ended = new Map<string, RegionProgress>()
  #signal: Signal | undefined
  #tidiedAt = Number.NEGATIVE_INFINITY

  constructor(server: Server, timing: Timing) {
    this.#server = server
    this.#timing = timing
    this.#idleWatch = new IdleWatch({ ...server, timing })
    this.#supervisor = new Supervisor<Running>(server, {
      intervalMs: timing.exchangeMs,
      round: () => this.#round(),
      onError: this.#cannotCheck,
      end: ({ run }, member) => {
        run.stop()
        this.#ended.set(member, run.progress)
      },
    })
  }

  start(signal: Signal): this {
    this.#signal = signal
    this.#tidiedAt = Number.NEGATIVE_INFINITY
    // Auto scaling is shared with the peers, but is not part of the table's record.
    const resumeAll = () => {
      for (const { run } of this.#supervisor.runs.values()) run.resume()
    }
    this.#supervisor.start([SCALABLE_TARGETS], resumeAll).catch(this.#cannotCheck)
    this.poll()
    return this
  }

  stop(): void {
    void this.#supervisor.stop()
    this.#ended.clear()
  }

  /** The catalog has its own watch, and gets a moment to see the same change. */
  poll(): void {
    this.#server.clock.after(5, this.#supervisor.poll)
  }

  reports(): PeerReport[] {
    return [...this.#supervisor.runs.values()].flatMap(({ run }) => run.reports())
  }

  readonly #cannotCheck = (err: Error): void =>
    this.#server.logger.warn({ err }, 'cannot check the global tables; retrying')

  async #round(): Promise<void> {
    const { tables, metadata, clock } = this.#server
    const signal = this.#signal
    invariant(signal !== undefined, 'the replicator runs before it was started')
    const grouped = tables.records().filter(hasGroup)
    const wanted = new Map(grouped.filter(isGlobal).map(table => [table.group.self, table]))
    for (const [member, table] of this.#supervisor.assign(wanted, () => true)) {
      const saved = await metadata.get(progressKey(member))
      if (!this.#supervisor.isStarted || signal !== this.#signal) return
      const progress: RegionProgress = saved ? JSON.parse(saved.value) : { table: qualifiedName(table), peers: {} }
      const run = new RegionRun(this.#depsOf(table, signal), { ...progress, endedAt: undefined, ending: undefined })
      this.#supervisor.runs.set(member, { run, table })
    }
    for (const [member, running] of this.#supervisor.runs) {
      if (running.table !== wanted.get(member)) running.run.wake()
      running.table = wanted.get(member) ?? running.table
    }
    for (const table of grouped)
      if (table.filling && table.status === 'CREATING' && peersOf(table).length === 0) await this.#endFilling(table)
    if (this.#ended.size > 0 || clock.monotonic() - this.#tidiedAt > DAY_MS) await this.#tidy()
  }

  #depsOf(first: GlobalTable, signal: Signal): RunDeps {
    const { tables, leaders, clock, random, telemetry, callOf } = this.#server
    const isSame = (table: TableRecord | undefined): table is GlobalTable => table?.group?.self === first.group.self
    let known = first
    const call = () => {
      const requestId = random.uuid()
      return callOf({ account: accountOf(first), requestId, meter: new RequestMeter(telemetry, undefined, requestId) })
    }
    return {
      ...this.#server,
      routes: new LeaderClient(tables, leaders, clock),
      epochs: new Epochs(this.#server.metadata),
      idleWatch: this.#idleWatch,
      timing: this.#timing,
      signal,
      call,
      table() {
        const cached = tables.find(qualifiedName(first))
        if (isSame(cached)) known = cached
        return known
      },
      async change(change) {
        const own = call().database.tables
        await own.change(first.name, current => (isSame(current) && isGlobal(current) ? change(current) : current))
        await own.refresh(first.name)
      },
    }
  }

  /** A table that was removed while it was filled is deleted. One whose peers are all gone has the only copy left. */
  async #endFilling(table: GlobalTable): Promise<void> {
    const { tables, logger } = this.#server
    const name = qualifiedName(table)
    const checked = (current: TableRecord) => {
      if (current.id !== table.id || !current.filling || current.status !== 'CREATING')
        throw new Error(`${name} has changed`)
      return current
    }
    if (isGone(selfOf(table.group))) return void (await tables.delete(name, checked))
    logger.error({ table: name }, 'a new region has lost its last peer, and lacks some items')
    await tables.change(name, current => ({ ...checked(current), filling: undefined, matchedSource: false }))
  }

  /** Marks the progress records of members that have left, and deletes them when no peer can need them any more. */
  async #tidy(): Promise<void> {
    const { metadata, tables, clock, logger } = this.#server
    for (const { key, value, version } of await metadata.list(REPLICATION)) {
      const member = key.slice(REPLICATION.length)
      if (this.#supervisor.runs.has(member)) continue
      const guards = [{ key, version }]
      const {
        table: name,
        endedAt,
        creationError,
      } = { ...(JSON.parse(value) as RegionProgress), ...this.#ended.get(member) }
      if (endedAt !== undefined) {
        if (passedTime(clock) - endedAt > KEEP_ENDED_MS) await metadata.commit({ guards, deletes: [key] })
        continue
      }
      const table = await tables.latest(name)
      const own = table && hasGroup(table) && table.group.self === member ? table : undefined
      const ending = own && endingOf(own)
      if (own && isGlobal(own)) continue
      if (ending === 'removed')
        logger.error({ table: name }, 'this region was removed from the group, and its table is now regional')
      for (const epoch of await metadata.list(epochsPrefix(member)))
        await metadata.commit({ guards, deletes: [epoch.key] })
      const ended: RegionProgress = { table: name, peers: {}, endedAt: clock.now(), ending, creationError }
      await metadata.commit({ guards, puts: [{ key, value: JSON.stringify(ended) }] })
    }
    this.#ended.clear()
    this.#tidiedAt = clock.monotonic()
  }
}

function endingOf({ group, status, filling, matchedSource }: GlobalTable): RegionProgress['ending'] {
  if (status === 'DELETING') return undefined
  if (selfOf(group).status === 'REMOVED') return 'removed'
  return selfOf(group).status === 'CREATING' && (filling || matchedSource === false) ? 'incomplete' : undefined
}
