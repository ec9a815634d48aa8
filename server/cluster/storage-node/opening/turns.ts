/**
 * Limits how many partitions a process opens, elects or repairs at once. Hundreds at once would keep the event loop and
 * etcd so busy that the lease expires, which starts all of that work again.
 */

import type { Clock } from '../../../base/clock.ts'

const AT_ONCE = 16
/** Work that takes longer is waiting for something, such as a copy or a silent service, and no longer counts. */
const TURN_MS = 2000

export class Turns {
  readonly #clock: Clock
  /** The oldest comes first. */
  readonly #running = new Set<{ end: number }>()
  /** Starts the waiting work of each partition. The oldest comes first. */
  readonly #waiting = new Map<object, () => void>()
  #cancel = () => {}

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Starts `work` at once if there is room, and otherwise in the order of the calls. A partition makes one call at a
   * time. Errors: those of `work`.
   */
  run(partition: object, work: () => Promise<void>): Promise<void> {
    if (this.#waiting.size === 0 && this.#running.size < AT_ONCE) return this.#start(work)
    return new Promise(resolve => {
      this.#waiting.set(partition, () => resolve(this.#start(work)))
      if (this.#waiting.size === 1) this.#admit()
    })
  }

  /** Starts the partition's waiting work now, even if there is no room. */
  startNow(partition: object): void {
    const start = this.#waiting.get(partition)
    this.#waiting.delete(partition)
    if (this.#waiting.size === 0) this.#cancel()
    start?.()
  }

  #start(work: () => Promise<void>): Promise<void> {
    const turn = { end: this.#clock.monotonic() + TURN_MS }
    this.#running.add(turn)
    const working = work()
    const leave = () => this.#running.delete(turn) && this.#waiting.size > 0 && this.#admit()
    working.then(leave, leave)
    return working
  }

  #admit(): void {
    const now = this.#clock.monotonic()
    for (const turn of this.#running) if (turn.end <= now) this.#running.delete(turn)
    while (this.#running.size < AT_ONCE && this.#waiting.size > 0) this.startNow(this.#waiting.keys().next().value!)
    this.#cancel()
    const [oldest] = this.#running
    if (this.#waiting.size > 0) this.#cancel = this.#clock.after(oldest!.end - now, () => this.#admit())
  }
}
