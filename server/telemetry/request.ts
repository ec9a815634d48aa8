/** Measures one request: its tables, its consumed capacity, its duration and its outcome. */

import type { Logger } from '../base/logger.ts'
import { qualifiedName } from '../data/model/account.ts'
import type { DynamoError } from '../data/model/errors.ts'
import type { TableRecord } from '../data/model/table.ts'
import { Throttled } from '../data/model/throttling.ts'
import type { WriteUnits } from '../engine/partition/command.ts'
import type { DescribedInput } from './callers/request-text.ts'
import type { Origin, TableUse } from './callers/tally.ts'
import { type Access, CONDITION_FAILED, countError, countRefusedPart } from './errors.ts'
import type { StepSampler } from './history/sampler.ts'
import type { TableSeries } from './series.ts'
import type { RequestSpan } from './tracing.ts'

/** The parts of `Telemetry` that a meter uses. */
type Counters = {
  inFlight: number
  served: number
  logger: Logger
  logsRequests: boolean
  sampler?: StepSampler
  arnOf(table: TableRecord): string
  series(table: TableRecord | undefined): TableSeries
}

/** A request's uses of its tables form a list, which mostly has one element. */
type Uses = TableUse & { table: TableRecord; next: Uses | undefined }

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
  #origin: Origin | undefined
  #uses: Uses | undefined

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

  /** Has the request counted for its caller. Call it only after authorization, so that strangers leave no entries. */
  attribute(caller: string, input: DescribedInput): void {
    this.#origin = { caller, operation: this.#operation!, input }
  }

  /** Records that the request uses this table. */
  touched(table: TableRecord): void {
    this.#useOf(table)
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
    const use = this.#useOf(table)
    if (!use) return
    use.readUnits += units.table
    for (const index in units.indexes) {
      use.readUnits += units.indexes[index]!
      use.index = index
    }
  }

  consumedWrite(table: TableRecord, units: WriteUnits): void {
    const series = this.#telemetry.series(table)
    series.written.add(table, units)
    if (units.vectorBytes)
      for (const [index, bytes] of Object.entries(units.vectorBytes)) addTo(series.vectorWriteBytes, index, bytes)
    const use = this.#useOf(table)
    if (!use) return
    use.writeUnits += units.table
    for (const index in units.indexes) use.writeUnits += units.indexes[index]!
  }

  /** Counts the billed bytes of a vector search. */
  searched(table: TableRecord, index: string, bytes: number): void {
    addTo(this.#telemetry.series(table).vectorSearchBytes, index, bytes)
    const use = this.#useOf(table)
    if (use) use.index = index
  }

  /** Counts the items in the response of a Query, Scan or SearchVectors, and those that were read to find them. */
  returned(table: TableRecord, items: number, scanned = items): void {
    const series = this.#telemetry.series(table).operation(this.#operation)
    series.returnedItems = (series.returnedItems ?? 0) + items
    const use = this.#useOf(table)
    if (!use) return
    use.returned += items
    use.scanned += scanned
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
    if (this.#uses && error.code === CONDITION_FAILED) this.#uses.writeUnits += error.consumed ?? 0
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
      const use = table && this.#useOf(table)
      if (use) use.isThrottled = true
    }
  }

  /** Returns undefined if the request is not counted for a caller. */
  #useOf(table: TableRecord): Uses | undefined {
    if (this.#origin === undefined) return undefined
    for (let use = this.#uses; use; use = use.next) if (use.table.id === table.id) return use
    const next = this.#uses
    this.#uses = {
      table,
      next,
      readUnits: 0,
      writeUnits: 0,
      scanned: 0,
      returned: 0,
      index: undefined,
      isThrottled: false,
    }
    return this.#uses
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
    for (let use = this.#uses; use; use = use.next)
      telemetry.sampler?.callersOf(telemetry.series(use.table)).add(this.#origin!, use, ms)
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
