/** Reads the current items of given keys with strongly consistent BatchGetItem requests. */

import { forEachAtOnce } from '../../base/async/concurrency.ts'
import { poll } from '../../base/async/retry.ts'
import { keepAliveClock } from '../../base/clock.ts'
import { FatalError } from '../../base/fatal-error.ts'
import type { Item } from '../../data/model/item.ts'
import type { CapacityLimit } from './capacity-limit.ts'
import { BACKOFF, type Endpoint } from './endpoint.ts'
import { keyText } from './item-key.ts'
import type { TableDescription } from './table-definition.ts'

/** A table at an endpoint, and the limit of its reads. */
export type Side = { endpoint: Endpoint; table: TableDescription; reads?: CapacityLimit }

type Output = {
  Responses?: Record<string, Item[]>
  UnprocessedKeys?: Record<string, { Keys: Item[] }>
  ConsumedCapacity?: { CapacityUnits?: number }[]
}

/** `item` is undefined if the table has no such item. `id` is the key's `keyText`. */
type Visit = (id: string, key: Item, item: Item | undefined) => Promise<void> | void

const MAX_KEYS = 100
/** A response could have 16 MB. Tables with large items get smaller batches, which saves memory. */
const BATCH_BYTES = 1_000_000
const CONCURRENCY = 4

/** Calls `visit` once for each distinct key. */
export async function readItems(side: Side, keys: Item[], visit: Visit): Promise<void> {
  const distinct = [...new Map(keys.map(key => [keyText(side.table.KeySchema, key), key]))]
  const { ItemCount, TableSizeBytes } = side.table
  const fitting = ItemCount && TableSizeBytes ? (BATCH_BYTES * ItemCount) / TableSizeBytes : MAX_KEYS
  const size = Math.ceil(Math.min(MAX_KEYS, fitting, side.reads?.unitsPerSecond ?? MAX_KEYS))
  const batches: Map<string, Item>[] = []
  for (let i = 0; i < distinct.length; i += size) batches.push(new Map(distinct.slice(i, i + size)))
  await forEachAtOnce(batches, CONCURRENCY, batch => readBatch(side, batch, visit))
}

async function readBatch({ endpoint, table, reads }: Side, wanted: Map<string, Item>, visit: Visit): Promise<void> {
  const idOf = (item: Item) => keyText(table.KeySchema, item)
  await poll(keepAliveClock, BACKOFF, async () => {
    const RequestItems = { [table.TableName]: { Keys: [...wanted.values()], ConsistentRead: true } }
    const read = () => endpoint.call<Output>('BatchGetItem', { RequestItems, ReturnConsumedCapacity: reads && 'TOTAL' })
    const { Responses, UnprocessedKeys = {} } = await (reads
      ? reads.spend(wanted.size, read, output => output.ConsumedCapacity?.[0]?.CapacityUnits)
      : read())
    // An absent item is deleted in the target, so an incomplete response must not pass for an empty one.
    if (!Responses) throw new FatalError(`The response of ${endpoint.url} to BatchGetItem has no member Responses.`)
    const found = new Map(Object.values(Responses).flatMap(items => items.map(item => [idOf(item), item] as const)))
    const unread = new Set(Object.values(UnprocessedKeys).flatMap(({ Keys }) => Keys.map(idOf)))
    for (const [id, key] of wanted) {
      if (unread.has(id)) continue
      wanted.delete(id)
      await visit(id, key, found.get(id))
    }
    return wanted.size === 0
  })
}
