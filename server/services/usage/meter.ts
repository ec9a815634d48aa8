/** Reports the capacity units that this process has counted. It reads the telemetry's counters, so requests pay nothing. */

import { withTimeout } from '../../base/async/timeout.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { Random } from '../../base/random.ts'
import type { Tables } from '../../cluster/state/database.ts'
import { Reporter } from '../../cluster/state/reports/reporter.ts'
import type { TableRecord } from '../../data/model/table.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import type { TableSeries } from '../../telemetry/series.ts'
import { type Receipt, reportEntries, type UsageLine, type UsageReport, usageKeys } from './records.ts'

export type MeterDeps = {
  metadata: Pick<Metadata, 'get' | 'commit'>
  tables: Pick<Tables, 'find'>
  region: string
  clock: Clock
  random: Random
  logger: Logger
}

/** `reported` holds the counters at the last report, by index name. The table itself has the key `undefined`. */
type Tracked = { table: TableRecord; reported: Map<string | undefined, { read: number; write: number }> }

const STOP_TIMEOUT_MS = 1000

export class UsageMeter extends Reporter<UsageReport> {
  readonly #deps: MeterDeps
  readonly #id: string
  readonly #tracked = new Map<TableSeries, Tracked>()
  #since: number
  #sequence = 0

  /** Periods are aligned to the wall clock, so that the reports of all processes cover the same times. */
  constructor(deps: MeterDeps, periodMs: number) {
    const { clock, random } = deps
    super(clock, {
      intervalMs: () => periodMs - (clock.now() % periodMs),
      take: () => this.#take(),
      write: report => this.#commit(report),
      isAdditive: true,
      onError: error => this.#warn(error),
    })
    this.#deps = deps
    this.#id = random.uuid()
    this.#since = clock.now()
  }

  override async stop(): Promise<void> {
    super.stop()
    await withTimeout(this.#deps.clock, STOP_TIMEOUT_MS, this.flush()).catch(this.#warn)
  }

  /** The series is kept until its last units are reported, even if its table is deleted before. */
  track(series: TableSeries, table: TableRecord): void {
    this.#tracked.set(series, { table, reported: new Map() })
  }

  #take(): UsageReport | undefined {
    const report = { from: this.#since, to: this.#deps.clock.now(), lines: [...this.#takeLines()] }
    this.#since = report.to
    if (report.lines.length === 0) return undefined
    this.#sequence += 1
    return report
  }

  async #commit(report: UsageReport): Promise<void> {
    const { metadata, region, clock } = this.#deps
    const key = usageKeys(region).receipts + this.#id
    const receipt: Receipt = { sequence: this.#sequence, at: clock.now() }
    const puts = [
      { key, value: JSON.stringify(receipt) },
      ...reportEntries(region, `${this.#id}/${this.#sequence}`, report),
    ]
    while (true) {
      const entry = await metadata.get(key)
      const isCommitted = entry && (JSON.parse(entry.value) as Receipt).sequence === receipt.sequence
      if (isCommitted || (await metadata.commit({ guards: [{ key, version: entry?.version ?? 0 }], puts }))) return
    }
  }

  *#takeLines(): Iterable<UsageLine> {
    for (const [series, tracked] of this.#tracked) {
      const current = this.#deps.tables.find(series.name)
      if (current?.id === series.id) tracked.table = current
      else this.#tracked.delete(series)
      for (const index of new Set([undefined, ...series.read.indexes.keys(), ...series.written.indexes.keys()]))
        yield* takeLine(series, tracked, index)
    }
  }

  readonly #warn = (err: Error) => this.#deps.logger.warn({ err }, 'cannot record the consumed capacity units')
}

function takeLine(series: TableSeries, { table, reported }: Tracked, index: string | undefined): UsageLine[] {
  const [read = 0, write = 0] = [series.read, series.written].map(units =>
    index === undefined ? units.table : units.indexes.get(index),
  )
  const before = reported.get(index) ?? { read: 0, write: 0 }
  const readUnits = read - before.read
  const writeUnits = write - before.write
  if (readUnits === 0 && writeUnits === 0) return []
  reported.set(index, { read, write })
  const onDemand = table.billingMode === 'PAY_PER_REQUEST' && {
    onDemandReadUnits: readUnits,
    onDemandWriteUnits: writeUnits,
  }
  return [{ table: series.name, index, readUnits, writeUnits, ...onDemand }]
}
