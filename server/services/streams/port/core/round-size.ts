/**
 * Chooses how many changes a round asks for. A round must end by its count and not by its bytes, because NATS moves a
 * repeated change that does not fit to the end of its queue, behind later changes of the same item.
 */
import { ROUND } from './limits.ts'

/** What one connection has learned about the changes of one consumer. */
export class RoundSize {
  #average = 0
  #largest = 0
  /** The consumer may repeat changes that another connection has received, and whose sizes are therefore unknown. */
  #mayRepeat = true
  #round = { changes: 0, bytes: 0, hasRepeated: false }

  /** For example, it is 25 after changes of 5 KB, because these fill the 128 KB of a round. */
  get changes(): number {
    const largest = Math.max(this.#largest, this.#mayRepeat ? ROUND.unknownBytes : 0)
    return Math.max(1, Math.floor(Math.min(ROUND.changes, ROUND.bytes / this.#average, ROUND.maxBytes / largest)))
  }

  delivered(bytes: number, isRepeated: boolean): void {
    this.#largest = Math.max(this.#largest, bytes)
    this.#round.changes += 1
    this.#round.bytes += bytes
    this.#round.hasRepeated ||= isRepeated
  }

  endRound(): void {
    const { changes, bytes, hasRepeated } = this.#round
    if (changes === 0) return
    this.#average = bytes / changes
    this.#mayRepeat = hasRepeated
    this.#round = { changes: 0, bytes: 0, hasRepeated: false }
  }
}
