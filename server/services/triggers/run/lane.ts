/**
 * A lane delivers the changes of a subset of a shard's partition keys, one batch at a time. Lanes read independently.
 */

import { doubling, poll } from '../../../base/async/retry.ts'
import { Aborted, pause, type Signal } from '../../../base/async/signal.ts'
import { type Clock, passedTime } from '../../../base/clock.ts'
import { RETENTION_MS } from '../../../cluster/state/tables/table-streams.ts'
import type { ChangeRow, ChangesPage } from '../../../engine/partition/command.ts'
import type { TriggerCounters } from '../counters.ts'
import type { Delivered } from '../event.ts'
import type { LaneCheckpoint, OpenWindow, TriggerSettings } from '../records.ts'
import { gather } from './batches.ts'
import { type DeliveryPolicy, deliver } from './delivery.ts'
import { FilteredRecords } from './filtered-records.ts'
import type { Invoker, StateReply } from './invoker.ts'
import { TumblingWindow } from './window.ts'

export type LaneDeps = {
  /** `number` is this lane's index, and `of` is the number of lanes in the shard. */
  number: number
  of: number
  settings: TriggerSettings
  source: { shard: string; streamArn: string }
  isRetired: boolean
  read(from: bigint): Promise<ChangesPage | undefined>
  /** Resolves when the shard may have new changes. Errors: Aborted. */
  changed(): Promise<void>
  /** Returns undefined for changes that are filtered out. */
  recordOf(row: ChangeRow): Delivered | undefined
  invoker: Invoker
  counters: TriggerCounters
  stopping: Signal
  clock: Clock
  /** Reports that the checkpoint has changed. */
  moved(): void
}

const RETRY_MS = 200
const MAX_RETRY_MS = 10_000
const MIN_POLL_MS = 20
const MAX_POLL_MS = 200

export class ShardLane {
  readonly #deps: LaneDeps
  readonly #policy: DeliveryPolicy
  readonly #window: TumblingWindow | undefined
  readonly #over: TumblingWindow[]
  readonly #pendingFiltered = new FilteredRecords()
  #filtered: number
  #from: bigint
  #ended: boolean
  #waitingSince: number | undefined

  constructor(deps: LaneDeps, { from, window, over = [], ended = false, filtered = 0 }: LaneCheckpoint) {
    const { settings, source } = deps
    const { maximumAgeSeconds, maximumRetries, bisect, tumblingSeconds } = settings
    const maximumAgeMs = maximumAgeSeconds < 0 ? RETENTION_MS : Math.min(maximumAgeSeconds * 1000, RETENTION_MS)
    this.#deps = deps
    this.#policy = { maximumRetries, bisect, maximumAgeMs, retryMs: RETRY_MS, maxRetryMs: MAX_RETRY_MS }
    const windowOf = (open?: OpenWindow) => new TumblingWindow({ seconds: tumblingSeconds, ...source }, open)
    this.#window = tumblingSeconds > 0 ? windowOf(window) : undefined
    this.#over = over.map(windowOf)
    this.#from = BigInt(from)
    this.#ended = ended
    this.#filtered = filtered
  }

  get checkpoint(): LaneCheckpoint {
    const window = this.#window?.open
    const over = this.#over.flatMap(({ open }) => open ?? [])
    const waitingSince = this.#waitingSince
    return {
      from: String(this.#from),
      ...(window && { window }),
      ...(over.length > 0 && { over }),
      ...(this.#ended && { ended: true }),
      ...(waitingSince !== undefined && { waitingSince }),
      ...(this.#filtered > 0 && { filtered: this.#filtered }),
    }
  }

  /** Runs until the lane is stopped or the shard ends. After a read error, it can be run again. */
  async run(): Promise<void> {
    try {
      for (const window of this.#over) await this.#endWindow(window, true)
      for (let pollMs = MIN_POLL_MS; !this.#ended; ) {
        const isDrained = await this.#step()
        // An open window must end on time, even without changes.
        const isIdle = pollMs === MAX_POLL_MS && !this.#window?.open
        if (isDrained && !this.#ended) await (isIdle ? this.#deps.changed() : this.#pause(pollMs))
        pollMs = isDrained ? Math.min(pollMs * 1.5, MAX_POLL_MS) : MIN_POLL_MS
      }
    } catch (error) {
      if (!(error instanceof Aborted)) throw error
    }
    this.#deps.counters.forget(this.#name)
  }

  /** Processes one batch, and returns true if the lane is idle. */
  async #step(): Promise<boolean> {
    const { settings, stopping, clock, counters } = this.#deps
    stopping.throwIfAborted()
    const limits = {
      records: settings.batchSize,
      waitMs: settings.batchingWindowSeconds * 1000,
      windowOf: this.#window?.startOf,
    }
    const deps = {
      isRetired: this.#deps.isRetired,
      read: (from: bigint) => this.#deps.read(from),
      recordOf: (row: ChangeRow) => this.#recordOf(row),
      wait: this.#pause,
      now: () => clock.now(),
    }
    this.#pendingFiltered.beginBatch()
    const { records, next, isDrained, isLast } = await gather(this.#from, limits, deps)
    const last = records.at(-1)
    // While a backlog exists, record times end a window, and the clock does not.
    if ((last || isDrained) && this.#window?.isOver(records[0], clock.now())) await this.#endWindow(this.#window, false)
    if (last) {
      this.#wait(records[0]!.time)
      await this.#deliver(records)
      this.#wait(undefined)
      counters.done(this.#name, clock.now() - last.time)
    } else if (isDrained) counters.done(this.#name, 0)
    if (isLast) await this.#endWindow(this.#window, true)
    this.#ended = isLast
    if (isLast) this.#deps.moved()
    this.#moveTo(next)
    return !last && isDrained
  }

  readonly #pause = (ms: number) => pause(this.#deps.clock, ms, this.#deps.stopping)

  get #name(): string {
    return `${this.#deps.source.shard}/${this.#deps.number}`
  }

  /** Records the pending batch in the checkpoint, so that its lag is visible during a slow call. */
  #wait(since: number | undefined): void {
    this.#waitingSince = since
    if (since !== undefined) this.#deps.counters.began(this.#name, since)
    this.#deps.moved()
  }

  #recordOf(row: ChangeRow): Delivered | undefined {
    if (!this.#isMine(row)) return undefined
    const record = this.#deps.recordOf(row)
    this.#pendingFiltered.read(row.sequence, record === undefined)
    return record
  }

  /** Keys begin with the hash of the partition key. */
  #isMine({ key }: ChangeRow): boolean {
    const { number, of } = this.#deps
    return of === 1 || (((key[0]! << 24) | (key[1]! << 16) | (key[2]! << 8) | key[3]!) >>> 0) % of === number
  }

  #deliver(records: Delivered[]): Promise<void> {
    const { invoker, clock } = this.#deps
    return deliver(records, this.#policy, {
      invoke: part => this.#invoke(part),
      giveUp: (part, why) => invoker.giveUp(part, why),
      done: ({ sequence }) => this.#moveTo(sequence + 1n),
      wait: this.#pause,
      now: () => passedTime(clock),
    })
  }

  async #invoke(records: Delivered[]): Promise<StateReply> {
    const { invoker } = this.#deps
    if (!this.#window) return invoker.invoke(records)
    const reply = await this.#window.invoke(records, invoker)
    if (reply.isStateTooLarge) await this.#endWindow(this.#window, true)
    return reply
  }

  /** Makes the final invocation of an open window. The window is dropped when the retries are exhausted. */
  async #endWindow(window: TumblingWindow | undefined, isEarly: boolean): Promise<void> {
    if (!window?.open) return
    const { invoker, stopping, clock } = this.#deps
    const { maximumRetries, retryMs, maxRetryMs } = this.#policy
    let failures = 0
    await poll(clock, { pauseMs: doubling(retryMs, maxRetryMs), signal: stopping }, async () => {
      const { kind } = await window.end(invoker, isEarly)
      return kind === 'answered' || (kind === 'failed' && maximumRetries >= 0 && ++failures > maximumRetries)
    })
    window.drop()
    this.#deps.moved()
  }

  #moveTo(from: bigint): void {
    if (from <= this.#from) return
    this.#from = from
    const filtered = this.#pendingFiltered.pass(from)
    this.#filtered += filtered
    this.#deps.counters.filtered += filtered
    this.#deps.moved()
  }
}
