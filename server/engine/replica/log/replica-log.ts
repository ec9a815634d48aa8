/** How a replica's log relates to the entries in its store. */

import type { Logger } from '../../../base/logger.ts'
import { LogUnavailable, type PartitionLog, type Position } from '../../../ports/log/log.ts'
import type { Store } from '../../store/store.ts'
import type { Applier } from './applier.ts'
import { type Closing, closeInLog } from './closing.ts'
import { checkLogMatches, isRestorable, repairLog, replay } from './log-recovery.ts'
import { MissingLog } from './missing-log.ts'
import type { AppliedEnd } from './replica-progress.ts'

export class ReplicaLog {
  readonly #partition: string
  readonly #logger: Logger
  readonly #store: Store
  readonly #log: PartitionLog
  readonly #applier: Applier

  constructor(partition: string, store: Store, log: PartitionLog, applier: Applier, logger: Logger) {
    this.#partition = partition
    this.#logger = logger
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

  /** Whether the store was opened without its log. */
  get isDetached(): boolean {
    return this.#log instanceof MissingLog
  }

  /** Whether the log ended before the applied entries when it was last asked. */
  get isShort(): boolean {
    return this.end < this.#applier.state.position
  }

  /** Whether the store still keeps the entries that a short log lacks. */
  get isRestorable(): boolean {
    return isRestorable(this.#store, this.#log)
  }

  /** Whether the log has deleted all entries up to `position`. A trim that is still under way is lost in a crash. */
  isTrimmed(position: Position): boolean {
    return this.#log.start() > position && !this.#log.isTrimming
  }

  /** Works like `isTrimmed`, but asks the log. It may have lost such entries unnoticed, and they would be put back. */
  async confirmsTrim(position: Position): Promise<boolean> {
    try {
      await this.#log.refresh()
    } catch (error) {
      if (error instanceof LogUnavailable) return false
      throw error
    }
    return this.end >= position && this.isTrimmed(position)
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

  /**
   * Makes the log and the store equal: it compares them, restores what the log has lost (INV-R8), and applies what the
   * store lacks. `approve` is awaited before a restoration. Errors: see `Replica.prepare`.
   */
  async catchUp(approve?: () => Promise<void>): Promise<void> {
    await checkLogMatches(this.#store, this.#log, this.#applier)
    const entries = await repairLog(this.#store, this.#log, this.#applier, approve)
    if (entries > 0)
      this.#logger.error({ partition: this.#partition, entries }, 'the log had lost entries; they were put back')
    await replay(this.#store, this.#log, this.#applier)
  }

  /** Asks for the log again, and compares it with the store. Errors: LogDiverged; Behind; LogUnavailable. */
  async verify(): Promise<void> {
    await this.#log.refresh()
    await checkLogMatches(this.#store, this.#log, this.#applier)
  }
}
