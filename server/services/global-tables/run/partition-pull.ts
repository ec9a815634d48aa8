/**
 * Follows the outbox of one partition of a peer, until that partition ends or its cursor is replaced.
 *
 *     pulling --(`idlePulls` pulls find the same end)--> watched --(one more pull finds it)--> idle
 *
 * Any other answer, and any report of the watch, leads back to `pulling`.
 *
 * No write is skipped (INV-W5), because the cursor moves only after its page has been merged, or after the range that
 * the outbox no longer covers has become pending. An interruption before that repeats the page, and a version that is
 * merged twice loses against itself. No write is slept through, because the watch names the end that the pulls have seen.
 */

import { abortedWhen, type Signal } from '../../../base/async/signal.ts'
import { sleep } from '../../../base/clock.ts'
import type { Cursor } from '../../../cluster/state/regions.ts'
import { type Answer, addressOf, callRegion } from '../peer-client.ts'
import type { RunDeps } from './deps.ts'
import type { PeerReader } from './peer-reader.ts'

/** `end` is the end of the partition's log, which an answer has only if it brought nothing new. */
type Phase =
  | { name: 'pulling'; end: number | undefined; quietPulls: number }
  /** The watch was requested. It does not begin at once, so one more pull follows. */
  | { name: 'watched'; end: number; changed: Promise<void> }
  | { name: 'idle' }

const PULLING: Phase = { name: 'pulling', end: undefined, quietPulls: 0 }

export type PullHooks = {
  /** Whether the inbox still has this cursor. */
  isCurrent(): boolean
  /** The outbox lacks writes after the cursor, so the partition's whole range must become pending. */
  addRange(): void
  /** Starts the comparisons that are due. */
  advance(): void
  /** The partition was idle, and is pulled again. */
  onActive(): void
}

export class PartitionPull {
  /** The number of writes that had not arrived at the last answer. */
  backlog = 0
  latencyMs = 0
  /** The monotonic time of the last answer. */
  coveredAt: number
  /** The wall time up to which all writes of the partition have arrived, once there is one. */
  caughtUpAt: number | undefined
  readonly signal: Signal
  readonly #partition: string
  readonly #cursor: Cursor
  readonly #reader: PeerReader
  readonly #hooks: PullHooks
  readonly #deps: RunDeps
  #phase = PULLING

  constructor(partition: string, cursor: Cursor, reader: PeerReader, hooks: PullHooks, deps: RunDeps) {
    this.#partition = partition
    this.#cursor = cursor
    this.#reader = reader
    this.#hooks = hooks
    this.#deps = deps
    this.signal = abortedWhen(() => deps.signal.aborted || !hooks.isCurrent())
    this.coveredAt = deps.clock.monotonic()
  }

  get isIdle(): boolean {
    return this.#phase.name === 'idle'
  }

  /** Resolves when the cursor is final, or `signal` is aborted. Failed pulls are repeated. */
  async run(): Promise<void> {
    const { clock, timing } = this.#deps
    while (!this.signal.aborted && !this.#cursor.isFinal) {
      const start = clock.monotonic()
      const end = await this.#reader.untilDone(this.#cursor, this.signal, () => this.#pull())
      const changed = this.#nextPhase(end)
      if (changed) {
        await changed
        this.#phase = PULLING
        this.#hooks.onActive()
      }
      const rest = start + timing.pullMs - clock.monotonic()
      if (this.backlog === 0 && rest > 0) await sleep(clock, rest)
    }
  }

  /** Takes the step that a pull's result calls for. If that is to `idle`, it returns the end of the wait. */
  #nextPhase(end: number | undefined): Promise<void> | undefined {
    const phase = this.#phase
    if (phase.name === 'idle' || end === undefined || end !== phase.end || this.#cursor.isFinal) {
      this.#phase = { name: 'pulling', end, quietPulls: 0 }
    } else if (phase.name === 'watched') {
      this.#phase = { name: 'idle' }
      return phase.changed
    } else if (phase.quietPulls + 1 === this.#deps.timing.idlePulls) {
      this.#phase = { name: 'watched', end, changed: this.#watch(end) }
    } else {
      this.#phase = { name: 'pulling', end, quietPulls: phase.quietPulls + 1 }
    }
    return undefined
  }

  #watch(end: number): Promise<void> {
    const { idleWatch, clock, table } = this.#deps
    const { peer } = this.#reader
    return idleWatch.changed(peer.region, {
      partition: { ...addressOf(table(), peer), partition: this.#partition, end },
      signal: this.signal,
      unchangedAt: time => {
        this.caughtUpAt = time
        this.coveredAt = clock.monotonic()
      },
    })
  }

  /** Requests a page, merges it, and only then moves the cursor. Returns the end of the log if nothing was new. */
  async #pull(): Promise<number | undefined> {
    const { clock, timing } = this.#deps
    const reader = this.#reader
    const table = this.#deps.table()
    const sentAt = clock.now()
    const start = clock.monotonic()
    // The first answer shows at once whether this region has caught up.
    const waitMs = this.caughtUpAt === undefined ? 0 : timing.waitMs
    const { mark, compared } = this.#cursor
    const marks = [mark, compared].filter(each => each !== undefined)
    const address = await reader.address(table)
    const request = { ...address, partition: this.#partition, after: this.#cursor.next, marks, waitMs }
    const page = await callRegion(this.#deps, reader.peer.region, 'Pull', request, timing.timeoutMs)

    await reader.merge(table, page, sentAt, false)
    if (page.isLost) this.#hooks.addRange()
    this.#moveCursor(page, compared)

    this.#measure(page, sentAt, start)
    if (page.isLost) this.#hooks.advance()
    return page.end
  }

  /** `checked` is the mark of a comparison that the request has named. */
  #moveCursor(page: Answer<'Pull'>, checked: Cursor['compared']): void {
    const cursor = this.#cursor
    cursor.next = page.next
    cursor.mark = page.mark
    // At the end of the outbox, the pull's own mark covers the comparison's. A newer one was not checked yet.
    const isAtHead = page.isLost || page.next === page.head
    if (isAtHead && cursor.compared === checked) cursor.compared = undefined
    if (page.isFinal) cursor.isFinal = true
  }

  /** The request left at the wall time `sentAt`, which is the monotonic time `start`. */
  #measure(page: Answer<'Pull'>, sentAt: number, start: number): void {
    const { clock } = this.#deps
    const waitedMs = Math.min(page.waitedMs, clock.monotonic() - start)
    this.coveredAt = clock.monotonic()
    this.backlog = Math.max(0, page.head - page.next)
    this.latencyMs = page.ageMs + (page.versions.length > 0 ? this.coveredAt - start - waitedMs : 0)
    if (this.backlog === 0) this.caughtUpAt = sentAt + waitedMs
  }
}
