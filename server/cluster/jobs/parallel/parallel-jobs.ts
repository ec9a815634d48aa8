/** Finds, begins and ends the attempts at jobs on the controller. As a source of tasks, it ends those that nobody wants. */
import pLimit from 'p-limit'
import type { Random } from '../../../base/random.ts'
import { PARALLEL_JOBS } from '../../../ports/metadata/keys.ts'
import { type JobAbout, type JobSummary, listParallelJobs } from '../../state/parallel-jobs.ts'
import type { JobSource, Task } from '../job-runner.ts'
import { endAttempt, ParallelJob, type ParallelJobDeps } from './parallel-job.ts'

/** A task that fails is run again within seconds, so a job that none has run for this long has lost its owner. */
const UNWANTED_MS = 2 * 60_000

/** `runs` counts the tasks that are working on the job. `at` is the monotonic time at which the last one ended. */
type Use = { job?: ParallelJob; runs: number; at: number }

export class ParallelJobs implements JobSource {
  readonly watched = [PARALLEL_JOBS]
  /** Plans are made one at a time, so that each knows the space that the others need. */
  readonly inPlanningTurn = pLimit(1)
  readonly #deps: ParallelJobDeps & { random: Random }
  readonly #uses = new Map<string, Use>()

  constructor(deps: ParallelJobDeps & { random: Random }) {
    this.#deps = deps
  }

  get isAwake(): boolean {
    return this.#uses.size > 0
  }

  async tasks(): Promise<Task[]> {
    const { metadata, clock } = this.#deps
    const attempts = new Set((await listParallelJobs(metadata)).map(({ attempt }) => attempt))
    for (const [attempt, { runs }] of this.#uses) if (runs === 0 && !attempts.has(attempt)) this.#uses.delete(attempt)
    return [...attempts].flatMap(attempt => {
      const { runs, at } = this.#useOf(attempt)
      const isUnwanted = runs === 0 && clock.monotonic() - at > UNWANTED_MS
      return isUnwanted ? { key: PARALLEL_JOBS + attempt, run: () => endAttempt(metadata, attempt) } : []
    })
  }

  /** Returns the summary of the job's current attempt. Errors: MetadataUnavailable. */
  async find(id: string): Promise<JobSummary | undefined> {
    return (await listParallelJobs(this.#deps.metadata)).find(summary => summary.id === id)
  }

  /**
   * Calls `work` with the job's current attempt. One that has not reached its first step is replaced, because nothing
   * records what it has left. Errors: those of `work`; MetadataUnavailable.
   */
  async run<T>(about: JobAbout, isLocal: boolean, work: (job: ParallelJob) => Promise<T>): Promise<T> {
    const { random, clock } = this.#deps
    const found = await this.find(about.id)
    let job = found && this.#jobOf(found, isLocal)
    await job?.refresh()
    if (!job?.step) {
      await job?.end()
      job = this.#jobOf({ ...about, attempt: random.uuid(), since: clock.now(), progress: 0 }, isLocal)
    }
    const use = this.#useOf(job.attempt)
    use.runs += 1
    try {
      return await work(job)
    } finally {
      use.runs -= 1
      use.at = clock.monotonic()
    }
  }

  /** Ends the attempts at a job, or at all jobs. Errors: MetadataUnavailable. */
  async end(id?: string): Promise<void> {
    const { metadata } = this.#deps
    for (const summary of await listParallelJobs(metadata))
      if (id === undefined || summary.id === id) await endAttempt(metadata, summary.attempt)
  }

  /** The object is kept between runs, because it knows the job's pace. */
  #jobOf(summary: JobSummary, isLocal: boolean): ParallelJob {
    return (this.#useOf(summary.attempt).job ??= new ParallelJob(this.#deps, summary, isLocal))
  }

  #useOf(attempt: string): Use {
    if (!this.#uses.has(attempt)) this.#uses.set(attempt, { runs: 0, at: this.#deps.clock.monotonic() })
    return this.#uses.get(attempt)!
  }
}
