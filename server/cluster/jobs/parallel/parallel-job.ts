/** The controller's side of one attempt at a job. It publishes the steps, and waits for their parts. */

import { doubling, poll } from '../../../base/async/retry.ts'
import type { Signal } from '../../../base/async/signal.ts'
import type { Clock } from '../../../base/clock.ts'
import { TaskProgress } from '../../../base/scheduler/progress.ts'
import { JOB_STEPS, PARALLEL_JOBS } from '../../../ports/metadata/keys.ts'
import type { Commit, Metadata } from '../../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../../ports/metadata/watched-map.ts'
import type { JobSummary } from '../../state/parallel-jobs.ts'
import { changeRecord } from '../job-record.ts'
import {
  type ErrorClass,
  errorOf,
  type JobStep,
  type PartRecord,
  type PartWork,
  partKey,
  partName,
  type StepRecord,
} from './records.ts'

export type ParallelJobDeps = {
  metadata: Metadata
  clock: Clock
  /** The errors of parts keep these classes. A subclass comes before its parent. */
  errorClasses: ErrorClass[]
  /** Makes this server look for parts. Errors: MetadataUnavailable. */
  startWorker(): Promise<void>
}

type OnProgress<State> = (states: (State | undefined)[]) => void

const CHECKS = doubling(5, 200)
const REPORT_MS = 2000
const DELETES_PER_COMMIT = 100

export class ParallelJob {
  readonly attempt: string
  readonly #deps: ParallelJobDeps
  readonly #summary: JobSummary
  readonly #isLocal: boolean
  readonly #estimate: TaskProgress
  /** The version is 0 before the first step. */
  #current: { step?: JobStep; version: number } = { version: 0 }
  #registering: Promise<unknown> | undefined
  #reportedAt = Number.NEGATIVE_INFINITY

  constructor(deps: ParallelJobDeps, summary: JobSummary, isLocal: boolean) {
    this.attempt = summary.attempt
    this.#deps = deps
    this.#summary = summary
    this.#isLocal = isLocal
    this.#estimate = new TaskProgress(summary.kind, summary.table, deps.clock.monotonic())
    this.#estimate.begin()
  }

  get step(): JobStep | undefined {
    return this.#current.step
  }

  /** Stores the summary of a new attempt once. It must exist before any detached store. Errors: MetadataUnavailable. */
  async register(): Promise<void> {
    const puts = [{ key: PARALLEL_JOBS + this.attempt, value: JSON.stringify(this.#summary) }]
    await (this.#registering ??= this.#deps.metadata.commit({ guards: [], puts }))
  }

  /** Reads the current step. Errors: MetadataUnavailable. */
  async refresh(): Promise<void> {
    const entry = await this.#deps.metadata.get(JOB_STEPS + this.attempt)
    this.#current = { step: entry && JSON.parse(entry.value), version: entry?.version ?? 0 }
  }

  /** Begins the next step, together with the changes in `also`. It throws if a guard fails. */
  async advance<Plan>(step: JobStep<Plan>, also: Commit = { guards: [] }): Promise<void> {
    if (step.inline) {
      this.#current.step = step
      return
    }
    if (this.#current.version === 0) await this.register()
    const { metadata } = this.#deps
    const key = JOB_STEPS + this.attempt
    const summary = await metadata.get(PARALLEL_JOBS + this.attempt)
    const value = JSON.stringify({ ...step, isLocal: this.#isLocal } satisfies StepRecord)
    const guards = summary && [
      { key: summary.key, version: summary.version },
      { key, version: this.#current.version },
    ]
    const puts = [{ key, value }, ...(also.puts ?? [])]
    if (!guards || !(await metadata.commit({ ...also, guards: [...guards, ...also.guards], puts })))
      throw new Error(`a record has changed before the step ${step.name} of a job could begin`)
    await this.refresh()
  }

  /**
   * Resolves with the final states of the current step's parts. The other parts continue after an error, and the next
   * call lets the failed ones continue too. Errors: that of a part; Aborted; those of `onProgress`.
   */
  async runParts<State>(signal: Signal, onProgress?: OnProgress<State>): Promise<State[]> {
    const { metadata, clock, errorClasses, startWorker } = this.#deps
    const { name, weights, span, inline, ahead } = this.step!
    if (inline) return this.#runInline(inline, signal, onProgress)
    await startWorker()
    const parts = new WatchedMap<PartRecord<State>>(partKey(partName(this.attempt)))
    const recordsOf = (step: Pick<JobStep, 'name' | 'weights'>) =>
      step.weights.map((_, number) => parts.get(`${step.name}/${number}`))
    const check = async () => {
      const records = recordsOf({ name, weights })
      onProgress?.(records.map(record => record?.state))
      const failed = records.flatMap((record, number) => (record?.error ? { number, error: record.error } : []))
      for (const { number } of failed)
        await changeRecord<PartRecord>(
          metadata,
          partKey(partName(this.attempt, name, number)),
          ({ error: _, ...record }) => record,
        )
      // The most telling error comes first in the list of classes.
      const errors = failed.map(({ error }) => errorOf(error, errorClasses))
      if (errors[0]) throw errorClasses.flatMap(known => errors.filter(error => error instanceof known))[0] ?? errors[0]
      if (records.every(record => record?.isDone)) return records.map(record => record!.state!)
      const early = ahead ? progressIn(ahead, recordsOf(ahead)) : 0
      await this.report(span[0] + progressIn({ weights, span }, records) + early)
      return undefined
    }
    try {
      await parts.start(metadata)
      return (await poll(clock, { pauseMs: CHECKS, signal }, check))!
    } finally {
      parts.stop()
    }
  }

  /** The parts end with the task's signal, so none runs once another process is the controller. */
  async #runInline<State>(work: PartWork, signal: Signal, onProgress?: OnProgress<State>): Promise<State[]> {
    const { plan, weights } = this.step!
    const states: State[] = []
    for (const number of weights.keys()) {
      const save = async (state: unknown) => {
        states[number] = state as State
        onProgress?.(states)
      }
      const part = { attempt: this.attempt, number, plan: plan as never, state: undefined, signal, save }
      await save(await work({ ...part, isSaveDue: () => true }))
    }
    return states
  }

  /** Shows the progress of the whole job, at most every two seconds. It throws if the attempt has been ended. */
  async report(progress: number): Promise<void> {
    const { clock } = this.#deps
    const now = clock.monotonic()
    if (now - this.#reportedAt < REPORT_MS) return
    this.#reportedAt = now
    this.#estimate.note(progress, now)
    const { remainingMs } = this.#estimate.report(now) ?? {}
    await this.describe(({ progress: before, advancedAt }) => ({
      progress,
      remainingMs,
      advancedAt: progress > before ? clock.now() : advancedAt,
    }))
  }

  /** Changes the summary. It throws if the attempt has been ended. */
  async describe(change: (summary: JobSummary) => Partial<JobSummary>): Promise<void> {
    const key = PARALLEL_JOBS + this.attempt
    if (!(await changeRecord<JobSummary>(this.#deps.metadata, key, summary => ({ ...summary, ...change(summary) }))))
      throw new Error('the attempt at a job was given up, and the job begins again')
  }

  /** Stops the parts, and lets the nodes delete the detached stores. Errors: MetadataUnavailable. */
  end(): Promise<void> {
    return endAttempt(this.#deps.metadata, this.attempt)
  }
}

/** Returns what the parts of a step have added to the progress of the whole job. */
function progressIn({ weights, span }: Pick<JobStep, 'weights' | 'span'>, records: (PartRecord | undefined)[]): number {
  const total = weights.reduce((sum, weight) => sum + weight, 0) || 1
  const done = records.reduce((sum, record, number) => sum + (record?.share ?? 0) * weights[number]!, 0)
  return (done / total) * (span[1] - span[0])
}

/** The summary goes last, so that an interrupted removal is found again. No part is saved without its step. */
export async function endAttempt(metadata: Metadata, attempt: string): Promise<void> {
  await metadata.commit({ guards: [], deletes: [JOB_STEPS + attempt] })
  const keys = (await metadata.list(partKey(partName(attempt)))).map(({ key }) => key)
  while (keys.length > 0) await metadata.commit({ guards: [], deletes: keys.splice(0, DELETES_PER_COMMIT) })
  await metadata.commit({ guards: [], deletes: [PARALLEL_JOBS + attempt, JOB_STEPS + attempt] })
}
