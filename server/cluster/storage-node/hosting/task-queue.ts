/** Runs tasks one at a time, and keeps at most one timer for a retry. */
import type { Clock } from '../../../base/clock.ts'

export class TaskQueue {
  readonly #clock: Clock
  readonly #failed: (error: Error) => unknown
  #last: Promise<void> = Promise.resolve()
  #cancel = () => {}

  /** `failed` handles a task's error before the next task starts. */
  constructor(clock: Clock, failed: (error: Error) => unknown) {
    this.#clock = clock
    this.#failed = failed
  }

  /** Resolves when the queued tasks are done. */
  get settled(): Promise<void> {
    return this.#last
  }

  /** Resolves when the task has finished or its error has been handled. */
  add(work: () => Promise<void>): Promise<void> {
    this.#last = this.#last.then(work).catch(async error => void (await this.#failed(error)))
    return this.#last
  }

  /** Sets the timer, replacing the previous one. */
  later(ms: number, what: () => void): void {
    this.#cancel()
    this.#cancel = this.#clock.after(ms, what)
  }

  /** Cancels the timer. */
  cancel(): void {
    this.#cancel()
  }
}
