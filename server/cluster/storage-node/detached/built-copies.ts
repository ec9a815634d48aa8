/** Copies the stores that other nodes have built. A copy has the same names as the store had on its builder. */

import type { Logger } from '../../../base/logger.ts'
import type { CopyState, Detached } from '../../state/detached-stores.ts'
import type { CopyQueue } from '../copies/copy-queue.ts'
import { receiveStore, type Target } from '../copies/copy-transfer.ts'
import type { PartitionStores } from '../stores/partition-stores.ts'

export type BuiltCopiesDeps = { stores: PartitionStores; copies: CopyQueue; logger: Logger }

type Copy = { attempt: string; state: CopyState; stopping: AbortController; ended: Promise<void> }

export class BuiltCopies {
  readonly #deps: BuiltCopiesDeps
  /** The copies by the path at which they arrive. One that has failed stays here, so that it is not repeated. */
  readonly #copies = new Map<string, Copy>()

  constructor(deps: BuiltCopiesDeps) {
    this.#deps = deps
  }

  /** See `DetachedStores.copy`. */
  begin(store: Detached, node: string): CopyState {
    const { stores, logger } = this.#deps
    const { attempt, partition } = store
    const folder = stores.detached(partition, attempt, 'building')
    const known = this.#copies.get(folder)
    if (known) return { ...known.state }
    const [state, stopping] = [{ isRunning: true, received: 0 }, new AbortController()]
    const count = (bytes: number) => void (state.received += bytes)
    const ended = this.#receive(store, node, { folder, count }, stopping.signal)
      .catch(err => {
        if (!stopping.signal.aborted)
          logger.warn({ err, partition, node }, 'cannot copy a built store; its replica will copy it later')
      })
      .then(() => void (state.isRunning = false))
    this.#copies.set(folder, { attempt, state, stopping, ended })
    return { ...state }
  }

  list(): { path: string; attempt: string }[] {
    return Array.from(this.#copies, ([path, { attempt }]) => ({ path, attempt }))
  }

  /** Resolves when nothing writes to the path any more. */
  async end(path: string): Promise<void> {
    const copy = this.#copies.get(path)
    copy?.stopping.abort()
    await copy?.ended
    this.#copies.delete(path)
  }

  async #receive({ attempt, partition }: Detached, node: string, target: Target, signal: AbortSignal): Promise<void> {
    const { stores, copies } = this.#deps
    const built = stores.detached(partition, attempt, 'built')
    if (await stores.fileSystem.exists(built)) return stores.syncFolder()
    try {
      await copies.turn(signal, () =>
        receiveStore(partition, copies.builtOn(node, partition, attempt, signal), stores, target),
      )
      await stores.install(target.folder, built)
    } finally {
      await stores.deleteStore(target.folder)
    }
  }
}
