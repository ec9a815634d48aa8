/**
 * Group commit. A process has one group of appends in flight for each stream, and the appends that arrive meanwhile form
 * the next. NATS syncs each group once, so its syncs do not grow with the load, and a server that was away can catch up.
 */

import { atEndOfTurn } from '../../../base/async/end-of-turn.ts'
import type { Clock } from '../../../base/clock.ts'

/** A group whose answer is late or lost holds up the next for at most this long. */
const MAX_WAIT_MS = 20

type Send = () => Promise<unknown>

export class AppendGroups {
  readonly #clock: Clock
  /** The next group of each stream that has one in flight. */
  readonly #waiting = new Map<string, Send[]>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Runs `send`, which must not reject, with the stream's next group. */
  join<T>(stream: string, send: () => Promise<T>): Promise<T> {
    return new Promise(resolve => {
      const member = () => send().then(resolve)
      if (this.#waiting.get(stream)?.push(member)) return
      this.#waiting.set(stream, [member])
      queueMicrotask(() => this.#start(stream))
    })
  }

  #start(stream: string): void {
    const group = this.#waiting.get(stream)!
    if (group.length === 0) return void this.#waiting.delete(stream)
    this.#waiting.set(stream, [])
    let hasEnded = false
    const end = () => {
      if (hasEnded) return
      hasEnded = true
      cancel()
      // The leaders that were just answered propose again in this turn, and join the next group.
      atEndOfTurn(this.#clock, () => queueMicrotask(() => this.#start(stream)))
    }
    const cancel = this.#clock.after(MAX_WAIT_MS, end)
    void Promise.all(group.map(send => send())).then(end)
  }
}
