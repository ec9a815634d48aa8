/**
 * The spans of a database in which ranges are slow, or are expected to be because many keys were deleted there. Ranges
 * in such a span leave the request thread. The span is compacted when the time that it wastes justifies that.
 */
import type { Change, Key, Span } from '../engine.ts'
import { SLOW_MS } from './slow-reads.ts'

/** A smaller database has too few deleted keys to be slow. Its slow ranges have waited for the CPU. */
export const SLOW_FROM_BYTES = 64 * 1024

const MAX_SPANS = 32
/** A range that wastes this much is trusted at once. A shorter delay may be a pause of the thread, and must recur. */
export const VERY_SLOW_MS = 5
/** A slow range adds to a span's heat, and a fast one subtracts 1. */
const HEAT = { slow: 2, hot: 3, most: 6 }

/** Deletes are counted by this much of their key, which is a table's prefix and most of a partition key's hash. */
const PREFIX_LENGTH = 5
const MAX_PREFIXES = 256
/** Passing this many deleted keys takes about a millisecond. */
const DELETES_PER_MS = 4096

type SlowSpan = { from: Key; to: Key; wastedMs: number; heat: number }

export class SlowSpans {
  #spans: SlowSpan[] = []
  readonly #deletesByPrefix = new Map<string, number>()
  #deletes = 0

  /** Whether the deleted keys of the whole database could make a long range very slow. */
  get hasManyDeletes(): boolean {
    return this.#deletes >= DELETES_PER_MS * VERY_SLOW_MS
  }

  /** The span that has wasted the most time. */
  get worst(): Readonly<Span & { wastedMs: number }> | undefined {
    let worst: SlowSpan | undefined
    for (const span of this.#spans) if (!worst || span.wastedMs > worst.wastedMs) worst = span
    return worst
  }

  /** Whether a range in `span` should run on another thread. */
  isHot(span: Span): boolean {
    return this.#spans.some(slow => slow.heat >= HEAT.hot && overlap(slow, span))
  }

  /** Whether anything suggests deleted keys in `span`: deletes since the opening, or an earlier slow range. */
  mayHaveDeletes(span: Span): boolean {
    const prefix = span.from.slice(0, PREFIX_LENGTH)
    const isNarrow = prefix.length === PREFIX_LENGTH && span.to.startsWith(prefix)
    return !isNarrow || this.#deletesByPrefix.has(prefix) || this.#spans.some(slow => overlap(slow, span))
  }

  /** Notes a range that has covered `span`. */
  observe(span: Span, wastedMs: number): void {
    if (wastedMs >= SLOW_MS) {
      const slow = this.#merged(span)
      slow.heat = Math.min(HEAT.most, wastedMs >= VERY_SLOW_MS ? HEAT.most : slow.heat + HEAT.slow)
      if (slow.heat >= HEAT.hot) slow.wastedMs += wastedMs
    } else for (const slow of this.#spans) if (slow.heat > 0 && overlap(slow, span)) slow.heat -= 1
  }

  /** Notes time that is known to be spent on deleted keys, in a span that ranges skip from now on. */
  addWaste(span: Span, ms: number): void {
    this.#merged(span).wastedMs += ms
  }

  /** Sends the next ranges in `span` to another thread. */
  suspect(span: Span): void {
    this.#merged(span).heat = HEAT.most
  }

  /** A follower reads no ranges, and the first range after many deletes would block. So the deletes are counted too. */
  countDeletes(changes: Change[]): void {
    const counts = this.#deletesByPrefix
    for (const [key, value] of changes) {
      if (value) continue
      this.#deletes += 1
      const prefix = key.slice(0, PREFIX_LENGTH)
      const count = (counts.get(prefix) ?? 0) + 1
      if (count === 1 && counts.size >= MAX_PREFIXES) this.#forgetRarePrefixes()
      counts.set(prefix, count % DELETES_PER_MS)
      if (count < DELETES_PER_MS) continue
      const span = { from: prefix, to: `${prefix}\xff\xff` }
      this.addWaste(span, 1)
      this.suspect(span)
    }
  }

  /** Notes that `worst` has been compacted, or is not slow. Its entry may have been merged with others meanwhile. */
  settled(worst: Span & { wastedMs: number }): void {
    const { wastedMs } = worst
    for (const slow of this.#spans) if (overlap(slow, worst)) slow.wastedMs -= wastedMs
    this.#spans = this.#spans.filter(slow => !overlap(slow, worst) || slow.wastedMs > 0)
  }

  /** Notes that the whole database has been compacted. */
  forget(): void {
    this.#spans = []
    this.#deletes = 0
  }

  /** Keeps the more frequent half. */
  #forgetRarePrefixes(): void {
    const byCount = [...this.#deletesByPrefix].sort(([, a], [, b]) => a - b)
    for (const [prefix] of byCount.slice(0, MAX_PREFIXES / 2)) this.#deletesByPrefix.delete(prefix)
  }

  /** Returns a new entry for a span, which replaces all that it touches. */
  #merged({ from, to }: Span): SlowSpan {
    const merged = { from, to, wastedMs: 0, heat: 0 }
    const others: SlowSpan[] = []
    for (const slow of this.#spans) {
      if (slow.from > to || slow.to < from) others.push(slow)
      else {
        if (slow.from < merged.from) merged.from = slow.from
        if (slow.to > merged.to) merged.to = slow.to
        merged.wastedMs += slow.wastedMs
        merged.heat = Math.max(merged.heat, slow.heat)
      }
    }
    if (others.length >= MAX_SPANS) others.sort((a, b) => b.wastedMs + b.heat - a.wastedMs - a.heat).pop()
    this.#spans = [...others, merged]
    return merged
  }
}

function overlap(a: Span, b: Span): boolean {
  return a.from < b.to && b.from < a.to
}
