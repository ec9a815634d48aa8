/**
 * Writes items with concurrent BatchWriteItem requests. A write is repeated until it succeeds, or else the writer fails
 * as a whole. A write is sent only after the earlier writes to its key were acknowledged.
 */

import { poll } from '../../base/async/retry.ts'
import { keepAliveClock } from '../../base/clock.ts'
import { FatalError } from '../../base/fatal-error.ts'
import type { Item } from '../../data/model/item.ts'
import type { KeySchemaElement } from '../../data/model/table.ts'
import type { CapacityLimit } from './capacity-limit.ts'
import { type ApiError, BACKOFF, type Endpoint, hasCode } from './endpoint.ts'
import { keyOf, keyText } from './item-key.ts'

export type WriterOptions = {
  table: { TableName: string; KeySchema: KeySchemaElement[] }
  /** The number of requests in flight. */
  concurrency?: number
  limit?: CapacityLimit
  /** It is told how many more writes were acknowledged. */
  onWritten?(count: number): void
  /** It gets the keys of an attempt without an answer. The server may still carry that out, even after later writes. */
  onUnknownOutcome?(keys: Item[]): void
}

/** The server refused one write. `origin` is what the caller passed with it, such as a file and line. */
export class WriteRefused extends FatalError {
  readonly origin: string | undefined

  constructor(table: string, key: Item, origin: string | undefined, cause: ApiError) {
    const subject = origin === undefined ? `the item ${JSON.stringify(key).slice(0, 300)}` : `the item of ${origin}`
    super(`The table ${table} refused ${subject}: ${cause.reason}`, { cause })
    this.origin = origin
  }
}

type Write = { id: string; item: Item; json: string; origin: string | undefined }
type Batch = { writes: Write[]; length: number; predecessors: Set<Batch>; done?: Promise<void> }
type Output = { UnprocessedItems?: Record<string, object[]>; ConsumedCapacity?: { CapacityUnits?: number }[] }

const DEFAULT_CONCURRENCY = 16
const MAX_WRITES = 25
/** A batch is closed at this length of JSON, which bounds the memory and stays far below the limit of a request. */
const FULL_LENGTH = 1024 * 1024
const WRITE_UNIT_BYTES = 1024

export class BatchWriter {
  readonly #endpoint: Endpoint
  readonly #options: WriterOptions
  readonly #concurrency: number
  /** The batches that are closed and not yet acknowledged. */
  readonly #pending = new Set<Batch>()
  /** The latest unacknowledged batch of each key. */
  readonly #latest = new Map<string, Batch>()
  #open: Batch = emptyBatch()
  #waiting: (() => void)[] = []
  #failure: { error: unknown } | undefined

  constructor(endpoint: Endpoint, options: WriterOptions) {
    this.#endpoint = endpoint
    this.#options = options
    this.#concurrency = options.concurrency ?? DEFAULT_CONCURRENCY
  }

  /**
   * Resolves when the writer has taken the item, which it does only while it has room. Await it before the next write.
   * Several producers may share a writer. Errors: the failure of any earlier write.
   */
  put(item: Item, origin?: string): Promise<void> {
    return this.#add(item, `{"PutRequest":{"Item":${JSON.stringify(item)}}}`, origin)
  }

  /** Works like `put`. */
  delete(key: Item, origin?: string): Promise<void> {
    return this.#add(key, `{"DeleteRequest":{"Key":${JSON.stringify(key)}}}`, origin)
  }

  /** Resolves when all writes taken so far are acknowledged. Errors: WriteRefused, ApiError, FatalError. */
  async flush(): Promise<void> {
    this.#close()
    await Promise.all([...this.#pending].map(batch => batch.done))
    if (this.#failure) throw this.#failure.error
  }

  async #add(item: Item, json: string, origin: string | undefined): Promise<void> {
    while (this.#pending.size >= this.#concurrency && !this.#failure)
      await new Promise<void>(resolve => this.#waiting.push(resolve))
    if (this.#failure) throw this.#failure.error
    const id = keyText(this.#options.table.KeySchema, item)
    const previous = this.#latest.get(id)
    // A request must not name a key twice.
    if (previous === this.#open) this.#close()
    const batch = this.#open
    if (previous) batch.predecessors.add(previous)
    this.#latest.set(id, batch)
    batch.writes.push({ id, item, json, origin })
    batch.length += json.length
    if (batch.writes.length === MAX_WRITES || batch.length >= FULL_LENGTH) this.#close()
  }

  #close(): void {
    const batch = this.#open
    if (batch.writes.length === 0) return
    this.#open = emptyBatch()
    this.#pending.add(batch)
    batch.done = this.#complete(batch)
  }

  async #complete(batch: Batch): Promise<void> {
    try {
      for (const predecessor of batch.predecessors) await predecessor.done
      batch.predecessors.clear()
      await this.#write(batch.writes)
    } catch (error) {
      this.#failure ??= { error }
    }
    for (const { id } of batch.writes) if (this.#latest.get(id) === batch) this.#latest.delete(id)
    this.#pending.delete(batch)
    for (const wake of this.#waiting.splice(0)) wake()
  }

  async #write(writes: Write[]): Promise<void> {
    const { table, onWritten, onUnknownOutcome } = this.#options
    const reportKeys = () => onUnknownOutcome?.(writes.map(({ item }) => keyOf(table.KeySchema, item)))
    let requests = writes.map(({ json }) => json)
    try {
      await poll(keepAliveClock, BACKOFF, async () => {
        if (this.#failure) return true
        const { UnprocessedItems = {} } = await this.#send(requests, reportKeys)
        const left = Object.values(UnprocessedItems).flat()
        onWritten?.(requests.length - left.length)
        requests = left.map(request => JSON.stringify(request))
        return left.length === 0
      })
    } catch (error) {
      if (!hasCode(error, 'ValidationException', 'SerializationException', 'ItemCollectionSizeLimitExceededException'))
        throw error
      const [{ item, origin }] = writes as [Write]
      if (writes.length === 1) throw new WriteRefused(table.TableName, keyOf(table.KeySchema, item), origin, error)
      // The error does not say which write is at fault.
      for (const write of writes) await this.#write([write])
    }
  }

  #send(requests: string[], onUnknownOutcome: () => void): Promise<Output> {
    const { table, limit } = this.#options
    const report = limit ? ',"ReturnConsumedCapacity":"TOTAL"' : ''
    const input = `{"RequestItems":{${JSON.stringify(table.TableName)}:[${requests.join()}]}${report}}`
    const send = () => this.#endpoint.call<Output>('BatchWriteItem', input, { onUnknownOutcome })
    if (!limit) return send()
    const estimate = requests.reduce((sum, json) => sum + Math.ceil(json.length / WRITE_UNIT_BYTES), 0)
    return limit.spend(estimate, send, output => output.ConsumedCapacity?.[0]?.CapacityUnits)
  }
}

function emptyBatch(): Batch {
  return { writes: [], length: 0, predecessors: new Set() }
}
