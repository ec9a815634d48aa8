/** Sends the renewals of one lease to etcd. */

import type { Etcd3 } from 'etcd3'
import type { Clock } from '../../../base/clock.ts'
import { withTimeout } from '../../../base/timeout.ts'
import type { EtcdClient } from '../../etcd/client.ts'

/** Frequent renewals leave nine tenths of the lease for retries when etcd loses its leader. */
export const RENEWALS_PER_LIFE = 10

export class Renewals {
  readonly #id: string
  readonly #client: EtcdClient
  readonly #clock: Clock
  #stream: RenewalStream | undefined

  constructor(id: string, client: EtcdClient, clock: Clock) {
    this.#id = id
    this.#client = client
    this.#clock = clock
  }

  /** Returns the monotonic time until which the lease is valid, or undefined if it has ended. Errors: EtcdUnavailable. */
  async renew(): Promise<number | undefined> {
    const before = this.#clock.monotonic()
    const seconds = await this.#client.once(() => this.#request(), { provesHealth: false })
    return seconds > 0 ? before + seconds * 1000 : undefined
  }

  /**
   * Asks all members at once, and returns the first extension. After the silent loss of etcd's leader, a renewal waits
   * in vain at that member, and also at any other that has forwarded it there. Errors: no member has extended the lease.
   */
  renewAnywhere(): Promise<number> {
    const before = this.#clock.monotonic()
    const ask = async (member: Etcd3) => {
      const stream = new RenewalStream(member)
      const renewed = withTimeout(this.#clock, this.#client.timeouts.leaseRenewalMs, stream.renew(this.#id))
      const seconds = await renewed.finally(() => stream.close())
      if (seconds <= 0) throw new Error('the lease has ended')
      return before + seconds * 1000
    }
    return Promise.any(this.#client.members.map(ask))
  }

  close(): void {
    this.#stream?.close()
  }

  /** Returns the remaining seconds of the lease. */
  async #request(): Promise<number> {
    const { member, timeouts } = this.#client
    if (this.#stream?.member !== member || this.#stream.isClosed) {
      this.#stream?.close()
      this.#stream = new RenewalStream(member)
    }
    try {
      return await withTimeout(this.#clock, timeouts.leaseRenewalMs, this.#stream.renew(this.#id))
    } catch (error) {
      // A late answer must not be taken for the answer to the next request, which is counted from a later time.
      this.#stream.close()
      throw error
    }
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

  #ended(error: Error): void {
    this.isClosed = true
    this.#answer?.reject(error)
  }
}
