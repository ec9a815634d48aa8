/** Makes a leader adopt the schema in its partition record, runs the work it requires, and reports the progress. */
import type { Logger } from '../../../base/logger.ts'
import type { PartitionSchema } from '../../../engine/partition/schema.ts'
import type { Leader } from '../../../engine/replica/leader.ts'
import type { HandedOver } from '../../../engine/replica/seal.ts'
import type { Lease } from '../../../ports/metadata/metadata.ts'
import type { LeaderKey } from './leader-key.ts'

export type SchemaAdoptionHooks = {
  logger: Logger
  /** This node no longer holds the leader key. */
  deposed(): void
  /** Background work failed while this node still leads, so `perform` must be called again later. */
  interrupted(): void
  /** Resolves with true when the child of a fork may take over, and is undefined for other partitions. */
  untilReady?(): Promise<boolean>
}

export class SchemaAdoption {
  readonly lease: Lease
  readonly #leader: Leader
  readonly #key: LeaderKey
  readonly #hooks: SchemaAdoptionHooks
  #built: string[] = []
  #closed = false
  #isReady: true | undefined
  #sealed: HandedOver | undefined
  #reported = ''
  #lastReport: Promise<void> = Promise.resolve()
  /** The schema version whose background work was started last. */
  #version: number | undefined
  #build: Promise<void> = Promise.resolve()

  constructor(leader: Leader, lease: Lease, key: LeaderKey, hooks: SchemaAdoptionHooks) {
    this.lease = lease
    this.#leader = leader
    this.#key = key
    this.#hooks = hooks
  }

  /** Resolves when the schema is adopted and reported. Backfills continue in the background. */
  async perform(schema: PartitionSchema | undefined): Promise<void> {
    // Sealing waits for transactions, which may be waiting for this leader to announce itself.
    if (isSealed(schema) && this.#reported === '') await this.#report()
    if (schema) await this.#leader.adopt(schema)
    if (!schema?.sealed) this.#sealed = undefined
    // Requests wait during sealing, so one report covers both the schema and the sealed position.
    if (!isSealed(schema) || this.#sealed) await this.#report()
    if (this.#leader.isCountDue) this.#leader.recount().catch(error => this.#interrupted(error))
    const version = schema?.version ?? 0
    if (this.#version === version) return
    this.#version = version
    // The work can take long, so it runs outside the reconcile loop, one schema at a time.
    this.#build = this.#build.then(() => this.#work(schema)).catch(error => this.#interrupted(error))
  }

  async #work(schema: PartitionSchema | undefined): Promise<void> {
    if (isSealed(schema)) return this.#handOver()
    if (schema?.closing) return this.#close()
    return schema?.filling ? this.#prepare() : this.#makeIndexes()
  }

  async #prepare(): Promise<void> {
    if (this.#isReady || !(await this.#hooks.untilReady?.())) return
    this.#isReady = true
    await this.#report()
  }

  /** Reports a sealed partition once its successors have all of its rows. */
  async #handOver(): Promise<void> {
    const sealed = await this.#leader.handedOver()
    if (!sealed || !this.#leader.leads) return
    this.#sealed = sealed
    await this.#report()
  }

  async #makeIndexes(): Promise<void> {
    const built = await this.#leader.build()
    if (built.every(index => this.#built.includes(index)) || !this.#leader.leads) return
    this.#built = built
    await this.#report()
  }

  async #close(): Promise<void> {
    await this.#leader.transactions.settled()
    if (this.#closed || !this.#leader.leads) return
    this.#closed = true
    await this.#report()
  }

  /** Reports are written one at a time, each with the state at its turn, so an older one never replaces a newer one. */
  #report(): Promise<void> {
    const report = this.#lastReport.then(() => this.#writeReport())
    // The caller gets the error, and the next report only waits for its turn.
    this.#lastReport = report.catch(() => {})
    return report
  }

  async #writeReport(): Promise<void> {
    const { epoch, schemaVersion } = this.#leader
    const report = {
      epoch,
      schemaVersion,
      built: this.#built,
      closed: this.#closed,
      sealed: this.#sealed,
      isReady: this.#isReady,
    }
    const text = JSON.stringify(report)
    if (text === this.#reported) return
    if (await this.#key.report(this.lease, report)) this.#reported = text
    else this.#hooks.deposed()
  }

  /** Usually the leader has stepped down, and the next one continues the work. */
  #interrupted(error: Error): void {
    const { partition } = this.#leader
    this.#version = undefined
    if (!this.#leader.leads) return
    this.#hooks.logger.warn(
      { err: error, partition },
      'a backfill or the closing of a partition was interrupted; retrying',
    )
    this.#hooks.interrupted()
  }
}

/** Whether the schema seals the partition for a split or merge. */
function isSealed(schema: PartitionSchema | undefined): boolean {
  return schema?.sealed === true && !schema.closing
}
