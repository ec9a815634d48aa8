/** The marked tables. Together they have every type of key in every role, and every kind of stream. */
import assert from 'node:assert/strict'
import {
  type AttributeDefinition,
  type AttributeValue,
  type DynamoDB,
  type KeySchemaElement,
  paginateScan,
  type StreamViewType,
} from '@aws-sdk/client-dynamodb'
import { untilSuccess } from '../../../scripts/harness/wait.ts'
import { FLOATS, GLOBAL_KEYS, type KeyType, SORT_KEYS, TABLE_KEYS, VALUE, VECTOR_KEYS } from './markers.ts'

export type Item = Record<string, AttributeValue>

const BillingMode = 'PAY_PER_REQUEST'
const Projection = { ProjectionType: 'ALL' } as const
const vectorOf = (number: number) => [...FLOATS, number].map(float => ({ N: String(float) }))

/** `key` is the type of the table's keys, `global` that of its global index, and `vector` that of its vector index. */
type Shape = { key: KeyType; global?: KeyType; vector?: KeyType; view: StreamViewType }

export class MarkedTable {
  readonly name: string
  /** The items whose writes were acknowledged, and that the table and its indexes must have. */
  readonly items: Item[] = []
  streamArn = ''
  readonly #shape: Shape
  #last = 0

  constructor(name: string, shape: Shape) {
    this.name = name
    this.#shape = shape
  }

  /** Returns an item with a new sort key. Without `isIndexed`, it is in no index. */
  newItem(isIndexed = true): Item {
    const { key, global, vector } = this.#shape
    const number = ++this.#last
    return {
      pk: TABLE_KEYS[key].at(number % 23),
      sk: SORT_KEYS[key].at(number),
      secret: { S: `${VALUE} ${number}` },
      ...(isIndexed && { place: { N: `${number % 5}` } }),
      ...(isIndexed && global && { owner: GLOBAL_KEYS[global].at(number % 3) }),
      ...(isIndexed && vector && { tenant: VECTOR_KEYS[vector].at(0), v: { L: vectorOf(number) } }),
    }
  }

  /** The definition with the global index, as an import takes it. */
  get definition() {
    const { key, global } = this.#shape
    return {
      BillingMode,
      AttributeDefinitions: attributes({ pk: key, sk: key, owner: global }),
      KeySchema: keyOf('pk', 'sk'),
      GlobalSecondaryIndexes: global && [{ IndexName: 'global', KeySchema: keyOf('owner'), Projection }],
    } as const
  }

  /** With `defersIndex`, the global index waits for `addIndex`. */
  async create(db: DynamoDB, defersIndex: boolean): Promise<void> {
    const { key, global, vector, view } = this.#shape
    const TableName = this.name
    const owner = defersIndex ? undefined : global
    const { TableDescription } = await db.createTable({
      ...this.definition,
      ...(defersIndex && { GlobalSecondaryIndexes: undefined }),
      TableName,
      AttributeDefinitions: attributes({ pk: key, sk: key, place: 'N', owner, tenant: vector }),
      LocalSecondaryIndexes: [{ IndexName: 'local', KeySchema: keyOf('pk', 'place'), Projection }],
      VectorIndexes: vector && [
        {
          IndexName: 'nearest',
          VectorAttribute: { AttributeName: 'v' },
          Dimensions: FLOATS.length + 1,
          DistanceFunction: 'EUCLIDEAN',
          SearchSchema: [{ AttributeName: 'tenant', SearchSchemaElementType: 'HASH' }],
          Projection,
        },
      ],
      StreamSpecification: { StreamEnabled: true, StreamViewType: view },
    })
    this.streamArn = TableDescription!.LatestStreamArn!
    const TimeToLiveSpecification = { Enabled: true, AttributeName: 'expires' }
    await untilSuccess(() => db.updateTimeToLive({ TableName, TimeToLiveSpecification }))
  }

  /** The index gets the earlier items by a backfill. */
  async addIndex(db: DynamoDB): Promise<void> {
    const { AttributeDefinitions, GlobalSecondaryIndexes } = this.definition
    const GlobalSecondaryIndexUpdates = [{ Create: GlobalSecondaryIndexes![0] }]
    await db.updateTable({ TableName: this.name, AttributeDefinitions, GlobalSecondaryIndexUpdates })
  }

  /** Waits until the table and each of its indexes have exactly their items. */
  async check(db: DynamoDB): Promise<void> {
    const { global, vector } = this.#shape
    const indexed = this.items.filter(({ place }) => place)
    await checkItems(db, this.name, this.items)
    for (const index of global ? ['local', 'global'] : ['local']) await checkItems(db, this.name, indexed, index)
    if (vector) await this.#checkVectors(db, indexed, vector)
  }

  /** Each item is as far from the vector 0 as its number says. */
  async #checkVectors(db: DynamoDB, items: Item[], type: KeyType): Promise<void> {
    const expected = items.map(({ secret, v }) => [secret!.S, Number(v!.L!.at(-1)!.N)] as const)
    await untilSuccess(async () => {
      const { SearchResults } = await db.searchVectors({
        TableName: this.name,
        IndexName: 'nearest',
        SearchVector: vectorOf(0),
        TopK: 100,
        SearchConditionExpression: 'tenant = :t',
        ExpressionAttributeValues: { ':t': VECTOR_KEYS[type].at(0) },
      })
      const found = SearchResults!.map(({ Item, Score }) => [Item!.secret!.S, Score])
      assert.deepEqual(found, expected.toSorted((a, b) => a[1] - b[1]).slice(0, 100))
      return true
    })
  }
}

/** The first table is also split, backed up and exported, and gets its global index later. */
export function markedTables(): MarkedTable[] {
  return [
    new MarkedTable('marked', { key: 'S', global: 'N', view: 'NEW_AND_OLD_IMAGES' }),
    new MarkedTable('numbers', { key: 'N', global: 'B', vector: 'S', view: 'KEYS_ONLY' }),
    new MarkedTable('binaries', { key: 'B', global: 'S', vector: 'N', view: 'NEW_IMAGE' }),
    new MarkedTable('strings', { key: 'S', vector: 'B', view: 'OLD_IMAGE' }),
  ]
}

export async function checkItems(db: DynamoDB, TableName: string, items: Item[], IndexName?: string): Promise<void> {
  const bySecret = (all: Item[]) => all.toSorted((a, b) => a.secret!.S!.localeCompare(b.secret!.S!))
  await untilSuccess(async () => {
    const pages = await Array.fromAsync(paginateScan({ client: db }, { TableName, IndexName }))
    assert.deepEqual(bySecret(pages.flatMap(({ Items }) => Items!)), bySecret(items))
    return true
  })
}

function attributes(types: Record<string, KeyType | undefined>): AttributeDefinition[] {
  return Object.entries(types).flatMap(([AttributeName, AttributeType]) =>
    AttributeType ? { AttributeName, AttributeType } : [],
  )
}

function keyOf(...names: string[]): KeySchemaElement[] {
  return names.map((name, at) => ({ AttributeName: name, KeyType: at === 0 ? 'HASH' : 'RANGE' }))
}
