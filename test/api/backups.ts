import type { DynamoDB, PointInTimeRecoveryDescription } from '@aws-sdk/client-dynamodb'
import type { DynamoDBDocument } from '@aws-sdk/lib-dynamodb'
import { eventually } from '../../scripts/harness/wait.ts'
import type { Plain } from './api.ts'

/** Enables point-in-time recovery, and resolves when there is something to recover. */
export async function protect(db: DynamoDB, TableName: string): Promise<PointInTimeRecoveryDescription> {
  const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true }
  let answer = await db.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification })
  for (let i = 0; i < 100; i++) {
    const description = answer.ContinuousBackupsDescription!.PointInTimeRecoveryDescription!
    if (description.EarliestRestorableDateTime) return description
    answer = await db.describeContinuousBackups({ TableName })
  }
  throw new Error('nothing can be recovered')
}

/** Resolves, when the backup is AVAILABLE, with its ARN. */
export async function backedUp(db: DynamoDB, TableName: string, BackupName = 'first'): Promise<string> {
  const { BackupDetails } = await db.createBackup({ TableName, BackupName })
  const { BackupArn } = BackupDetails!
  const status = async () => (await db.describeBackup({ BackupArn })).BackupDescription!.BackupDetails!.BackupStatus
  await eventually(status, 'AVAILABLE')
  return BackupArn!
}

/** All rows of the table, or of an index, in an order of their own. */
export async function itemsOf(docs: DynamoDBDocument, TableName: string, IndexName?: string): Promise<Plain[]> {
  const items: Plain[] = []
  let ExclusiveStartKey: Plain | undefined
  do {
    const page = await docs.scan({ TableName, IndexName, ExclusiveStartKey, ConsistentRead: IndexName === undefined })
    items.push(...page.Items!)
    ExclusiveStartKey = page.LastEvaluatedKey
  } while (ExclusiveStartKey)
  return sorted(items)
}

export function sorted(items: Plain[]): Plain[] {
  return [...items].sort((a, b) => a.pk.localeCompare(b.pk) || (a.sk ?? 0) - (b.sk ?? 0))
}
