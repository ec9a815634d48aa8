/**
 * Coalesces concurrent calls. A caller that arrives during a run shares the next run, so it never gets a result that is
 * older than its call.
 */
export class SingleFlight<T> {
  readonly #work: () => Promise<T>
  #running: Promise<T> | undefined
  #next: Promise<T> | undefined

  constructor(work: () => Promise<T>) {
    this.#work = work
  }

  get isIdle(): boolean {
    return this.#running === undefined && this.#next === undefined
  }

  run(): Promise<T> {
    if (this.isIdle) return this.#begin()
    // The callers of the current run get its error.
    this.#next ??= this.#running!.catch(() => {}).then(() => {
      this.#next = undefined
      return this.#begin()
    })
    return this.#next
  }

  #begin(): Promise<T> {
    const running = this.#work().finally(() => {
      if (this.#running === running) this.#running = undefined
    })
    this.#running = running
    return running
  }
}
