/** The state of a lease that its holder and the standby share. Times are milliseconds of the holder's monotonic clock. */

const [VALID_UNTIL, HOLDER_SEEN_AT, HAS_ENDED] = [0, 1, 2]

export class LeaseTimes {
  readonly buffer: SharedArrayBuffer
  readonly #values: BigInt64Array

  constructor(buffer = new SharedArrayBuffer(3 * BigInt64Array.BYTES_PER_ELEMENT)) {
    this.buffer = buffer
    this.#values = new BigInt64Array(buffer)
  }

  get validUntil(): number {
    return Number(Atomics.load(this.#values, VALID_UNTIL))
  }

  /** The last time at which the holder's event loop was known to run. */
  get holderSeenAt(): number {
    return Number(Atomics.load(this.#values, HOLDER_SEEN_AT))
  }

  /** Whether the holder has lost or revoked the lease. */
  get hasEnded(): boolean {
    return Atomics.load(this.#values, HAS_ENDED) === 1n
  }

  /** Both threads call this, and the validity never decreases. */
  extend(validUntil: number): void {
    const next = BigInt(Math.floor(validUntil))
    for (let known = 0n; known < next; ) known = Atomics.compareExchange(this.#values, VALID_UNTIL, known, next)
  }

  noteHolder(now: number): void {
    Atomics.store(this.#values, HOLDER_SEEN_AT, BigInt(Math.floor(now)))
  }

  end(): void {
    Atomics.store(this.#values, HAS_ENDED, 1n)
  }
}
