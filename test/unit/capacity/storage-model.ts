/** A model of a storage process that serves in order of arrival, and may be short of CPU or have a slow disk or log. */
import type { Random } from '../../../scripts/harness/random.ts'
import { type Clock, sleep } from '../../../server/base/clock.ts'
import { RecentKeys } from '../../../server/base/collections/recent-keys.ts'
import { StandingWait } from '../../../server/base/load/standing-wait.ts'
import type { ProbeAnswer } from '../../../server/cluster/state/leaders.ts'

/** A ping does not pass the queue of a disk or a log. */
export type QueueAt = 'thread' | 'diskMs' | 'logMs'

/** The process runs for `runsMs` of each period, until `untilMs`. An uncached read takes `diskMs`, and an append `logMs`. */
export type Fault = { runsMs?: number; untilMs?: number; diskMs?: number; logMs?: number }

export type Machine = { clock: Clock; random: Random; unitMs: number; roundTripMs: number; queueAt: QueueAt }

export type Call = { table: string; cost: number; isWrite: boolean; isUncached: boolean }

export const PERIOD_MS = 100
const READS_AT_ONCE = 4

export class StorageModel {
  readonly #machine: Machine
  readonly #fault: Fault
  readonly #tables = new RecentKeys()
  readonly #waits = { diskMs: new StandingWait(), logMs: new StandingWait() }
  readonly #readsEndAt: number[] = Array(READS_AT_ONCE).fill(0)
  #busyUntil = 0
  /** The time with work so far, including the work that is still to be done. A pause of an idle process is not part of it. */
  #busyMs = 0

  constructor(machine: Machine, fault: Fault) {
    this.#machine = machine
    this.#fault = fault
    for (const wait of Object.values(this.#waits)) wait.note(0, 1)
  }

  /** Returns the function with which one API server pings this process. */
  connect(): () => Promise<Omit<ProbeAnswer, 'waitMs'>> {
    const { clock, queueAt, roundTripMs } = this.#machine
    let last = { at: -1, busyMs: 0 }
    return async () => {
      const waitMs = queueAt === 'thread' ? this.#work(0) : 0
      const next = { at: clock.monotonic() + waitMs, busyMs: queueAt === 'thread' ? this.#busyMs : 0 }
      const utilization = (next.busyMs - last.busyMs) / (next.at - last.at)
      last = next
      await sleep(clock, waitMs + roundTripMs)
      const now = clock.monotonic()
      const [diskMs, logMs] = [this.#waits.diskMs.msAt(now), this.#waits.logMs.msAt(now)]
      return { table: this.#tables.next(now), utilization, diskMs, logMs }
    }
  }

  serve({ table, cost, isWrite, isUncached }: Call): Promise<void> {
    const { clock, queueAt, roundTripMs } = this.#machine
    const { diskMs, logMs } = this.#fault
    const now = clock.monotonic()
    this.#tables.add(table, now)
    let ms = this.#work(cost)
    if (queueAt !== 'thread') this.#note(queueAt, 0, ms)
    if (diskMs && isUncached) {
      const endAt = Math.max(now + ms, this.#readsEndAt.shift()!) + diskMs
      this.#readsEndAt.push(endAt)
      this.#note('diskMs', ms, endAt - now)
      ms = endAt - now
    }
    if (logMs && isWrite) {
      this.#note('logMs', ms, ms + logMs)
      ms += logMs
    }
    return sleep(clock, ms + roundTripMs)
  }

  /** Returns the time until the work is done. */
  #work(cost: number): number {
    const { clock, random, unitMs } = this.#machine
    const now = clock.monotonic()
    const { runsMs = PERIOD_MS } = now < (this.#fault.untilMs ?? Number.POSITIVE_INFINITY) ? this.#fault : {}
    const [start, isIdle] = [Math.max(now, this.#busyUntil), now >= this.#busyUntil]
    const ranMs = Math.floor(start / PERIOD_MS) * runsMs + Math.min(runsMs, start % PERIOD_MS)
    const endMs = ranMs + cost * unitMs * (0.5 + random.next())
    this.#busyUntil = Math.max(start, Math.floor(endMs / runsMs) * PERIOD_MS + (endMs % runsMs))
    const resumesAt = isIdle && start % PERIOD_MS >= runsMs ? Math.ceil(start / PERIOD_MS) * PERIOD_MS : start
    this.#busyMs += Math.max(0, this.#busyUntil - resumesAt)
    return this.#busyUntil - now
  }

  #note(queue: Exclude<QueueAt, 'thread'>, fromMs: number, toMs: number): void {
    const { clock } = this.#machine
    const begunAt = clock.monotonic() + fromMs
    clock.after(toMs, () => this.#waits[queue].note(begunAt, clock.monotonic()))
  }
}
