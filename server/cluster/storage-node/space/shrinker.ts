/**
 * Returns the space of deleted rows to the disk. The engine frees it only in a compaction, and compacts by itself only
 * as far as new writes push it. A compaction rewrites the partition's files while the replica serves, so it must be
 * worth that. The less room the disk has, the less is enough.
 */
import { sleep } from '../../../base/clock.ts'
import { Periodic } from '../../../base/periodic.ts'
import type { Replica } from '../../../engine/replica/replica.ts'
import type { HostedDeps } from '../deps.ts'
import type { HostedPartition } from '../hosted-partition.ts'

const MIB = 1024 * 1024
const INTERVAL_MS = 3000
const RETRY_MS = 60_000
const SWEEP_PAUSE_MS = 10

export type DiskLevel = 'roomy' | 'tight' | 'full'

/** A compaction must free this many bytes, and this share of the files. */
const WORTHWHILE: Record<DiskLevel, { bytes: number; share: number }> = {
  roomy: { bytes: 8 * MIB, share: 0.25 },
  tight: { bytes: MIB, share: 0.25 },
  full: { bytes: MIB, share: 0.02 },
}

type ShrinkerDeps = Pick<HostedDeps, 'files' | 'clock' | 'logger'> & {
  hosted(): Iterable<HostedPartition>
  level(): DiskLevel
}

export class Shrinker extends Periodic {
  readonly #deps: ShrinkerDeps

  constructor(deps: ShrinkerDeps) {
    super(deps.clock, INTERVAL_MS, () => this.#round())
    this.#deps = deps
  }

  async #round(): Promise<void> {
    const { hosted, logger } = this.#deps
    for (const partition of [...hosted()]) {
      const { replica } = partition
      if (!replica || !this.#mayWorkOn(partition, replica)) continue
      if (!replica.space.hasClearedRows && this.#freedBytes(replica) === 0) continue
      await this.#shrink(partition, replica).catch(err => {
        if (!this.#mayWorkOn(partition, replica)) return
        logger.warn({ err, partition: partition.id }, 'a partition file could not be shrunk; it will be tried again')
        this.runAfter(RETRY_MS)
      })
    }
  }

  #mayWorkOn(hosted: HostedPartition, replica: Replica): boolean {
    return this.isStarted && hosted.holds(replica) && !replica.closed && !replica.damage
  }

  /** Returns what a compaction would free, or 0 if that is not worthwhile. */
  #freedBytes({ space }: Replica): number {
    const level = this.#deps.level()
    const freed = level === 'roomy' ? space.deletedBytes : space.reusableBytes
    return freed >= Math.max(WORTHWHILE[level].bytes, space.bytes * WORTHWHILE[level].share) ? freed : 0
  }

  async #shrink(hosted: HostedPartition, replica: Replica): Promise<void> {
    const { files, clock, logger } = this.#deps
    const { space, partition } = replica
    while (this.#mayWorkOn(hosted, replica) && space.hasClearedRows) {
      await space.sweep()
      await sleep(clock, SWEEP_PAUSE_MS)
    }
    const freed = this.#freedBytes(replica)
    if (freed === 0 || !this.#mayWorkOn(hosted, replica)) return
    const before = space.bytes
    await space.compact(await files.hasRoomFor(before - freed))
    await files.measure([partition])
    const bytes = Math.max(0, before - space.bytes)
    logger.info({ partition, bytes }, 'a partition file has returned the space of its deleted items')
  }
}
