/**
 * Keeps an etcd lease alive. Its validity is counted from before the last renewal request, so the holder always sees it
 * expire before etcd does.
 */

import type { Etcd3 } from 'etcd3'
import { type Clock, sleep } from '../../../base/clock.ts'
import { retryUntilAborted } from '../../../base/retry.ts'
import { withTimeout } from '../../../base/timeout.ts'
import type { EtcdClient } from '../../etcd/client.ts'
import type { Lease } from '../metadata.ts'

/** Frequent renewals leave nine tenths of the lease for retries when etcd loses its leader. */
const RENEWALS_PER_LIFE = 10
const RETRY_MS = 50

export class EtcdLease implements Lease {
  readonly id: string
  readonly #client: EtcdClient
  readonly #clock: Clock
  readonly #lost = new AbortController()
  #validUntil: number
  #stream: RenewalStream | undefined

  /**
   * `seconds` must exceed twice etcd's election timeout, or an etcd election can end the lease. Errors:
   * EtcdUnavailable.
   */
  static async grant(client: EtcdClient, clock: Clock, seconds: number): Promise<EtcdLease> {
    const { id, validUntil } = await client.repeat(async member => {
      const before = clock.monotonic()
      const { ID, TTL } = await member.leaseClient.leaseGrant({ TTL: seconds })
      return { id: ID, validUntil: before + Number(TTL) * 1000 }
    })
    const lease = new EtcdLease(id, client, clock, validUntil)
    void lease.#keepAlive(((validUntil - clock.monotonic()) / RENEWALS_PER_LIFE) | 0)
    lease.#watchTime()
    return lease
  }

  private constructor(id: string, client: EtcdClient, clock: Clock, validUntil: number) {
    this.id = id
    this.#client = client
    this.#clock = clock
    this.#validUntil = validUntil
  }

  get lost(): AbortSignal {
    return this.#lost.signal
  }

  validUntil(): number {
    return this.#lost.signal.aborted ? 0 : this.#validUntil
  }

  async revoke(): Promise<void> {
    this.#lost.abort()
    await this.#client.repeat(member =>
      // An unknown lease has already expired.
      member.leaseClient.leaseRevoke({ ID: this.id }).catch(error => {
        if (error.name !== 'EtcdLeaseInvalidError' && !/lease not found/.test(error.message)) throw error
      }),
    )
  }

  async #keepAlive(everyMs: number): Promise<void> {
    while (!this.#lost.signal.aborted) {
      await sleep(this.#clock, everyMs)
      await retryUntilAborted(this.#clock, { pauseMs: RETRY_MS, signal: this.#lost.signal }, () => this.#renew())
    }
    this.#stream?.close()
  }

  async #renew(): Promise<void> {
    const before = this.#clock.monotonic()
    const seconds = await this.#client.once(() => this.#requestRenewal())
    if (seconds <= 0) this.#lost.abort()
    else this.#validUntil = Math.max(this.#validUntil, before + seconds * 1000)
  }

  /** Renews the lease, and returns its remaining seconds. */
  async #requestRenewal(): Promise<number> {
    const { member, timeouts } = this.#client
    if (this.#stream?.member !== member || this.#stream.isClosed) {
      this.#stream?.close()
      this.#stream = new RenewalStream(member)
    }
    try {
      return await withTimeout(this.#clock, timeouts.leaseRenewalMs, this.#stream.renew(this.id))
    } catch (error) {
      // A late answer must not be taken for the answer to the next request, which is counted from a later time.
      this.#stream.close()
      throw error
    }
  }

  /** Aborts `lost` on time, even if etcd is unreachable. */
  #watchTime(): void {
    const rest = this.#validUntil - this.#clock.monotonic()
    if (this.#lost.signal.aborted) return
    if (rest <= 0) this.#lost.abort()
    else this.#clock.after(rest, () => this.#watchTime())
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
    this.#opened.then(stream => stream.cancel()).catch(() => {})
  }

  #ended(error: Error): void {
    this.isClosed = true
    this.#answer?.reject(error)
  }
}
