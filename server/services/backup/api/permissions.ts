/** The permissions of restores and of access to buckets. */
import type { Permission, Resource } from '../../../gateway/access/permission.ts'
import type { Resources } from '../../../gateway/permissions/resources.ts'
import type { BackupRecord } from '../records.ts'

/** A restore needs these actions on its target, as in AWS. */
const RESTORE_ACTIONS = ['BatchWriteItem', 'DeleteItem', 'GetItem', 'PutItem', 'Query', 'Scan', 'UpdateItem']

export function restoreTo(table: string, resources: Resources): Permission[] {
  const resource = resources.plain(table)
  return RESTORE_ACTIONS.map(name => ({ action: `dynamodb:${name}`, resource }))
}

/** A deleted table's last tags and policy still guard its history. `backup` is undefined if it does not exist. */
export function readHistory(arn: string, backup: BackupRecord | undefined, resources: Resources): Permission {
  const { tags, resourcePolicy } = backup?.table ?? {}
  const resource = { ...resources.plain(arn.split('/', 2).join('/')), tags, policy: resourcePolicy?.document }
  return { action: 'dynamodb:RestoreTableToPointInTime', resource }
}

const WHOLE_ITEMS = new Map([['dynamodb:select', 'ALL_ATTRIBUTES']])

export function readAllItems(resource: Resource): Permission {
  return { action: 'dynamodb:Scan', resource, keys: WHOLE_ITEMS }
}

/** A bucket may hold the export of any table, so only a caller who may read them all needs no Allow. */
export function readObjects(
  { S3Bucket, S3KeyPrefix = '' }: { S3Bucket: string; S3KeyPrefix?: string },
  resources: Resources,
): Permission[] {
  const keys = new Map([['s3:prefix', S3KeyPrefix]])
  const implied = {
    by: () => resources.allTables().map(readAllItems),
    description: 'the permission to scan every table of the account',
  }
  return [
    { action: 's3:GetObject', resource: resources.objects(S3Bucket, S3KeyPrefix), rule: 'unlessDenied', implied },
    { action: 's3:ListBucket', resource: resources.bucket(S3Bucket), keys, rule: 'unlessDenied' },
  ]
}

export function writeObjects(
  { S3Bucket, S3SseAlgorithm }: { S3Bucket?: string; S3SseAlgorithm?: string },
  folder: string,
  resources: Resources,
): Permission {
  const keys = new Map([['s3:x-amz-server-side-encryption', S3SseAlgorithm === 'KMS' ? 'aws:kms' : 'AES256']])
  return { action: 's3:PutObject', resource: resources.objects(S3Bucket!, folder), keys, rule: 'unlessDenied' }
}
