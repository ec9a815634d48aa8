/** Writes and counts items with the AWS SDK. */
import { type AttributeValue, type DynamoDB, paginateScan, type WriteRequest } from '@aws-sdk/client-dynamodb'
import { clientOf, RETRYING } from '../helpers/clients.ts'

export async function countItems(endpoint: string, TableName: string): Promise<number> {
  const pages = paginateScan(
    { client: clientOf(endpoint, RETRYING) },
    { TableName, Select: 'COUNT', ConsistentRead: true },
  )
  let count = 0
  for await (const page of pages) count += page.Count!
  return count
}

export async function writeInBatches(
  client: DynamoDB,
  table: string,
  items: Record<string, AttributeValue>[],
  connections: number,
): Promise<void> {
  let next = 0
  async function write(): Promise<void> {
    while (next < items.length) {
      let requests: WriteRequest[] | undefined = items.slice(next, (next += 25)).map(Item => ({ PutRequest: { Item } }))
      while (requests)
        requests = (await client.batchWriteItem({ RequestItems: { [table]: requests } })).UnprocessedItems?.[table]
    }
  }
  await Promise.all(Array.from({ length: connections }, write))
}
