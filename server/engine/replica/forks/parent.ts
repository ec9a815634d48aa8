/**
 * The parent's side of a split. Each replica clones its store when it applies the entry that begins the fork, so all
 * clones have the same rows. The replica keeps serving, because only its commits wait for the clones.
 */
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import { type Fork, newFork, type PartitionSchema } from '../../partition/schema.ts'
import type { Database } from '../../store/engines/engine.ts'
import type { Store } from '../../store/store.ts'

/** Where the clones of one parent wait for the children. */
export type Clones = {
  /** Calls `copy` at once for each child, with the path for its clone. Errors: those of `copy` and of the disk. */
  make(children: string[], copy: (to: string, child: string) => Promise<void>): Promise<void>
  /** Deletes the clones that no child has taken, including those that are still being made. */
  remove(): Promise<void>
}

export type ParentDeps = { partition: string; store: Store; clones: Clones; clock: Clock; logger: Logger }

/**
 * Commits wait this long at most, which is less than a leader's patience with its disk. A copy that takes longer has
 * usually fixed its content by then. If it has not, its child refuses it (child.ts).
 */
const HOLD_MS = 2000

export class ForkParent {
  readonly #deps: ParentDeps
  #current: Fork | undefined

  constructor(deps: ParentDeps) {
    this.#deps = deps
  }

  /** Call this right after a schema entry that begins or ends a fork has been applied. */
  changed(schema: PartitionSchema, before: PartitionSchema | undefined): void {
    if (before?.fork) void this.removeClones()
    const fork = newFork(schema, before)
    this.#current = fork
    // The node's checkpoint task repeats a failed commit, and reports its error.
    if (fork) this.#deps.store.commitThen(database => this.#clone(fork, database)).catch(() => {})
  }

  async #clone(fork: Fork, database: Database): Promise<void> {
    const { store, clones, clock } = this.#deps
    // A replica that catches up may have applied the end of the split by now.
    if (fork !== this.#current || store.loader.isClosed) return
    const children = fork.children.map(({ id }) => id)
    const made = clones
      .make(children, (to, child) => database.copy(to, child))
      .catch(err => this.#warn(err, 'a partition could not be cloned for its split'))
    await new Promise<void>(release => {
      const cancel = clock.after(HOLD_MS, release)
      void made.then(cancel).then(release)
    })
  }

  /** It never rejects. The next start deletes what is left. */
  removeClones(): Promise<void> {
    return this.#deps.clones.remove().catch(err => this.#warn(err, 'the clones of a split could not be deleted'))
  }

  #warn(err: Error, message: string): void {
    const { logger, partition, store } = this.#deps
    if (!store.loader.isClosed) logger.warn({ err, partition }, message)
  }
}
