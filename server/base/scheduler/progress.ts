/** Follows the progress of long tasks, and estimates when they end. */

/** `progress` runs from 0 to 1. A task that is a single step, such as a compaction, has none. */
export type TaskReport = { job: string; partition: string; runningMs: number; progress?: number; remainingMs?: number }

/** Shorter tasks are not reported. */
const LONG_MS = 1000
/** A backup asks for each page as a task of its own. Unfinished work is remembered this long for the next one. */
const RESUME_MS = 5000
/** The estimate uses the pace of the last one or two such periods, so it follows a change of the load. */
const PACE_MS = 30_000

type Mark = { at: number; progress: number }

export class TaskProgress {
  readonly #job: string
  readonly #partition: string
  readonly #begunAt: number
  #marks: { older: Mark; newer: Mark; last: Mark } | undefined
  #running = 0
  #endedAt = 0

  constructor(job: string, partition: string, now: number) {
    this.#job = job
    this.#partition = partition
    this.#begunAt = now
  }

  begin(): void {
    this.#running += 1
  }

  note(progress: number, at: number): void {
    const last = { at, progress }
    // Progress falls when the work begins again, as for a second index.
    const { older, newer } =
      this.#marks && progress >= this.#marks.last.progress ? this.#marks : { older: last, newer: last }
    this.#marks = at - newer.at < PACE_MS ? { older, newer, last } : { older: newer, newer: last, last }
  }

  end(now: number, mayResume: boolean): void {
    this.#running -= 1
    this.#endedAt = mayResume ? now : Number.NEGATIVE_INFINITY
  }

  isOver(now: number): boolean {
    return this.#running === 0 && now - this.#endedAt > RESUME_MS
  }

  report(now: number): TaskReport | undefined {
    const runningMs = Math.round(now - this.#begunAt)
    if (runningMs < LONG_MS || this.isOver(now)) return undefined
    const report = { job: this.#job, partition: this.#partition, runningMs }
    if (!this.#marks) return report
    const { older, last } = this.#marks
    const { progress } = last
    if (progress === older.progress) return { ...report, progress }
    // The time since the last step counts, so the estimate of a stalled task grows.
    const remainingMs = Math.round(((1 - progress) * (now - older.at)) / (progress - older.progress))
    return { ...report, progress, remainingMs }
  }
}
