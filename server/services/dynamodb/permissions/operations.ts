/** Maps every DynamoDB and DynamoDB Streams operation to the permissions that it needs. */

import type { Tag } from '../../../data/model/table.ts'
import { accessDenied } from '../../../gateway/access/caller.ts'
import type { ConditionKeys, Permission, Resource } from '../../../gateway/access/permission.ts'
import type { Resources } from '../../../gateway/permissions/resources.ts'
import type { ContextValue } from '../../../gateway/policy/context.ts'
import { bulkArn } from '../../backup/api/bulk.ts'
import { bulkOutputFolder } from '../../backup/bulk/records.ts'
import { exportsFolder } from '../../backup/exports/exports.ts'
import { parseIterator } from '../../streams/iterator.ts'
import { batchGet, batchWrite, singleRequest, transaction } from '../items/permissions.ts'
import { batchStatements, singleStatement, transactStatements } from '../statements/permissions.ts'
import { checkTaggedKind } from '../tables/tags.ts'

/** `action` is the action with the operation's name. Each mapping declares the members of the input that it reads. */
type Mapping = (input: never, resources: Resources, action: string) => Permission[]

/** Gives access to the string members of an input. */
type Names = Record<string, string>
type Locate = (input: Names, resources: Resources) => Resource

const anything: Locate = () => ({ arn: '*' })
const table: Locate = (input, resources) => resources.table(input.TableName!, input.IndexName)
const stream: Locate = (input, resources) => resources.stream(input.StreamArn!)
const policyHolder: Locate = (input, resources) => resources.stream(input.ResourceArn!)
const tagged: Locate = (input, resources) => taggedTable(input.ResourceArn!, resources)
const globalTable: Locate = (input, { account }) => ({
  arn: `arn:aws:dynamodb::${account}:global-table/${input.GlobalTableName}`,
})

const metrics: Mapping = () => [{ action: 'tavola:GetMetrics', resource: { arn: '*' } }]

/** A restore needs these actions on its target, as in AWS. */
const RESTORE_ACTIONS = ['BatchWriteItem', 'DeleteItem', 'GetItem', 'PutItem', 'Query', 'Scan', 'UpdateItem']

const MAPPINGS: Record<string, Mapping> = {
  GetItem: singleRequest('GetItem', 'read'),
  Query: singleRequest('Query', 'read'),
  Scan: singleRequest('Scan', 'read'),
  PutItem: singleRequest('PutItem', 'write'),
  UpdateItem: singleRequest('UpdateItem', 'write'),
  DeleteItem: singleRequest('DeleteItem', 'write'),
  BatchGetItem: batchGet,
  BatchWriteItem: batchWrite,
  TransactGetItems: transaction('TransactGetItems', 'read'),
  TransactWriteItems: transaction('TransactWriteItems', 'write'),
  ExecuteStatement: singleStatement,
  BatchExecuteStatement: batchStatements,
  ExecuteTransaction: transactStatements,
  SearchVectors: on(table),

  CreateTable: createTable,
  DescribeTable: on(table, 'shared'),
  UpdateTable: on(table, 'shared'),
  DeleteTable: on(table, 'shared'),
  ListTables: on((_, resources) => resources.plain('*')),
  DescribeLimits: on(anything),
  DescribeEndpoints: on(anything, 'owner'),
  DescribeTimeToLive: on(table),
  UpdateTimeToLive: on(table),
  TagResource: changeTags,
  UntagResource: changeTags,
  ListTagsOfResource: on(tagged, 'shared'),
  GetResourcePolicy: on(policyHolder),
  PutResourcePolicy: putPolicy,
  DeleteResourcePolicy: on(policyHolder),

  DescribeContributorInsights: on(table),
  UpdateContributorInsights: on(table),
  ListContributorInsights: on(allTablesOfOwner),
  TableActivity: metrics,
  TableHistory: metrics,
  ContributorInsights: (input: Names, resources) => [
    { action: 'dynamodb:DescribeContributorInsights', resource: resources.table(input.table!, input.index) },
  ],

  ListStreams: on((input, resources) => resources.plain(`${input.TableName ?? '*'}/stream/*`)),
  DescribeStream: on(stream, 'shared'),
  GetShardIterator: on(stream, 'shared'),
  GetRecords: getRecords,
  DescribeKinesisStreamingDestination: on(table),
  EnableKinesisStreamingDestination: on(table),
  DisableKinesisStreamingDestination: on(table),
  UpdateKinesisStreamingDestination: on(table),

  CreateBackup: on(table),
  DescribeBackup: on(member('BackupArn')),
  DeleteBackup: on(member('BackupArn')),
  ListBackups: on((input, resources) => resources.plain(`${input.TableName ?? '*'}/backup/*`)),
  RestoreTableFromBackup: restoreFrom(member('BackupArn')),
  DescribeContinuousBackups: on(table),
  UpdateContinuousBackups: on(table),
  RestoreTableToPointInTime: restoreFrom((input, resources) =>
    resources.table(input.SourceTableArn ?? input.SourceTableName ?? '*'),
  ),
  ExportTableToPointInTime: exportTable,
  DescribeExport: on(member('ExportArn')),
  ExportProgress: (input: Names, resources) => [
    { action: 'dynamodb:DescribeExport', resource: resources.plain(input.ExportArn!) },
  ],
  ListExports: on(member('TableArn')),
  ImportTable: importTable,
  DescribeImport: on(member('ImportArn')),
  ListImports: on(member('TableArn')),

  StartBulkPutItems: bulkPut,
  DescribeBulkOperation: on(member('BulkOperationArn')),
  CancelBulkOperation: on(member('BulkOperationArn')),
  ListBulkOperations: on(anything),

  CreateGlobalTable: on(globalTable),
  DescribeGlobalTable: on(globalTable),
  UpdateGlobalTable: on(globalTable),
  DescribeGlobalTableSettings: on(globalTable),
  UpdateGlobalTableSettings: on(globalTable),
  ListGlobalTables: on(anything),
  DescribeTableReplicaAutoScaling: on(table),
  UpdateTableReplicaAutoScaling: on(table),
}

const OPERATIONS = new Map(
  Object.entries(MAPPINGS).map(([name, mapping]) => [name, { mapping, action: `dynamodb:${name}` }]),
)

export function hasPermissions(operation: string): boolean {
  return OPERATIONS.has(operation)
}

/** `input` must be decoded. @throws AccessDeniedException if the operation has no mapping */
export function permissionsOf(operation: string, input: object, resources: Resources): Permission[] {
  const known = OPERATIONS.get(operation)
  if (!known) throw accessDenied(`No policy can allow the operation ${operation}`)
  return known.mapping(input as never, resources, known.action)
}

function on(locate: Locate, rule?: Permission['rule']): Mapping {
  return (input: Names, resources, action) => [{ action, resource: locate(input, resources), rule }]
}

function member(name: string): Locate {
  return (input, resources) => resources.plain(input[name] ?? '*')
}

/** The action has no table as its resource, but a filter by another account's table is refused. */
function allTablesOfOwner({ TableName = '*' }: Names, resources: Resources): Resource {
  const named = resources.plain(TableName)
  return (named.account ?? resources.account) === resources.account ? resources.plain('*') : named
}

/** Tag operations on a stream act on the tags of its table. DynamoDB checks the kind of ARN before the permission. */
function taggedTable(arn: string, resources: Resources): Resource {
  checkTaggedKind(arn)
  return resources.table(arn.split('/', 2).join('/'))
}

function createTable(
  input: { TableName: string; Tags?: Tag[]; ResourcePolicy?: string },
  resources: Resources,
): Permission[] {
  const common = { resource: resources.plain(input.TableName), keys: requestTags(input.Tags) }
  const permissions: Permission[] = [{ ...common, action: 'dynamodb:CreateTable' }]
  if (input.Tags?.length) permissions.push({ ...common, action: 'dynamodb:TagResource' })
  if (input.ResourcePolicy === undefined) return permissions
  const newPolicy = { document: input.ResourcePolicy, mayLockOut: true }
  return [...permissions, { ...common, action: 'dynamodb:PutResourcePolicy', newPolicy }]
}

function putPolicy(
  input: { ResourceArn: string; Policy: string; ConfirmRemoveSelfResourceAccess?: boolean },
  resources: Resources,
  action: string,
): Permission[] {
  const newPolicy = { document: input.Policy, mayLockOut: input.ConfirmRemoveSelfResourceAccess === true }
  return [{ action, resource: resources.stream(input.ResourceArn), newPolicy }]
}

function changeTags(
  input: { ResourceArn: string; Tags?: Tag[]; TagKeys?: string[] },
  resources: Resources,
  action: string,
): Permission[] {
  const keys = requestTags(input.Tags, input.TagKeys)
  return [{ action, resource: taggedTable(input.ResourceArn, resources), keys, rule: 'shared' }]
}

/** Of tags that differ only in case, the first counts, as it does for `aws:ResourceTag`. */
export function requestTags(tags: Tag[] = [], names = tags.map(({ Key }) => Key)): ConditionKeys {
  const values = tags.toReversed().map(({ Key, Value }) => [`aws:requesttag/${Key.toLowerCase()}`, Value] as const)
  return new Map<string, ContextValue>(values).set('aws:tagkeys', names)
}

/** An iterator proves nothing, so every call is authorized for the stream that it names. */
function getRecords(input: Names, resources: Resources, action: string): Permission[] {
  const iterator = parseIterator(input.ShardIterator!)
  return iterator ? [{ action, resource: resources.stream(iterator.arn), rule: 'shared' }] : []
}

function restoreFrom(source: Locate): Mapping {
  return (input: Names, resources, action) => {
    const target = resources.plain(input.TargetTableName!)
    return [
      { action, resource: source(input, resources) },
      ...RESTORE_ACTIONS.map(name => ({ action: `dynamodb:${name}`, resource: target })),
    ]
  }
}

function exportTable(input: Names, resources: Resources, action: string): Permission[] {
  return [
    { action, resource: resources.table(input.TableArn!) },
    writeObjects(input, exportsFolder(input.S3Prefix), resources),
  ]
}

function importTable(
  input: { TableCreationParameters: Names; S3BucketSource: Names },
  resources: Resources,
  action: string,
): Permission[] {
  return [
    { action, resource: resources.plain(input.TableCreationParameters.TableName!) },
    ...readObjects(input.S3BucketSource, resources),
  ]
}

/** A request without an output bucket is refused by the handler. */
function bulkPut(
  input: { TableName: string; InputS3Configuration: Names; OutputS3Configuration: Names },
  resources: Resources,
): Permission[] {
  const output = input.OutputS3Configuration
  return [
    { action: 'dynamodb:StartBulkOperation', resource: resources.plain(bulkArn(resources, '*')) },
    { action: 'dynamodb:BulkPutItems', resource: resources.table(input.TableName) },
    ...readObjects(input.InputS3Configuration, resources),
    ...(output.S3Bucket === undefined ? [] : [writeObjects(output, bulkOutputFolder(output.S3KeyPrefix), resources)]),
  ]
}

function readObjects({ S3Bucket, S3KeyPrefix = '' }: Names, resources: Resources): Permission[] {
  const keys = new Map([['s3:prefix', S3KeyPrefix]])
  return [
    { action: 's3:GetObject', resource: resources.objects(S3Bucket!, S3KeyPrefix), rule: 'unlessDenied' },
    { action: 's3:ListBucket', resource: resources.bucket(S3Bucket!), keys, rule: 'unlessDenied' },
  ]
}

function writeObjects({ S3Bucket, S3SseAlgorithm }: Names, folder: string, resources: Resources): Permission {
  const keys = new Map([['s3:x-amz-server-side-encryption', S3SseAlgorithm === 'KMS' ? 'aws:kms' : 'AES256']])
  return { action: 's3:PutObject', resource: resources.objects(S3Bucket!, folder), keys, rule: 'unlessDenied' }
}
