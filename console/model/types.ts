/** The parts of DynamoDB's wire format that the console reads. Times are seconds since the epoch. */

/** Exactly one member is set. Numbers stay text, and binary values stay base64. */
export type Value = {
  S?: string
  N?: string
  B?: string
  BOOL?: boolean
  NULL?: true
  SS?: string[]
  NS?: string[]
  BS?: string[]
  L?: Value[]
  M?: Item
}
export type ValueType = keyof Value
export type Item = Record<string, Value>

export type KeyType = 'S' | 'N' | 'B'
export type KeyElement = { AttributeName: string; KeyType: 'HASH' | 'RANGE' }

export type Capacity = {
  ProvisionedThroughput?: { ReadCapacityUnits: number; WriteCapacityUnits: number }
  OnDemandThroughput?: { MaxReadRequestUnits?: number; MaxWriteRequestUnits?: number }
}

export type Index = Capacity & {
  IndexName: string
  /** Only global indexes have a status. */
  IndexStatus?: string
  KeySchema: KeyElement[]
  Projection: { ProjectionType: string; NonKeyAttributes?: string[] }
  ItemCount: number
  IndexSizeBytes: number
}

export type VectorIndex = Pick<Index, 'IndexName' | 'Projection' | 'ItemCount' | 'IndexSizeBytes'> & {
  IndexStatus: string
  VectorAttribute: { AttributeName: string }
  Dimensions: number
  DistanceFunction: 'COSINE' | 'DOT_PRODUCT' | 'EUCLIDEAN'
  SearchSchema?: { AttributeName: string; SearchSchemaElementType: 'HASH' | 'INLINE_FILTER' }[]
}

export type Table = Capacity & {
  TableName: string
  TableArn: string
  TableId: string
  TableStatus: string
  CreationDateTime: number
  KeySchema: KeyElement[]
  AttributeDefinitions: { AttributeName: string; AttributeType: KeyType }[]
  ItemCount: number
  TableSizeBytes: number
  GlobalSecondaryIndexes?: Index[]
  LocalSecondaryIndexes?: Index[]
  VectorIndexes?: VectorIndex[]
  Replicas?: { RegionName: string }[]
  BillingModeSummary?: { BillingMode: string }
  WarmThroughput?: { ReadUnitsPerSecond: number; WriteUnitsPerSecond: number }
  StreamSpecification?: { StreamViewType: string }
  LatestStreamArn?: string
  SSEDescription?: { Status: string; KMSMasterKeyArn?: string }
  TableClassSummary?: { TableClass: string }
  DeletionProtectionEnabled?: boolean
  RestoreSummary?: { RestoreDateTime: number }
}

export type ApiRequest = { operation: string; input: Record<string, unknown> }

/** A response of Query, Scan or ExecuteStatement. */
export type ItemPage = {
  Items?: Item[]
  ScannedCount?: number
  LastEvaluatedKey?: Item
  NextToken?: string
  ConsumedCapacity?: { CapacityUnits: number }
}

/** The values of a form by field name. An unchecked checkbox is absent. */
export type FormValues = Record<string, string | undefined>
