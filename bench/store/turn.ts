/** Usage: turn.ts CHECKOUT STORE ITEM_BYTES MEGABYTES. It fills and reads a store with a build's code, and prints the costs. */
import assert from 'node:assert/strict'
import { createHash, randomBytes } from 'node:crypto'
import { resolve } from 'node:path'
import { openStoreOf } from '../../scripts/harness/build-store.ts'
import { randomOf } from '../../scripts/harness/random.ts'

/** The µs of CPU for one operation, in all threads. A range has 20 items. */
export type Costs = Record<'get' | 'range' | 'insert' | 'overwrite', number>

const RANGE_ITEMS = 20
const COMMIT_BYTES = 1024 * 1024

const [checkout, path, ...sizes] = process.argv.slice(2) as [string, string, ...string[]]
const [size, megabytes] = sizes.map(Number) as [number, number]
const collections = Math.ceil((megabytes * 1e6) / size / RANGE_ITEMS)
const items = collections * RANGE_ITEMS
const image = { json: JSON.stringify({ text: { S: randomBytes(size).toString('base64').slice(0, size) } }), size }
const prefixes = Array.from({ length: collections }, (_, n) => createHash('sha1').update(`${n}`).digest())
const keyOf = (collection: number, place: number) => Buffer.of(...prefixes[collection]!, place)
const keyAt = (n: number) => keyOf(Math.floor(n / RANGE_ITEMS), n % RANGE_ITEMS)
const random = randomOf(1, 0)
const { store, close } = await openStoreOf(resolve(checkout), path)

async function costOf(count: number, operation: (n: number) => unknown, end?: () => Promise<void>): Promise<number> {
  const start = process.cpuUsage()
  for (let n = 0; n < count; n++) await operation(n)
  await end?.()
  const { user, system } = process.cpuUsage(start)
  return Math.round((user + system) / count)
}

async function put(n: number, key: Buffer, before: number | undefined): Promise<void> {
  store.writer.transaction(() => store.writer.put(key, image, before))
  if (n % Math.ceil(COMMIT_BYTES / size) === 0) await store.commit()
}

async function get(): Promise<void> {
  assert.equal(await store.items.get(keyAt(random.below(items)), found => found?.size), size)
}

async function range(): Promise<void> {
  const collection = random.below(collections)
  const bounds = { from: keyOf(collection, 0), to: keyOf(collection, RANGE_ITEMS) }
  const { bytes } = await store.items.range(undefined, { ...bounds, maxBytes: 1024 * 1024, splice: true })
  assert.equal(bytes, RANGE_ITEMS * size)
}

// Each series of writes ends with a compaction, so that no version leaves work for later.
const compact = () => store.compact(false)
const insert = await costOf(items, n => put(n, keyAt(n), undefined), compact)
// The warm-up lets the store find out that its files are in the page cache.
await costOf(2000, get)
await costOf(250, range)
const reads = { get: await costOf(8000, get), range: await costOf(400, range) }
const overwrite = await costOf(items / 4, n => put(n, keyAt(random.below(items)), size), compact)
await close()
console.log(JSON.stringify({ ...reads, insert, overwrite } satisfies Costs))
