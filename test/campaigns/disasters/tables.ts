/** Clients, tables with the key `id`, and waiting. */
import { setTimeout as sleep } from 'node:timers/promises'
import { type CreateTableCommandInput, DynamoDB } from '@aws-sdk/client-dynamodb'
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb'

const PATIENCE_MS = 120_000

/** The clients never retry, so that an acknowledgement belongs to one request. */
export function connect(endpoint: string): { db: DynamoDB; docs: DynamoDBDocument } {
  const credentials = { accessKeyId: 'test', secretAccessKey: 'secret' }
  const db = new DynamoDB({ endpoint, region: 'us-east-1', credentials, maxAttempts: 1 })
  return { db, docs: DynamoDBDocument.from(db) }
}

export const secondsSince = (begin: number) => ((performance.now() - begin) / 1000).toFixed(1)

/** Repeats `check` until it neither rejects nor returns false. */
export async function until(what: string, check: () => Promise<unknown>): Promise<void> {
  for (const end = performance.now() + PATIENCE_MS; ; await sleep(300)) {
    const failure = await check().then(
      result => (result === false ? new Error('it is not so') : undefined),
      (error: Error) => error,
    )
    if (!failure) return
    if (performance.now() > end) throw new Error(`timed out until ${what}`, { cause: failure })
  }
}

export async function makeTable(db: DynamoDB, TableName: string, more?: Partial<CreateTableCommandInput>) {
  const AttributeDefinitions = [{ AttributeName: 'id', AttributeType: 'S' as const }]
  const KeySchema = [{ AttributeName: 'id', KeyType: 'HASH' as const }]
  await db.createTable({ TableName, AttributeDefinitions, KeySchema, BillingMode: 'PAY_PER_REQUEST', ...more })
  await until(
    `${TableName} is active`,
    async () => (await db.describeTable({ TableName })).Table!.TableStatus === 'ACTIVE',
  )
}
