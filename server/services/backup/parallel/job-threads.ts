/** The threads on which an API server parses and formats the items of large jobs. All I/O stays on its main thread. */

import type { JobBudget } from '../../../base/scheduler/job-budget.ts'
import { jobThreadCount, ModuleThread } from '../../../base/threads/module-thread.ts'
import { JOB_ERRORS } from './errors.ts'

/** The functions through which work reads and writes. Their arguments and results must be plain data. */
export type Host = Record<string, (...args: never[]) => Promise<unknown>>

export type Work<Input, H extends Host, Result> = (input: Input, host: H) => Promise<Result>

/** Runs work, which thread-main.ts must list. Errors: those of the work. */
export type RunWork = <I, H extends Host, R>(work: Work<I, H, R>, input: I, host: H) => Promise<R>

export type ThreadCalls = { run(id: number, work: string, input: unknown, hostNames: string[]): Promise<unknown> }
export type HostCalls = { host(id: number, name: string, args: unknown[]): Promise<unknown> }

/** Inline parts use no thread. */
export const runHere: RunWork = (work, input, host) => work(input, host)

const PROGRAM = new URL('./thread-main.ts', import.meta.url)

export class JobThreads {
  readonly #hosts = new Map<number, Host>()
  readonly #threads: ModuleThread<ThreadCalls, HostCalls>[]
  #lastId = 0

  constructor(budget?: JobBudget) {
    const offered: HostCalls = { host: (id, name, args) => this.#hosts.get(id)![name]!(...(args as never[])) }
    this.#threads = Array.from(
      { length: jobThreadCount() },
      () => new ModuleThread(PROGRAM, { errorClasses: JOB_ERRORS, offered, budget }),
    )
  }

  readonly run: RunWork = async <I, H extends Host, R>(work: Work<I, H, R>, input: I, host: H) => {
    const id = ++this.#lastId
    const thread = this.#threads.reduce((least, each) => (each.backlog < least.backlog ? each : least))
    this.#hosts.set(id, host)
    try {
      return (await thread.call('run', id, work.name, input, Object.keys(host))) as R
    } finally {
      this.#hosts.delete(id)
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.#threads.map(thread => thread.close()))
  }
}
