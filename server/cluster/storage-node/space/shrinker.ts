/**
 * The jobs that remove what deleted rows leave behind. The engine does that only in a compaction, and compacts by itself
 * only as far as new writes push it. A compaction rewrites files while the replica serves, so it must be worth that.
 */
import type { Job } from '../../../base/scheduler/job.ts'
import type { Replica } from '../../../engine/replica/replica.ts'
import { SPAN_COMPACTION_BYTES } from '../../../engine/store/engines/engine.ts'
import { isDiskFailure } from '../../../engine/store/failure.ts'
import type { HostedDeps } from '../opening/deps.ts'
import { NoRoom } from '../stores/partition-stores.ts'

const MIB = 1024 * 1024
const INTERVAL_MS = 3000
const RETRY_MS = 60_000
/** A thread deletes the dead rows, so its pages are this many times as large as those of the request thread. */
const CLEANUP_PAGES = 32
/** Deleting a row and compacting it away take a quarter of the work of an ordinary row. */
const CLEANUP_COST = CLEANUP_PAGES / 4

export type DiskLevel = 'roomy' | 'tight' | 'full'

/** A compaction must free this many bytes, and this share of the files. The less room the disk has, the less is enough. */
const WORTHWHILE: Record<DiskLevel, { bytes: number; share: number }> = {
  roomy: { bytes: 8 * MIB, share: 0.25 },
  tight: { bytes: MIB, share: 0.25 },
  full: { bytes: MIB, share: 0.02 },
}

type ShrinkerDeps = Pick<HostedDeps, 'stores' | 'logger'> & { disk: { isFailing: boolean }; level(): DiskLevel }

export function shrinkerJobs(deps: ShrinkerDeps): Job<Replica>[] {
  return [cleanup(deps), compaction(deps), spanCompaction(deps)]
}

/** Deletes the rows of cleared tables, and those that the child of a split does not serve. */
function cleanup({ disk, level }: ShrinkerDeps): Job<Replica> {
  return {
    name: 'cleanup',
    priority: 'low',
    cost: CLEANUP_COST,
    mutex: 'cleanup',
    everyMs: INTERVAL_MS,
    retryMs: RETRY_MS,
    // The retry waits until the disk is no longer full. Only then is there room for the cleanup's compaction; with less
    // room, each attempt would fill the disk again.
    isCured: error => isDiskFailure(error) && !disk.isFailing && level() !== 'full',
    warning: 'obsolete rows could not be deleted; it will be tried again',
    isDue: ({ space }) => space.isCleanupDue,
    isUrgent: () => level() === 'full',
    async step({ space }, { limit }) {
      await space.cleanUp(CLEANUP_PAGES * limit)
      return { more: true }
    },
  }
}

/** Returns the space of deleted rows to the disk. */
function compaction({ stores, logger, level }: ShrinkerDeps): Job<Replica> {
  const freeable = ({ space }: Replica) => (level() === 'roomy' ? space.deletedBytes : space.reusableBytes)
  return {
    name: 'compaction',
    priority: 'high',
    cost: 'time',
    mutex: 'compaction',
    everyMs: INTERVAL_MS,
    retryMs: RETRY_MS,
    warning: 'a store could not be shrunk; it will be tried again',
    isDue(replica) {
      const { bytes, share } = WORTHWHILE[level()]
      return freeable(replica) >= Math.max(bytes, replica.space.bytes * share) && !replica.space.hasDeadRows
    },
    isUrgent: () => level() === 'full',
    async step(replica) {
      const { space, partition } = replica
      const [before, expected] = [space.bytes, freeable(replica)]
      const isThorough = await stores.hasRoomFor(before - expected)
      await space.compact(isThorough)
      await stores.measure([partition])
      const bytes = before - space.bytes
      if (bytes > 0) logger.info({ partition, bytes }, 'a store has returned the space of its deleted items')
      else if (!isThorough && freeable(replica) >= expected)
        throw new NoRoom('the disk has too little room for a compaction that frees the deleted items')
      return { more: false }
    },
  }
}

/** Removes the deleted keys that slow down the ranges of a span. */
function spanCompaction({ stores, logger }: ShrinkerDeps): Job<Replica> {
  return {
    name: 'span-compaction',
    priority: 'high',
    cost: 'time',
    mutex: 'compaction',
    everyMs: 1000,
    retryMs: RETRY_MS,
    isDue: ({ space }) => space.hasSlowSpan,
    warning: 'the deleted keys of a slow range could not be removed; it will be tried again',
    async step({ space, partition }) {
      // Ranges skip the deleted keys meanwhile, or run on a thread.
      if (!(await stores.hasRoomFor(Math.min(space.bytes, SPAN_COMPACTION_BYTES)))) return { more: false }
      if (await space.compactSlowSpan()) logger.debug({ partition }, 'the deleted keys of a slow range were removed')
      return { more: false }
    },
  }
}
