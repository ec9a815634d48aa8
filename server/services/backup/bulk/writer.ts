/**
 * Sends the records of a bulk operation to the leaders of its table.
 *
 * INV-B3  A record is written at most once. At the start and after every failed call, nothing is sent until all current
 * and retired partitions have fenced earlier calls and shown their receipts.
 */

import type { Signal } from '../../../base/async/signal.ts'
import { type Clock, sleep } from '../../../base/clock.ts'
import { retryTransient } from '../../../cluster/jobs/transient.ts'
import { sliceOf } from '../../../cluster/router/leader-client.ts'
import type { Tables } from '../../../cluster/state/database.ts'
import type { Leaders } from '../../../cluster/state/leaders.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import {
  type BulkAnswer,
  type BulkPut,
  type BulkRefusal,
  type BulkRequest,
  mayGrow,
  writtenRecords,
} from '../../../engine/partition/bulk-put.ts'
import { NotLeading } from '../../../engine/replica/errors.ts'
import type { Attempt } from './attempt.ts'
import { BulkFailure, DAY_MS, type IndexUsage, MAX_DURATION_MS } from './records.ts'

/** Runs the writing of `items` items when requests leave room. Errors: DynamoError if the table may grow and its account is full. */
export type AdmitBulk = <T>(table: TableRecord, items: number, write: () => Promise<T>, mayGrow: boolean) => Promise<T>

export type BulkWriterDeps = { tables: Pick<Tables, 'latest'>; leaders: Leaders; clock: Clock; admitBulk: AdmitBulk }

export class TableDeleted extends BulkFailure {
  constructor(name: string) {
    super({
      code: 'DynamoDBResourceNotFoundException',
      message: `Requested resource not found: Table: ${name} not found`,
    })
  }
}

const CALLS_PER_ATTEMPT = 2 ** 32
/** Items that transactions have locked are tried again after this time. */
const LOCKED_MS = 20

/** The methods throw TableDeleted, Aborted, and the errors of leaders that outlast the retries. */
export class BulkWriter {
  /** No record with this number or a higher one was written before the last fence. */
  reach = 0
  readonly #deps: BulkWriterDeps
  readonly #attempt: Attempt
  readonly #signal: Signal
  /** The table as of the last fence. It is undefined while the outcome of some call is unknown. */
  #table: TableRecord | undefined
  #written = new Set<number>()
  #call: number

  constructor(deps: BulkWriterDeps, attempt: Attempt, signal: Signal) {
    this.#deps = deps
    this.#attempt = attempt
    this.#signal = signal
    this.#call = attempt.record.attempt * CALLS_PER_ATTEMPT
  }

  /** Stops all earlier calls, and learns what they have written. `times` are the bounds of the partitions' logical clocks. */
  async fence(): Promise<{ table: TableRecord; usage: IndexUsage; times: { earliest: number; latest: number } }> {
    const { table, answers } = await this.#retried(() => this.#fence())
    const times = answers.map(({ time }) => time)
    return {
      table,
      usage: usageOf(table, answers),
      times: { earliest: Math.min(...times), latest: Math.max(...times) },
    }
  }

  /** Whether the last fence has found that a record after the checkpoint is written. */
  hasWritten(number: number): boolean {
    return this.#written.has(number)
  }

  /** Lets the partitions forget the operation. Nothing may be written afterwards. */
  async release(): Promise<void> {
    await this.#retried(() => this.#fence(true))
  }

  /** Resolves when each put has been written or passed to `refused`, and returns the consumed write units. */
  async write(puts: BulkPut[], refused: (refusal: BulkRefusal) => Promise<void>): Promise<number> {
    let [pending, units] = [puts, 0]
    const send = async () => {
      const table = this.#table ?? (await this.#fence()).table
      if (this.#written.size > 0) pending = pending.filter(({ number }) => !this.#written.has(number))
      const parts = [...Map.groupBy(pending, ({ command }) => sliceOf(table.partitions, command.key).id)]
      this.#table = undefined
      const askAll = () => Promise.allSettled(parts.map(([partition, puts]) => this.#ask(partition, { puts })))
      const results = await this.#deps.admitBulk(table, pending.length, askAll, pending.some(mayGrow))
      pending = results.flatMap((result, i) => unfinished(parts[i]![1], result))
      for (const result of results) {
        if (result.status === 'rejected') continue
        units += result.value.units
        for (const refusal of result.value.refusals) await refused(refusal)
      }
      for (const result of results) if (result.status === 'rejected') throw result.reason
      this.#table = table
    }
    while (pending.length > 0) {
      const before = pending.length
      await this.#retried(send)
      if (pending.length === before) await sleep(this.#deps.clock, LOCKED_MS)
    }
    return units
  }

  async #fence(releases?: boolean): Promise<{ table: TableRecord; answers: BulkAnswer[] }> {
    const { account, tableId, parameters } = this.#attempt.record
    this.#table = undefined
    const table = await this.#deps.tables.latest(qualifiedName({ account, name: parameters.tableName }))
    if (table?.id !== tableId || table.status === 'DELETING') throw new TableDeleted(parameters.tableName)
    const partitions = [...table.partitions, ...(table.retired ?? [])]
    const answers = await Promise.all(partitions.map(({ id }) => this.#ask(id, { puts: [], releases })))
    const receipts = answers.map(({ receipt }) => receipt)
    const base = this.#attempt.record.checkpoint.number
    this.#written = new Set(receipts.flatMap(receipt => [...writtenRecords(receipt)].filter(number => number >= base)))
    for (const number of this.#written) this.reach = Math.max(this.reach, number + 1)
    this.#table = table
    return { table, answers }
  }

  async #ask(partition: string, request: Pick<BulkRequest, 'puts' | 'releases'>): Promise<BulkAnswer> {
    const { leaders, clock } = this.#deps
    const { id, startedAt, checkpoint } = this.#attempt.record
    const times = { sentAt: clock.now(), keepUntil: startedAt + MAX_DURATION_MS + DAY_MS }
    this.#signal.throwIfAborted()
    const leader = leaders.find(partition)
    if (!leader) throw new NotLeading(`partition ${partition} has no leader`)
    return leader.bulkPut({ operation: id, call: ++this.#call, base: checkpoint.number, ...times, ...request })
  }

  #retried<T>(call: () => Promise<T>): Promise<T> {
    return retryTransient(this.#deps.clock, this.#signal, call)
  }
}

function unfinished(puts: BulkPut[], result: PromiseSettledResult<BulkAnswer>): BulkPut[] {
  if (result.status === 'rejected') return puts
  const postponed = new Set(result.value.postponed)
  return postponed.size === 0 ? [] : puts.filter(({ number }) => postponed.has(number))
}

function usageOf(table: TableRecord, answers: BulkAnswer[]): IndexUsage {
  const sums = new Map<string, number>()
  for (const { receipt } of answers)
    for (const [name, bytes] of receipt.indexBytes) sums.set(name, (sums.get(name) ?? 0) + bytes)
  const kindOf = ([name]: [string, number]) => {
    if (table.localIndexes.some(index => index.name === name)) return 'local'
    return table.globalIndexes.some(index => index.name === name && index.vector) ? 'vector' : 'global'
  }
  return { local: [], global: [], ...Object.groupBy(sums, kindOf) }
}
