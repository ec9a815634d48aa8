/**
 * Keeps the write buffers of a process near their budget. RocksDB flushes them at the budget, but does not stop writes
 * there. A database also keeps its last flushed buffer until it is written again, and a read-only one keeps the rows of
 * its write-ahead log. Idle databases would thus fill the budget, and make the busy ones flush tiny files.
 */
import { setTimeout as sleep } from 'node:timers/promises'

/** Above this share of the budget, idle buffers are released, at most once in the interval. */
const RELEASE_SHARE = 0.5
const RELEASE_MS = 250
/** At this multiple of the budget, commits wait for the flushes. */
const CEILING = 2
/** The wait is limited, because a buffer whose flush fails is never freed. */
const WAIT_MS = 1000
const CHECK_MS = 10

export type BufferOwner = {
  /** Begins to free the buffers that no flush will free. Returns false if it has none and gets none without a write. */
  releaseBuffers(): boolean
}

export class WriteBuffers {
  readonly budget: number
  readonly #owners = new Set<BufferOwner>()
  #releasedAt = Number.NEGATIVE_INFINITY

  constructor(budget: number) {
    this.budget = budget
  }

  /** Call this when a database has been written or opened. */
  add(owner: BufferOwner): void {
    this.#owners.add(owner)
  }

  delete(owner: BufferOwner): void {
    this.#owners.delete(owner)
  }

  /** Await this before a commit. `usage` returns the bytes of all write buffers. */
  async makeRoom(usage: () => number): Promise<void> {
    for (let waited = 0; waited < WAIT_MS; waited += CHECK_MS) {
      const share = usage() / this.budget
      if (share > RELEASE_SHARE) this.#release()
      if (share < CEILING) return
      await sleep(CHECK_MS)
    }
  }

  #release(): void {
    const now = performance.now()
    if (now - this.#releasedAt < RELEASE_MS) return
    this.#releasedAt = now
    for (const owner of this.#owners) if (!owner.releaseBuffers()) this.#owners.delete(owner)
  }
}
