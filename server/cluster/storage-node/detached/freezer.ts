/** Makes the frozen copies of replicas. Like the clones of a split, they share their files through hard links. */

import { poll } from '../../../base/async/retry.ts'
import { withTimeout } from '../../../base/async/timeout.ts'
import type { Clock } from '../../../base/clock.ts'
import { NotLeading } from '../../../engine/replica/errors.ts'
import type { Replica } from '../../../engine/replica/replica.ts'
import type { Position } from '../../../ports/log/log.ts'
import type { PartitionStores } from '../stores/partition-stores.ts'

export type FreezerDeps = { stores: PartitionStores; clock: Clock; replica(partition: string): Replica | undefined }

const CATCHING_UP = { pauseMs: 10, limitMs: 2000 }
/** A copy waits for a flush, which can outlast a call. Its result is kept this long for the next call. */
const ANSWER_MS = 3000
const KEPT_MS = 60_000

export class Freezer {
  readonly #deps: FreezerDeps
  readonly #running = new Map<string, Promise<Position>>()

  constructor(deps: FreezerDeps) {
    this.#deps = deps
  }

  /** See `DetachedStores.freeze`. */
  async freeze(partition: string, start: Position, path: string): Promise<Position | undefined> {
    const { clock } = this.#deps
    const key = `${path} ${start}`
    const copying = this.#running.get(key) ?? this.#copy(partition, start, path)
    this.#running.set(key, copying)
    const forget = () => this.#running.get(key) === copying && this.#running.delete(key)
    const settled = Promise.allSettled([copying])
    if (await withTimeout(clock, ANSWER_MS, settled).catch(() => undefined)) return copying.finally(forget)
    void settled.then(() => clock.after(KEPT_MS, forget))
    return undefined
  }

  async #copy(partition: string, start: Position, path: string): Promise<Position> {
    const { stores, clock } = this.#deps
    const replica = this.#deps.replica(partition)
    if (!replica || !(await poll(clock, CATCHING_UP, () => replica.progress.applied >= start)))
      throw new NotLeading(`no replica of ${partition} has reached entry ${start} here`)
    // Without hard links, the copy would take as long as reading the rows, and as much space as the replica.
    if (stores.room === 0 || stores.lacksHardLinks) throw new NotLeading('the disk has no room for a frozen copy')
    const unfinished = stores.outgoing(partition)
    try {
      await replica.copyTo(unfinished)
      await stores.deleteStore(path)
      await stores.install(unfinished, path)
      return replica.progress.applied
    } finally {
      await stores.fileSystem.remove(unfinished)
    }
  }
}
