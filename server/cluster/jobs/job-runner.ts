/**
 * Runs the long jobs of a service on the controller. Tasks are derived from the metadata on every change and
 * periodically, so a new controller continues where the old one stopped. A new kind of job is a new `JobSource`.
 */

import { abortedWhen, NEVER_ABORTED, type Signal } from '../../base/async/signal.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { LeaderError } from '../../engine/replica/errors.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { STALL_MS, Stalls, type Wait } from '../state/health/stalls.ts'
import { requireFloor } from '../state/protocol.ts'
import { Supervisor } from './supervisor.ts'

/** The progress of a task, as shown in metrics. */
export type Job = { kind: string; table: string; items: number }

/** Adds items to the progress of a job. */
export type Count = (items: number) => void

/** Only one task per `key` runs at a time. `job` is absent for maintenance tasks. */
export type Task = { key: string; job?: Omit<Job, 'items'>; run(signal: Signal, count: Count): Promise<void> }

/** Describes an error. A failed connection to a host with several addresses has a code but no message. */
export function causeOf(error: unknown): string {
  const { message, code, name } = error as NodeJS.ErrnoException
  return message || code || name
}

export interface JobSource {
  /** A metadata change under one of these prefixes starts a search for tasks. A source without any is always asked. */
  readonly watched?: string[]
  /** Whether `tasks` must be called on time, although it has lately returned none. */
  readonly isAwake?: boolean
  /** Returns the tasks that are due. */
  tasks(): Promise<Task[]>
}

/** Failed and time-based tasks are picked up at this interval. */
const INTERVAL_MS = 2000
/** A source that has had no task and no change for this long is asked only once in this time. */
const QUIET_MS = 30_000
/** A task that keeps failing is logged once in this interval. */
const LOG_INTERVAL_MS = 60_000

type RunnerDeps = { metadata: Metadata; clock: Clock; logger: Logger }

export class JobRunner {
  readonly #deps: RunnerDeps
  readonly #service: string
  readonly #sources: JobSource[]
  readonly #supervisor: Supervisor
  readonly #jobs = new Set<Job>()
  /** The monotonic time at which a failure was last logged, by task key. */
  readonly #loggedAt = new Map<string, number>()
  readonly #stalls: Stalls
  /** The tasks whose last attempt has failed, by key. Their progress is the most items that an attempt has reached. */
  readonly #failures = new Map<string, Wait & { progress: number; at: number; source: JobSource }>()
  /** The monotonic times at which each source last had a task or a change, and was last asked. */
  readonly #times = new Map<JobSource, { busyAt: number; askedAt: number }>()
  /** This belongs to the latest start. It is aborted when the runner stops or this process is no longer the controller. */
  #signal: Signal | undefined

  /** `service` names the tasks in the log. */
  constructor(deps: RunnerDeps, service: string, sources: JobSource[]) {
    this.#deps = deps
    this.#service = service
    this.#sources = sources
    this.#stalls = new Stalls(deps, `stalled-${service}`)
    const round = () => this.#startDueTasks()
    this.#supervisor = new Supervisor(deps, { intervalMs: INTERVAL_MS, round, onError: this.#cannotList })
  }

  get isActive(): boolean {
    return this.#signal?.aborted === false
  }

  /** The runner can be restarted. A task from an earlier start ends before it is run again. */
  async start(controller = NEVER_ABORTED): Promise<void> {
    const signal: Signal = abortedWhen(() => this.#signal !== signal || controller.aborted)
    this.#signal = signal
    this.#wake(this.#sources)
    const prefixes = new Set(this.#sources.flatMap(({ watched = [] }) => watched))
    await this.#supervisor.start(prefixes, prefix =>
      this.#wake(this.#sources.filter(({ watched }) => watched?.includes(prefix))),
    )
  }

  /** Stops the running tasks and waits for them. */
  stop(): Promise<void> {
    this.#signal = undefined
    return this.#supervisor.stop()
  }

  jobs(): Job[] {
    return [...this.#jobs]
  }

  /** Searches for due tasks, and resolves when they have been started. */
  poll(): Promise<void> {
    this.#wake(this.#sources)
    return this.#supervisor.poll()
  }

  #wake(sources: JobSource[]): void {
    const now = this.#deps.clock.monotonic()
    for (const source of sources) this.#times.set(source, { busyAt: now, askedAt: Number.NEGATIVE_INFINITY })
  }

  async #startDueTasks(): Promise<void> {
    for (const source of this.#sources) {
      const times = this.#times.get(source)!
      const now = this.#deps.clock.monotonic()
      if (source.watched && now - times.busyAt > QUIET_MS && now - times.askedAt < QUIET_MS) continue
      times.askedAt = now
      const tasks = await source.tasks().catch(this.#cannotList)
      if (tasks?.length !== 0 || source.isAwake) times.busyAt = now
      const signal = this.#signal
      if (signal) for (const task of tasks ?? []) this.#supervisor.once(task.key, () => this.#run(task, source, signal))
      if (tasks) this.#forgetFailures(source, tasks, now)
    }
    await this.#stalls.observe([...this.#failures.values()])
  }

  /** A failure is over when its task is no longer due, or the next attempt has run for long. */
  #forgetFailures(source: JobSource, tasks: Task[], now: number): void {
    const due = new Set(this.#failures.size > 0 ? tasks.map(({ key }) => key) : [])
    for (const [key, failure] of this.#failures)
      if (failure.source === source && (!due.has(key) || now - failure.at > STALL_MS / 2)) this.#failures.delete(key)
  }

  readonly #cannotList = (err: Error): undefined =>
    void this.#deps.logger.error({ err }, `cannot list the pending ${this.#service} tasks; retrying`)

  /** A missing leader is only a warning, because the table may be being deleted. */
  #failed(task: string, error: Error): void {
    const now = this.#deps.clock.monotonic()
    for (const [key, time] of this.#loggedAt) if (now - time >= LOG_INTERVAL_MS) this.#loggedAt.delete(key)
    if (this.#loggedAt.has(task)) return
    this.#loggedAt.set(task, now)
    const level = error instanceof LeaderError ? 'warn' : 'error'
    this.#deps.logger[level]({ err: error, task }, `a ${this.#service} task failed; it will be tried again`)
  }

  async #run(task: Task, source: JobSource, signal: Signal): Promise<void> {
    const job = task.job && { ...task.job, items: 0 }
    if (job) this.#jobs.add(job)
    const count: Count = items => {
      if (job) job.items += items
    }
    try {
      if (job) await requireFloor(this.#deps.metadata)
      await task.run(signal, count)
      this.#failures.delete(task.key)
    } catch (error) {
      if (signal.aborted) return
      this.#failed(task.key, error as Error)
      this.#failures.set(task.key, {
        operation: job ? `the ${job.kind} of ${job.table} (${task.key})` : `the ${this.#service} task ${task.key}`,
        table: job?.table,
        progress: Math.max(job?.items ?? 0, this.#failures.get(task.key)?.progress ?? 0),
        cause: causeOf(error),
        at: this.#deps.clock.monotonic(),
        source,
      })
    } finally {
      if (job) this.#jobs.delete(job)
    }
  }
}
