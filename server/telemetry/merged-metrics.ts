/** Combines the metrics of the main process with those of its children, so that there is one `GET /metrics`. */

import { withTimeout } from '../base/async/timeout.ts'
import { systemClock } from '../base/clock.ts'
import { Histogram } from '../base/load/histogram.ts'
import type { Tables } from '../cluster/state/database.ts'
import type { Definition, Reading } from './definition.ts'

type Value = number | Histogram
/** `tableId` tells a table from a later one with the same name. */
type Sample = Reading<Value> & { tableId?: string }
type Source = { read(): Promise<MetricValues>; latest: MetricValues }

/** The values of one process, by metric name. */
export type MetricValues = Map<string, Sample[]>

/** A scrape uses the previous values of a process that does not answer within this time. */
const COLLECT_MS = 3000

export async function metricValuesOf(definitions: Definition[], tables: Pick<Tables, 'find'>): Promise<MetricValues> {
  const values: MetricValues = new Map()
  for (const { name, read } of definitions)
    values.set(
      name,
      [...(await read())].map(reading => ({ ...reading, tableId: tableIdOf(reading, tables) })),
    )
  return values
}

export class MergedMetrics {
  readonly #definitions: Definition[]
  readonly #tables: Pick<Tables, 'find'>
  readonly #sources = new Map<object, Source>()
  /** The counters of processes that have ended. Without them the sums would fall, which reads as a restart. */
  readonly #ended: MetricValues = new Map()

  constructor(definitions: Definition[], tables: Pick<Tables, 'find'>) {
    this.#definitions = definitions
    this.#tables = tables
  }

  add(process: object, read: Source['read']): void {
    this.#sources.set(process, { read, latest: new Map() })
  }

  remove(process: object): void {
    const source = this.#sources.get(process)
    if (!source) return
    this.#sources.delete(process)
    for (const definition of this.#definitions.filter(({ kind }) => kind !== 'gauge'))
      this.#ended.set(definition.name, combine(definition, this.#samples(definition, [this.#ended, source.latest])))
  }

  /** Fetches the current values of one process. */
  async collect(process: object): Promise<void> {
    const source = this.#sources.get(process)
    // A busy process contributes its previous values. Its counters catch up in the next scrape.
    if (source) source.latest = await withTimeout(systemClock, COLLECT_MS, source.read()).catch(() => source.latest)
  }

  /** Returns the definitions with the values of all processes. */
  async definitions(): Promise<Definition[]> {
    await Promise.all([...this.#sources.keys()].map(process => this.collect(process)))
    return this.#definitions.map(definition => ({ ...definition, read: () => this.#read(definition) }) as Definition)
  }

  async #read(definition: Definition): Promise<Iterable<Sample>> {
    const own = await definition.read()
    const others = this.#samples(definition, [this.#ended, ...[...this.#sources.values()].map(({ latest }) => latest)])
    return others.length === 0 ? own : combine(definition, [...own, ...others])
  }

  /** Leaves out the samples of deleted tables. */
  #samples({ name }: Definition, processes: MetricValues[]): Sample[] {
    return processes
      .flatMap(values => values.get(name) ?? [])
      .filter(sample => sample.tableId === tableIdOf(sample, this.#tables))
  }
}

function tableIdOf({ labels }: Reading<Value>, tables: Pick<Tables, 'find'>): string | undefined {
  return labels?.table ? tables.find(labels.table)?.id : undefined
}

function combine({ merge }: Definition, samples: Sample[]): Sample[] {
  const byLabels = new Map<string, Sample>()
  for (const sample of samples) {
    const key = JSON.stringify(sample.labels ?? {})
    const other = byLabels.get(key)
    byLabels.set(key, other ? { ...sample, value: mergeValues(other.value, sample.value, merge) } : sample)
  }
  return [...byLabels.values()]
}

function mergeValues(a: Value, b: Value, merge: Definition['merge']): Value {
  if (typeof a === 'number') return merge === 'max' ? Math.max(a, b as number) : a + (b as number)
  const { counts, sum, count } = b as Histogram
  return Object.assign(new Histogram(a.bounds), {
    counts: a.counts.map((n, i) => n + counts[i]!),
    sum: a.sum + sum,
    count: a.count + count,
  })
}
