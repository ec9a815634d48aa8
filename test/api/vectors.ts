/** What the tests of vector search share. */
import type { DynamoDB, SearchVectorsCommandInput, VectorIndex } from '@aws-sdk/client-dynamodb'
import { eventually } from '../../scripts/harness/wait.ts'
import { LOADING } from '../../server/engine/partition/vector-search.ts'
import { attributeDefinitions, makeTable, projection } from './api.ts'

export const IndexName = 'nearest'

/** `hash` and `filters` are attribute names. */
export function vectorIndex(more: Partial<VectorIndex> = {}, hash?: string, filters: string[] = []): VectorIndex {
  const SearchSchema = [
    ...filters.map(AttributeName => ({ AttributeName, SearchSchemaElementType: 'INLINE_FILTER' as const })),
    ...(hash ? [{ AttributeName: hash, SearchSchemaElementType: 'HASH' as const }] : []),
  ]
  return {
    IndexName,
    VectorAttribute: { AttributeName: 'v' },
    Dimensions: 3,
    DistanceFunction: 'COSINE',
    Projection: projection(),
    ...(SearchSchema.length > 0 && { SearchSchema }),
    ...more,
  }
}

/** `attributes` defines those of the search schemas, such as `'tenant:S price:N'`. */
export function vectorTable(db: DynamoDB, VectorIndexes: VectorIndex[], attributes = ''): Promise<string> {
  const AttributeDefinitions = attributeDefinitions(`pk:S ${attributes}`)
  return makeTable(db, { key: 'pk:S', more: { AttributeDefinitions, VectorIndexes } })
}

export const numbers = (vector: number[]) => vector.map(number => ({ N: String(number) }))

/** Repeats the search while the index is loading, which can take long on a busy machine. */
export async function search(
  db: DynamoDB,
  TableName: string,
  vector: number[],
  more: Partial<SearchVectorsCommandInput> = {},
) {
  while (true) {
    try {
      return await db.searchVectors({ TableName, IndexName, SearchVector: numbers(vector), TopK: 10, ...more })
    } catch (error) {
      if ((error as Error).message !== LOADING) throw error
    }
  }
}

/** Returns the keys of the results. */
export async function nearest(...parameters: Parameters<typeof search>): Promise<string[]> {
  return (await search(...parameters)).SearchResults!.map(({ Item }) => Item!.pk!.S!)
}

/** Returns what `refusal` reports for a ValidationException. */
export const validation = (message: string) => `ValidationException: ${message}`

/** Waits until each vector index of the table has so many rows; a search that comes sooner may miss some. */
export async function indexed(db: DynamoDB, TableName: string, rows: number): Promise<void> {
  const isDone = async () =>
    (await db.describeTable({ TableName })).Table!.VectorIndexes!.every(index => index.ItemCount === rows)
  await eventually(isDone, true)
}
