/** What the parts of one run of `tavola copy` share. */

import { setMaxListeners } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import pLimit from 'p-limit'
import { abortable } from '../../../base/async/signal.ts'
import { connect, type Endpoint } from '../endpoint.ts'
import type { Side } from '../item-reader.ts'
import { type Output, Progress } from '../progress.ts'
import type { CopyOptions } from './options.ts'

export type Pair = {
  source: Side
  target: Side
  /** The attribute that holds the expiry time in the source. */
  timeToLive: string | undefined
}

export type Timing = typeof TIMING

const TIMING = {
  /** The time between two reads of an idle shard. */
  pollMs: 250,
  /** Shards are listed this often, and at once when one has ended. */
  listMs: 5000,
  /** A reader that may be far behind takes this many empty pages in a row for the end of a shard. */
  emptyPages: 100,
  /** A request without an answer is assumed not to be carried out later than this. */
  lateWriteMs: 10_000,
  /** A difference is read again after this time, in which a change can reach the target. */
  settleMs: 2000,
  /** A new resource policy must take effect within this time. */
  policyMs: 15_000,
  /** The switch is offered when the copy can catch up this quickly, apart from the time to read all shards. */
  readyMs: 5000,
}

export type Surroundings = {
  /** It gets the results: the plan of a dry run, and the keys that differ. */
  results: Output
  messages: Output
  /** Resolves when the user has confirmed that the writers are stopped. */
  confirm(): Promise<void>
  /** It ends the run wherever it is, as a kill would. */
  signal?: AbortSignal
  /** It ends the run as a failure would, which allows the writes to the source again. */
  interrupt?: AbortSignal
  timing?: Partial<Timing>
  now?(): number
}

/** A copy that follows runs unattended, so it outlasts longer outages. */
const FOLLOW_RETRY_SECONDS = 3600

export class Context {
  readonly options: CopyOptions
  readonly timing: Timing
  readonly progress: Progress
  readonly from: Endpoint
  readonly to: Endpoint
  readonly now: () => number
  readonly confirm: () => Promise<void>
  /** Scans take turns, so that the memory does not grow with the number of tables. */
  readonly inTurn = pLimit(1)
  readonly #results: Output
  readonly #ending = new AbortController()
  readonly #signal: AbortSignal

  constructor(options: CopyOptions, surroundings: Surroundings) {
    this.options = options
    this.timing = { ...TIMING, ...surroundings.timing }
    this.progress = new Progress(surroundings.messages)
    this.now = surroundings.now ?? Date.now
    this.confirm = () => this.progress.whileAsking(surroundings.confirm)
    this.#results = surroundings.results
    this.#signal = AbortSignal.any(
      [this.#ending.signal, surroundings.signal ?? [], surroundings.interrupt ?? []].flat(),
    )
    setMaxListeners(0, this.#signal)
    const retrySeconds = options.follow ? FOLLOW_RETRY_SECONDS : undefined
    const common = { signal: this.#signal, onRetry: this.progress.onRetry, retrySeconds }
    this.from = connect({ ...common, ...options.from })
    this.to = connect({ ...common, ...options.to })
  }

  /** Settles like `work`, unless a background task fails first. Then it ends all tasks. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await abortable(this.#signal, work())
    } finally {
      this.#ending.abort()
      this.progress.close()
    }
  }

  /** A failure of the task ends the run. */
  background(task: Promise<unknown>): void {
    task.catch(error => this.#ending.abort(error))
  }

  async pause(ms: number): Promise<void> {
    await sleep(Math.max(0, ms), undefined, { signal: this.#signal })
  }

  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await this.pause(this.timing.pollMs / 5)
  }

  /** Shows what the command waits for, until `work` has settled. */
  waitUntil<T>(goal: string | (() => string), work: Promise<T>): Promise<T> {
    return work.finally(this.progress.show(() => `Waiting until ${typeof goal === 'string' ? goal : goal()}.`))
  }

  say(message: string): void {
    this.progress.say(message)
  }

  print(result: string): void {
    this.progress.say(result, this.#results)
  }
}
