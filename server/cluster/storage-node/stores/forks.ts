/**
 * Passes the clones of a split from the parent's replica to those of its children. They meet only in the data folder,
 * because different processes of the node may host them. README.md describes the steps.
 */

import { abortable } from '../../../base/async/signal.ts'
import type { Clock } from '../../../base/clock.ts'
import { FatalError } from '../../../base/fatal-error.ts'
import type { Logger } from '../../../base/logger.ts'
import type { JobKind } from '../../../base/scheduler/job.ts'
import type { Scheduler } from '../../../base/scheduler/scheduler.ts'
import { inherit, WrongClone } from '../../../engine/replica/forks/child.ts'
import type { Clones } from '../../../engine/replica/forks/parent.ts'
import { isDamage } from '../../../engine/store/failure.ts'
import type { PartitionRecord } from '../../state/records.ts'
import type { PartitionStores } from './partition-stores.ts'

/** A child or a restored partition has no store yet, and no other replica of it has one. */
export class AwaitsClone extends Error {}

/** A child waits this long for the parent on its own node, before it copies the store of another replica. */
const PATIENCE_MS = 10_000

/**
 * A child opens its store four times, creates a log and elects a leader. If all children did that at once, the parent's
 * requests would wait for the CPU. So they take their clones one at a time, and rest in between like other jobs.
 */
const JOB: JobKind = { name: 'clone', priority: 'high', cost: 'time', mutex: 'clone' }
/** Children that have waited this long no longer rest, because the controller gives up a split that takes too long. */
const URGENT_MS = 5000

export type ForkDeps = {
  stores: PartitionStores
  scheduler: Scheduler
  clock: Clock
  logger: Logger
}

export class Forks {
  readonly #deps: ForkDeps
  /** The clones of each parent, which are its children's IDs. The work on them runs in order. */
  readonly #parents = new Map<string, { children: string[]; made: Promise<unknown> }>()
  /** The monotonic time since which each child has waited. */
  readonly #waiting = new Map<string, number>()

  constructor(deps: ForkDeps) {
    this.#deps = deps
  }

  /** Whether clones of the partition may exist. */
  has(parent: string): boolean {
    return this.#parents.has(parent)
  }

  clonesOf(parent: string): Clones {
    return { make: (children, copy) => this.#make(parent, children, copy), remove: () => this.#remove(parent) }
  }

  async #make(parent: string, children: string[], copy: Parameters<Clones['make']>[1]): Promise<void> {
    const { stores } = this.#deps
    const clone = async (child: string) => {
      const unfinished = stores.outgoing(parent)
      try {
        await copy(unfinished, child)
        await stores.fileSystem.rename(unfinished, stores.clone(parent, child))
      } finally {
        await stores.fileSystem.remove(unfinished)
      }
    }
    const clones = children.map(clone)
    const made = Promise.allSettled(clones)
    this.#parents.set(parent, { children, made })
    await made
    await Promise.all(clones)
  }

  async #remove(parent: string): Promise<void> {
    const { stores } = this.#deps
    const clones = this.#parents.get(parent)
    if (!clones) return
    await clones.made
    for (const child of clones.children) await stores.deleteStore(stores.clone(parent, child))
    if (this.#parents.get(parent) === clones) this.#parents.delete(parent)
  }

  /**
   * Gives a child without a store the clone of its parent. Returns false if it must copy another replica's store.
   * Errors: AwaitsClone; the signal's reason; those of the disk.
   */
  async inherit({ id, schema }: PartitionRecord, signal: AbortSignal): Promise<boolean> {
    const { stores, clock } = this.#deps
    const parent = schema?.filling ? schema.sources?.[0] : undefined
    if (parent === undefined) return false
    if (await stores.fileSystem.exists(stores.clone(parent, id))) return this.#takeInTurn(parent, id, signal)
    const since = this.#waiting.get(id) ?? clock.monotonic()
    this.#waiting.set(id, since)
    if (clock.monotonic() - since < PATIENCE_MS && !(await stores.isAbsent(parent))) throw new AwaitsClone()
    return false
  }

  /** Call this when the child has a store, or has left the node. */
  forget(child: string): void {
    this.#waiting.delete(child)
  }

  /** The signal ends the wait for the turn. Work that has begun is awaited, so that nothing else touches its files. */
  async #takeInTurn(parent: string, child: string, signal: AbortSignal): Promise<boolean> {
    const { scheduler, clock } = this.#deps
    const urgentAt = clock.monotonic() + URGENT_MS
    let taking: Promise<boolean> | undefined
    const job = scheduler.run(JOB, {
      partition: child,
      isUrgent: () => clock.monotonic() >= urgentAt,
      step: async () => {
        if (!signal.aborted) taking = this.#take(parent, child)
        await taking
        return { more: false }
      },
    })
    await abortable(signal, job).catch(error => {
      if (!taking) throw error
    })
    return taking!
  }

  /** The store gets the child's name only when it is complete and durable, so a crash leaves no half-made child. */
  async #take(parent: string, child: string): Promise<boolean> {
    const { stores, logger } = this.#deps
    const incoming = stores.incoming(child)
    await stores.begin(child)
    try {
      await stores.fileSystem.rename(stores.clone(parent, child), incoming)
    } catch (error) {
      // The parent deletes its clones when the split has ended without this replica, or has been given up.
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false
      throw error
    }
    try {
      await stores.change(incoming, child, store => inherit(store, parent, child))
      await stores.install(incoming, stores.path(child))
      return true
    } catch (err) {
      if (!(err instanceof WrongClone || err instanceof FatalError || isDamage(err))) throw err
      logger.warn({ err, partition: child }, 'the clone for a split is not usable; another replica is copied instead')
      return false
    } finally {
      await stores.deleteStore(incoming)
    }
  }
}
