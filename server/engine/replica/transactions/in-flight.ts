/** The deciding partition's memory of running transactions. Entries expire, because a coordinator may crash. */
import type { Clock } from '../../../base/clock.ts'

const LIFE_MS = 10_000

type Entry = { until: number; token: string | undefined }

export class InFlightTransactions {
  readonly #clock: Clock
  /** The entries by transaction, oldest first. */
  readonly #entries = new Map<string, Entry>()
  readonly #holders = new Map<string, string>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  add(transaction: string, token: string | undefined): void {
    this.remove(transaction)
    this.#removeOld()
    this.#entries.set(transaction, { until: this.#clock.monotonic() + LIFE_MS, token })
    if (token !== undefined) this.#holders.set(token, transaction)
  }

  has(transaction: string): boolean {
    this.#removeOld()
    return this.#entries.has(transaction)
  }

  /** Returns the running transaction that uses this client token. */
  holder(token: string): string | undefined {
    this.#removeOld()
    return this.#holders.get(token)
  }

  remove(transaction: string): void {
    const token = this.#entries.get(transaction)?.token
    this.#entries.delete(transaction)
    if (token !== undefined && this.#holders.get(token) === transaction) this.#holders.delete(token)
  }

  #removeOld(): void {
    const now = this.#clock.monotonic()
    for (const [transaction, { until }] of this.#entries) {
      if (until > now) return
      this.remove(transaction)
    }
  }
}
