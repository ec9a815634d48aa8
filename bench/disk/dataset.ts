/** The items of a table and the order in which they are loaded. All contestants get the same. */
import { createHash } from 'node:crypto'

export const ORDERS = ['collections', 'random'] as const

export type Dataset = {
  items: number
  /** The size of an item by DynamoDB's rules, give or take a few bytes. */
  bytes: number
  /** The number of items under one partition key. `items` is a multiple of it. */
  perKey: number
  /** `collections` loads the items of a partition key together. `random` shuffles all items. */
  order: (typeof ORDERS)[number]
  /** The payload is divided among this many attributes. By default it is one. */
  attributes?: number
}

export const TABLE = 'items'
export const KEY_PREFIX = 'customer#'
/** A Query returns this many items. */
export const QUERY_ITEMS = 20
export const LARGE_TABLE = 'large'
export const LARGE: Dataset = { items: 1000, bytes: 100_000, perKey: QUERY_ITEMS, order: 'collections' }
export const HOT_ITEMS = 1000
/** A new item gets a random sort key below this number, so it is almost never an overwrite. */
export const NEW_KEYS = 1_000_000_000

/** The key and the attribute names take about this much of an item. */
const KEY_BYTES = 24
/** Payloads are pieces of this text, which is much longer than the window of a compressor. */
const NOISE = createHash('shake256', { outputLength: 12_000_000 }).update('tavola').digest('base64')

export function nameOf({ items, bytes, perKey, order }: Dataset): string {
  return `${items}x${bytes}-${perKey}-${order}`
}

/** Returns the number of an item's collection, and its sort key. */
export function placeOf({ perKey }: Dataset, index: number): [collection: number, sk: number] {
  return [Math.floor(index / perKey), index % perKey]
}

/** The hot items are spread evenly over the table, at this distance. */
export function hotStride({ items }: Dataset): number {
  return Math.floor(items / HOT_ITEMS)
}

/** Returns a random whole number below the limit. */
export function below(limit: number): number {
  return Math.floor(Math.random() * limit)
}

export function anyPlace(dataset: Dataset): [collection: number, sk: number] {
  return placeOf(dataset, below(dataset.items))
}

/** Returns an unused sort key in an existing collection. */
export function newPlace(dataset: Dataset): [collection: number, sk: number] {
  return [anyPlace(dataset)[0], dataset.perKey + below(NEW_KEYS)]
}

/** Returns the key attributes as JSON members, without braces. */
export function keyText(collection: number, sk: number): string {
  return `"pk":{"S":"${KEY_PREFIX}${collection}"},"sk":{"N":"${sk}"}`
}

/** Returns an item in DynamoDB's JSON. `seed` selects its payload. */
export function itemText({ bytes, attributes = 1 }: Dataset, collection: number, sk: number, seed: number): string {
  const start = (seed * 1_000_003) % (NOISE.length - bytes)
  const length = Math.ceil((bytes - KEY_BYTES) / attributes)
  let text = `{${keyText(collection, sk)},"data":{"S":"${NOISE.slice(start, start + length)}"}`
  for (let number = 1; number < attributes; number++) {
    const [name, at] = [`a${number}`, start + number * length]
    text += `,"${name}":{"S":"${NOISE.slice(at, at + length - name.length)}"}`
  }
  return `${text}}`
}

/** Yields all items in the order of loading, which is the same in every run. */
export function* itemsOf(dataset: Dataset): Generator<{ pk: string; sk: number; text: string }> {
  const indexes = Uint32Array.from({ length: dataset.items }, (_, index) => index)
  if (dataset.order === 'random') shuffle(indexes)
  for (const index of indexes) {
    const [collection, sk] = placeOf(dataset, index)
    yield { pk: `${KEY_PREFIX}${collection}`, sk, text: itemText(dataset, collection, sk, index) }
  }
}

function shuffle(numbers: Uint32Array): void {
  const random = createHash('shake256', { outputLength: numbers.length * 4 }).digest()
  for (let i = numbers.length - 1; i > 0; i--) {
    const other = random.readUInt32LE(i * 4) % (i + 1)
    ;[numbers[i], numbers[other]] = [numbers[other]!, numbers[i]!]
  }
}
