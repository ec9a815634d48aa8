/**
 * Measures the queueing delay of a connection: the round-trip time of a ping, less the base delay of the network. As in
 * delay-based congestion control, the base delay is the shortest round trip that was seen.
 */
import type { Clock } from '../../base/clock.ts'
import type { Distance } from '../../base/network/network-timeouts.ts'
import type { ProbeAnswer } from '../state/leaders.ts'

/**
 * The shortest round trip rises by this factor with each probe, so that it follows a route that has become longer. It
 * rises only up to the configured round trip between zones, because a standing queue would otherwise in time be taken
 * for network delay.
 */
const DRIFT = 1.002
/** The round trips of a network vary by about this factor without any queue of ours. */
const JITTER = 1.25

export class WaitMeter {
  readonly #clock: Clock
  readonly #longestMs: number
  #shortestMs = Number.POSITIVE_INFINITY
  #pending: (PromiseWithResolvers<ProbeAnswer | undefined> & { sentAt: number }) | undefined

  constructor(clock: Clock, { roundTripMs = 0 }: Distance = {}) {
    this.#longestMs = roundTripMs
    this.#clock = clock
  }

  /** Calls `ping`, unless an earlier one is unanswered. */
  measure(ping: () => void): Promise<ProbeAnswer | undefined> {
    if (!this.#pending) ping()
    this.#pending ??= { ...Promise.withResolvers(), sentAt: this.#clock.monotonic() }
    return this.#pending.promise
  }

  answered(report: Omit<ProbeAnswer, 'waitMs'>): void {
    if (!this.#pending) return
    const ms = this.#clock.monotonic() - this.#pending.sentAt
    this.#shortestMs = Math.min(ms, (this.#shortestMs < this.#longestMs ? DRIFT : 1) * this.#shortestMs)
    this.#pending.resolve({ waitMs: Math.max(0, ms - JITTER * this.#shortestMs), ...report })
    this.#pending = undefined
  }

  close(): void {
    this.#pending?.resolve(undefined)
    this.#pending = undefined
  }
}
