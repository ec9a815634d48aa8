/** The metrics of one trigger in this process. */
import { withoutUrlSecrets } from '../../data/model/target-url.ts'
import type { TriggerRecord } from './records.ts'

export class TriggerCounters {
  readonly labels: { table: string; function: string; trigger: string }
  invocations = 0
  errors = 0
  throttles = 0
  /** Records that were given up. */
  deadLetters = 0
  /** Records that matched no filter. */
  filtered = 0
  /** The number of times that changes expired before they were read. */
  gaps = 0
  readonly #now: () => number
  /** The age in milliseconds of each lane's last record when its delivery ended. */
  readonly #ages = new Map<string, number>()
  /** The creation time of the first record that each lane is delivering. */
  readonly #waiting = new Map<string, number>()

  constructor(table: string, { id, functionName }: Pick<TriggerRecord, 'id' | 'functionName'>, now: () => number) {
    this.labels = { table, function: withoutUrlSecrets(functionName, { hidesPath: false }), trigger: id }
    this.#now = now
  }

  /** The age of the slowest lane. It keeps growing while a batch is retried. */
  get iteratorAge(): number {
    const now = this.#now()
    const waiting = [...this.#waiting.values()].map(since => now - since)
    return Math.max(0, ...this.#ages.values(), ...waiting)
  }

  /** Records that a lane has started to deliver a batch. */
  began(lane: string, since: number): void {
    this.#waiting.set(lane, since)
  }

  /** Records that a lane has finished its batch. */
  done(lane: string, age: number): void {
    this.#waiting.delete(lane)
    this.#ages.set(lane, age)
  }

  /** Removes a lane that no longer runs in this process. */
  forget(lane: string): void {
    this.#waiting.delete(lane)
    this.#ages.delete(lane)
  }
}
