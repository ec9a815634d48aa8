/** The tables of the scenario. All have the key `pk`, and items whose text cannot be compressed much. */
import { createHash } from 'node:crypto'
import type { AttributeValue, CreateTableCommandInput, DynamoDB, TableDescription } from '@aws-sdk/client-dynamodb'
import { waitFor } from '../../../scripts/harness/wait.ts'

export type Item = Record<string, AttributeValue>
/** A digest of each item by its key, which keeps the report of a difference readable. */
export type Contents = Record<string, string>

export const GROUP = { AttributeName: 'group', AttributeType: 'S' } as const
const BATCH = 25

export function itemOf(key: string, bytes = 20): Item {
  const text = createHash('shake256', { outputLength: bytes }).update(key).digest('base64').slice(0, bytes)
  return { pk: { S: key }, group: { S: text.slice(0, 2) }, text: { S: text } }
}

export function itemsOf(prefix: string, count: number, bytes?: number): Item[] {
  return Array.from({ length: count }, (_, i) => itemOf(`${prefix}-${i}`, bytes))
}

export function contentsOf(items: Item[]): Contents {
  const digest = (item: Item) =>
    createHash('md5')
      .update(JSON.stringify(Object.entries(item).sort()))
      .digest('hex')
  const contents = Object.fromEntries(items.map(item => [item.pk!.S!, digest(item)]))
  if (Object.keys(contents).length < items.length) throw new Error('A key occurs twice.')
  return contents
}

export function definitionOf(TableName: string) {
  return {
    TableName,
    BillingMode: 'PAY_PER_REQUEST' as const,
    KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' as const }],
    AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' as const }],
  }
}

export function indexOf(IndexName: string) {
  const KeySchema = [{ AttributeName: GROUP.AttributeName, KeyType: 'HASH' as const }]
  return { IndexName, KeySchema, Projection: { ProjectionType: 'ALL' as const } }
}

export async function describe(db: DynamoDB, TableName: string): Promise<TableDescription> {
  return (await db.describeTable({ TableName })).Table!
}

/** Waits until the table and all its indexes are active. */
export function active(db: DynamoDB, name: string): Promise<TableDescription> {
  const isActive = ({ TableStatus, GlobalSecondaryIndexes = [] }: TableDescription) =>
    TableStatus === 'ACTIVE' && GlobalSecondaryIndexes.every(({ IndexStatus }) => IndexStatus === 'ACTIVE')
  return waitFor(`${name} is active`, () => describe(db, name), isActive)
}

export async function create(
  db: DynamoDB,
  name: string,
  items: Item[],
  settings?: Partial<CreateTableCommandInput>,
): Promise<TableDescription> {
  await db.createTable({ ...definitionOf(name), ...settings })
  const table = await active(db, name)
  await putAll(db, name, items)
  return table
}

export async function putAll(db: DynamoDB, name: string, items: Item[]): Promise<void> {
  const left = items.map(Item => ({ PutRequest: { Item } }))
  while (left.length > 0) {
    const { UnprocessedItems } = await db.batchWriteItem({ RequestItems: { [name]: left.splice(0, BATCH) } })
    left.push(...((UnprocessedItems?.[name] ?? []) as typeof left))
  }
}

/** Reads a table consistently, or one of its global indexes. */
export async function read(db: DynamoDB, TableName: string, IndexName?: string): Promise<Contents> {
  const items: Item[] = []
  let ExclusiveStartKey: Item | undefined
  do {
    const page = await db.scan({ TableName, IndexName, ExclusiveStartKey, ConsistentRead: IndexName === undefined })
    items.push(...page.Items!)
    ExclusiveStartKey = page.LastEvaluatedKey
  } while (ExclusiveStartKey)
  return contentsOf(items)
}
