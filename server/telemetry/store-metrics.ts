/** The metrics of the storage engine: its memory, its open databases and threads, and its write stalls. */
import type { Engine, EngineUsage } from '../engine/store/engines/engine.ts'
import { textCache } from '../engine/store/text-cache.ts'
import type { Definition, Reading } from './definition.ts'

export function storeMetrics(engine: Pick<Engine, 'usage'> | undefined): Definition[] {
  // A scrape reads all definitions in one turn, and a reading visits every open database.
  let latest: EngineUsage | undefined
  const usage = () => {
    if (!latest) queueMicrotask(() => (latest = undefined))
    return (latest ??= withTextCache(engine?.usage?.()))
  }
  const reading = (read: (usage: EngineUsage) => Reading<number>[]) => () => [usage()].flatMap(u => (u ? read(u) : []))
  const single = (kind: 'gauge' | 'counter', name: string, help: string, field: NumberField): Definition => ({
    ...{ name, help, kind },
    read: reading(usage => [{ value: usage[field] }]),
  })
  const labelled = (name: string, help: string, label: string, field: 'memory' | 'budgets' | 'open'): Definition => ({
    ...{ name, help, kind: 'gauge', labels: [label] },
    read: reading(usage => Object.entries(usage[field]).map(([key, value]) => ({ labels: { [label]: key }, value }))),
  })
  return [
    labelled(
      'tavola_store_memory_bytes',
      'Memory of the store: block_cache, text_cache, write_buffers, uncommitted changes, and file_indexes with their filters.',
      'part',
      'memory',
    ),
    labelled('tavola_store_memory_budget_bytes', 'The budget of each part that has one.', 'part', 'budgets'),
    labelled('tavola_store_open_databases', 'Partitions whose files are open for reading or writing.', 'mode', 'open'),
    single('gauge', 'tavola_store_range_threads', 'Threads that read ranges.', 'rangeThreads'),
    single(
      'gauge',
      'tavola_store_stalled_databases',
      'Partitions whose writes RocksDB slows or stops until its compactions catch up.',
      'stalled',
    ),
    single('counter', 'tavola_store_write_stalls_total', 'Times that such a write stall began.', 'writeStalls'),
    single(
      'counter',
      'tavola_store_background_errors_total',
      'Failed flushes, compactions and other background writes of RocksDB.',
      'backgroundErrors',
    ),
  ]
}

/** The text cache lies above the engine, which does not know of it. */
function withTextCache(usage: EngineUsage | undefined): EngineUsage | undefined {
  if (!usage) return undefined
  const memory = { ...usage.memory, text_cache: textCache.bytes }
  const budgets = { ...usage.budgets, text_cache: textCache.budget }
  return { ...usage, memory, budgets }
}

type NumberField = Exclude<keyof EngineUsage, 'memory' | 'budgets' | 'open'>
