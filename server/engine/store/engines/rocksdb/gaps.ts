/**
 * The spans of a database that are known to hold only deleted keys. Ranges skip them, so the head of a queue costs the
 * same however many rows were deleted before it.
 *
 * INV-F4  A gap contains no row. A commit cuts the gaps before it begins. A gap that a read has found is first cut by
 * every commit that was in progress during that read.
 */
import type { Change, Key, Span } from '../engine.ts'
import type { Gap } from './timed-range.ts'

/** The memory for the gaps of one database. The cheapest ones are forgotten first. */
const MAX_BYTES = 128 * 1024
/** An eviction leaves this much of it free. */
const ADDED_BYTES = MAX_BYTES / 4
const GAP_BYTES = 100
/** A range skips at most this many gaps, because they are listed before it begins. */
const MAX_SKIPPED = 32

/** The commits that a read may or may not have seen. */
export type Watch = { commits: Change[][] }

export class Gaps {
  /** They are in the order of their keys, and do not touch. */
  #gaps: Gap[] = []
  /** The size of the gaps that were added since the last eviction. */
  #addedBytes = 0
  readonly #watches = new Set<Watch>()
  readonly #onLost: (gap: Gap) => void
  #committing: Change[] = []

  /** `onLost` gets the part of a gap that a new row has cut off. It may have as many deleted keys as the whole. */
  constructor(onLost: (gap: Gap) => void) {
    this.#onLost = onLost
  }

  /** Returns the parts of a span that may have rows, in the order in which they are read. */
  partsOf(span: Span): Span[] {
    const gaps = this.#gaps
    if (gaps.length === 0) return [span]
    let [first, end] = [this.#firstEndingAfter(span.from), this.#firstEndingAfter(span.to)]
    if (end < gaps.length && gaps[end]!.from < span.to) end += 1
    if (first === end) return [span]
    if (span.reverse) first = Math.max(first, end - MAX_SKIPPED)
    else end = Math.min(end, first + MAX_SKIPPED)
    const { reverse } = span
    const parts: Span[] = []
    let { from } = span
    for (const gap of gaps.slice(first, end)) {
      if (from < gap.from) parts.push({ from, to: gap.from, reverse })
      from = gap.to
    }
    if (from < span.to) parts.push({ from, to: span.to, reverse })
    return reverse ? parts.reverse() : parts
  }

  /** Call this before a commit, and `committed` when it has succeeded. A failed commit is repeated by the next one. */
  committing(changes: Change[]): void {
    this.#committing = changes
    for (const { commits } of this.#watches) commits.push(changes)
    if (this.#gaps.length === 0) return
    for (const [key, value] of changes) {
      if (!value) continue
      const at = this.#firstEndingAfter(key)
      const gap = this.#gaps[at]
      if (gap && gap.from <= key && !this.#cut(gap, key)) this.#gaps.splice(at, 1)
    }
  }

  committed(): void {
    this.#committing = []
  }

  /** Call this before another thread begins to read, and `unwatch` when it has ended. */
  watch(): Watch {
    const watch = { commits: [this.#committing] }
    this.#watches.add(watch)
    return watch
  }

  unwatch(watch: Watch): void {
    this.#watches.delete(watch)
  }

  /** Adds a gap that was found under `watch`, or else in this turn of the event loop. */
  add(found: Gap, { commits }: Watch = { commits: [this.#committing] }): void {
    const gap = { ...found }
    for (const changes of commits)
      for (const [key, value] of changes) if (value && key >= gap.from && key < gap.to && !this.#cut(gap, key)) return
    const gaps = this.#gaps
    let first = this.#firstEndingAfter(gap.from)
    if (first > 0 && gaps[first - 1]!.to === gap.from) first -= 1
    let end = first
    for (; end < gaps.length && gaps[end]!.from <= gap.to; end++) {
      const { from, to, ms } = gaps[end]!
      if (from < gap.from) gap.from = from
      if (to > gap.to) gap.to = to
      gap.ms += ms
    }
    gaps.splice(first, end - first, gap)
    this.#addedBytes += bytesOf(gap)
    if (this.#addedBytes > ADDED_BYTES) this.#evict()
  }

  /** Notes that a compaction has removed the deleted keys of a span. Its gaps stay, because they may have newer ones. */
  compacted({ from, to }: Span): void {
    for (const gap of this.#gaps) if (gap.from < to && from < gap.to) gap.ms = 0
  }

  /**
   * Keeps the side of a gap at which reads enter it, and returns whether anything is left. Keeping both sides would
   * leave a useless gap after each row that is added to an empty queue.
   */
  #cut(gap: Gap, key: Key): boolean {
    const lost = gap.reverse ? { ...gap, to: key } : { ...gap, from: `${key}\0` }
    if (gap.reverse) gap.from = `${key}\0`
    else gap.to = key
    if (lost.from < lost.to) this.#onLost(lost)
    return gap.from < gap.to
  }

  /** Forgets the cheapest gaps. A busy process takes many slow seeks for gaps, so this is not done for each one. */
  #evict(): void {
    let bytes = 0
    const byCost = this.#gaps.toSorted((a, b) => b.ms - a.ms)
    const kept = new Set(byCost.filter(gap => (bytes += bytesOf(gap)) <= MAX_BYTES - ADDED_BYTES))
    this.#gaps = this.#gaps.filter(gap => kept.has(gap))
    this.#addedBytes = 0
  }

  #firstEndingAfter(key: Key): number {
    let [low, high] = [0, this.#gaps.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#gaps[middle]!.to > key) high = middle
      else low = middle + 1
    }
    return low
  }
}

function bytesOf({ from, to }: Gap): number {
  return GAP_BYTES + from.length + to.length
}
