/** The actions and condition keys that a policy can use with effect. All names are in lower case. */

/** The actions of DynamoDB include those without an operation in Tavola, so that policies from AWS cause no warning. */
export const ACTIONS = namesOf({
  dynamodb: `GetItem PutItem UpdateItem DeleteItem ConditionCheckItem BatchGetItem BatchWriteItem Query Scan
    SearchVectors PartiQLSelect PartiQLInsert PartiQLUpdate PartiQLDelete
    CreateTable DescribeTable UpdateTable DeleteTable ListTables DescribeLimits DescribeEndpoints
    DescribeTimeToLive UpdateTimeToLive TagResource UntagResource ListTagsOfResource
    GetResourcePolicy PutResourcePolicy DeleteResourcePolicy
    DescribeContributorInsights UpdateContributorInsights ListContributorInsights
    ListStreams DescribeStream GetShardIterator GetRecords
    DescribeKinesisStreamingDestination EnableKinesisStreamingDestination
    DisableKinesisStreamingDestination UpdateKinesisStreamingDestination
    CreateBackup DescribeBackup DeleteBackup ListBackups RestoreTableFromBackup
    DescribeContinuousBackups UpdateContinuousBackups RestoreTableToPointInTime
    ExportTableToPointInTime DescribeExport ListExports ImportTable DescribeImport ListImports
    StartBulkOperation BulkPutItems DescribeBulkOperation CancelBulkOperation ListBulkOperations
    CreateGlobalTable DescribeGlobalTable UpdateGlobalTable ListGlobalTables
    DescribeGlobalTableSettings UpdateGlobalTableSettings UpdateGlobalTableVersion
    DescribeTableReplicaAutoScaling UpdateTableReplicaAutoScaling
    AssociateTableReplica CreateTableReplica DeleteTableReplica CreateGlobalTableWitness DeleteGlobalTableWitness
    DisassociateTableReplica ReadDataForReplication WriteDataForReplication ReplicateSettings StartAwsBackupJob RestoreTableFromAwsBackup
    GetAbacStatus UpdateAbacStatus InjectError
    DescribeReservedCapacity DescribeReservedCapacityOfferings PurchaseReservedCapacityOfferings`,
  sts: `AssumeRole AssumeRoleWithWebIdentity AssumeRoleWithSAML AssumeRoot TagSession SetSourceIdentity SetContext
    GetCallerIdentity GetSessionToken GetFederationToken GetAccessKeyInfo GetServiceBearerToken
    DecodeAuthorizationMessage`,
  tavola: 'DescribeCluster ListIdentities ReadAuditLog GetUsage GetMetrics Replicate RestoreToOtherAccount RevertItems',
})

/** With this action, a table's resource policy lets another account restore the table. */
export const RESTORE_TO_OTHER_ACCOUNT = 'tavola:RestoreToOtherAccount'

/** A request has several values for these keys. */
export const MULTIVALUED_KEYS = namesOf({
  dynamodb: `LeadingKeys Attributes
    FirstPartitionKeyValues SecondPartitionKeyValues ThirdPartitionKeyValues FourthPartitionKeyValues`,
  aws: 'TagKeys',
})

/** These keys limit which items or attributes a caller reads. */
export const READ_LIMIT_KEYS = [...MULTIVALUED_KEYS.filter(key => key.startsWith('dynamodb:')), 'dynamodb:select']

const SINGLE_KEYS = namesOf({
  dynamodb: 'Select ReturnValues ReturnConsumedCapacity EnclosingOperation FullTableScan',
  aws: `username userid PrincipalArn PrincipalAccount PrincipalType PrincipalIsAWSService
    TokenIssueTime SourceIdentity FederatedProvider MultiFactorAuthPresent
    SourceIp SecureTransport CurrentTime EpochTime UserAgent Referer RequestedRegion ResourceAccount ViaAWSService`,
  sts: 'ExternalId RoleSessionName SourceIdentity',
  s3: 'prefix x-amz-server-side-encryption',
  lambda: 'FunctionArn',
  'application-autoscaling': 'service-namespace scalable-dimension',
})

/** Tags, and the claims of a web identity, whose keys begin with the name of its issuer. */
const KEY_FAMILIES = /^aws:(resource|request|principal)tag\/.|^(?!aws:|sts:|dynamodb:).+:(sub|aud)$/

/** Tells whether some request has this condition key. */
export function isKnownKey(name: string): boolean {
  const key = name.toLowerCase()
  return SINGLE_KEYS.includes(key) || MULTIVALUED_KEYS.includes(key) || KEY_FAMILIES.test(key)
}

function namesOf(services: Record<string, string>): string[] {
  return Object.entries(services).flatMap(([service, names]) =>
    names.split(/\s+/).map(name => `${service}:${name.toLowerCase()}`),
  )
}
