/**
 * Runs all background work of a storage process in steps, within one CPU budget (policy.ts).
 *
 * A `Job` is added once, and the scheduler finds the partitions on which it is due, and retries it after errors. Work
 * that somebody waits for, such as a backfill or a page of a backup, is passed to `run`, and its errors are the
 * caller's.
 */
import { type Clock, sleep } from '../clock.ts'
import { invariant } from '../invariant.ts'
import { Pacer } from '../load/pacer.ts'
import type { Logger } from '../logger.ts'
import { Dispatcher } from './dispatcher.ts'
import type { Job, JobKind, StepResult, Target, Targets, Task } from './job.ts'
import { JobBudget } from './job-budget.ts'
import { JobMutex } from './job-mutex.ts'
import { TaskProgress, type TaskReport } from './progress.ts'
import { Walk } from './walk.ts'

export type SchedulerDeps = {
  clock: Clock
  logger: Logger
  /** Whether the process has served requests lately. */
  requests?: { exist: boolean }
  /** The time for which the reads of requests wait for the disk. */
  diskWaitMs?(): number
}

export type JobStatistics = {
  /** The partitions on which the job is working or waiting to work. */
  tasks: number
  steps: number
  failures: number
  bytes: number
  /** The time for which steps were ready and waited for their turn. */
  delayMs: number
}

export class Scheduler {
  /** The statistics by job, since the process began. */
  readonly statistics = new Map<string, JobStatistics>()
  /** The CPU budget of all jobs. The threads of jobs follow it too. */
  readonly budget: JobBudget
  readonly #deps: SchedulerDeps
  readonly #dispatcher: Dispatcher
  readonly #walks: Pick<Walk<Target>, 'start' | 'stop'>[] = []
  readonly #mutexes = new Map<string, JobMutex>()
  readonly #pacers = new Map<string, Pacer>()
  readonly #progress = new Map<string, TaskProgress>()
  #isStarted = false

  constructor(deps: SchedulerDeps) {
    this.#deps = deps
    this.budget = new JobBudget(deps.clock, () => deps.requests?.exist ?? false, deps.diskWaitMs)
    this.#dispatcher = new Dispatcher(deps.clock, this.budget)
  }

  /** Returns a function that makes the job look at one target at once, instead of in its next walk. */
  add<T extends Target>(job: Job<T>, targets: Targets<T>): (target: T) => void {
    const walk = new Walk(job, targets, { ...this.#deps, run: task => this.run(job, task) })
    this.#walks.push(walk)
    this.#statisticsOf(job)
    if (this.#isStarted) walk.start()
    return target => walk.wake(target)
  }

  /** Starts the jobs that were added. `run` needs no start. */
  start(): void {
    this.#isStarted = true
    for (const walk of this.#walks) walk.start()
  }

  /** The jobs that were added take no further steps. */
  stop(): void {
    this.#isStarted = false
    for (const walk of this.#walks) walk.stop()
  }

  /** Resolves after the task's last step. Errors: those of a step, which end the task. */
  async run(kind: JobKind, task: Task): Promise<void> {
    const { name, mutex, rate } = kind
    invariant(rate === undefined || mutex !== undefined, 'a job with a rate has a mutex')
    const statistics = this.#statisticsOf(kind)
    const work = () => this.#work(kind, task)
    statistics.tasks += 1
    try {
      await (mutex === undefined ? work() : obtain(this.#mutexes, mutex, () => new JobMutex()).run(name, work))
    } catch (error) {
      statistics.failures += 1
      throw error
    } finally {
      statistics.tasks -= 1
    }
  }

  /** Returns the long tasks that are in progress. */
  reports(): TaskReport[] {
    const now = this.#deps.clock.monotonic()
    this.#forgetEnded(now)
    return [...this.#progress.values()].flatMap(progress => progress.report(now) ?? [])
  }

  async #work(kind: JobKind, task: Task): Promise<void> {
    const { clock } = this.#deps
    const key = `${kind.name} ${task.partition}`
    if (this.#progress.get(key)?.isOver(clock.monotonic())) this.#progress.delete(key)
    const progress = obtain(this.#progress, key, () => new TaskProgress(kind.name, task.partition, clock.monotonic()))
    let mayResume = false
    progress.begin()
    try {
      for (let more = true; more; ) {
        const result = await this.#step(kind, task)
        if (result.progress !== undefined) progress.note(result.progress, clock.monotonic())
        more = result.more
        mayResume = !more && (result.progress ?? 1) < 1
      }
    } finally {
      progress.end(clock.monotonic(), mayResume)
      if (progress.isOver(clock.monotonic())) this.#progress.delete(key)
    }
  }

  async #step(kind: JobKind, task: Task): Promise<StepResult> {
    const { clock } = this.#deps
    const { name, rate } = kind
    const statistics = this.#statisticsOf(kind)
    const pacer = rate === undefined ? undefined : obtain(this.#pacers, name, () => new Pacer(clock, rate))
    if (pacer && pacer.waitMs > 0) await sleep(clock, pacer.waitMs)
    const readyAt = clock.monotonic()
    const result = await this.#dispatcher.inTurn(kind, task, page => {
      statistics.steps += 1
      statistics.delayMs += clock.monotonic() - readyAt
      return task.step(page)
    })
    statistics.bytes += result.bytes ?? 0
    pacer?.charge(result.bytes ?? 0)
    return result
  }

  #forgetEnded(now: number): void {
    for (const [key, progress] of this.#progress) if (progress.isOver(now)) this.#progress.delete(key)
  }

  #statisticsOf({ name }: JobKind): JobStatistics {
    return obtain(this.statistics, name, () => ({ tasks: 0, steps: 0, failures: 0, bytes: 0, delayMs: 0 }))
  }
}

function obtain<V>(map: Map<string, V>, key: string, create: () => V): V {
  if (!map.has(key)) map.set(key, create())
  return map.get(key)!
}
