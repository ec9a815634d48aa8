/** A table whose vectors spell the marker when they are stored as floats, and whose filter attribute contains it. */
import assert from 'node:assert/strict'
import type { DynamoDB } from '@aws-sdk/client-dynamodb'
import { untilSuccess } from '../../../scripts/harness/wait.ts'
import { MARKER } from '../../encryption/helpers.ts'

const TableName = 'vectors'
const IndexName = 'nearest'
const FLOATS = [...new Float32Array(Uint8Array.from(Buffer.from(MARKER.padEnd(20, '!'))).buffer)]

/** In the table's own items, the vector is decimal text that contains these digits. */
export const VECTOR_DIGITS = String(FLOATS[0]).replace('.', '').slice(0, 15)

const vectorOf = (number: number) => [...FLOATS, number].map(float => ({ N: String(float) }))

export async function createVectorTable(db: DynamoDB): Promise<void> {
  await db.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [
      { AttributeName: 'pk', AttributeType: 'N' },
      { AttributeName: 'tenant', AttributeType: 'S' },
    ],
    KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
    VectorIndexes: [
      {
        IndexName,
        VectorAttribute: { AttributeName: 'v' },
        Dimensions: FLOATS.length + 1,
        DistanceFunction: 'EUCLIDEAN',
        SearchSchema: [{ AttributeName: 'tenant', SearchSchemaElementType: 'HASH' }],
        Projection: { ProjectionType: 'ALL' },
      },
    ],
  })
}

export function writeVector(db: DynamoDB, number: number): Promise<unknown> {
  const Item = { pk: { N: `${number}` }, tenant: { S: MARKER }, v: { L: vectorOf(number) } }
  return untilSuccess(() => db.putItem({ TableName, Item }))
}

/** The items from 0 up to `count` have been written, and each is as far from the first as its number says. */
export function checkVectors(db: DynamoDB, count: number): Promise<unknown> {
  const condition = { SearchConditionExpression: 'tenant = :t', ExpressionAttributeValues: { ':t': { S: MARKER } } }
  return untilSuccess(async () => {
    const { SearchResults } = await db.searchVectors({
      TableName,
      IndexName,
      SearchVector: vectorOf(0),
      TopK: 100,
      ...condition,
    })
    assert.deepEqual(
      SearchResults!.map(({ Item, Score }) => [Number(Item!.pk!.N), Score]),
      Array.from({ length: Math.min(count, 100) }, (_, number) => [number, number]),
    )
    return true
  })
}
