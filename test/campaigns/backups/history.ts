/** Writers whose transactions follow from their numbers, so that the counters of a restored table tell all its items. */
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { waitForSuccess } from '../../../scripts/harness/wait.ts'
import type { Item } from '../../../server/data/model/item.ts'
import type { Api } from '../crash/api.ts'

export const TABLE = 'Source'
export const ITEM_BYTES = 4000
export const WRITERS = 4
/** Every item with a number that this divides is in the index. */
export const INDEXED = 16

const PAUSE_MS = 20
const NOISE = createHash('shake256', { outputLength: 6_000_000 }).update('backups').digest('base64')

/** The version is the number of the transaction that wrote the item, or 0 for the import. */
export function itemAt(n: number, version: number): Item {
  const start = ((n + version * 7919) * 1_000_003) % (NOISE.length - ITEM_BYTES)
  const item = {
    pk: { S: `item ${n}` },
    version: { N: String(version) },
    text: { S: NOISE.slice(start, start + ITEM_BYTES) },
  }
  return n % INDEXED === 0 ? { ...item, group: { S: `group ${(n + version) % 1000}` } } : item
}

export class Writer {
  readonly id: number
  /** When each transaction was first sent, and when it was acknowledged. The first has the number 1. */
  readonly times: { sent: number; acknowledged: number }[] = [{ sent: 0, acknowledged: 0 }]
  readonly #own: number

  constructor(id: number, items: number) {
    this.id = id
    this.#own = Math.floor(items / WRITERS)
  }

  /** A transaction replaces two items and deletes one. No other writer changes them. */
  #keysOf(transaction: number): [number, number, number] {
    const at = (offset: number) => ((transaction * 104_729 + offset * 3571) % this.#own) * WRITERS + this.id
    return [at(0), at(1), at(2)]
  }

  /** A transaction is repeated with its token until one of the servers acknowledges it. */
  async run(apis: Api[], isOver: () => boolean): Promise<void> {
    for (let transaction = 1, attempts = 0; !isOver(); transaction++) {
      const [first, second, deleted] = this.#keysOf(transaction)
      const counter = { pk: { S: `counter ${this.id}` }, version: { N: String(transaction) } }
      const TransactItems = [
        ...[itemAt(first, transaction), itemAt(second, transaction), counter].map(Item => ({
          Put: { TableName: TABLE, Item },
        })),
        { Delete: { TableName: TABLE, Key: { pk: itemAt(deleted, 0).pk } } },
      ]
      const request = { TransactItems, ClientRequestToken: `${this.id} ${transaction}` }
      const sent = Date.now()
      await waitForSuccess('a transaction commits', () =>
        apis[attempts++ % apis.length]!('TransactWriteItems', request),
      )
      this.times.push({ sent, acknowledged: Date.now() })
      await sleep(PAUSE_MS)
    }
  }

  /** Returns the versions that the first `count` transactions leave. A deleted item has null. */
  changesAfter(count: number): Map<number, number | null> {
    const changes = new Map<number, number | null>()
    for (let transaction = 1; transaction <= count; transaction++) {
      const [first, second, deleted] = this.#keysOf(transaction)
      changes.set(first, transaction).set(second, transaction).set(deleted, null)
    }
    return changes
  }
}

/** Checks that one time between `from` and `to` has exactly these counts of the writers' transactions before it. */
export function checkOneTime(writers: Writer[], counts: number[], from: number, to: number): void {
  const earliest = Math.max(from, ...writers.map(({ times }, id) => times[counts[id]!]!.sent))
  const latest = Math.min(to, ...writers.map(({ times }, id) => times[counts[id]! + 1]!.acknowledged))
  assert(earliest <= latest, `the transactions ${counts} are of no single time between ${from} and ${to}`)
}

/** Reads a table and its index, compares every item, and returns the number of items. */
export async function checkItems(api: Api, TableName: string, items: number, changes: Map<number, number | null>) {
  for (const IndexName of [undefined, 'byGroup']) {
    const seen = new Uint8Array(items)
    await scan(api, { TableName, IndexName }, item => {
      if (item.pk!.S!.startsWith('counter')) return
      const n = Number(item.pk!.S!.slice('item '.length))
      assert(n < items && !seen[n] && changes.get(n) !== null, `the item ${n} is unexpected`)
      seen[n] = 1
      const { pk, version, text, group } = itemAt(n, changes.get(n) ?? 0)
      assert.deepEqual(item, IndexName ? { pk, group, version } : { pk, version, text, ...(group && { group }) })
    })
    for (let n = 0; n < items; n += IndexName ? INDEXED : 1)
      assert(seen[n] || changes.get(n) === null, `the item ${n} is missing from ${IndexName ?? TableName}`)
  }
  return items - [...changes.values()].filter(version => version === null).length
}

const SEGMENTS = 4

async function scan(api: Api, request: object, visit: (item: Item) => void): Promise<void> {
  const segment = async (_: unknown, Segment: number) => {
    let start: Item | undefined
    do {
      const ask = () => api('Scan', { ...request, Segment, TotalSegments: SEGMENTS, ExclusiveStartKey: start })
      const page = (await waitForSuccess('a page is read', ask)) as unknown as {
        Items: Item[]
        LastEvaluatedKey?: Item
      }
      page.Items.forEach(visit)
      start = page.LastEvaluatedKey
    } while (start)
  }
  await Promise.all(Array.from({ length: SEGMENTS }, segment))
}
