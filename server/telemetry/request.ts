/** Measures one request: its tables, its consumed capacity, its duration and its outcome. */

import type { Logger } from '../base/logger.ts'
import { qualifiedName } from '../data/model/account.ts'
import type { DynamoError } from '../data/model/errors.ts'
import type { TableRecord } from '../data/model/table.ts'
import { Throttled } from '../data/model/throttling.ts'
import type { WriteUnits } from '../engine/partition/command.ts'
import { type Access, countError, countRefusedPart } from './errors.ts'
import type { TableSeries } from './series.ts'
import type { RequestSpan } from './tracing.ts'

/** The parts of `Telemetry` that a meter uses. */
type Counters = {
  inFlight: number
  served: number
  logger: Logger
  logsRequests: boolean
  arnOf(table: TableRecord): string
  series(table: TableRecord | undefined): TableSeries
}

/** Most requests touch one table and share this empty list. */
const NO_OTHERS: readonly TableRecord[] = []

export class RequestMeter {
  readonly #telemetry: Counters
  readonly #operation: string | undefined
  readonly #id: string
  readonly #access: Access | undefined
  readonly #span: RequestSpan | undefined
  #table: TableRecord | undefined
  /** The tables after the first. */
  #others = NO_OTHERS
  #start: number | undefined
  /** The first unexpected error of a part of a batch. */
  #partCause: unknown
  /** One error for each pair of cause and reason. */
  #throttles: Map<string, Throttled> | undefined

  /** `operation` is undefined if the request names no known operation. `access` is given for a single read or write. */
  constructor(telemetry: Counters, operation: string | undefined, id: string, span?: RequestSpan, access?: Access) {
    this.#access = access
    this.#telemetry = telemetry
    this.#operation = operation
    this.#id = id
    this.#span = span
  }

  /** Starts the timer and calls `work`. It is called when the whole request has arrived. */
  run<A, B, R>(work: (a: A, b: B) => R, a: A, b: B): R {
    this.#start = performance.now()
    return this.#span === undefined ? work(a, b) : this.#span.run(work, a, b)
  }

  get elapsedMs(): number {
    return this.#start === undefined ? 0 : performance.now() - this.#start
  }

  /** The tables that the request has used so far. */
  get tables(): TableRecord[] {
    return this.#table === undefined ? [] : [this.#table, ...this.#others]
  }

  /** Records that the request uses this table. */
  touched(table: TableRecord): void {
    if (this.#table === undefined) this.#table = table
    else if (this.#table !== table && !this.#others.includes(table)) this.#others = [...this.#others, table]
  }

  /** Counts a request that the fair queue has started after `waitMs`. */
  admitted(table: TableRecord, cost: number, waitMs: number): void {
    const { queued } = this.#telemetry.series(table)
    queued.requests += 1
    queued.work += cost
    queued.seconds += waitMs / 1000
  }

  /** Counts capacity units, whether or not the client has asked for them. */
  consumedRead(table: TableRecord, units: WriteUnits): void {
    this.#telemetry.series(table).read.add(table, units)
  }

  consumedWrite(table: TableRecord, units: WriteUnits): void {
    const series = this.#telemetry.series(table)
    series.written.add(table, units)
    if (units.vectorBytes)
      for (const [index, bytes] of Object.entries(units.vectorBytes)) addTo(series.vectorWriteBytes, index, bytes)
  }

  /** Counts the billed bytes of a vector search. */
  searched(table: TableRecord, index: string, bytes: number): void {
    addTo(this.#telemetry.series(table).vectorSearchBytes, index, bytes)
  }

  /** Counts the items in the response of a Query, Scan or SearchVectors. */
  returned(table: TableRecord, items: number): void {
    const series = this.#telemetry.series(table).operation(this.#operation)
    series.returnedItems = (series.returnedItems ?? 0) + items
  }

  /** Counts the records in the response of GetRecords, and their size as JSON. */
  returnedRecords(table: TableRecord, records: number, bytes: number): void {
    const series = this.#telemetry.series(table).operation(this.#operation)
    series.returnedRecords = (series.returnedRecords ?? 0) + records
    series.returnedBytes = (series.returnedBytes ?? 0) + bytes
  }

  /** A part of the request was refused with this error, though the request as a whole may succeed. */
  refusedPart(table: TableRecord, access: Access, error: { code: string; cause?: unknown }): void {
    countRefusedPart(this.#telemetry.series(table), access, error.code)
    if (error instanceof Throttled) this.#throttled([table], error)
    else this.#partCause ??= error.cause
  }

  succeeded(): void {
    const ms = this.#elapsed()
    this.#observe(this.#table, ms)
    for (const table of this.#others) this.#observe(table, ms)
    this.#end(200, ms, undefined, this.#partCause as Error | undefined)
  }

  /**
   * `error` is what the client sees, and `cause` what was thrown. Call it before the error is sent, because it
   * completes the throttling reasons.
   */
  failed(error: DynamoError, cause: unknown): void {
    const ms = this.#elapsed()
    const tables = [this.#table, ...this.#others]
    // The parts of a batch have been counted one by one.
    if (error instanceof Throttled && !this.#throttles) this.#throttled(tables, error)
    countError(
      tables.map(table => this.#telemetry.series(table)),
      this.#operation,
      error,
      this.#access,
    )
    this.#end(error.status, ms, error.code, error.status < 500 ? undefined : (cause as Error))
  }

  /** Records that the client disconnected before its request was complete. */
  abandoned(): void {
    this.#end(undefined, 0, 'ConnectionLost')
  }

  #throttled(touched: (TableRecord | undefined)[], error: Throttled): void {
    const tables = touched.filter(table => error.concerns(table))
    const pair = `${error.cause} ${error.reason}`
    this.#throttles = (this.#throttles ?? new Map()).set(pair, error)
    error.nameResources(
      tables.filter(table => table !== undefined),
      this.#telemetry.arnOf,
    )
    for (const table of tables) {
      const { throttleCauses } = this.#telemetry.series(table)
      throttleCauses.set(pair, (throttleCauses.get(pair) ?? 0) + 1)
    }
  }

  #observe(table: TableRecord | undefined, ms: number): void {
    this.#telemetry
      .series(table)
      .operation(this.#operation)
      .latency.observe(ms / 1000)
  }

  /** Returns milliseconds. */
  #elapsed(): number {
    return this.#start === undefined ? 0 : performance.now() - this.#start
  }

  #end(status: number | undefined, ms: number, code?: string, cause?: Error): void {
    const telemetry = this.#telemetry
    telemetry.inFlight -= 1
    if (cause === undefined && this.#throttles === undefined) telemetry.served += 1
    if (this.#span === undefined && cause === undefined && !telemetry.logsRequests) return
    const tables = this.tables.map(qualifiedName)
    const errors = this.#throttles && [...this.#throttles.values()]
    const throttled = errors && { throttled: errors.map(each => each.cause), reasons: errors.map(each => each.reason) }
    const line = {
      requestId: this.#id,
      operation: this.#operation,
      tables,
      status,
      code,
      ms,
      ...throttled,
      ...this.#span?.ids,
    }
    const what = status === 200 ? 'a part of the request failed' : 'request failed'
    if (cause !== undefined) telemetry.logger.error({ err: cause, ...line }, what)
    telemetry.logger.debug(line, 'request')
    this.#span?.end({ tables, status, error: code, cause })
  }
}

function addTo(sums: Map<string, number>, name: string, value: number): void {
  sums.set(name, (sums.get(name) ?? 0) + value)
}
