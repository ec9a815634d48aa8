/** Finds the partitions on which a job is due, and runs a task for each. A partition that is not due costs one call. */

import { Periodic } from '../async/periodic.ts'
import type { Clock } from '../clock.ts'
import type { Logger } from '../logger.ts'
import type { Job, Target, Targets, Task } from './job.ts'

/** A process with thousands of partitions walks less often. */
const MS_PER_TARGET = 1

export type WalkDeps = { clock: Clock; logger: Logger; run(task: Task): Promise<void> }

export class Walk<T extends Target> extends Periodic {
  readonly #job: Job<T>
  readonly #targets: Targets<T>
  readonly #deps: WalkDeps
  /** The targets that have a task, and whether they were woken during it. */
  readonly #running = new Map<T, boolean>()
  readonly #pauses = new WeakMap<T, { until: number; error: Error }>()

  constructor(job: Job<T>, targets: Targets<T>, deps: WalkDeps) {
    super(deps.clock, job.everyMs, () => this.#walk())
    this.#job = job
    this.#targets = targets
    this.#deps = deps
  }

  /** Begins the work on `target` now if it is due, unless it is pausing after a failure. */
  wake(target: T): void {
    if (this.#running.has(target)) this.#running.set(target, true)
    else this.#consider(target)
  }

  #walk(): void {
    let count = 0
    for (const target of this.#targets.all()) {
      count += 1
      if (!this.#running.has(target)) this.#consider(target)
    }
    this.runAfter(Math.max(this.#job.everyMs, count * MS_PER_TARGET))
  }

  #consider(target: T): void {
    const pause = this.#pauses.get(target)
    if (pause) {
      if (pause.until > this.#deps.clock.monotonic() && !this.#job.isCured?.(pause.error)) return
      this.#pauses.delete(target)
    }
    try {
      if (this.#isDue(target)) void this.#work(target)
    } catch (error) {
      // A store that has failed refuses even questions, which must not keep the job from the other partitions.
      this.#failed(target, error as Error)
    }
  }

  #isDue(target: T): boolean {
    return this.isStarted && this.#targets.has(target) && this.#job.isDue(target)
  }

  async #work(target: T): Promise<void> {
    const { clock, run } = this.#deps
    const job = this.#job
    const dueAt = clock.monotonic()
    const runningMs = () => clock.monotonic() - dueAt
    this.#running.set(target, false)
    await run({
      partition: target.partition,
      step: async page => (this.#isDue(target) ? job.step(target, page, runningMs()) : { more: false }),
      isUrgent: () => job.isUrgent?.(target, runningMs()) ?? false,
    }).catch(error => this.#failed(target, error))
    const isWoken = this.#running.get(target)
    this.#running.delete(target)
    if (isWoken) this.#consider(target)
  }

  #failed(target: T, err: Error): void {
    const { clock, logger } = this.#deps
    const { name: job, warning, retryMs = 0 } = this.#job
    this.#pauses.set(target, { until: clock.monotonic() + retryMs, error: err })
    const fields = { err, job, partition: target.partition }
    // Closing a partition interrupts its steps.
    if (warning && this.isStarted && this.#targets.has(target)) logger.warn(fields, warning)
    else logger.debug(fields, 'a background job was interrupted')
  }
}
