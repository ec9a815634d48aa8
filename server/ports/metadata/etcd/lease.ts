/**
 * Keeps an etcd lease alive. Its validity is counted from before the last renewal request, so the holder always sees it
 * expire before etcd does.
 */

import { retryUntilAborted } from '../../../base/async/retry.ts'
import { type Clock, sleep } from '../../../base/clock.ts'
import { invariant } from '../../../base/invariant.ts'
import type { EtcdClient } from '../../etcd/client.ts'
import type { Lease } from '../metadata.ts'
import { LeaseTimes } from './lease-times.ts'
import { RENEWALS_PER_LIFE, Renewals } from './renewals.ts'
import type { Standby } from './standby.ts'

const RETRY_MS = 50
/**
 * A process that is no storage node starts the standby thread only when a lease is this old, so that the thread does
 * not slow the start of the process.
 */
const STANDBY_AFTER_MS = 60_000
/** It starts earlier if the event loop has been late by this share of a lease's life. */
const LATE_SHARE = 0.25
/** With less than this share of its life left, a lease is renewed at all members. */
const URGENT_SHARE = 0.55
invariant(LATE_SHARE > 1 / RENEWALS_PER_LIFE, 'a delay of less than one renewal must not start the standby')
invariant(URGENT_SHARE < 1 - 2 / RENEWALS_PER_LIFE, 'a lease must not be urgent before a renewal has been missed')
invariant(URGENT_SHARE > 2 / RENEWALS_PER_LIFE, 'an urgent lease must be noticed before it expires')

export type LeaseDeps = { client: EtcdClient; clock: Clock; standby: Standby }

export class EtcdLease implements Lease {
  readonly id: string
  readonly #deps: LeaseDeps
  readonly #lost = new AbortController()
  readonly #times = new LeaseTimes()
  readonly #renewals: Renewals
  readonly #lifeMs: number

  /**
   * `seconds` must exceed twice etcd's election timeout, or an etcd election can end the lease. Errors:
   * EtcdUnavailable.
   */
  static async grant(deps: LeaseDeps, seconds: number): Promise<EtcdLease> {
    const lease = await deps.client.repeat(async member => {
      const before = deps.clock.monotonic()
      const { ID, TTL } = await member.leaseClient.leaseGrant({ TTL: seconds })
      return new EtcdLease(ID, deps, before, Number(TTL) * 1000)
    })
    void lease.#keepAlive()
    void lease.#watchTime()
    return lease
  }

  private constructor(id: string, deps: LeaseDeps, requestedAt: number, lifeMs: number) {
    this.id = id
    this.#deps = deps
    this.#lifeMs = lifeMs
    this.#renewals = new Renewals({ id, lifeMs, times: this.#times }, deps.client, deps.clock)
    this.#times.extend(requestedAt + lifeMs)
    this.#lost.signal.addEventListener('abort', () => this.#times.end())
  }

  get lost(): AbortSignal {
    return this.#lost.signal
  }

  validUntil(): number {
    return this.#lost.signal.aborted ? 0 : this.#times.validUntil
  }

  async revoke(): Promise<void> {
    this.#lost.abort()
    await this.#deps.client.repeat(member =>
      // An unknown lease has already expired.
      member.leaseClient.leaseRevoke({ ID: this.id }).catch(error => {
        if (error.name !== 'EtcdLeaseInvalidError' && !/lease not found/.test(error.message)) throw error
      }),
    )
  }

  async #keepAlive(): Promise<void> {
    const { clock } = this.#deps
    const { signal } = this.#lost
    while (!signal.aborted) {
      await sleep(clock, this.#lifeMs / RENEWALS_PER_LIFE)
      await retryUntilAborted(clock, { pauseMs: RETRY_MS, signal }, () => this.#renew())
    }
    this.#renewals.close()
  }

  async #renew(): Promise<void> {
    if (!(await this.#renewals.renew())) this.#lost.abort()
  }

  /** Aborts `lost` on time, hurries a late renewal, and tells the standby that the event loop runs. */
  async #watchTime(): Promise<void> {
    const { clock, standby } = this.#deps
    const task = { id: this.id, lifeMs: this.#lifeMs, times: this.#times.buffer }
    const grantedAt = clock.monotonic()
    for (let due = grantedAt; !this.#lost.signal.aborted; ) {
      const now = clock.monotonic()
      if (now - grantedAt > STANDBY_AFTER_MS || now - due > this.#lifeMs * LATE_SHARE) void standby.start()
      if (now >= this.#times.validUntil) return this.#lost.abort()
      if (this.#times.validUntil - now < this.#lifeMs * URGENT_SHARE) this.#renewals.renewAnywhere()
      this.#times.noteHolder(now)
      standby.cover(task)
      due = Math.min(this.#times.validUntil, now + this.#lifeMs / RENEWALS_PER_LIFE)
      await sleep(clock, due - now)
    }
  }
}
