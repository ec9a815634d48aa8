/** The state of every operation of the API, for the table in docs/reference/api.md. */

type State = 'works' | 'disabled' | 'refused'

export type OperationRow = {
  name: string
  state: State
  /** The limits on requests and responses. */
  limits?: string
  /** The differences from DynamoDB that a client can observe. */
  differences?: string
}

const IMMEDIATE = 'Changes are visible immediately.'
const NO_COOLDOWN = 'Changes apply immediately, without the cooldown of 15 seconds.'
const NO_GLOBAL_TABLE = 'It belongs to version 2017.11.29, and returns GlobalTableNotFoundException.'
const NO_KINESIS = 'No destination ever becomes ACTIVE.'

export const OPERATIONS: OperationRow[] = [
  { name: 'BatchExecuteStatement', state: 'works', limits: '25 single-item statements' },
  { name: 'BatchGetItem', state: 'works', limits: '100 keys, 16 MB of items, 64 MiB of JSON' },
  { name: 'BatchWriteItem', state: 'works', limits: '25 requests, 16 MB, 400 KB per item' },
  { name: 'CancelBulkOperation', state: 'works' },
  {
    name: 'CreateBackup',
    state: 'works',
    limits: 'names of 3 to 255 characters',
    differences: 'A table can be backed up as soon as it is ACTIVE.',
  },
  { name: 'CreateGlobalTable', state: 'refused', differences: 'DynamoDB also refuses version 2017.11.29.' },
  {
    name: 'CreateTable',
    state: 'works',
    limits: '5 local and 20 global indexes, 100 projected attributes, 50 tags, 40,000 read and write units',
    differences: 'The table is ACTIVE within milliseconds.',
  },
  {
    name: 'DeleteBackup',
    state: 'works',
    differences: `${IMMEDIATE} It also deletes the final backup of a table, with the table's history.`,
  },
  { name: 'DeleteItem', state: 'works' },
  { name: 'DeleteResourcePolicy', state: 'works', differences: NO_COOLDOWN },
  {
    name: 'DeleteTable',
    state: 'works',
    differences: 'Streams stay readable for 24 hours, for the last 250 deleted tables.',
  },
  { name: 'DescribeBackup', state: 'works' },
  { name: 'DescribeBulkOperation', state: 'works' },
  {
    name: 'DescribeContinuousBackups',
    state: 'works',
    differences: 'LatestRestorableDateTime is the present, or up to ten seconds earlier if storage is slow.',
  },
  {
    name: 'DescribeContributorInsights',
    state: 'works',
    differences: 'The counts are at `GET /contributor-insights`, not in CloudWatch.',
  },
  {
    name: 'DescribeEndpoints',
    state: 'works',
    differences: 'It returns the host and port that the request was sent to.',
  },
  { name: 'DescribeExport', state: 'works' },
  { name: 'DescribeGlobalTable', state: 'disabled', differences: NO_GLOBAL_TABLE },
  { name: 'DescribeGlobalTableSettings', state: 'disabled', differences: NO_GLOBAL_TABLE },
  {
    name: 'DescribeImport',
    state: 'works',
    differences:
      'FailureMessage names the first refused item. Refused items are reported in the process log, not in CloudWatch.',
  },
  {
    name: 'DescribeKinesisStreamingDestination',
    state: 'disabled',
    limits: 'the 50 latest streams',
    differences: 'Every destination is ENABLE_FAILED.',
  },
  { name: 'DescribeLimits', state: 'works', differences: 'It returns the configured quotas, or the defaults of AWS.' },
  {
    name: 'DescribeStream',
    state: 'works',
    limits: '100 shards per page',
    differences: 'A shard is a partition. It closes on a split, or when the stream ends.',
  },
  { name: 'DescribeTable', state: 'works', differences: 'ItemCount and sizes are current.' },
  { name: 'DescribeTableReplicaAutoScaling', state: 'works' },
  { name: 'DescribeTimeToLive', state: 'works' },
  { name: 'DisableKinesisStreamingDestination', state: 'refused', differences: NO_KINESIS },
  {
    name: 'EnableKinesisStreamingDestination',
    state: 'disabled',
    differences: 'It returns ENABLING, and the destination becomes ENABLE_FAILED.',
  },
  { name: 'ExecuteStatement', state: 'works', limits: '8,192 characters, 1 MB per page' },
  {
    name: 'ExecuteTransaction',
    state: 'works',
    limits: '100 statements, 4 MB; [64 MiB of stored JSON](#very-wide-requests)',
  },
  {
    name: 'ExportTableToPointInTime',
    state: 'works',
    limits: 'incremental: periods of 15 minutes to 24 hours; 64 KB of FilterSpecification',
    differences:
      'A bucket is a folder under `--buckets` or in S3, Azure Blob Storage or Google Cloud Storage, also for imports and bulk puts.',
  },
  { name: 'GetItem', state: 'works' },
  {
    name: 'GetRecords',
    state: 'works',
    limits: '1,000 records, 1 MB; 24 hours',
    differences: 'A record is readable once its write is acknowledged. Readers are not throttled.',
  },
  { name: 'GetResourcePolicy', state: 'works', differences: IMMEDIATE },
  { name: 'GetShardIterator', state: 'works', limits: 'valid for 15 minutes' },
  {
    name: 'ImportTable',
    state: 'works',
    limits: 'DynamoDB JSON, CSV and Ion text; gzip, zstd or plain; 2.5 MB of text per Ion item',
    differences:
      'A JSON or Ion item must not span lines. The Ion reader does not support long strings, symbol tables, underscores in numbers, or annotations other than those of sets. Unlike DynamoDB, it accepts Ion integers, such as `1` for `1.`.',
  },
  { name: 'ListBackups', state: 'works', limits: '100 per page' },
  { name: 'ListBulkOperations', state: 'works', limits: '25 per page; 90 days' },
  { name: 'ListBulkRevertItems', state: 'works', differences: 'DynamoDB lacks it. See [reverts](reverts.md).' },
  {
    name: 'ListContributorInsights',
    state: 'works',
    limits: '100 per page',
    differences: 'Every page except the last is full.',
  },
  { name: 'ListExports', state: 'works', limits: '25 per page' },
  {
    name: 'ListGlobalTables',
    state: 'disabled',
    differences: 'The list is always empty, because it is for version 2017.11.29.',
  },
  { name: 'ListImports', state: 'works', limits: '25 per page' },
  { name: 'ListStreams', state: 'works', limits: '100 per page' },
  { name: 'ListTables', state: 'works', limits: '100 per page' },
  { name: 'ListTagsOfResource', state: 'works', limits: 'all tags in one response' },
  { name: 'PutItem', state: 'works', limits: '400 KB per item' },
  {
    name: 'PutResourcePolicy',
    state: 'works',
    limits: '20 KB; tables and the latest stream of each',
    differences: NO_COOLDOWN,
  },
  { name: 'Query', state: 'works', limits: '1 MB per page' },
  {
    name: 'RestoreTableFromBackup',
    state: 'works',
    differences:
      'A damaged backup is refused. The backup can be that of [a shared table](../use/access.md#let-another-account-restore-a-table).',
  },
  {
    name: 'RestoreTableToPointInTime',
    state: 'works',
    differences:
      'Any millisecond of the window can be restored, in the same region. `SourceTableArn` can name the final backup of a deleted table, or [a shared table](../use/access.md#let-another-account-restore-a-table).',
  },
  { name: 'Scan', state: 'works', limits: '1 MB per page, 1,000,000 segments' },
  {
    name: 'SearchVectors',
    state: 'works',
    limits: '100 results, 16 MB, 4,096 dimensions',
    differences: 'See [vector search](../use/vector-search.md#differences-from-dynamodb).',
  },
  {
    name: 'StartBulkPutItems',
    state: 'works',
    limits: '1 per table, 5 per account and tier; 50,000 objects of 5 GB; 100 GB, or 1 TB with ACCELERATED; 30 days',
    differences:
      'No record is written twice. Both tiers have the same speed. Permissions are checked only at the start. Unlike DynamoDB, it accepts global tables. Ion is read as in ImportTable.',
  },
  {
    name: 'StartBulkRevertItems',
    state: 'works',
    limits: '1 bulk operation per table, 5 per account; a filter of 64 KiB; 30 days',
    differences: 'DynamoDB lacks it. See [reverts](reverts.md).',
  },
  { name: 'TagResource', state: 'works', limits: '50 tags per table or stream', differences: IMMEDIATE },
  { name: 'TransactGetItems', state: 'works', limits: '100 items, 4 MB' },
  {
    name: 'TransactWriteItems',
    state: 'works',
    limits: '100 actions, 4 MB; [64 MiB of stored JSON](#very-wide-requests)',
  },
  {
    name: 'UndeleteTable',
    state: 'works',
    differences:
      'Only Tavola has it, for [`tavola undelete`](../operate/backup.md#deleted-tables). It takes `BackupArn` and an optional `RestoreDateTime`.',
  },
  { name: 'UntagResource', state: 'works', differences: IMMEDIATE },
  { name: 'UpdateContinuousBackups', state: 'works', limits: '1 to 35 days', differences: IMMEDIATE },
  {
    name: 'UpdateContributorInsights',
    state: 'works',
    limits: 'top 25 of about 200 counted keys, in five-minute windows',
    differences: 'Each API server counts its own requests since it started. An index counts only reads.',
  },
  { name: 'UpdateGlobalTable', state: 'refused', differences: 'It belongs to version 2017.11.29. Use UpdateTable.' },
  { name: 'UpdateGlobalTableSettings', state: 'disabled', differences: NO_GLOBAL_TABLE },
  { name: 'UpdateItem', state: 'works', limits: '400 KB per item' },
  { name: 'UpdateKinesisStreamingDestination', state: 'refused', differences: NO_KINESIS },
  {
    name: 'UpdateTable',
    state: 'works',
    limits:
      "one kind of change at a time; DynamoDB's quotas for decreases, billing switches, table class and encryption",
    differences:
      'Changes take milliseconds, except for index backfills and new regions. Deletion protection has no cooldown.',
  },
  { name: 'UpdateTableReplicaAutoScaling', state: 'works' },
  {
    name: 'UpdateTimeToLive',
    state: 'works',
    differences: 'There is no cooldown. Items are deleted seconds after they expire.',
  },
]
