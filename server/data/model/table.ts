/**
 * The record of a table in the metadata store. Members that the API returns verbatim keep the API's spelling. Times are
 * epoch milliseconds. The field names are stored and must not change.
 */

import { getOwn, type ScalarType } from './item.ts'
import { isGlobal, type ReplicationGroup, regionFenceOf } from './replication-group.ts'
import type {
  DistanceFunction,
  IndexSchema,
  KeySchema,
  Projection,
  StreamViewType,
  TableSchema,
  VectorSchema,
} from './schema.ts'

export type TableStatus = 'CREATING' | 'UPDATING' | 'DELETING' | 'ACTIVE'
/** The kind of change that keeps a table in status UPDATING. */
export type UpdateCause = 'THROUGHPUT' | 'BILLING_MODE' | 'ON_DEMAND' | 'STREAM' | 'TABLE_CLASS' | 'INDEX'
export type IndexStatus = 'CREATING' | 'UPDATING' | 'DELETING' | 'ACTIVE'

export type AttributeDefinition = { AttributeName: string; AttributeType: ScalarType }
export type KeySchemaElement = { AttributeName: string; KeyType: 'HASH' | 'RANGE' }
export type ProjectionDefinition = { ProjectionType: 'ALL' | 'KEYS_ONLY' | 'INCLUDE'; NonKeyAttributes?: string[] }
export type OnDemandThroughput = { MaxReadRequestUnits?: number; MaxWriteRequestUnits?: number }
export type Tag = { Key: string; Value: string }

/** A stream that was disabled at `endedAt`. */
export type PastStream = { label: string; viewType: StreamViewType; endedAt: number }

export type ProvisionedThroughput = {
  read: number
  write: number
  lastIncrease?: number
  lastDecrease?: number
  /** Times of this UTC day's decreases. */
  decreases?: number[]
}

/** A resource-based policy. A removed policy keeps a revision but has no `document`. */
export type ResourcePolicy = { document?: string; revisionId: string }

/** The settings for counting hot keys. `since` is the time at which counting started. */
export type ContributorInsights = {
  enabled: boolean
  mode: 'ACCESSED_AND_THROTTLED_KEYS' | 'THROTTLED_KEYS'
  since: number
  changedAt: number
}

/** A requested Kinesis destination. Its status is always ENABLE_FAILED. */
export type KinesisDestination = { streamArn: string; precision?: 'MILLISECOND' | 'MICROSECOND' }

export type WarmThroughput = { read: number; write: number }

/** A slice of the hash space, `from` inclusive, `to` exclusive, of 0 .. 2^32. */
export type PartitionSlice = {
  id: string
  from: number
  to: number
  /** After a split or merge, the parents' log positions are below this offset and the partition's own are above it. */
  base?: number
  /**
   * The origin of a table partition that came from a split or merge. It is empty if no stream was enabled then, and
   * absent if the cluster still had processes that do not know it. See services/streams/shards.ts.
   */
  shard?: { label: string; createdAt: number } | { label?: undefined; createdAt?: undefined }
  /**
   * A new partition of a global index inherits these positions, by source, from its parents. They are kept until it has
   * adopted them.
   */
  consumed?: Record<string, number>
  /** The schema version that delivers `consumed`. */
  told?: number
  /** The child of a fork keeps the ciphertexts of its ancestors, which are bound to the partition with this ID. */
  scope?: string
  /**
   * For each new index, by ID, the hash below which the parents have finished its backfill. It is kept only while an
   * index is being built.
   */
  builtBelow?: Record<string, number>
}

/** A split or merge in progress, in which the children replace the parents. */
export type Resharding = {
  id: string
  /**
   * The children are created (making), rows are sent (filling), then writes pause for the remaining rows (sealing).
   */
  phase: 'making' | 'filling' | 'sealing'
  /** The id of the global index that is resharded. It is absent for the table's own partitions. */
  index?: string
  /** The parents cover the same hash range as the children. */
  parents: string[]
  children: PartitionSlice[]
  since: number
  /**
   * This makes it a *fork*: each child is a clone of one parent, and only later writes are sent. A fork is given up if it
   * has not reached sealing by this time.
   */
  forksUntil?: number
  /** A merge is given up this long after `sealingSince`. Without these members, it has no deadline. */
  sealMs?: number
  sealingSince?: number
  /**
   * Whether the parents leave the backfills of new indexes to the children. Otherwise sealing waits for those indexes.
   */
  pausesBuilds?: boolean
}

/**
 * A partition that its children (`heirs`) replaced at `since`. It is kept while its stream records, transaction
 * decisions or history are needed. `archived` is set once the point-in-time archive contains all of it. With
 * `emptied`, it gives up its items.
 */
export type RetiredPartition = PartitionSlice & {
  heirs: string[]
  since: number
  archived?: boolean
  emptied?: boolean
}

/** The state from which a table's partitions take their schemas. See cluster/state/tables/derived-schemas.ts. */
export type SchemaDerivation = {
  /** The versions of the schemas that have changed since the table's common version, by partition. */
  versions: Record<string, number>
  /** One commit cannot write or delete the records of all partitions. The controller does what is left. */
  unwritten?: { id: string; replicas: string[]; builtBy?: string; isAdded?: true }[]
  undeleted?: string[]
}

export type LocalIndexRecord = {
  id: string
  name: string
  keySchema: KeySchemaElement[]
  projection: ProjectionDefinition
}

export type SearchSchemaElement = { AttributeName: string; SearchSchemaElementType: 'HASH' | 'INLINE_FILTER' }

export type VectorDefinition = {
  attribute: string
  dimensions: number
  distance: DistanceFunction
  searchSchema: SearchSchemaElement[]
}

export type GlobalIndexRecord = LocalIndexRecord & {
  /** This makes it a vector index, which has no throughput. Its `keySchema` is its HASH attribute, if it has one. */
  vector?: VectorDefinition
  status: IndexStatus
  /** Present only on indexes added to an existing table, while CREATING. */
  backfilling?: boolean
  throughput: ProvisionedThroughput
  onDemandThroughput?: OnDemandThroughput
  warmThroughput: WarmThroughput
  contributorInsights?: ContributorInsights
  partitions: PartitionSlice[]
  /** The controller sets this while the index is DELETING, once it has told the partitions to be removed. */
  dropped?: boolean
}

/**
 * The source of a new table's items: a backup or import, identified by its metadata key, a point-in-time archive, or
 * another region of a global table.
 */
export type Filling =
  | ({ kind: 'backup'; key: string; backupArn: string } & RestoredFrom)
  | ({ kind: 'archive'; tableId: string; archive: string } & RestoredFrom)
  | { kind: 'import'; key: string }
  | { kind: 'replica' }

export type Restoring = Extract<Filling, RestoredFrom>

export function isRestoring(filling: Filling | undefined): filling is Restoring {
  return filling?.kind === 'backup' || filling?.kind === 'archive'
}

/** `store` is the URL of another installation's backup store, which is only read. */
type RestoredFrom = { tableArn: string; time: number; store?: string }

export type TableRecord = {
  /** The UUID identifies the table. A new table with the same name inherits nothing. */
  id: string
  name: string
  /** The account that owns the table. It is absent for the default account. */
  account?: string
  status: TableStatus
  /** The reason for the status UPDATING. It has no meaning in other statuses. */
  updating?: UpdateCause
  createdAt: number
  attributeDefinitions: AttributeDefinition[]
  keySchema: KeySchemaElement[]
  localIndexes: LocalIndexRecord[]
  globalIndexes: GlobalIndexRecord[]
  billingMode: 'PROVISIONED' | 'PAY_PER_REQUEST'
  /** The last time the table became PAY_PER_REQUEST. Once it is set, descriptions contain BillingModeSummary. */
  lastUpdateToPayPerRequest?: number
  /** Times of the switches to PAY_PER_REQUEST of the last 24 hours. */
  payPerRequestSwitches?: number[]
  throughput: ProvisionedThroughput
  onDemandThroughput?: OnDemandThroughput
  warmThroughput: WarmThroughput
  deletionProtection: boolean
  /**
   * The class is absent if it has always been STANDARD. `updates` holds the times of the changes in the last 30 days.
   */
  tableClass?: { class: 'STANDARD' | 'STANDARD_INFREQUENT_ACCESS'; lastUpdate?: number; updates: number[] }
  /** The setting is absent for the default key. `keyId` is the KMSMasterKeyId, if a key provider has accepted it. */
  sse?: { type: 'KMS'; keyArn: string; keyId?: string }
  /** If partition keys are hidden, this is the id of their secret among the table's keys. It never changes. */
  keySecretId?: number
  /** A table without that secret may store its partition keys as salted digests. The salt never changes. */
  keySalt?: string
  /** Times of the changes of encryption of the last 24 hours. */
  sseChanges?: number[]
  stream?: { viewType: StreamViewType }
  latestStreamLabel?: string
  /** Disabled streams, oldest first. Expired ones are removed when the next stream is disabled. */
  pastStreams?: PastStream[]
  tags: Tag[]
  /** The tags of the table's streams, by label. */
  streamTags?: { [label: string]: Tag[] }
  /** This is present while recovery is enabled. `id` identifies the archive, and `days` is the recovery period. `earlier` has the archives from before a disaster. */
  pointInTimeRecovery?: { id: string; since: number; days: number; earlier?: string[] }
  /** The source of the items, until the restore or import is complete. */
  filling?: Filling
  /** The ID of the final backup from which the table was undeleted, and the earlier time that was asked for. */
  undeleted?: { backup: string; time?: number }
  /** Whether a restored table had exactly the items of its source. It is absent if they were not compared. */
  matchedSource?: boolean
  /**
   * Query refuses a start key on the inclusive end of its range, as DynamoDB does. A table without this mark has
   * returned such keys, and clients may still hold them, so it answers with an empty page.
   */
  strictStartKeys?: true
  /** The final backup of a DELETING table. It is taken before anything is removed. */
  farewell?: { backup: string; time: number }
  resourcePolicy?: ResourcePolicy
  /** The policies of the table's streams, by label. */
  streamPolicies?: { [label: string]: ResourcePolicy }
  contributorInsights?: ContributorInsights
  /** The requested destinations, newest first. */
  kinesisDestinations?: KinesisDestination[]
  /** The mode is stored as requested. It has no effect without other regions. */
  replicationMode?: 'ENABLED' | 'DISABLED'
  /** The table is global while it has peers in this group. */
  group?: ReplicationGroup
  timeToLive?: { attribute: string; enabled: boolean; changedAt: number }
  partitions: PartitionSlice[]
  /** The controller sets this while it splits or merges partitions. */
  resharding?: Resharding
  /** The number of forks that have missed their deadline since the last split or merge. Each doubles the next one. */
  overdueForks?: number
  /** The partitions that splits and merges have replaced, oldest first. */
  retired?: RetiredPartition[]
  /** The version increases when keys, indexes, stream or TTL change, so that partitions adopt the new schema. */
  schemaVersion?: number
  /**
   * The version that every partition must adopt, if it differs from `schemaVersion`. See cluster/state/tables/schema-versions.ts.
   */
  commonVersion?: number
  /** It is absent while the schemas are in the records of the partitions, as earlier versions stored them. */
  shared?: SchemaDerivation
  /** The id of the last requested change. It shows whether a commit succeeded when its response was lost. */
  changeId?: string
  /** The time at which the status became DELETING. */
  deletedAt?: number
  /** The controller sets this while the table is DELETING, once it has told the partitions to be removed. */
  dropped?: boolean
}

/** A table that is global, or has been. It keeps its last group when it becomes regional again. */
export type GlobalTable = TableRecord & { group: ReplicationGroup }

/** Tells whether the label is that of the table's latest stream or of a disabled one. */
export function hasStreamLabel({ latestStreamLabel, pastStreams = [] }: TableRecord, label: string): boolean {
  return label === latestStreamLabel || pastStreams.some(past => past.label === label)
}

/** Returns the tags of the stream with this label or, without one, those of the table. */
export function tagsOf(table: TableRecord, label: string | undefined): Tag[] {
  return label === undefined ? table.tags : (getOwn(table.streamTags ?? {}, label) ?? [])
}

/** Returns the global indexes that the API calls global secondary indexes. */
export function secondaryIndexesOf({ globalIndexes }: Pick<TableRecord, 'globalIndexes'>): GlobalIndexRecord[] {
  return globalIndexes.filter(index => !index.vector)
}

export function vectorIndexesOf({ globalIndexes }: Pick<TableRecord, 'globalIndexes'>): GlobalIndexRecord[] {
  return globalIndexes.filter(index => index.vector)
}

/** Returns the attributes for which a table's key or an index needs definitions. */
export function definedNames({ keySchema, vector }: Pick<GlobalIndexRecord, 'keySchema' | 'vector'>): string[] {
  return (vector?.searchSchema ?? keySchema).map(({ AttributeName }) => AttributeName)
}

/** Extracts what partitions need from a record: keys, indexes, replication, stream and TTL. */
export function schemaOf(table: TableRecord): TableSchema {
  const types = new Map(table.attributeDefinitions.map(d => [d.AttributeName, d.AttributeType]))
  const indexes = [
    ...table.localIndexes.map(index => indexSchema(index, 'LOCAL', types)),
    ...table.globalIndexes
      .filter(index => index.status !== 'DELETING')
      .map(index => indexSchema(index, 'GLOBAL', types)),
  ]
  indexes.sort((a, b) => (a.name < b.name ? -1 : 1))
  const schema: TableSchema = { tableId: table.id, key: keySchemaOf(table.keySchema, types), indexes }
  if (table.keySalt !== undefined)
    for (const attribute of [schema, ...indexes].flatMap(({ key }) => key.hash))
      if (attribute.type !== 'N') attribute.salt = table.keySalt
  const { keySecretId: secretId } = table
  if (secretId !== undefined) {
    schema.key.hidden = { secretId, domain: '' }
    for (const { id, kind, key } of indexes) key.hidden = { secretId, domain: kind === 'GLOBAL' ? id : '' }
  }
  if (isGlobal(table)) schema.replica = regionFenceOf(table.group)
  // A recovered table has its settings already, but restoring an item is not a change of it.
  if (table.filling) return schema
  if (table.stream) schema.stream = { label: table.latestStreamLabel!, viewType: table.stream.viewType }
  if (table.timeToLive?.enabled) schema.timeToLive = table.timeToLive.attribute
  return schema
}

function indexSchema(
  index: LocalIndexRecord & { vector?: VectorDefinition },
  kind: 'LOCAL' | 'GLOBAL',
  types: Map<string, ScalarType>,
): IndexSchema {
  return {
    id: index.id,
    name: index.name,
    kind,
    key: keySchemaOf(index.keySchema, types),
    projection: projectionOf(index.projection),
    ...(index.vector && { vector: vectorSchema(index.vector, types) }),
  }
}

function vectorSchema({ searchSchema, ...vector }: VectorDefinition, types: Map<string, ScalarType>): VectorSchema {
  const filters = searchSchema
    .filter(element => element.SearchSchemaElementType === 'INLINE_FILTER')
    .map(element => ({ name: element.AttributeName, type: types.get(element.AttributeName)! }))
  return { ...vector, filters }
}

function keySchemaOf(elements: KeySchemaElement[], types: Map<string, ScalarType>): KeySchema {
  const typed = (keyType: 'HASH' | 'RANGE') =>
    elements
      .filter(element => element.KeyType === keyType)
      .map(element => ({ name: element.AttributeName, type: types.get(element.AttributeName)! }))
  return { hash: typed('HASH'), range: typed('RANGE') }
}

function projectionOf(definition: ProjectionDefinition): Projection {
  if (definition.ProjectionType !== 'INCLUDE') return { type: definition.ProjectionType }
  return { type: 'INCLUDE', attributes: definition.NonKeyAttributes ?? [] }
}
