/** Decides how long a replica waits before it competes for a free leader key. */

import type { Clock } from '../../../base/clock.ts'
import { type Distance, networkTimeouts } from '../../../base/network/network-timeouts.ts'
import type { Replica } from '../../../engine/replica/replica.ts'

/** The extra delay if the last leader named another successor. */
const NAMED_MS = 1000
/** A replica that lags by this many entries, is stale or is on an impaired node waits BEHIND_MS longer. */
const FAR_BEHIND = 1000
const BEHIND_MS = 1500
/** After opening, a replica waits this long for the others, because one may have entries that the log has lost. */
const NEW_MS = 3000

export class ElectionDelay {
  readonly #node: string
  readonly #clock: Clock
  /** The delay per rank in the partition record's list of replicas. */
  readonly #rankMs: number
  /** The monotonic time at which this node may take the key. It is undefined while the key is taken. */
  #due: number | undefined
  #backoffUntil = 0
  #unsureUntil = 0

  constructor(node: string, clock: Clock, distance: Distance = {}) {
    this.#node = node
    this.#clock = clock
    this.#rankMs = networkTimeouts(distance).electionRankMs
  }

  /** Notes that a non-empty replica was opened. */
  opened(): void {
    this.#unsureUntil = this.#clock.monotonic() + NEW_MS
  }

  /** Whether the replica must still hear from all other replicas before it may lead. */
  get isUnsure(): boolean {
    return this.#clock.monotonic() < this.#unsureUntil
  }

  /** Stays out of elections for `ms`, so that another replica can lead. */
  backOff(ms: number): void {
    this.#backoffUntil = this.#clock.monotonic() + ms
    this.#due = undefined
  }

  get isBackingOff(): boolean {
    return this.backoffMs > 0
  }

  get backoffMs(): number {
    return Math.max(0, this.#backoffUntil - this.#clock.monotonic())
  }

  /** Notes that the partition has a leader. */
  reset(): void {
    this.#due = undefined
    this.#unsureUntil = 0
  }

  /** Returns the remaining delay in milliseconds. `next` is the successor that the last leader named. */
  of(replicas: string[], own: Replica, next: string | undefined, isUnfit = false): number {
    const now = this.#clock.monotonic()
    this.#due ??= now + this.#wait(replicas, own, next, isUnfit)
    return Math.max(0, this.#due - now, this.backoffMs)
  }

  #wait(replicas: string[], { lag, isStale }: Replica, next: string | undefined, isUnfit: boolean): number {
    if (next === this.#node) return 0
    const isNamed = next !== undefined && replicas.includes(next)
    const isBehind = isUnfit || isStale || lag > FAR_BEHIND
    return replicas.indexOf(this.#node) * this.#rankMs + (isNamed ? NAMED_MS : 0) + (isBehind ? BEHIND_MS : 0)
  }
}
