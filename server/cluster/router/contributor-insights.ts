/** Contributor insights: the most accessed and the most throttled keys, of tables and indexes where they are enabled. */

import type { Clock } from '../../base/clock.ts'
import { type Heavy, HeavyHitters } from '../../data/capacity/heavy-hitters.ts'
import { decodeAttributes, endOfValue } from '../../data/codec/decode.ts'
import { HASH_SIZE } from '../../data/codec/hash.ts'
import type { Item } from '../../data/model/item.ts'
import { type KeySchema, keyAttributes } from '../../data/model/schema.ts'
import type { ContributorInsights } from '../../data/model/table.ts'

/** The length of a counting window. */
const WINDOW_MS = 5 * 60_000
/** The number of keys that each counter tracks. */
const CAPACITY = 200
/** The number of keys in a report. */
const SHOWN = 25

/** A table or global index with contributor insights. Its keys are counted as they are without hiding. */
export type InsightsTarget = { id: string; key: KeySchema; insights: ContributorInsights }

export type Contributor = { keys: Item; value: number; excess: number }

/** Times are epoch milliseconds. The lists of items are empty if there is no sort key. */
export type InsightsWindow = {
  from: number
  to: number
  accessedPartitions: Contributor[]
  accessedItems: Contributor[]
  throttledPartitions: Contributor[]
  throttledItems: Contributor[]
  /** The number of throttled requests and batch items, by reason. */
  reasons: Record<string, number>
}

class Window {
  readonly from: number
  readonly accessed = new KeyCounts()
  readonly throttled = new KeyCounts()
  readonly reasons = new Map<string, number>()

  constructor(from: number) {
    this.from = from
  }
}

class KeyCounts {
  readonly partitions = new HeavyHitters(CAPACITY)
  readonly items = new HeavyHitters(CAPACITY)
}

/** `windows` holds the latest window and the one before it. */
type Counting = { since: number; windows: Window[] }

export class Insights {
  readonly #clock: Clock
  readonly #countings = new Map<string, Counting>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Counts an access to an encoded row key or partition key. `units` are weighted as in CloudWatch. */
  accessed(watched: InsightsTarget, key: Buffer, units: number): void {
    if (watched.insights.mode === 'THROTTLED_KEYS') return
    const { accessed } = this.#window(watched)
    this.#count(accessed, watched, key, units)
  }

  /** Counts an access to an item whose partition key has been counted separately. */
  accessedItem(watched: InsightsTarget, key: Buffer, units: number): void {
    if (watched.insights.mode === 'THROTTLED_KEYS' || watched.key.range.length === 0) return
    this.#window(watched).accessed.items.add(textOf(key, itemEnd(watched.key, key)), units)
  }

  /** Counts a request that was refused for lack of throughput. */
  throttled(watched: InsightsTarget, key: Buffer): void {
    this.#count(this.#window(watched).throttled, watched, key, 1)
  }

  /** Counts the reason of a refusal, whether or not its key is known. Like keys, reasons are passed as bytes. */
  throttledFor(watched: InsightsTarget, reason: Buffer): void {
    const { reasons } = this.#window(watched)
    const name = reason.toString()
    reasons.set(name, (reasons.get(name) ?? 0) + 1)
  }

  /** Returns the windows that have counts, the latest first. */
  windows({ id, key, insights }: InsightsTarget): InsightsWindow[] {
    const counting = this.#countings.get(id)
    if (counting?.since !== insights.since) return []
    const current = this.#windowStart()
    return counting.windows
      .filter(window => window.from >= current - WINDOW_MS)
      .map(({ from, accessed, throttled, reasons }) => ({
        from: Math.max(from, insights.since),
        to: Math.min(from + WINDOW_MS, this.#clock.now()),
        accessedPartitions: contributors(accessed.partitions, key.hash),
        accessedItems: contributors(accessed.items, keyAttributes(key)),
        throttledPartitions: contributors(throttled.partitions, key.hash),
        throttledItems: contributors(throttled.items, keyAttributes(key)),
        reasons: Object.fromEntries(reasons),
      }))
  }

  #count(counts: KeyCounts, { key: schema }: InsightsTarget, key: Buffer, weight: number): void {
    const end = partitionEnd(schema, key)
    counts.partitions.add(textOf(key, end), weight)
    if (schema.range.length > 0 && key.length > end) counts.items.add(textOf(key, itemEnd(schema, key)), weight)
  }

  #window({ id, insights }: InsightsTarget): Window {
    let counting = this.#countings.get(id)
    if (counting?.since !== insights.since) this.#countings.set(id, (counting = { since: insights.since, windows: [] }))
    const from = this.#windowStart()
    if (counting.windows[0]?.from !== from) {
      counting.windows = [new Window(from), ...counting.windows.slice(0, 1)]
      this.#forget(from - WINDOW_MS)
    }
    return counting.windows[0]!
  }

  /** Removes the targets that have had no access since `time`, such as deleted tables. */
  #forget(time: number): void {
    for (const [id, { windows }] of this.#countings) if (windows[0]!.from < time) this.#countings.delete(id)
  }

  #windowStart(): number {
    const now = this.#clock.now()
    return now - (now % WINDOW_MS)
  }
}

export type InsightsRecorder = Pick<Insights, 'accessed' | 'accessedItem' | 'throttled' | 'throttledFor'>

export type InsightsEvent = [kind: keyof InsightsRecorder, target: InsightsTarget, key: Buffer, units: number]

const MAX_BUFFERED_EVENTS = 500

/** Collects the accesses of a request process and sends them in batches to the main process, which counts them. */
export class InsightsBuffer implements InsightsRecorder {
  readonly accessed = this.#recorder('accessed')
  readonly accessedItem = this.#recorder('accessedItem')
  readonly throttled = this.#recorder('throttled')
  readonly throttledFor = this.#recorder('throttledFor')
  readonly #send: (events: InsightsEvent[]) => void
  readonly #events: InsightsEvent[] = []

  constructor(send: (events: InsightsEvent[]) => void) {
    this.#send = send
  }

  flush(): void {
    if (this.#events.length > 0) this.#send(this.#events.splice(0))
  }

  #recorder(kind: keyof InsightsRecorder): (target: InsightsTarget, key: Buffer, units?: number) => void {
    return ({ id, key: schema, insights }, key, units = 1) => {
      if (kind.startsWith('accessed') && insights.mode === 'THROTTLED_KEYS') return
      if (this.#events.push([kind, { id, key: schema, insights }, key, units]) >= MAX_BUFFERED_EVENTS) this.flush()
    }
  }
}

/** Returns the offset at which the partition key ends in an encoded key. */
export function partitionEnd(schema: KeySchema, key: Buffer): number {
  return schema.hash.reduce((end, attribute) => endOfValue(key, end, attribute), HASH_SIZE)
}

/** Returns the offset at which the sort key ends. In an index, the table's key follows. */
function itemEnd(schema: KeySchema, key: Buffer): number {
  return schema.range.reduce((end, attribute) => endOfValue(key, end, attribute), partitionEnd(schema, key))
}

function textOf(key: Buffer, end: number): string {
  return key.toString('latin1', HASH_SIZE, end)
}

function contributors(counts: HeavyHitters, attributes: KeySchema['hash']): Contributor[] {
  return counts.top(SHOWN).map(({ key, weight, excess }: Heavy) => ({
    keys: decodeAttributes(Buffer.from(key, 'latin1'), 0, attributes),
    value: weight,
    excess,
  }))
}
