import { overloaded } from '../../data/model/throttling.ts'

/** In the queue, a request counts as having arrived one millisecond later for every so many bytes that it wants. */
const BYTES_PER_MS = 2000

type Waiter = { bytes: number; rank: number; yields(): boolean; grant(): void }

/** A semaphore that counts bytes. Smaller requests overtake larger ones, but only for a few seconds. */
export class BytePool {
  readonly #waiters: Waiter[] = []
  readonly #maxWaitMs: number
  #free: number

  constructor(bytes: number, maxWaitMs: number) {
    this.#free = bytes
    this.#maxWaitMs = maxWaitMs
  }

  get hasWaiters(): boolean {
    return this.#waiters.length > 0
  }

  tryTake(bytes: number): boolean {
    if (bytes > this.#free) return false
    this.#free -= bytes
    return true
  }

  /** Waits for the bytes. Others go first while `yields` is true. Errors: ThrottlingException after too long a wait. */
  take(bytes: number, yields = () => false): Promise<void> {
    if (!this.hasWaiters && this.tryTake(bytes)) return Promise.resolve()
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        this.#waiters.splice(this.#waiters.indexOf(waiter), 1)
        reject(overloaded('request-memory'))
        this.#grant()
      }, this.#maxWaitMs).unref()
      const grant = () => {
        clearTimeout(timer)
        resolve()
      }
      const waiter = { bytes, rank: performance.now() + bytes / BYTES_PER_MS, yields, grant }
      this.#waiters.splice(this.#waiters.findLastIndex(({ rank }) => rank <= waiter.rank) + 1, 0, waiter)
      this.#grant()
    })
  }

  release(bytes: number): void {
    this.#free += bytes
    this.#grant()
  }

  #grant(): void {
    while (this.hasWaiters) {
      const next = this.#waiters.find(({ yields }) => !yields()) ?? this.#waiters[0]!
      if (!this.tryTake(next.bytes)) return
      this.#waiters.splice(this.#waiters.indexOf(next), 1)
      next.grant()
    }
  }
}
