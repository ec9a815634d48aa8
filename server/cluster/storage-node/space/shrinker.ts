/**
 * Returns the space of deleted items to a tight disk, so that other tables can use it. Until then a file keeps that
 * space for its own new items, because shrinking copies the file and closes the replica for a moment.
 */
import { Periodic } from '../../../base/periodic.ts'
import { Abandoned, type Compactor } from '../compactor.ts'
import type { HostedDeps } from '../deps.ts'
import type { HostedPartition } from '../hosted-partition.ts'
import { NoRoom } from '../partition-files.ts'

const INTERVAL_MS = 3000
const RETRY_MS = 60_000
/** A file is shrunk if that frees this many bytes, and this share of it. */
const LEAST_BYTES = 1024 * 1024
const LEAST_SHARE = 0.25

type ShrinkerDeps = Pick<HostedDeps, 'files' | 'checkpointer' | 'clock' | 'logger'> & {
  compactor: Compactor
  hosted(): Iterable<HostedPartition>
  isNeeded(): boolean
}

export class Shrinker extends Periodic {
  readonly #deps: ShrinkerDeps

  constructor(deps: ShrinkerDeps) {
    super(deps.clock, INTERVAL_MS, () => this.#round())
    this.#deps = deps
  }

  override stop(): Promise<void> {
    super.stop()
    return this.#deps.compactor.stop()
  }

  async #round(): Promise<void> {
    const { hosted, isNeeded, logger } = this.#deps
    for (const partition of isNeeded() ? [...hosted()] : []) {
      if (!this.isStarted) return
      await this.#shrink(partition).catch(err => {
        // The status reports a full disk, and a later round may find room.
        if (err instanceof NoRoom || err instanceof Abandoned) return
        logger.warn({ err, partition: partition.id }, 'a partition file could not be shrunk; it will be tried again')
        this.runAfter(RETRY_MS)
      })
    }
  }

  async #shrink(hosted: HostedPartition): Promise<void> {
    const { files, compactor, checkpointer, logger } = this.#deps
    const { id: partition, replica, isMovable } = hosted
    if (!replica || !isMovable || replica.closed || replica.damage) return
    const [{ bytes }, { reusableBytes }] = [files.sizes(partition), replica.checkpoints]
    if (reusableBytes < Math.max(LEAST_BYTES, bytes * LEAST_SHARE) || reusableBytes > bytes) return
    const write = (from: string, to: string) => checkpointer.compact(from, to)
    await compactor.run(hosted, replica, { space: 1 - reusableBytes / bytes, freesSpace: true, write })
    logger.info({ partition, bytes: reusableBytes }, 'a partition file has returned the space of its deleted items')
  }
}
