/** Tells whether a replica may be seconds behind its log, so that another replica should answer its reads. */

import { withTimeout } from '../../../base/async/timeout.ts'
import type { Clock } from '../../../base/clock.ts'
import { type EventLoopMeter, eventLoopOf } from '../../../base/load/event-loop-meter.ts'
import type { PartitionLog, Position } from '../../../ports/log/log.ts'
import type { Applier } from '../log/applier.ts'

/** A follower is behind if it may have known an entry for this long without applying it. */
const BACKLOG_MS = 3000
/**
 * If the event loop was delayed by `lateMs` within the last `withinMs`, the process may not have heard of the newest
 * entries yet.
 */
const PAUSE = { lateMs: 2000, withinMs: 5000 }
/** After a pause, reads wait at most this long for the replica to catch up. */
const CATCH_UP_MS = 1000

export type FreshnessDeps = {
  log: Pick<PartitionLog, 'end' | 'refresh'>
  applier: Pick<Applier, 'state' | 'observe'>
  clock: Clock
}

/** Measures for how long a follower has lacked entries that it knows of. */
export class Backlog {
  readonly #deps: FreshnessDeps
  /**
   * The log ended at `end` at the time `at`. The follower learned of the unapplied entries up to `end` no earlier than
   * `since`.
   */
  #mark: { end: Position; at: number; since: number } | undefined

  constructor(deps: FreshnessDeps) {
    this.#deps = deps
  }

  get isOld(): boolean {
    return this.#mark !== undefined && this.#deps.clock.monotonic() - this.#mark.since >= BACKLOG_MS
  }

  /** Call it when the log has grown, and when entries have been applied. */
  update(): void {
    const { log, applier, clock } = this.#deps
    const [end, { position }] = [log.end(), applier.state]
    if (position >= end) this.#mark = undefined
    else if (!this.#mark || position >= this.#mark.end) {
      const at = clock.monotonic()
      this.#mark = { end, at, since: this.#mark?.at ?? at }
    }
  }
}

/** Asks for the log's end after a pause of the process. Only a read starts this, so idle replicas send no requests. */
export class PauseCheck {
  /** It resolves when the replica has caught up after the last pause, or has taken too long. */
  catchingUp: Promise<void> | undefined
  readonly #deps: FreshnessDeps
  readonly #eventLoop: EventLoopMeter
  #askedAt = Number.NEGATIVE_INFINITY
  /** The log's end after the last pause. It is undefined until the log has answered. */
  #end: Position | undefined = 0

  constructor(deps: FreshnessDeps) {
    this.#deps = deps
    this.#eventLoop = eventLoopOf(deps.clock)
  }

  /** Whether the replica may still lack entries that were appended during a pause. */
  isBehind(): boolean {
    const { log, applier } = this.#deps
    if (this.#eventLoop.lateMs(PAUSE.withinMs) >= PAUSE.lateMs) this.#askOnce()
    // The minimum is needed because the log may have lost entries since it answered.
    return this.#end === undefined || applier.state.position < Math.min(this.#end, log.end())
  }

  #askOnce(): void {
    const { clock } = this.#deps
    const now = clock.monotonic()
    // One millisecond is subtracted, so that the pause which caused the last request does not cause another.
    if (this.#eventLoop.lateMs(Math.min(PAUSE.withinMs, now - this.#askedAt - 1)) < PAUSE.lateMs) return
    this.#askedAt = now
    this.#end = undefined
    this.catchingUp = withTimeout(clock, CATCH_UP_MS, this.#catchUp(now)).catch(() => {})
  }

  async #catchUp(askedAt: number): Promise<void> {
    const { log, applier } = this.#deps
    // A failure marks the log as silent, which also keeps the replica from answering.
    await log.refresh().catch(() => {})
    const end = log.end()
    if (this.#askedAt === askedAt) this.#end = end
    if (applier.state.position >= end) return
    const applied = Promise.withResolvers<unknown>()
    const forget = applier.observe(end, applied.resolve)
    await applied.promise.then(forget)
  }
}
