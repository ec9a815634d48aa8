/** A follower waits for the log to grow and applies new entries in small steps. An idle follower does not poll. */

import { abortable } from '../../base/async/signal.ts'
import { type Clock, sleep } from '../../base/clock.ts'
import { FatalError } from '../../base/fatal-error.ts'
import { InvariantViolation } from '../../base/invariant.ts'
import type { Logger } from '../../base/logger.ts'
import { KeyUnavailable } from '../../ports/encryption/errors.ts'
import { type LoggedEntry, LogLost, type PartitionLog } from '../../ports/log/log.ts'
import { isDamage, isDiskFailure } from '../store/failure.ts'
import type { Store } from '../store/store.ts'
import type { Applier } from './log/applier.ts'
import { checkStart } from './log/log-recovery.ts'
import { Backlog } from './reads/freshness.ts'

/** The bytes applied in one turn of the event loop. */
const STEP_BYTES = 256 * 1024
/** The delay after a temporary failure. */
const RETRY_MS = 500
/** `catchUp` waits at most this long for the disk. */
const CATCH_UP_MS = 50

export type FollowerDeps = {
  partition: string
  store: Store
  log: PartitionLog
  applier: Applier
  clock: Clock
  logger: Logger
}

export class Follower {
  readonly #deps: FollowerDeps
  readonly #abort = new AbortController()
  readonly #backlog: Backlog
  readonly #done: Promise<void>
  #leaveRead = () => {}
  #lacksKey = false
  #catchingUp: Promise<void> | undefined

  /** `onFailure` is called once if an entry does not continue the state, or the store fails. */
  constructor(deps: FollowerDeps, onFailure: (error: Error) => void) {
    this.#deps = deps
    this.#backlog = new Backlog(deps)
    this.#done = this.#run(onFailure)
  }

  /** Whether the next entry is encrypted with a key that this process does not have yet. */
  get lacksKey(): boolean {
    return this.#lacksKey
  }

  /** Whether this follower has known an entry for seconds without applying it. */
  get isBehind(): boolean {
    return this.#backlog.isOld
  }

  /** Applies the entries that the log has held back. Returns undefined if there are none. It never rejects. */
  catchUp(): Promise<void> | undefined {
    const { log, applier, clock } = this.#deps
    if (!log.hurry?.() || log.end() <= applier.state.position) return this.#catchingUp
    this.#catchingUp = new Promise(resolve => {
      const end = () => {
        forget()
        cancel()
        this.#catchingUp = undefined
        resolve()
      }
      const forget = applier.observe(log.end(), end)
      const cancel = clock.after(CATCH_UP_MS, end)
    })
    return this.#catchingUp
  }

  /** Resolves when the follower has stopped applying entries. */
  stop(): Promise<void> {
    this.#abort.abort()
    this.#leaveRead()
    return this.#done
  }

  async #run(onFailure: (error: Error) => void): Promise<void> {
    const { partition, log, clock, logger } = this.#deps
    const { signal } = this.#abort
    while (!signal.aborted) {
      try {
        await this.#step(signal)
        this.#lacksKey = false
      } catch (error) {
        if (signal.aborted) return
        if (isFinal(error)) return onFailure(error as Error)
        this.#lacksKey = error instanceof KeyUnavailable
        // The log of a deleted partition can disappear before its replicas close. The host reports a lasting loss.
        logger[error instanceof LogLost ? 'debug' : 'warn'](
          { err: error, partition },
          'a follower cannot read or apply its log; retrying',
        )
        await sleep(clock, RETRY_MS, signal)
        // A fully trimmed log returns no entries, so only a refresh reveals its new start. A failure marks it silent.
        if (!signal.aborted) await log.refresh().catch(() => {})
      }
    }
  }

  async #step(signal: AbortSignal): Promise<void> {
    const { store, log, applier, clock } = this.#deps
    await log.wait(applier.state.position, signal)
    this.#backlog.update()
    const { position } = applier.state
    const entries = await this.#read()
    if (signal.aborted) return
    const [first] = entries
    if (!first) await log.refresh()
    const start = first?.position ?? log.start()
    checkStart(store, start, position)
    if (first) await abortable(signal, applier.replayNext(entries, { signal }))
    this.#backlog.update()
    // Requests are served between steps.
    await new Promise<void>(resolve => clock.soon(resolve))
  }

  /** Reads the next entries. `stop` does not wait for the read. */
  #read(): Promise<LoggedEntry[]> {
    const { log, applier } = this.#deps
    return new Promise((resolve, reject) => {
      this.#leaveRead = () => resolve([])
      log.read(applier.state.position, STEP_BYTES).then(resolve, reject)
    })
  }
}

function isFinal(error: unknown): boolean {
  return error instanceof InvariantViolation || error instanceof FatalError || isDiskFailure(error) || isDamage(error)
}
