/** Checks after a restart that every item has a possible state and that the indexes match the table. */
import { isDeepStrictEqual } from 'node:util'
import { waitFor } from '../../../scripts/harness/wait.ts'
import { getOwn, type Item } from '../../../server/data/model/item.ts'
import { type Api, scanAll, TABLE } from './api.ts'
import { checkBallast } from './ballast.ts'
import type { Writer } from './writer.ts'

/** The attributes an index carries; undefined for all. An item is in it if it has `key`. */
export type IndexShape = { name: string; key: string; carried: string[] | undefined }

export const INDEXES: IndexShape[] = [
  { name: 'Local', key: 'color', carried: undefined },
  { name: 'ByColor', key: 'color', carried: ['pk', 'sk', 'color'] },
  { name: 'ByCategory', key: 'category', carried: undefined },
]

/** This index is added and removed repeatedly, so that some kills interrupt that. */
export const LATE_INDEX: IndexShape = {
  name: 'ByVersion',
  key: 'version',
  carried: ['pk', 'sk', 'version', 'category'],
}

export const VECTOR_INDEX = {
  IndexName: 'Nearest',
  VectorAttribute: { AttributeName: 'embedding' },
  Dimensions: 2,
  DistanceFunction: 'EUCLIDEAN',
  SearchSchema: [{ AttributeName: 'pk', SearchSchemaElementType: 'HASH' }],
  Projection: { ProjectionType: 'KEYS_ONLY' },
}

const SETTLE_MS = 30_000

/** Checks every key and adopts the found value as its only possible state. Errors: any violation. */
export async function checkTable(api: Api, writers: Writer[]): Promise<void> {
  const items = await scanAll(api)
  const found = new Map(items.map(item => [nameOf(item), item]))
  for (const writer of writers) {
    for (const [index, possible] of writer.keys.entries()) {
      const name = `${writer.partitionKey()}/${index}`
      const item = found.get(name)
      found.delete(name)
      if (!possible.some(state => isDeepStrictEqual(state, item))) {
        throw new Error(`${name} holds ${brief(item)}; possible: ${possible.map(brief).join(' or ')}`)
      }
      writer.keys[index] = [item]
    }
  }
  checkBallast(found)
  checkCounter(found.get('counter/0'), writers)
  found.delete('counter/0')
  if (found.size > 0) throw new Error(`items that nobody wrote: ${[...found.keys()].join(', ')}`)
}

function checkCounter(counter: Item | undefined, writers: Writer[]): void {
  const total = Number(counter?.hits?.N ?? 0)
  const sure = writers.reduce((sum, writer) => sum + writer.increments.sure, 0)
  const unsure = writers.reduce((sum, writer) => sum + writer.increments.unsure, 0)
  if (total < sure || total > sure + unsure) {
    throw new Error(`the counter shows ${total}; ${sure} increments were acknowledged, ${unsure} were cut off`)
  }
}

/** Global indexes may need a moment to take in the end of the log. Errors: an index that differs for good. */
export async function checkIndexes(api: Api, indexes: IndexShape[]): Promise<void> {
  const items = await scanAll(api)
  for (const index of indexes) {
    const wanted = new Map(
      items.filter(item => getOwn(item, index.key)).map(item => [nameOf(item), carried(item, index)]),
    )
    const difference = async () => compare(wanted, await scanAll(api, index.name))
    const pace = { limitMs: index.name === 'Local' ? 0 : SETTLE_MS, pauseMs: 50 }
    await waitFor(`the index ${index.name} matches its table`, difference, found => !found, pace)
  }
}

/** An item's distance from the origin is its version. Call it after `checkTable`. Errors: a search that stays wrong. */
export async function checkVectors(api: Api, writers: Writer[]): Promise<void> {
  for (const writer of writers) {
    const wanted = writer.keys
      .flatMap(([item]) => (item ? { Item: { pk: item.pk, sk: item.sk }, Score: Number(item.version!.N) } : []))
      .sort((a, b) => a.Score - b.Score)
    const search = {
      TableName: TABLE,
      IndexName: VECTOR_INDEX.IndexName,
      SearchVector: [{ N: '0' }, { N: '0' }],
      TopK: 100,
      SearchConditionExpression: 'pk = :writer',
      ExpressionAttributeValues: { ':writer': { S: writer.partitionKey() } },
    }
    const find = () => api('SearchVectors', search).then(({ SearchResults }) => SearchResults, String)
    const pace = { limitMs: SETTLE_MS, pauseMs: 50 }
    await waitFor(`a search finds ${JSON.stringify(wanted)}`, find, found => isDeepStrictEqual(found, wanted), pace)
  }
}

/** Names and statuses of the global indexes. */
export async function describeIndexes(api: Api): Promise<Map<string, string>> {
  const { Table } = (await api('DescribeTable', { TableName: TABLE })) as unknown as {
    Table: { GlobalSecondaryIndexes: { IndexName: string; IndexStatus: string }[] }
  }
  return new Map(Table.GlobalSecondaryIndexes.map(index => [index.IndexName, index.IndexStatus]))
}

function compare(wanted: Map<string, Item>, rows: Item[]): string | undefined {
  if (rows.length !== wanted.size) return `${rows.length} rows instead of ${wanted.size}`
  for (const row of rows) {
    const item = wanted.get(nameOf(row))
    if (!isDeepStrictEqual(item, row)) return `row ${brief(row)}, the table says ${brief(item)}`
  }
  return undefined
}

function carried(item: Item, index: IndexShape): Item {
  if (!index.carried) return item
  return Object.fromEntries(Object.entries(item).filter(([name]) => index.carried!.includes(name)))
}

function nameOf(item: Item): string {
  return `${item.pk!.S}/${item.sk!.N}`
}

function brief(item: Item | undefined): string {
  const text = JSON.stringify(item) ?? 'nothing'
  return text.length > 200 ? `${text.slice(0, 200)}...` : text
}
