/** Writes the marker through every operation that changes items, and remembers what was acknowledged. */
import type { DynamoDBDocument } from '@aws-sdk/lib-dynamodb'
import { untilSuccess } from '../../../scripts/harness/wait.ts'
import { MARKER } from '../../encryption/helpers.ts'

export const TableName = 'marked'

type Item = { pk: string; sk: number; place: number; secret: string }
type Write = (docs: DynamoDBDocument, item: Item) => Promise<unknown>

const WRITES: Write[] = [
  (docs, Item) => docs.put({ TableName, Item }),
  (docs, { pk, sk, place, secret }) =>
    docs.update({
      TableName,
      Key: { pk, sk },
      AttributeUpdates: { place: { Value: place }, secret: { Value: secret } },
    }),
  async (docs, Item) => {
    const { UnprocessedItems } = await docs.batchWrite({ RequestItems: { [TableName]: [{ PutRequest: { Item } }] } })
    return !UnprocessedItems?.[TableName]
  },
  // The checks involve other partitions, so the item is stored in a lock first.
  (docs, Item) => docs.transactWrite({ TransactItems: [...[...'abcd'].map(absence), { Put: { TableName, Item } }] }),
  async (docs, item) => {
    await docs.put({ TableName, Item: { ...item, secret: '' } })
    const Statement = `UPDATE ${TableName} SET secret = ? WHERE pk = ? AND sk = ?`
    return docs.executeStatement({ Statement, Parameters: [item.secret, item.pk, item.sk] })
  },
  // The stream stores a large old image in a row of its own.
  async (docs, Item) => {
    await docs.put({ TableName, Item: { ...Item, secret: MARKER.repeat(600) } })
    await docs.delete({ TableName, Key: { pk: Item.pk, sk: Item.sk } })
    return docs.put({ TableName, Item })
  },
]

function absence(pk: string) {
  return { ConditionCheck: { TableName, Key: { pk, sk: -1 }, ConditionExpression: 'attribute_not_exists(pk)' } }
}

/** Writes one new item in each way, and adds it to `items`. The partition key is hashed, so it is marked too. */
export async function writeRound(docs: DynamoDBDocument, items: object[]): Promise<void> {
  for (const write of WRITES) {
    const sk = items.length
    const item = { pk: `${MARKER}${sk % 7}`, sk, place: sk % 5, secret: `${MARKER} ${sk}` }
    await untilSuccess(() => write(docs, item))
    items.push(item)
  }
}
