/** The benchmark's own table: its name, its items, and the requests that create, fill, read back and delete it. */
import { randomBytes } from 'node:crypto'
import { poll } from '../../base/async/retry.ts'
import { keepAliveClock } from '../../base/clock.ts'
import { FatalError } from '../../base/fatal-error.ts'
import type { Item } from '../../data/model/item.ts'
import type { KeySchemaElement } from '../../data/model/table.ts'
import { BatchWriter } from '../transfer/batch-writer.ts'
import { BACKOFF, type Endpoint, hasCode } from '../transfer/endpoint.ts'
import { findTable, waitForTable } from '../transfer/tables.ts'
import { FIRST_REVISION, type Ledger, type Write } from './ledger.ts'

export const NAME_PREFIX = 'tavola-bench-'
/** So many items share a partition key. */
const GROUP_ITEMS = 20
/** The names, the keys and the revision take about this much of an item's size. */
const OVERHEAD_BYTES = 55
/** Payloads are cut from random text of this length, so that they compress as badly as real data. */
const POOL_BYTES = 4 * 1024 * 1024
const SCAN_SEGMENTS = 4
const DELETE_MS = 120_000

const KeySchema: KeySchemaElement[] = [
  { AttributeName: 'benchGroup', KeyType: 'HASH' },
  { AttributeName: 'benchIndex', KeyType: 'RANGE' },
]

type Numbers = Partial<Record<'benchIndex' | 'revision', { N?: string }>>
type Page = { Items: Numbers[]; LastEvaluatedKey?: Item }

export class BenchTable {
  readonly name: string
  readonly items: number
  readonly payloadBytes: number
  /** It is true if this process has created the table, or may have. */
  isOwn = false
  readonly #pool = randomBytes((POOL_BYTES * 3) / 4).toString('base64')

  constructor({
    id = randomBytes(6).toString('hex'),
    items,
    itemBytes,
  }: { id?: string; items: number; itemBytes: number }) {
    this.name = NAME_PREFIX + id
    this.items = items
    this.payloadBytes = itemBytes - OVERHEAD_BYTES
  }

  /** The load generator builds its requests from texts, which is cheaper than from objects. */
  groupText(index: number): string {
    return `{"S":"group-${Math.floor(index / GROUP_ITEMS)}"}`
  }

  keyText(index: number): string {
    return `"benchGroup":${this.groupText(index)},"benchIndex":{"N":"${index}"}`
  }

  itemText({ index, revision }: Write): string {
    const start = Math.floor(Math.random() * (POOL_BYTES - this.payloadBytes))
    const payload = this.#pool.slice(start, start + this.payloadBytes)
    return `{${this.keyText(index)},"revision":{"N":"${revision}"},"payload":{"S":"${payload}"}}`
  }

  /** Errors: FatalError, also if a table of this name exists. That table is left alone. */
  async create(endpoint: Endpoint): Promise<void> {
    const exists = new FatalError(`The table ${this.name} already exists, and was left alone. Choose another --id.`)
    if (await findTable(endpoint, this.name)) throw exists
    const AttributeDefinitions = [
      { AttributeName: 'benchGroup', AttributeType: 'S' },
      { AttributeName: 'benchIndex', AttributeType: 'N' },
    ]
    const input = { TableName: this.name, KeySchema, AttributeDefinitions, BillingMode: 'PAY_PER_REQUEST' }
    try {
      await endpoint.call('CreateTable', input, { onUnknownOutcome: () => (this.isOwn = true) })
      this.isOwn = true
    } catch (error) {
      if (!hasCode(error, 'ResourceInUseException')) throw error
      if (!this.isOwn) throw exists
    }
  }

  async fill(endpoint: Endpoint, ledger: Ledger, onWritten: (count: number) => void): Promise<void> {
    await waitForTable(endpoint, this.name)
    const onUnknownOutcome = (keys: Numbers[]) => {
      for (const key of keys) ledger.reserve(Number(key.benchIndex?.N))
    }
    const writer = new BatchWriter(endpoint, {
      table: { TableName: this.name, KeySchema },
      onWritten,
      onUnknownOutcome,
    })
    for (let index = 0; index < this.items; index++)
      await writer.put(JSON.parse(this.itemText({ index, revision: FIRST_REVISION })))
    await writer.flush()
  }

  /** Passes the revision of every stored item to `found`. */
  async readBack(endpoint: Endpoint, found: (item: Write) => void): Promise<void> {
    const input = { TableName: this.name, ConsistentRead: true, ProjectionExpression: 'benchIndex, revision' }
    const scan = async (Segment: number) => {
      let ExclusiveStartKey: Item | undefined
      do {
        const part = { Segment, TotalSegments: SCAN_SEGMENTS, ExclusiveStartKey }
        const page = await endpoint.call<Page>('Scan', { ...input, ...part })
        for (const item of page.Items) found({ index: Number(item.benchIndex?.N), revision: Number(item.revision?.N) })
        ExclusiveStartKey = page.LastEvaluatedKey
      } while (ExclusiveStartKey)
    }
    await Promise.all(Array.from({ length: SCAN_SEGMENTS }, (_, segment) => scan(segment)))
  }
}

/** Resolves with false if there is no such table. Errors: FatalError, also if the table lacks the benchmark's key. */
export async function deleteTable(endpoint: Endpoint, name: string): Promise<boolean> {
  const deadline = performance.now() + DELETE_MS
  let hasExisted = false
  await poll(keepAliveClock, BACKOFF, async () => {
    const table = await findTable(endpoint, name)
    hasExisted ||= table !== undefined
    if (!table || table.TableStatus === 'DELETING') return true
    if (!KeySchema.every(own => table.KeySchema.some(({ AttributeName }) => AttributeName === own.AttributeName)))
      throw new FatalError(`The table ${name} was not created by tavola bench, and was left alone.`)
    try {
      await endpoint.call('DeleteTable', { TableName: name })
      return true
    } catch (error) {
      // A table that is still being created cannot be deleted yet.
      const mayPass = hasCode(error, 'ResourceInUseException', 'ResourceNotFoundException')
      if (!mayPass || performance.now() > deadline) throw error
      return false
    }
  })
  return hasExisted
}
