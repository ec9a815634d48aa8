/** Sends the renewals of one lease to etcd. */

import type { Etcd3 } from 'etcd3'
import { withTimeout } from '../../../base/async/timeout.ts'
import type { Clock } from '../../../base/clock.ts'
import type { EtcdClient } from '../../etcd/client.ts'
import type { LeaseTimes } from './lease-times.ts'

/** Frequent renewals leave nine tenths of the lease for retries when etcd loses its leader. */
export const RENEWALS_PER_LIFE = 10

/**
 * With a long lease, a member of etcd may take this share of the lease's life to answer before the next member is
 * asked.
 */
const PATIENCE_SHARE = 0.2

export type RenewedLease = { id: string; lifeMs: number; times: LeaseTimes }

export class Renewals {
  readonly #lease: RenewedLease
  readonly #client: EtcdClient
  readonly #clock: Clock
  #stream: RenewalStream | undefined

  constructor(lease: RenewedLease, client: EtcdClient, clock: Clock) {
    this.#lease = lease
    this.#client = client
    this.#clock = clock
  }

  /** Extends the lease's times, or returns false if it has ended. Errors: EtcdUnavailable. */
  renew(): Promise<boolean> {
    return this.#client.once(() => this.#request(), { provesHealth: false })
  }

  /**
   * Asks all members at once. After the silent loss of etcd's leader, a renewal waits in vain at that member, and also
   * at any other that has forwarded it there.
   */
  renewAnywhere(): void {
    for (const member of this.#client.members) {
      const stream = new RenewalStream(member)
      stream.closeAfter(this.#extend(stream))
    }
  }

  close(): void {
    this.#stream?.close()
  }

  async #request(): Promise<boolean> {
    const { member, timeouts } = this.#client
    if (this.#stream?.member !== member || this.#stream.isClosed) {
      this.#stream?.close()
      this.#stream = new RenewalStream(member)
    }
    const extended = this.#extend(this.#stream)
    const patienceMs = Math.max(timeouts.leaseRenewalMs, this.#lease.lifeMs * PATIENCE_SHARE)
    try {
      return await withTimeout(this.#clock, patienceMs, extended)
    } catch (error) {
      // A late answer still counts. The next request takes another stream, so that their answers cannot be confused.
      this.#stream.closeAfter(extended)
      this.#stream = undefined
      throw error
    }
  }

  /**
   * A renewal extends the lease from the time at which it was requested. Its answer is therefore useful until the
   * lease's life has passed, and is awaited for that long.
   */
  async #extend(stream: RenewalStream): Promise<boolean> {
    const { id, lifeMs, times } = this.#lease
    const requestedAt = this.#clock.monotonic()
    const seconds = await withTimeout(this.#clock, lifeMs, stream.renew(id))
    if (seconds > 0) times.extend(requestedAt + seconds * 1000)
    return seconds > 0
  }
}

/** A stream that carries one renewal at a time. It is reused, because opening one costs more than a renewal. */
class RenewalStream {
  readonly member: Etcd3
  isClosed = false
  readonly #opened: ReturnType<Etcd3['leaseClient']['leaseKeepAlive']>
  #answer: PromiseWithResolvers<number> | undefined

  constructor(member: Etcd3) {
    this.member = member
    this.#opened = member.leaseClient.leaseKeepAlive().then(stream => {
      stream.on('data', ({ TTL }) => this.#answer?.resolve(Number(TTL)))
      stream.on('error', error => this.#ended(error))
      stream.on('end', () => this.#ended(new Error('the stream ended')))
      return stream
    })
  }

  async renew(id: string): Promise<number> {
    const stream = await this.#opened
    if (this.isClosed) throw new Error('the stream ended')
    this.#answer = Promise.withResolvers()
    stream.write({ ID: id })
    return this.#answer.promise
  }

  close(): void {
    this.isClosed = true
    // A stream that never opened needs no cancelling, and `renew` has reported why.
    this.#opened.then(stream => stream.cancel()).catch(() => {})
  }

  /** A failed renewal extends nothing. Others follow, and the holder reports the expiry if none succeeds. */
  closeAfter(renewal: Promise<unknown>): void {
    const close = () => this.close()
    renewal.then(close, close)
  }

  #ended(error: Error): void {
    this.isClosed = true
    this.#answer?.reject(error)
  }
}
