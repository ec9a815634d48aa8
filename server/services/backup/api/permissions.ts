/** The permissions of restores and of access to buckets. */
import type { Permission } from '../../../gateway/access/permission.ts'
import type { Permissions } from '../../../gateway/operation.ts'
import type { Locate } from '../../../gateway/permissions/declare.ts'
import type { Resources } from '../../../gateway/permissions/resources.ts'

/** A restore needs these actions on its target, as in AWS. */
const RESTORE_ACTIONS = ['BatchWriteItem', 'DeleteItem', 'GetItem', 'PutItem', 'Query', 'Scan', 'UpdateItem']

export function restoreFrom<Input>(source: Locate<Input>): Permissions<Input & { TargetTableName: string }> {
  return (input, resources, action) => {
    const target = resources.plain(input.TargetTableName)
    return [
      { action, resource: source(input, resources) },
      ...RESTORE_ACTIONS.map(name => ({ action: `dynamodb:${name}`, resource: target })),
    ]
  }
}

export function readObjects(
  { S3Bucket, S3KeyPrefix = '' }: { S3Bucket: string; S3KeyPrefix?: string },
  resources: Resources,
): Permission[] {
  const keys = new Map([['s3:prefix', S3KeyPrefix]])
  return [
    { action: 's3:GetObject', resource: resources.objects(S3Bucket, S3KeyPrefix), rule: 'unlessDenied' },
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
