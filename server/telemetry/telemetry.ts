/**
 * Creates a meter for each request and keeps the counters. Only existing tables have series, so clients cannot fill the
 * memory by inventing names.
 */

import type { IncomingHttpHeaders } from 'node:http'
import type { Logger } from '../base/logger.ts'
import type { Tables } from '../cluster/state/database.ts'
import { qualifiedName } from '../data/model/account.ts'
import type { TableRecord } from '../data/model/table.ts'
import type { Access } from './errors.ts'
import type { StepSampler } from './history/sampler.ts'
import { RequestMeter } from './request.ts'
import { TableSeries } from './series.ts'
import type { RequestTracer } from './tracing.ts'

export class Telemetry {
  readonly logger: Logger
  readonly arnOf: (table: TableRecord) => string
  /** Whether every request is logged. */
  readonly logsRequests: boolean
  /** Requests that are not answered yet. */
  inFlight = 0
  /** The number of requests that have succeeded or were refused for a reason other than load or a fault. */
  served = 0
  /** The usage meter learns of each series here. */
  onNewSeries?: (series: TableSeries, table: TableRecord) => void
  sampler?: StepSampler
  readonly #tables: Pick<Tables, 'find'>
  readonly #tracer: RequestTracer | undefined
  /** The series by table ID. */
  readonly #series = new Map<string, TableSeries>()
  readonly #noTable = new TableSeries('', '')

  constructor(
    tables: Pick<Tables, 'find'>,
    logger: Logger,
    tracer?: RequestTracer,
    arnOf = (table: TableRecord) => table.name,
  ) {
    this.arnOf = arnOf
    this.#tables = tables
    this.#tracer = tracer
    this.logger = logger
    this.logsRequests = logger.isLevelEnabled('debug')
  }

  /** Begins to measure a request. `operation` is undefined if the request names no known operation. */
  begin(operation: string | undefined, id: string, headers: IncomingHttpHeaders, access?: Access): RequestMeter {
    this.inFlight += 1
    return new RequestMeter(this, operation, id, this.#tracer?.begin(operation, id, headers), access)
  }

  /** Count in the result at once. The request history misses what is counted in a series that was kept. */
  series(table: TableRecord | undefined): TableSeries {
    if (table === undefined) return this.#noTable
    const series = this.#series.get(table.id) ?? this.#add(table)
    if (!series.isSampled) this.sampler?.include(series)
    return series
  }

  /** Returns the series of all existing tables, and the one for requests without a table. */
  all(): TableSeries[] {
    this.#forgetTables()
    return [this.#noTable, ...this.#series.values()]
  }

  #add(table: TableRecord): TableSeries {
    this.#forgetTables()
    const series = new TableSeries(table.id, qualifiedName(table))
    this.#series.set(table.id, series)
    this.onNewSeries?.(series, table)
    return series
  }

  /** Removes the series of deleted tables. */
  #forgetTables(): void {
    for (const [id, { name }] of this.#series) if (this.#tables.find(name)?.id !== id) this.#series.delete(id)
  }
}
