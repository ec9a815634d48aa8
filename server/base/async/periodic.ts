import type { Clock } from '../clock.ts'

/**
 * Runs work again and again until it is stopped. The interval is counted from the end of a run, so runs never overlap.
 * A run that fails is reported to `onError` and does not end the schedule. A background task can extend it.
 */
export class Periodic {
  readonly #clock: Clock
  readonly #intervalMs: () => number
  readonly #work: () => unknown
  readonly #onError: (error: Error) => void
  #cancelTimer = () => {}
  #isStarted = false
  #isRunning = false
  /** The delay that was requested during the current run. It replaces the next interval. */
  #requestedDelayMs: number | undefined

  /** Without `onError`, an error of `work` is treated as a bug and is left uncaught. */
  constructor(
    clock: Clock,
    intervalMs: number | (() => number),
    work: () => unknown,
    onError: (error: Error) => void = rethrow,
  ) {
    this.#clock = clock
    this.#intervalMs = typeof intervalMs === 'number' ? () => intervalMs : intervalMs
    this.#work = work
    this.#onError = onError
  }

  get isStarted(): boolean {
    return this.#isStarted
  }

  /** Schedules the first run after one interval. It does nothing if the schedule is already started. */
  start(): void {
    if (this.#isStarted) return
    this.#isStarted = true
    this.runAfter(this.#intervalMs())
  }

  /** Moves the next run to `delayMs` from now, or from the end of the current run. It does nothing while stopped. */
  runAfter(delayMs: number): void {
    if (!this.#isStarted) return
    this.#cancelTimer()
    if (this.#isRunning) this.#requestedDelayMs = delayMs
    else this.#cancelTimer = this.#clock.after(delayMs, () => void this.#run())
  }

  /** Prevents further runs. A run in progress continues; long work should check `isStarted`. */
  stop(): void {
    this.#isStarted = false
    this.#cancelTimer()
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    this.#requestedDelayMs = undefined
    try {
      const result = this.#work()
      if (result instanceof Promise) await result
    } catch (error) {
      this.#onError(error as Error)
    } finally {
      this.#isRunning = false
      this.runAfter(this.#requestedDelayMs ?? this.#intervalMs())
    }
  }
}

function rethrow(error: Error): never {
  throw error
}
