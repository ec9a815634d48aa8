/** The errors for requests that exceed a capacity limit or find a queue full. */
import { DynamoError } from './errors.ts'
import type { TableRecord } from './table.ts'

/** The reason that clients see for each full queue. The first two are DynamoDB's; it has no equivalent of the others. */
const OVERLOADS = {
  'log-backlog': 'TableWriteKeyRangeThroughputExceeded',
  'index-backlog': 'IndexWriteKeyRangeThroughputExceeded',
  'storage-connection': 'StorageConnectionLimitExceeded',
  'server-connection': 'ServerConnectionLimitExceeded',
  'request-memory': 'RequestMemoryLimitExceeded',
  'server-queue': 'ServerOverloaded',
  'disk-full': 'StorageDiskFull',
  'nats-full': 'NatsFull',
  'etcd-full': 'EtcdFull',
  'log-held': 'TableLogLimitExceeded',
}

/** The messages of the causes that are a lack of space. */
const SHORTAGES = {
  'disk-full':
    'The storage disks of this table are full, so it cannot grow. Reads and deletes still work. Delete items or tables, or enlarge the disks.',
  'nats-full':
    'NATS, which stores the logs of the tables, is full. Writes resume when it has space again; `tavola status` has the details.',
  'etcd-full':
    'etcd, which stores the logs of the tables, is full. Writes resume when it has space again; `tavola status` has the details.',
  'log-held':
    'The log of this table has reached its size limit, because a replica, an index or a backup is behind. Writes resume when it is trimmed; `tavola status` has the details.',
}

export type ShortageCause = keyof typeof SHORTAGES

/** The end of the reason for each capacity limit. */
const LIMITS = {
  provisioned: 'ProvisionedThroughputExceeded',
  'key-range': 'KeyRangeThroughputExceeded',
  'on-demand-growth': 'KeyRangeThroughputExceeded',
  'on-demand-maximum': 'MaxOnDemandThroughputExceeded',
  'account-quota': 'AccountLimitExceeded',
}

/** The cause names the queue or the store that was full. */
export type OverloadCause = keyof typeof OVERLOADS
export type LimitCause = keyof typeof LIMITS
export type ThrottleCause = OverloadCause | LimitCause | 'simulated'
export type Access = 'read' | 'write'

export const OVERLOAD_CAUSES = Object.keys(OVERLOADS) as OverloadCause[]
export const LIMIT_CAUSES = Object.keys(LIMITS) as LimitCause[]

const PROVISIONED_CODE = 'ProvisionedThroughputExceededException'
const QUOTA_CODE = 'RequestLimitExceeded'
const GENERAL_CODE = 'ThrottlingException'

export const THROTTLING_CODES: ReadonlySet<string> = new Set([PROVISIONED_CODE, QUOTA_CODE, GENERAL_CODE])

const MESSAGES = {
  table:
    'The level of configured provisioned throughput for the table was exceeded. Consider increasing your provisioning level with the UpdateTable API.',
  index:
    'The level of configured provisioned throughput for one or more global secondary indexes of the table was exceeded. Consider increasing your provisioning level for the under-provisioned global secondary indexes with the UpdateTable API',
  scaling:
    'Throughput exceeds the current capacity of your table or index. DynamoDB is automatically scaling your table or index so please try again shortly. If exceptions persist, check if you have a hot key: https://docs.aws.amazon.com/amazondynamodb/latest/developerguide/bp-partition-key-design.html',
  maximum: 'Throughput exceeds the maximum OnDemandThroughput configured on table or index',
  quota:
    'Throughput exceeds the current throughput limit for your account. Please contact AWS Support at https://aws.amazon.com/support request a limit increase',
}

type Wording = { code: string; message: string }

/** `table` and `index` are ids. They are absent if the limit belongs to neither, or if the refusing queue cannot tell. */
type Throttle = Wording & { cause: ThrottleCause; reason: string; table?: string; index?: string }

export class Throttled extends DynamoError {
  override cause: ThrottleCause
  readonly reason: string
  readonly table: string | undefined
  readonly index: string | undefined

  constructor({ code, message, cause, reason, table, index }: Throttle) {
    // Capturing a stack would make a refusal cost more than the request that it refuses.
    const { stackTraceLimit } = Error
    Error.stackTraceLimit = 0
    const namespace = code === GENERAL_CODE ? 'com.amazon.coral.availability#' : 'com.amazonaws.dynamodb.v20120810#'
    super(namespace, code, message, { [reasonsMember(code)]: [{ reason }] })
    Error.stackTraceLimit = stackTraceLimit
    this.cause = cause
    this.reason = reason
    this.table = table
    this.index = index
  }

  /** Tells whether the refusal may be due to this table. A transaction can be refused for just one of its tables. */
  concerns(table: TableRecord | undefined): boolean {
    return this.table === undefined || this.table === table?.id
  }

  /** Adds the ARNs of the affected tables, or of the index, to the reasons. The code that refused does not know them. */
  nameResources(tables: TableRecord[], arnOf: (table: TableRecord) => string): void {
    const indexes = tables.flatMap(table =>
      table.globalIndexes.filter(({ id }) => id === this.index).map(({ name }) => `${arnOf(table)}/index/${name}`),
    )
    const resources = indexes.length > 0 ? indexes : tables.map(arnOf)
    if (resources.length === 0) return
    this.members![reasonsMember(this.code)] = resources.map(resource => ({ reason: this.reason, resource }))
  }
}

/** Unlike the other throttling errors, ThrottlingException spells this member with a small t. */
function reasonsMember(code: string): string {
  return code === GENERAL_CODE ? 'throttlingReasons' : 'ThrottlingReasons'
}

/** `index` is the id of the global index that is behind. */
export function overloaded(cause: OverloadCause, index?: string): Throttled {
  const message = SHORTAGES[cause as ShortageCause] ?? MESSAGES.scaling
  return new Throttled({ code: GENERAL_CODE, message, cause, reason: OVERLOADS[cause], index })
}

export function isOverloadCause(cause: string): cause is OverloadCause {
  return Object.hasOwn(OVERLOADS, cause)
}

/** Builds DynamoDB's error for a limit of a table, or of its global index with the id `index`. */
export function limitExceeded(
  cause: LimitCause,
  access: Access,
  table: Pick<TableRecord, 'id' | 'billingMode'>,
  index?: string,
): Throttled {
  const isIndex = index !== undefined
  const reason = `${isIndex ? 'Index' : 'Table'}${access === 'read' ? 'Read' : 'Write'}${LIMITS[cause]}`
  const wordedAs = cause === 'key-range' && table.billingMode === 'PROVISIONED' ? 'provisioned' : cause
  return new Throttled({ ...wordingOf(wordedAs, access, isIndex), cause, reason, table: table.id, index })
}

function wordingOf(cause: LimitCause, access: Access, isIndex: boolean): Wording {
  const isBackPressure = isIndex && access === 'write'
  switch (cause) {
    case 'provisioned':
      return { code: PROVISIONED_CODE, message: isBackPressure ? MESSAGES.index : MESSAGES.table }
    case 'on-demand-maximum':
      return { code: isBackPressure ? PROVISIONED_CODE : GENERAL_CODE, message: MESSAGES.maximum }
    case 'account-quota':
      return { code: isIndex ? GENERAL_CODE : QUOTA_CODE, message: MESSAGES.quota }
    default:
      return { code: GENERAL_CODE, message: MESSAGES.scaling }
  }
}
