/** The calls of the thread that compacts. The function is self-contained, as base/threads/thread.ts requires. */
import type { Counted, Discarded, Key, Span } from '../engine.ts'
import type { Opening, openHandle, RocksDatabase, rangeOf } from './binding.ts'
import type { blobFiles } from './blob-files.ts'
import type { deadRowMethods } from './dead-row-methods.ts'
import type { Cost, timedRange } from './timed-range.ts'

/** The work ends when `isCancelled[0]` is set. */
export type Target = { opening: Opening; isCancelled: Int32Array }

export function compactionMethods(
  open: typeof openHandle,
  range: typeof rangeOf,
  timed: typeof timedRange,
  blobs: typeof blobFiles,
  deadRows: typeof deadRowMethods,
) {
  const { count: countItems, discard } = deadRows(range)
  const { live } = blobs()
  const SAMPLE = { rows: 2048, bytes: 2 * 1024 * 1024 }
  const PASSES = 4
  /** The keys of all rows lie between these two (../engine.ts). */
  const [LOWEST, HIGHEST] = ['\0', '\xff']
  /** A value of this size goes to a blob file (`minBlobSize` in binding.ts). */
  const FILLER = Buffer.alloc(32 * 1024)
  /** A compaction collects the oldest quarter of the blob files, rounded down. */
  const COLLECTED_FROM = 4

  /** Closing a handle cancels its compaction, and waits for that. */
  async function using<T>({ opening, isCancelled }: Target, work: (database: RocksDatabase) => Promise<T>): Promise<T> {
    const database = open(opening)
    const timer = setInterval(() => Atomics.load(isCancelled, 0) && database.close(), 20)
    try {
      return await work(database)
    } finally {
      clearInterval(timer)
      database.close()
    }
  }

  const flush = (database: RocksDatabase) => database.flush({ allowWriteStall: true })
  const count = (database: RocksDatabase, property: string) => database.getDBIntProperty(`rocksdb.${property}`) ?? 0

  /** Yields the waste of each step of a range with the key of its row. The step at the end of the span has no key. */
  function* sample(database: RocksDatabase, span: Span): Generator<[Key | undefined, number]> {
    const cost: Cost = { ms: 0, wastedMs: 0 }
    let [rows, bytes, before] = [0, 0, 0]
    for (const [key, value] of timed(range, database, [span], { fillCache: false }, cost)) {
      yield [key, cost.wastedMs - before]
      before = cost.wastedMs
      bytes += value.length
      if (++rows >= SAMPLE.rows || bytes >= SAMPLE.bytes) return
    }
    yield [undefined, cost.wastedMs - before]
  }

  /**
   * Only deleted keys waste time at the same step in every pass. On a busy machine, each pass also waits for the disk or
   * a CPU, but at different steps.
   */
  function wastedMs(database: RocksDatabase, span: Span): number {
    const least = new Map<Key | undefined, number>()
    for (let pass = 0; pass < PASSES; pass++)
      for (const [key, ms] of sample(database, span)) least.set(key, Math.min(ms, least.get(key) ?? ms))
    return [...least.values()].reduce((sum, ms) => sum + ms, 0)
  }

  /** Moves the live values of the oldest blob files to a new one, which frees the rest of them. */
  async function collectOldest(database: RocksDatabase): Promise<void> {
    for (let files = count(database, 'num-blob-files'); files < COLLECTED_FROM; files++) {
      database.putSync(HIGHEST, FILLER)
      await flush(database)
    }
    // A file with these keys overlaps all others. RocksDB would otherwise skip them, and the values that they name.
    database.removeSync(LOWEST)
    database.removeSync(HIGHEST)
    await flush(database)
    await database.compact()
  }

  return {
    /** Rewrites all files at once. */
    compactThoroughly: (target: Target): Promise<void> =>
      using(target, async database => {
        await flush(database)
        await database.compact({ bottommost: true })
      }),

    /** Rewrites the blob files in rounds, each of which needs room for the live values of a quarter of them. */
    compactInRounds: (target: Target): Promise<void> =>
      using(target, async database => {
        await flush(database)
        await database.compact()
        const newest = live(database).at(-1) ?? 0
        for (let [oldest] = live(database); oldest !== undefined && oldest <= newest; ) {
          if (count(database, 'live-blob-file-garbage-size') === 0) return
          await collectOldest(database)
          const [next] = live(database)
          // A round has no effect if it does not reach the keys of those values.
          if (next === oldest) return
          oldest = next
        }
      }),

    count: (target: Target, span: Span, limit: number): Promise<Counted> =>
      using(target, async database => countItems(database, span, limit)),

    discard: (target: Target, span: Discarded, limit: number): Promise<Key> =>
      using(target, async database => discard(database, span, limit)),

    /** Returns the time that a range at the beginning of the span wastes. */
    measure: (target: Target, span: Span): Promise<number> => using(target, async database => wastedMs(database, span)),

    /**
     * Removes the deleted keys of a span. RocksDB moves a file that overlaps no other to the last level as it is.
     * Rewriting that level also copies all large values of its files, so it is done only if `slowMs` are still wasted.
     */
    compactSpan: (target: Target, span: Span, slowMs?: number): Promise<void> =>
      using(target, async database => {
        const bounds = { start: span.from, end: span.to }
        await flush(database)
        await database.compact(bounds)
        if (slowMs && wastedMs(database, span) >= slowMs) await database.compact({ ...bounds, bottommost: true })
      }),
  }
}
