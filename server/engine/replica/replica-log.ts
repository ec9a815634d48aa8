/** How a replica's log relates to the entries in its file. */

import { LogUnavailable, type PartitionLog, type Position } from '../../ports/log/log.ts'
import type { Store } from '../store/store.ts'
import type { Applier } from './applier.ts'
import { type Closing, closeInLog } from './closing.ts'
import { checkLogMatches, isRestorable } from './log-recovery.ts'
import { MissingLog } from './lost-log.ts'
import type { AppliedEnd } from './replica-progress.ts'

export class ReplicaLog {
  readonly #store: Store
  readonly #log: PartitionLog
  readonly #applier: Applier

  constructor(store: Store, log: PartitionLog, applier: Applier) {
    this.#store = store
    this.#log = log
    this.#applier = applier
  }

  get end(): Position {
    return this.#log.end()
  }

  get applied(): AppliedEnd {
    const { position, chain } = this.#applier.state
    return { position, chain }
  }

  /** Whether the log was missing when it was last asked for. */
  get isMissing(): boolean {
    return this.#log.isMissing === true
  }

  /** Whether the file was opened without its log. */
  get isDetached(): boolean {
    return this.#log instanceof MissingLog
  }

  /** Whether the log ended before the applied entries when it was last asked. */
  get isShort(): boolean {
    return this.end < this.#applier.state.position
  }

  /** Whether the file still keeps the entries that a short log lacks. */
  get isRestorable(): boolean {
    return isRestorable(this.#store, this.#log)
  }

  /** See `closeInLog`. */
  closePartition(closing: Closing): ReturnType<typeof closeInLog> {
    return closeInLog(this.#store, this.#log, this.#applier, closing)
  }

  /** Asks for the log again. `isMissing` then shows the result. */
  async find(): Promise<void> {
    await this.#log.refresh().catch(error => {
      if (!(error instanceof LogUnavailable)) throw error
    })
  }

  /** Asks for the log again, and compares it with the file. Errors: LogDiverged; Behind; LogUnavailable. */
  async verify(): Promise<void> {
    await this.#log.refresh()
    await checkLogMatches(this.#store, this.#log, this.#applier)
  }
}
