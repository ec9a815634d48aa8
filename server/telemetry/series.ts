/** The counters of requests by table and operation. They are plain numbers, so that counting is cheap. */
import { DURATIONS, Histogram } from '../base/load/histogram.ts'
import { getOwn } from '../data/model/item.ts'
import type { TableRecord } from '../data/model/table.ts'
import type { WriteUnits } from '../engine/partition/command.ts'
import type { CallerTally } from './callers/tally.ts'

/** The counters of one operation on one table. */
export class OperationSeries {
  /** The durations of successful requests in seconds. */
  readonly latency = new Histogram(DURATIONS)
  throttled = 0
  userErrors = 0
  systemErrors = 0
  /** Undefined for operations that return no list of items. */
  returnedItems: number | undefined
  /** Undefined for operations that return no records of changes. */
  returnedRecords: number | undefined
  returnedBytes: number | undefined
}

/** The capacity units of a table with its local indexes, and of each global index by name. */
export class UnitSeries {
  table = 0
  readonly indexes = new Map<string, number>()

  add(table: TableRecord, units: WriteUnits): void {
    this.table += units.table
    for (const name in units.indexes) this.#addIndex(table, name, getOwn(units.indexes, name) ?? 0)
  }

  #addIndex({ globalIndexes }: TableRecord, name: string, units: number): void {
    if (globalIndexes.some(index => index.name === name)) this.indexes.set(name, (this.indexes.get(name) ?? 0) + units)
    else this.table += units
  }
}

/** The counters of one table. Requests without an existing table use a series with an empty name. */
export class TableSeries {
  /** The table's UUID. */
  readonly id: string
  /** The table's qualified name. */
  readonly name: string
  readonly read = new UnitSeries()
  readonly written = new UnitSeries()
  /** The billed bytes of vector indexes, by index name. */
  readonly vectorSearchBytes = new Map<string, number>()
  readonly vectorWriteBytes = new Map<string, number>()
  readonly operations = new Map<string | undefined, OperationSeries>()
  /** The number of throttled requests and batch items. A key is the cause, a space and the reason. */
  readonly throttleCauses = new Map<string, number>()
  /** The requests that the fair queue has admitted, their cost, and the time for which it held them back. */
  readonly queued = { requests: 0, work: 0, seconds: 0 }
  readThrottleEvents = 0
  writeThrottleEvents = 0
  conditionalCheckFailures = 0
  transactionConflicts = 0
  /** Whether the current step of the request history includes this table. */
  isSampled = false
  /** The callers of the current step. They are no metrics, because their names are not a bounded set of labels. */
  callers: CallerTally | undefined

  constructor(id: string, name: string) {
    this.id = id
    this.name = name
  }

  /** `name` is undefined for unknown operations. */
  operation(name: string | undefined): OperationSeries {
    let series = this.operations.get(name)
    if (!series) this.operations.set(name, (series = new OperationSeries()))
    return series
  }
}
