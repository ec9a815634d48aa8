/**
 * Limits the databases that are open for writing, because each takes memory, descriptors and space on the disk. One that
 * makes room is chosen at random. A node commits its partitions in turn, so the least recently written would always be
 * the next one needed.
 */
import { randomInt } from 'node:crypto'

export type Writable = {
  /** Whether it can be reopened for reading now without interrupting anything. */
  readonly canStopWriting: boolean
  /** Never rejects. */
  stopWriting(): Promise<void>
}

export class WritableLimit {
  readonly #limit: number
  readonly #members = new Set<Writable>()

  constructor(limit: number) {
    this.#limit = limit
  }

  /**
   * Call this before `member` is opened for writing. It does not wait for the room, but later openings queue behind
   * the closing. The limit is exceeded while no other can stop.
   */
  add(member: Writable): void {
    this.#members.add(member)
    if (this.#members.size <= this.#limit) return
    const able = [...this.#members].filter(other => other !== member && other.canStopWriting)
    while (this.#members.size > this.#limit && able.length > 0) {
      const [chosen] = able.splice(randomInt(able.length), 1)
      this.#members.delete(chosen!)
      void chosen!.stopWriting()
    }
  }

  delete(member: Writable): void {
    this.#members.delete(member)
  }
}
