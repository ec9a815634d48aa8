/**
 * Reads a range and measures where its time goes. RocksDB steps over every deleted key until a compaction has removed
 * it, and the binding does not count those steps. These functions are self-contained, as base/threads/thread.ts requires.
 */
import type { Key, Row, Span } from '../engine.ts'
import type { RangeOptions, RocksDatabase, rangeOf } from './binding.ts'

/** A span without rows, and the time that it takes to pass its deleted keys. */
export type Gap = Span & { ms: number }

/** One step of an iterator. `key` is the row that it has returned, if any. */
export type IteratorStep = { ms: number; part: Span; key: Key | undefined; isFirst: boolean }

export type Cost = {
  /** The time in the engine, and the part of it that the returned rows do not explain. The latter may be negative. */
  ms: number
  wastedMs: number
  /** The CPU time of the thread from the first step to the last. The system may count it in steps of 4 ms. */
  cpuMs?: number
  /** The key of the last returned row. */
  last?: Key
  slowest?: IteratorStep
}

/** Yields the rows of the parts, one part after the other, and adds their cost to `cost`. */
export function* timedRange(
  range: typeof rangeOf,
  database: RocksDatabase,
  parts: Span[],
  options: RangeOptions,
  cost: Cost,
): Generator<Row> {
  // These allowances are several times the usual costs.
  const [PART_MS, ROW_MS, BYTES_PER_MS] = [0.1, 0.01, 500_000]
  const cpuAtStart = process.threadCpuUsage()
  for (const part of parts) {
    const rows = range(database, part, options)
    cost.wastedMs -= PART_MS
    try {
      for (let isFirst = true; ; isFirst = false) {
        const start = performance.now()
        const row = rows.next().value as Row | undefined
        const ms = performance.now() - start
        cost.ms += ms
        cost.wastedMs += row ? ms - ROW_MS - row[1].length / BYTES_PER_MS : ms
        if (!cost.slowest || ms > cost.slowest.ms) cost.slowest = { ms, part, key: row?.[0], isFirst }
        if (!row) break
        cost.last = row[0]
        yield row
      }
    } finally {
      rows.return(undefined)
      if (cost.wastedMs > 0) {
        const { user, system } = process.threadCpuUsage(cpuAtStart)
        cost.cpuMs = (user + system) / 1000
      }
    }
  }
}

/**
 * Returns the gap that has made a step slow. It repeats the step, because a wait for the disk or the CPU does not recur.
 * The binding advances its iterator before it returns a row, so a step passes the deleted keys after that row. The
 * first step also passes those before it.
 */
export function gapOf(range: typeof rangeOf, database: RocksDatabase, step: IteratorStep): Gap | undefined {
  // This is the time for about 400 deleted keys.
  const GAP_MS = 0.1
  const { part, key, isFirst } = step
  if (step.ms < GAP_MS) return undefined
  const before = (span: Span, key: Key) => (span.reverse ? { ...span, from: `${key}\0` } : { ...span, to: key })
  const after = (span: Span, key: Key) => (span.reverse ? { ...span, to: key } : { ...span, from: `${key}\0` })
  const candidates = key === undefined ? [] : [after(part, key)]
  if (isFirst) candidates.unshift(key === undefined ? part : before(part, key))
  for (const span of candidates) {
    if (span.from >= span.to) continue
    const start = performance.now()
    const [first] = range(database, span, { fillCache: false })
    const ms = Math.min(step.ms, performance.now() - start)
    const gap = first ? before(span, first[0]) : span
    if (ms >= GAP_MS && gap.from < gap.to) return { ...gap, ms }
  }
  return undefined
}
