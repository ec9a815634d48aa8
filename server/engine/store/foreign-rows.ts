/**
 * The rows that a store has inherited but does not serve (tables/own-range.ts). They never change, so they can be counted
 * and deleted at any pace.
 *
 * A child's totals begin as its share of the parent's. The *surplus* is what the store holds beyond its totals. The
 * leader counts the foreign items, and logs the part of the surplus that they do not explain, which makes the totals
 * exact. No replica deletes foreign rows before that entry, so any later leader can count them again.
 */
import type { Discarded, Key, Span } from './engines/engine.ts'
import type { RowStatistics } from './rows.ts'
import { endOf } from './tables/keys.ts'
import { type Hashes, spanOfHashes } from './tables/own-range.ts'
import type { Tables } from './tables/tables.ts'

/** The first element is of the items, and the others are of the local indexes, in the order of their numbers. */
export type Totals = RowStatistics[]

/** It is the same on all replicas. `hashes` are those of the foreign items that the surplus includes. */
export type Uncounted = { surplus: Totals; hashes: Hashes[] }

/** The rows before `next` have been deleted. */
export type ForeignSpan = Discarded & { next: Key }

const UNCOUNTED = 'uncounted'
const SPANS = 'foreign'
const BY_ITEM_KEY = ['expiry', 'stamp'] as const
/** In the indexes of those tables, a time of this many bytes precedes the item's key. */
const TIME_BYTES = 8

export class ForeignRows {
  readonly #tables: Tables

  constructor(tables: Tables) {
    this.#tables = tables
  }

  get uncounted(): Uncounted | undefined {
    return this.#tables.settings.get<Uncounted | null>(UNCOUNTED) ?? undefined
  }

  set uncounted(uncounted: Uncounted | undefined) {
    if (uncounted || this.uncounted) this.#tables.settings.set(UNCOUNTED, uncounted ?? null)
  }

  /** The spans that are still to be deleted. They differ between replicas. */
  get spans(): ForeignSpan[] {
    return this.#tables.settings.get<ForeignSpan[]>(SPANS) ?? NO_SPANS
  }

  /** Notes the progress in a span. Without `next`, it is done. */
  advance(span: ForeignSpan, next: Key | undefined): void {
    const spans = this.spans.flatMap(each => (each !== span ? each : next === undefined ? [] : { ...span, next }))
    this.#tables.settings.set(SPANS, spans)
    for (const name of BY_ITEM_KEY) this.#tables.get(name).version += 1
  }

  /** Makes the store serve only `own`, which must lie within its hashes, and returns the hashes that become foreign. */
  narrow(own: Hashes): Hashes[] {
    const tables = this.#tables
    const before = tables.own.hashes
    const lost = [
      { from: before.from, to: own.from },
      { from: Math.max(before.from, own.to), to: before.to },
    ].filter(({ from, to }) => from < to)
    tables.own.hashes = own
    const byTime = BY_ITEM_KEY.map((name): Discarded => {
      const prefix = tables.get(name).index.keyOf()
      return { from: prefix, to: endOf(prefix), kept: { at: prefix.length + TIME_BYTES, from: own.from, to: own.to } }
    })
    const byKey = lost.flatMap(hashes => [
      ...BY_ITEM_KEY.map(name => spanOfHashes(hashes, key => tables.get(name).keyOf(key))),
      ...this.itemSpans(hashes),
    ])
    // The indexes come first, because their readers have to step over foreign rows. Their earlier spans are included.
    const earlier = this.spans.filter(({ kept }) => !kept)
    const begun = (span: Discarded): ForeignSpan => ({ ...span, next: span.from })
    tables.settings.set(SPANS, [...byTime.map(begun), ...earlier, ...byKey.map(begun)])
    return lost
  }

  /** Returns the spans of these hashes in the items and in each local index, in the order of `Totals`. */
  itemSpans(hashes: Hashes): Span[] {
    const tables = this.#tables
    const locals = Array.from(tables.get('local_statistics').rows(), ([number]) => number)
    return [undefined, ...locals].map(number => spanOfHashes(hashes, key => tables.items(number).keyOf(key)))
  }
}

const NO_SPANS: ForeignSpan[] = []

/** Returns `a` plus `factor` times `b`. */
export function addTotals(a: Totals, b: Totals, factor = 1): Totals {
  return a.map(({ items, bytes }, at) => ({
    items: items + factor * (b[at]?.items ?? 0),
    bytes: bytes + factor * (b[at]?.bytes ?? 0),
  }))
}
