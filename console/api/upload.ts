/**
 * Writes the items of a file in concurrent batches. An item is repeated until it is written or found to exist; if that
 * is impossible, the upload fails and names its line.
 */
import type { FileItem } from '../model/item-file.ts'
import { keyNames, keyOf } from '../model/schema.ts'
import type { Item, Table } from '../model/types.ts'
import { changedNames, literal } from '../model/values.ts'
import { ApiError, type Client, ignoring, isThrottled } from './client.ts'

/** `delay` says why the upload waits, while it does. */
export type UploadProgress = { written: number; skipped: number; delay?: 'throttled' | 'failing' }

type Options = {
  client: Client
  table: Table
  overwrites: boolean
  signal: AbortSignal
  report(progress: UploadProgress): void
}
type StatementResults = { Responses: { Error?: { Code: string } }[] }
type ReadResult = { Responses?: Record<string, Item[]>; UnprocessedKeys?: Record<string, { Keys: Item[] }> }
type BatchResult = { UnprocessedItems?: Record<string, { PutRequest: { Item: Item } }[]> }

/** Browsers open six connections to a server. Two more batches wait, so that no connection is idle. */
const WRITERS = 8
const MAX_BATCH_ITEMS = 25
/** A batch ends after this much JSON, so that it stays within the limits of size and time on a slow network. */
const MAX_BATCH_LENGTH = 512 * 1024
const MAX_FAILURES = 12
const FIRST_DELAY_MS = 50
const MAX_DELAY_MS = 3000

/** Resolves when all items are done or `signal` has stopped the upload. No request is under way afterwards. */
export async function upload(items: AsyncIterable<FileItem>, options: Options): Promise<void> {
  const failed = new AbortController()
  const signal = AbortSignal.any([options.signal, failed.signal])
  const writer = new Writer({ ...options, signal })
  const batches = batchesOf(items)
  async function work(): Promise<void> {
    for await (const batch of batches) {
      if (signal.aborted) return
      await writer.write(batch).catch(error => failed.abort(error))
    }
  }
  await Promise.all(Array.from({ length: WRITERS }, () => work().catch(error => failed.abort(error))))
  failed.signal.throwIfAborted()
}

async function* batchesOf(items: AsyncIterable<FileItem>): AsyncGenerator<FileItem[]> {
  let batch: FileItem[] = []
  let length = 0
  for await (const entry of items) {
    length += JSON.stringify(entry.item).length
    if (batch.push(entry) < MAX_BATCH_ITEMS && length < MAX_BATCH_LENGTH) continue
    yield batch
    batch = []
    length = 0
  }
  if (batch.length > 0) yield batch
}

/** The methods that send a request return the items that must be sent again. */
class Writer {
  readonly #options: Options
  readonly #progress: UploadProgress = { written: 0, skipped: 0 }
  /** A key may be allowed to put items, but not to send batches. */
  #maySendBatches = true

  constructor(options: Options) {
    this.#options = options
  }

  /** What a batch cannot write is sent item by item, which shows the item that the server refuses. */
  async write(batch: FileItem[]): Promise<void> {
    const { overwrites } = this.#options
    const singles = this.#maySendBatches ? [] : batch
    const send = (entries: FileItem[]) =>
      (overwrites ? this.#putAll(entries) : this.#insertAll(entries, singles)).catch(error => {
        if (isThrottled(error) || isUnanswered(error)) throw error
        if (error.code === 'AccessDeniedException') this.#maySendBatches = false
        singles.push(...entries)
        return []
      })
    if (this.#maySendBatches) await this.#repeat(batch, send)
    for (const entry of singles) await this.#repeat([entry], () => this.#put(entry))
  }

  /** A request without an answer may have had its effect. Repeating it writes the same items, or finds them. */
  async #repeat(entries: FileItem[], send: (entries: FileItem[]) => Promise<FileItem[]>): Promise<void> {
    const { signal, report } = this.#options
    let [delay, failures] = [FIRST_DELAY_MS, 0]
    for (let pending = entries; pending.length > 0 && !signal.aborted; ) {
      const before = pending.length
      try {
        pending = await send(pending)
        failures = 0
      } catch (error) {
        failures = isThrottled(error) ? 0 : failures + 1
        if (failures > 0 && (!isUnanswered(error) || failures === MAX_FAILURES))
          throw new Error(`Line ${pending[0]!.line}: ${(error as Error).message}`)
      }
      if (pending.length === before) delay = Math.min(2 * delay, MAX_DELAY_MS)
      const cause = failures > 0 ? 'failing' : 'throttled'
      report({ ...this.#progress, delay: pending.length > 0 ? cause : undefined })
      if (pending.length > 0) await pause(delay * (0.5 + Math.random()), signal)
    }
  }

  async #putAll(entries: FileItem[]): Promise<FileItem[]> {
    const { client, table } = this.#options
    const RequestItems = { [table.TableName]: entries.map(({ item }) => ({ PutRequest: { Item: item } })) }
    const { UnprocessedItems = {} } = await client.callOnce<BatchResult>('BatchWriteItem', { RequestItems })
    const unprocessed = Object.values(UnprocessedItems).flat()
    const keys = new Set(unprocessed.map(({ PutRequest }) => this.#idOf(PutRequest.Item)))
    const pending = keys.size === 0 ? [] : entries.filter(({ item }) => keys.has(this.#idOf(item)))
    // If the server has respelled a key, it is unknown which items were written.
    if (pending.length < unprocessed.length) return entries
    this.#progress.written += entries.length - pending.length
    return pending
  }

  /** BatchWriteItem has no conditions. An INSERT fails if its key exists, and a batch of them fails item by item. */
  async #insertAll(entries: FileItem[], refused: FileItem[]): Promise<FileItem[]> {
    const { client, table } = this.#options
    const Statements = entries.map(({ item }) => {
      const members = Object.keys(item).map(name => `'${name.replaceAll("'", "''")}':?`)
      return { Statement: `INSERT INTO "${table.TableName}" VALUE {${members}}`, Parameters: Object.values(item) }
    })
    const { Responses } = await client.callOnce<StatementResults>('BatchExecuteStatement', { Statements })
    // This can fail, so it comes before anything is counted.
    const pending = await this.#countExisting(entries.filter((_, i) => Responses[i]!.Error?.Code === 'DuplicateItem'))
    for (const [i, entry] of entries.entries()) {
      const code = Responses[i]!.Error?.Code
      if (code === undefined) this.#progress.written += 1
      else if (code !== 'DuplicateItem') (isThrottled({ code }) ? pending : refused).push(entry)
      if (code === 'AccessDenied') this.#maySendBatches = false
    }
    return pending
  }

  async #put(entry: FileItem): Promise<FileItem[]> {
    const { client, table, overwrites } = this.#options
    const Expected = overwrites ? undefined : { [keyNames(table)[0]!]: { Exists: false } }
    try {
      await client.callOnce('PutItem', { TableName: table.TableName, Item: entry.item, Expected })
      this.#progress.written += 1
    } catch (error) {
      const { code } = error as ApiError
      if (code === 'TransactionConflictException') return [entry]
      if (code !== 'ConditionalCheckFailedException') throw error
      return this.#countExisting([entry])
    }
    return []
  }

  /**
   * An equal item counts as written, because it may come from an attempt whose answer was lost. Browsers repeat some
   * requests by themselves, so such an attempt can be invisible.
   */
  async #countExisting(entries: FileItem[]): Promise<FileItem[]> {
    if (entries.length === 0) return []
    const { client, table } = this.#options
    const Keys = entries.map(({ item }) => keyOf(table, item))
    const result = await client
      .callOnce<ReadResult>('BatchGetItem', { RequestItems: { [table.TableName]: { Keys, ConsistentRead: true } } })
      .catch(ignoring('AccessDeniedException'))
    const found = Object.values(result?.Responses ?? {}).flat()
    const stored = new Map(found.map(item => [this.#idOf(item), item]))
    const unprocessed = Object.values(result?.UnprocessedKeys ?? {}).flatMap(({ Keys }) => Keys)
    const unread = new Set(unprocessed.map(key => this.#idOf(key)))
    const pending: FileItem[] = []
    for (const entry of entries) {
      const id = this.#idOf(entry.item)
      if (unread.has(id)) pending.push(entry)
      else this.#progress[changedNames(entry.item, stored.get(id) ?? {}).length === 0 ? 'written' : 'skipped'] += 1
    }
    return pending
  }

  #idOf(item: Item): string {
    return literal({ M: keyOf(this.#options.table, item)! })
  }
}

function isUnanswered(error: unknown): boolean {
  return !(error instanceof ApiError) || /^(InternalServerError|ServiceUnavailable|HTTP 5)/.test(error.code)
}

function pause(milliseconds: number, signal: AbortSignal): Promise<unknown> {
  const ended = AbortSignal.any([signal, AbortSignal.timeout(Math.round(milliseconds))])
  return new Promise(resolve => (ended.aborted ? resolve(undefined) : ended.addEventListener('abort', resolve)))
}
