/**
 * Knows which accounts hold much of the memory for large bodies, so that the requests of others can overtake theirs. A
 * request waits for memory before its signature can be checked, and is then known only by the key that it names. Memory
 * counts against an account only after that check, so nobody can make another account wait by naming its key.
 */
import { BoundedCache } from '../../base/collections/bounded-cache.ts'

const KNOWN_KEYS = 4096
const KEY = /Credential=([^/]{1,128})\//

export class MemoryHolders {
  readonly #muchBytes: number
  readonly #accounts = new BoundedCache<string>(KNOWN_KEYS)
  readonly #held = new Map<string | undefined, number>()

  constructor(muchBytes: number) {
    this.#muchBytes = muchBytes
  }

  /** Counts the bytes of an authenticated request until the returned function is called. */
  hold(authorization: string, account: string, bytes: number): () => void {
    const key = KEY.exec(authorization)?.[1]
    if (key && this.#accounts.get(key) !== account) this.#accounts.put(key, account)
    this.#add(account, bytes)
    return () => this.#add(account, -bytes)
  }

  /** Returns a function that tells whether the account behind this header holds much. */
  watch(authorization: string): () => boolean {
    const key = KEY.exec(authorization)?.[1] ?? ''
    return () => (this.#held.get(this.#accounts.get(key)) ?? 0) >= this.#muchBytes
  }

  #add(account: string, bytes: number): void {
    const sum = (this.#held.get(account) ?? 0) + bytes
    if (sum > 0) this.#held.set(account, sum)
    else this.#held.delete(account)
  }
}
