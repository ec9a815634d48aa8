/** What the connections of one account share on one API server: their limits, and their connection to NATS. */

import pLimit from 'p-limit'
import { type Clock, sleep } from '../../../base/clock.ts'
import { Pacer } from '../../../base/load/pacer.ts'
import { Acknowledgements } from './acknowledgements.ts'
import { Refusal } from './core/errors.ts'
import { ACCOUNT, CONSUMER_CHANGES, LOOKUPS, type Rate, REFUSALS } from './core/limits.ts'
import type { Upstream } from './upstream.ts'

export type Quotas = { changesPerSecond: number; consumers: number }

/** An idle account saves up at most this much time of its rate for a burst. */
const BURST_MS = 250
const REFUSAL_BURST_MS = (1000 * REFUSALS.burst) / REFUSALS.perSecond

export class Account {
  readonly id: string
  readonly upstream: Upstream
  readonly quotas: Quotas
  readonly acknowledgements: Acknowledgements
  readonly lookups: RequestRate
  readonly consumerChanges: RequestRate
  /** Consumers are created one at a time, so that each is counted before the next. */
  readonly oneCreation = pLimit(1)
  pulls = 0
  readonly #clock: Clock
  readonly #changes: Pacer
  readonly #frames: Pacer
  readonly #refusals: Pacer
  /** The rounds and batches that wait for their turn, in the order of their arrival. */
  readonly #waiting = { acknowledgements: new Set<() => void>(), round: new Set<() => void>() }
  #isPaused = false

  constructor(clock: Clock, id: string, upstream: Upstream, quotas: Quotas) {
    this.id = id
    this.upstream = upstream
    this.quotas = quotas
    this.lookups = new RequestRate(clock, LOOKUPS, 'requests for descriptions and lists')
    this.consumerChanges = new RequestRate(clock, CONSUMER_CHANGES, 'changes of consumers')
    this.acknowledgements = new Acknowledgements(clock, this)
    this.#clock = clock
    this.#changes = new Pacer(clock, quotas.changesPerSecond)
    this.#frames = new Pacer(
      clock,
      ACCOUNT.framesPerChange * Math.max(quotas.changesPerSecond, ACCOUNT.changesPerSecond),
    )
    this.#refusals = fullPacer(clock, REFUSALS.perSecond, REFUSAL_BURST_MS)
  }

  /** Charges what a client has sent. Returns the milliseconds for which its connection must not be read. */
  received(frames: number, bytes: number): number {
    return this.#frames.charge(frames + bytes / ACCOUNT.frameBytes, BURST_MS)
  }

  /** Charges a refusal. Returns the milliseconds for which the connection must not be read. */
  refused(): number {
    return this.#refusals.charge(1, REFUSAL_BURST_MS)
  }

  delivered(bytes: number, beginsBatch = false): void {
    this.#changes.charge(Math.ceil(bytes / ACCOUNT.changeBytes) + (beginsBatch ? ACCOUNT.changesPerBatch : 0), BURST_MS)
  }

  /**
   * Resolves when a round may begin or a batch of acknowledgements may be sent, or when `signal` is aborted.
   * Acknowledgements go first, because NATS repeats a change whose acknowledgement waits for too long.
   */
  turn(kind: 'acknowledgements' | 'round', signal: AbortSignal): Promise<void> {
    if (signal.aborted) return Promise.resolve()
    return new Promise(resolve => {
      const begin = () => {
        this.#waiting[kind].delete(begin)
        signal.removeEventListener('abort', begin)
        resolve()
      }
      signal.addEventListener('abort', begin)
      this.#waiting[kind].add(begin)
      if (!this.#isPaused) this.#admit()
    })
  }

  #admit(): void {
    for (const begin of [...this.#waiting.acknowledgements, ...this.#waiting.round]) {
      const { waitMs } = this.#changes
      this.#isPaused = waitMs > 0
      if (this.#isPaused) return void this.#clock.after(waitMs, () => this.#admit())
      this.#changes.charge(ACCOUNT.changesPerBatch, BURST_MS)
      begin()
    }
    this.#isPaused = false
  }
}

class RequestRate {
  readonly #clock: Clock
  readonly #rate: Rate
  readonly #subject: string
  readonly #pacer: Pacer

  constructor(clock: Clock, rate: Rate, subject: string) {
    this.#clock = clock
    this.#rate = rate
    this.#subject = subject
    this.#pacer = fullPacer(clock, rate.perSecond, (1000 * rate.burst) / rate.perSecond)
  }

  get isIdle(): boolean {
    return this.#pacer.waitMs === 0
  }

  /** Waits for the request's turn. Errors: Refusal, which is thrown at once. */
  admit(): Promise<void> {
    const { perSecond, waitMs } = this.#rate
    if (this.#pacer.waitMs > waitMs)
      throw new Refusal(429, `the account exceeds ${perSecond} ${this.#subject} per second`)
    const ms = this.charge(1)
    return ms > 0 ? sleep(this.#clock, ms) : Promise.resolve()
  }

  /** Charges further work of an admitted request, for which later requests wait. */
  charge(requests: number): number {
    return this.#pacer.charge(requests, (1000 * this.#rate.burst) / this.#rate.perSecond)
  }
}

/** Returns a pacer that allows its burst from the start. */
export function fullPacer(clock: Clock, perSecond: number, burstMs: number): Pacer {
  const pacer = new Pacer(clock, perSecond)
  pacer.charge((-perSecond * burstMs) / 1000)
  return pacer
}
