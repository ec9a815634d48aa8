/** Reads the ranges of one database, chooses their thread, and learns from their cost. See ../../README.md. */
import type { Change, Extent, Priority, ReadAhead, Row, Span } from '../engine.ts'
import { type RangeOptions, rangeOf } from './binding.ts'
import { Gaps } from './gaps.ts'
import type { Handle } from './handle.ts'
import { SLOW_MS, SlowReads } from './slow-reads.ts'
import { SLOW_FROM_BYTES, SlowSpans, VERY_SLOW_MS } from './slow-spans.ts'
import { unpackRows } from './thread-methods.ts'
import type { Threads } from './threads.ts'
import { type Cost, type Gap, gapOf, timedRange } from './timed-range.ts'

const KIB = 1024
/** A smaller database is assumed to be in memory, until its reads show otherwise. */
const LARGE_BYTES = 4 * KIB * KIB

/** Without reading ahead, each block of 4 KB would be a read of its own. Only requests fill the cache. */
const RANGE_OPTIONS: Record<Priority, RangeOptions> = {
  writes: { fillCache: true, readaheadSize: 32 * KIB },
  requests: { fillCache: true, readaheadSize: 32 * KIB },
  scans: { fillCache: false, readaheadSize: 256 * KIB },
  background: { fillCache: false, readaheadSize: 128 * KIB },
}

export class Ranges {
  readonly slowSpans = new SlowSpans()
  readonly gaps = new Gaps(lost => lost.ms >= SLOW_MS && this.slowSpans.suspect(lost))
  readonly #slowReads = new SlowReads()
  readonly #threads: Threads

  constructor(threads: Threads) {
    this.#threads = threads
  }

  /** Call this when the files have been opened. */
  opened(bytes: number): void {
    if (bytes >= LARGE_BYTES) this.#slowReads.assumeCold()
  }

  /** Call this before a commit, and `committed` when it has succeeded. */
  committing(changes: Change[]): void {
    this.gaps.committing(changes)
  }

  committed(changes: Change[]): void {
    this.gaps.committed()
    this.slowSpans.countDeletes(changes)
  }

  /**
   * Reads on the calling thread. A background task reads most blocks once, and may then replace their files. In the
   * cache, those blocks would only take memory and displace others.
   */
  *read({ rocks }: Handle, span: Span, priority?: Priority): Generator<Row> {
    const options = { fillCache: priority !== 'background' }
    const cost: Cost = { ms: 0, wastedMs: 0 }
    let [isComplete, hasFailed] = [false, false]
    try {
      yield* timedRange(rangeOf, rocks, this.gaps.partsOf(span), options, cost)
      isComplete = true
    } catch (error) {
      hasFailed = true
      throw error
    } finally {
      const { slowest } = cost
      // Finding a gap takes as long as passing it. A wide one is left to the next range, which runs on a thread.
      const mayRepeat = slowest && !hasFailed && (slowest.ms < VERY_SLOW_MS || this.slowSpans.isHot(span))
      const gap = mayRepeat && this.slowSpans.mayHaveDeletes(span) ? gapOf(rangeOf, rocks, slowest) : undefined
      if (gap) this.gaps.add(gap)
      this.#slowReads.observe(cost.ms, this.#observe(span, isComplete, cost, gap))
    }
  }

  /** Works like `Database.readAhead`, in a database of `bytes`. */
  readAhead(handle: Handle, bytes: number, extent: Extent, priority: Priority): Promise<ReadAhead> | undefined {
    const isRequest = priority === 'requests' || priority === 'scans'
    const isLong = priority === 'scans' || priority === 'background'
    // Nothing has read the rows of a background task lately, so they are on the disk even if those of requests are not.
    const isCold = this.#slowReads.isCold || (!isRequest && bytes >= LARGE_BYTES)
    const { slowSpans } = this
    const isSlow = bytes >= SLOW_FROM_BYTES && (slowSpans.isHot(extent) || (isLong && slowSpans.hasManyDeletes))
    if (!isCold && !isSlow) return undefined
    const begunAt = performance.now()
    const watch = slowSpans.mayHaveDeletes(extent) ? this.gaps.watch() : undefined
    const request = { extent, parts: this.gaps.partsOf(extent), options: RANGE_OPTIONS[priority], findsGap: !!watch }
    return handle
      .keepFor(this.#threads.ranges[priority].read(handle.id, handle.opening, request))
      .finally(() => watch && this.gaps.unwatch(watch))
      .then(({ rows, isComplete, cost, waitedMs, gap }) => {
        if (priority === 'requests') this.#threads.waits.ranges.note(begunAt + cost.ms, performance.now())
        if (gap) this.gaps.add(gap, watch)
        const wastedMs = this.#observe(extent, isComplete, cost, gap)
        // On a busy CPU, some reads always seem wasteful. Without deleted keys, only a device justifies the thread.
        if (isRequest) this.#slowReads.observeThread(Math.max(waitedMs, watch ? wastedMs : 0))
        return { rows: unpackRows(rows), isComplete }
      })
  }

  /** Returns the time that the same range will waste again. Waiting for a CPU or for the disk says nothing about a span. */
  #observe(span: Span, isComplete: boolean, cost: Cost, gap: Gap | undefined): number {
    const wastedMs = Math.min(cost.cpuMs ?? 0, cost.wastedMs - (gap ? cost.slowest!.ms : 0))
    // Even the repeated step may have waited, so only the CPU time counts. Below one tick, it is right on average.
    if (gap) this.slowSpans.addWaste(gap, Math.min(gap.ms, cost.cpuMs ?? gap.ms))
    const { last, slowest } = cost
    // The slowest step may have passed deleted keys beyond the last row.
    const isWhole = wastedMs < SLOW_MS || isComplete || last === undefined || slowest?.key === last
    const covered = isWhole ? span : span.reverse ? { ...span, from: last } : { ...span, to: `${last}\0` }
    this.slowSpans.observe(covered, wastedMs)
    return wastedMs
  }
}
