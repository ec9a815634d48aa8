/** Writes marked items through every operation that changes items, and remembers what was acknowledged. */
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import type { DynamoDB, TransactionCanceledException } from '@aws-sdk/client-dynamodb'
import { untilSuccess } from '../../../scripts/harness/wait.ts'
import { VALUE } from './markers.ts'
import type { Item, MarkedTable } from './tables.ts'

/** `absent` checks a key of another table, so that a transaction has several partitions, and stores its items in locks. */
type Given = { db: DynamoDB; TableName: string; Item: Item; Key: Item; absent: ReturnType<typeof absenceIn> }

const OTHER = { S: `${VALUE} of another item` }

/** Each write leaves `Item` in the table, and can be repeated. */
const WRITES: ((given: Given) => Promise<unknown>)[] = [
  ({ db, TableName, Item }) => db.putItem({ TableName, Item }),
  ({ db, TableName, Key, Item: { pk: _pk, sk: _sk, ...rest } }) => {
    const AttributeUpdates = Object.fromEntries(Object.entries(rest).map(([name, Value]) => [name, { Value }]))
    return db.updateItem({ TableName, Key, AttributeUpdates })
  },
  // The stream stores a large old image in a row of its own.
  async ({ db, TableName, Item, Key }) => {
    await db.putItem({ TableName, Item: { ...Item, secret: { S: VALUE.repeat(600) } } })
    await db.deleteItem({ TableName, Key })
    return db.putItem({ TableName, Item })
  },
  async ({ db, TableName, Item, Key }) => {
    for (const request of [{ PutRequest: { Item } }, { DeleteRequest: { Key } }, { PutRequest: { Item } }]) {
      const { UnprocessedItems } = await db.batchWriteItem({ RequestItems: { [TableName]: [request] } })
      if (UnprocessedItems?.[TableName]) return false
    }
    return true
  },
  async ({ db, TableName, Item, Key, absent }) => {
    const condition = { TableName, ConditionExpression: 'secret <> :v', ExpressionAttributeValues: { ':v': OTHER } }
    for (const write of [
      { Put: { ...condition, Item } },
      { Delete: { ...condition, Key } },
      { Update: { ...condition, Key, UpdateExpression: 'SET note = :v' } },
      { Put: { ...condition, Item } },
    ])
      await db.transactWriteItems({ ClientRequestToken: randomUUID(), TransactItems: [absent, write] })
    return true
  },
  // The reasons of a cancelled transaction contain the stored item.
  async ({ db, TableName, Item, Key, absent }) => {
    await db.putItem({ TableName, Item })
    const failing = { TableName, Key, ConditionExpression: 'secret = :v', ExpressionAttributeValues: { ':v': OTHER } }
    const transaction = db.transactWriteItems({
      ClientRequestToken: randomUUID(),
      TransactItems: [
        { Put: { TableName: absent.ConditionCheck.TableName, Item: { ...absent.ConditionCheck.Key, secret: OTHER } } },
        { ConditionCheck: { ...failing, ReturnValuesOnConditionCheckFailure: 'ALL_OLD' } },
      ],
    })
    await assert.rejects(transaction, (error: TransactionCanceledException) => !!error.CancellationReasons?.[1]?.Item)
    return true
  },
  async ({ db, TableName, Item, Key }) => {
    const [where, key] = ['WHERE pk = ? AND sk = ?', [Key.pk!, Key.sk!]]
    const members = Object.keys(Item).map(name => `'${name}': ?`)
    const update = (value = Item.secret!) => ({
      Statement: `UPDATE "${TableName}" SET secret = ? ${where}`,
      Parameters: [value, ...key],
    })
    await db.putItem({ TableName, Item })
    await db.executeStatement({ Statement: `DELETE FROM "${TableName}" ${where}`, Parameters: key })
    const Parameters = Object.values(Item)
    await db.executeStatement({ Statement: `INSERT INTO "${TableName}" VALUE {${members.join()}}`, Parameters })
    await db.executeTransaction({ ClientRequestToken: randomUUID(), TransactStatements: [update(OTHER)] })
    const { Responses } = await db.batchExecuteStatement({ Statements: [update()] })
    return !Responses![0]!.Error
  },
]

function absenceIn(table: MarkedTable) {
  const Key = keyOf(table.newItem())
  return { ConditionCheck: { TableName: table.name, Key, ConditionExpression: 'attribute_not_exists(pk)' } }
}

function keyOf({ pk, sk }: Item): Item {
  return { pk: pk!, sk: sk! }
}

/** Writes one new item into each table in each way. */
export async function writeRound(db: DynamoDB, tables: MarkedTable[]): Promise<void> {
  const writeInto = async (table: MarkedTable, at: number) => {
    for (const write of WRITES) {
      const [Item, absent] = [table.newItem(), absenceIn(tables.at(at - 1)!)]
      await untilSuccess(() => write({ db, TableName: table.name, Item, Key: keyOf(Item), absent }))
      table.items.push(Item)
    }
  }
  await Promise.all(tables.map(writeInto))
}

/** Writes an item that has expired. It is not among the table's `items`, so `check` waits for its deletion. */
export async function writeExpired(db: DynamoDB, table: MarkedTable): Promise<void> {
  const Item = { ...table.newItem(), expires: { N: `${Math.floor(Date.now() / 1000) - 60}` } }
  await untilSuccess(() => db.putItem({ TableName: table.name, Item }))
}

/** Adds about this many bytes, in items that are large enough for blob files. */
export async function writeLarge(db: DynamoDB, table: MarkedTable, bytes: number): Promise<void> {
  const padding = { S: VALUE.repeat(2000) }
  for (let left = bytes; left > 0; left -= padding.S.length) {
    const Item = { ...table.newItem(false), padding }
    await untilSuccess(() => db.putItem({ TableName: table.name, Item }))
    table.items.push(Item)
  }
}
