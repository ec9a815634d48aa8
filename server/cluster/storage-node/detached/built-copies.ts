/** Copies the stores that other nodes have built. A copy has the same names as the store had on its builder. */

import type { Logger } from '../../../base/logger.ts'
import type { Detached } from '../../state/detached-stores.ts'
import type { CopyQueue } from '../copies/copy-queue.ts'
import { receiveStore } from '../copies/copy-transfer.ts'
import type { PartitionStores } from '../stores/partition-stores.ts'

export type BuiltCopiesDeps = { stores: PartitionStores; copies: CopyQueue; logger: Logger }

type Copy = { attempt: string; isRunning: boolean; stopping: AbortController; ended: Promise<void> }

export class BuiltCopies {
  readonly #deps: BuiltCopiesDeps
  /** The copies by the path at which they arrive. One that has failed stays here, so that it is not repeated. */
  readonly #copies = new Map<string, Copy>()

  constructor(deps: BuiltCopiesDeps) {
    this.#deps = deps
  }

  /** See `DetachedStores.copy`. Returns whether the copy is running. */
  begin(store: Detached, node: string): boolean {
    const { stores, logger } = this.#deps
    const { attempt, partition } = store
    const path = stores.detached(partition, attempt, 'building')
    const known = this.#copies.get(path)
    if (known) return known.isRunning
    const stopping = new AbortController()
    const ended = this.#receive(store, node, path, stopping.signal).catch(err => {
      if (!stopping.signal.aborted)
        logger.warn({ err, partition, node }, 'cannot copy a built store; its replica will copy it later')
    })
    const copy: Copy = { attempt, isRunning: true, stopping, ended: ended.then(() => void (copy.isRunning = false)) }
    this.#copies.set(path, copy)
    return true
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

  async #receive({ attempt, partition }: Detached, node: string, folder: string, signal: AbortSignal): Promise<void> {
    const { stores, copies } = this.#deps
    const built = stores.detached(partition, attempt, 'built')
    if (await stores.fileSystem.exists(built)) return stores.syncFolder()
    try {
      await copies.turn(signal, () =>
        receiveStore(partition, copies.builtOn(node, partition, attempt, signal), stores, { folder }),
      )
      await stores.install(folder, built)
    } finally {
      await stores.deleteStore(folder)
    }
  }
}
