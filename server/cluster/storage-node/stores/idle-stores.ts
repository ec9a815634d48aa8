/** The background task that closes the stores of idle replicas. They keep leading or following, and reopen on demand. */

import { Periodic } from '../../../base/async/periodic.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Replica } from '../../../engine/replica/replica.ts'

export type IdleLimits = {
  /** A store is closed when it has not been used for this long. */
  idleMs: number
  /** While more than `maxOpen` stores are open, `crowdedMs` are enough. */
  maxOpen: number
  crowdedMs: number
}

export const IDLE_LIMITS: IdleLimits = { idleMs: 60_000, maxOpen: 512, crowdedMs: 5000 }

export type IdleReplica = Pick<Replica, 'partition' | 'closed' | 'damage' | 'suspension' | 'suspend'> & {
  checkpoints: Pick<Replica['checkpoints'], 'unsavedBytes' | 'isSaved'>
}

export type IdleStoresDeps = {
  clock: Clock
  logger: Logger
  replicas(): IdleReplica[]
  /** Returns the free bytes beyond the disk's reserve, if they are known. */
  room(): number | undefined
  /** Is awaited after a store has been made durable and closed. */
  onClosed(partition: string): Promise<void>
}

/** A store that has been written reserves about 5 MiB until it is closed, so fewer stay open on a disk with little room. */
const ROOM_PER_STORE = 20 * 1024 * 1024
const ALWAYS_OPEN = 16

const INTERVAL_MS = 1000
/** A store that could not be closed is left alone for this long, because each attempt may be a checkpoint. */
const RETRY_MS = 10_000

export class IdleStores extends Periodic {
  readonly #deps: IdleStoresDeps
  readonly #limits: IdleLimits
  readonly #retryAt = new WeakMap<IdleReplica, number>()
  /** The replicas that may be closed. The one that has been idle the longest comes last. */
  #due: IdleReplica[] = []
  #open = 0
  #isClosing = false

  constructor(deps: IdleStoresDeps, limits = IDLE_LIMITS) {
    super(deps.clock, Math.min(INTERVAL_MS, limits.idleMs), () => this.#round())
    this.#deps = deps
    this.#limits = limits
  }

  /** Await this before opening another store. Opening then cannot outpace closing while too many are open. */
  makeRoom(): Promise<void> | undefined {
    this.#open += 1
    return this.#isCrowded ? this.#closeNext() : undefined
  }

  #round(): void {
    const now = this.#deps.clock.monotonic()
    const due: { replica: IdleReplica; ms: number }[] = []
    const open = this.#deps.replicas().filter(({ suspension }) => !suspension.isSuspended)
    this.#open = open.length
    for (const replica of open) {
      const ms = replica.suspension.unusedMs(now)
      if (ms >= this.#limitMs && (this.#retryAt.get(replica) ?? 0) <= now) due.push({ replica, ms })
    }
    this.#due = due.sort((a, b) => a.ms - b.ms).map(({ replica }) => replica)
    if (!this.#isClosing) void this.#closeAll()
  }

  get #limitMs(): number {
    return this.#isCrowded ? this.#limits.crowdedMs : this.#limits.idleMs
  }

  get #isCrowded(): boolean {
    const fitting = (this.#deps.room() ?? Infinity) / ROOM_PER_STORE
    return this.#open > Math.min(this.#limits.maxOpen, Math.max(ALWAYS_OPEN, fitting))
  }

  /** Stores are closed one at a time, because requests that reopen one wait for the same thread. */
  async #closeAll(): Promise<void> {
    this.#isClosing = true
    while (this.isStarted && this.#due.length > 0) await this.#closeNext()
    this.#isClosing = false
  }

  async #closeNext(): Promise<void> {
    const { clock, logger, onClosed } = this.#deps
    const replica = this.#due.pop()
    const now = clock.monotonic()
    if (!replica || replica.closed || replica.damage || replica.suspension.unusedMs(now) < this.#limitMs) return
    const { partition } = replica
    this.#retryAt.set(replica, now + Math.min(RETRY_MS, this.#limits.idleMs))
    // A checkpoint would have to open the files for writing, which takes ten times as long as opening them for reading.
    // After a start, every leader has such a change. It can wait in memory for its regular checkpoint.
    const skipsCheckpoint = this.#isCrowded && replica.checkpoints.unsavedBytes === 0 && !replica.checkpoints.isSaved
    try {
      await (skipsCheckpoint ? replica.suspension.suspend() : replica.suspend())
      if (!replica.suspension.isSuspended) return
      this.#open -= 1
      if (!skipsCheckpoint) await onClosed(partition)
    } catch (error) {
      logger.debug({ err: error, partition }, 'the store of an idle replica cannot be closed; retrying')
    }
  }
}
