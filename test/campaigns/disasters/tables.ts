import type { CreateTableCommandInput, DynamoDB } from '@aws-sdk/client-dynamodb'
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb'
import { waitForSuccess } from '../../../scripts/harness/wait.ts'
import { clientOf } from '../../helpers/clients.ts'

/** The clients never retry, so that an acknowledgement belongs to one request. */
export function connect(endpoint: string): { db: DynamoDB; docs: DynamoDBDocument } {
  const db = clientOf(endpoint)
  return { db, docs: DynamoDBDocument.from(db) }
}

export const secondsSince = (begin: number) => ((performance.now() - begin) / 1000).toFixed(1)

export async function makeTable(db: DynamoDB, TableName: string, more?: Partial<CreateTableCommandInput>) {
  const AttributeDefinitions = [{ AttributeName: 'id', AttributeType: 'S' as const }]
  const KeySchema = [{ AttributeName: 'id', KeyType: 'HASH' as const }]
  await db.createTable({ TableName, AttributeDefinitions, KeySchema, BillingMode: 'PAY_PER_REQUEST', ...more })
  await waitForSuccess(
    `${TableName} is active`,
    async () => (await db.describeTable({ TableName })).Table!.TableStatus === 'ACTIVE',
  )
}
