/** Turns the description of a table into valid CreateTable input. Members keep the API's spelling. */

import type { StreamViewType } from '../../data/model/schema.ts'
import { requestOfValues, type SimpleRequest, valuesOfDescription } from '../../data/model/simple-settings.ts'
import type {
  AttributeDefinition,
  KeySchemaElement,
  OnDemandThroughput,
  ProjectionDefinition,
} from '../../data/model/table.ts'
import type { VectorIndexRequest } from '../../services/dynamodb/tables/request.ts'

type Throughput = { ReadCapacityUnits: number; WriteCapacityUnits: number }
type Capacity = { ProvisionedThroughput?: Throughput; OnDemandThroughput?: OnDemandThroughput }
type LocalIndex = { IndexName: string; KeySchema: KeySchemaElement[]; Projection: ProjectionDefinition }
type GlobalIndex = LocalIndex & Capacity
type VectorIndex = VectorIndexRequest & { Projection: ProjectionDefinition }
type BillingMode = 'PROVISIONED' | 'PAY_PER_REQUEST'

type CommonMembers = Capacity &
  SimpleRequest & {
    TableName: string
    AttributeDefinitions: AttributeDefinition[]
    KeySchema: KeySchemaElement[]
    LocalSecondaryIndexes?: LocalIndex[]
    StreamSpecification?: { StreamEnabled: boolean; StreamViewType?: StreamViewType }
  }

export type CreateTableInput = CommonMembers & {
  BillingMode?: BillingMode
  GlobalSecondaryIndexes?: GlobalIndex[]
  VectorIndexes?: VectorIndex[]
  SSESpecification?: { Enabled?: boolean; SSEType?: string; KMSMasterKeyId?: string }
}

/** The member `Table` of DescribeTable's output. */
export type TableDescription = CommonMembers & {
  TableArn?: string
  TableId?: string
  TableStatus?: string
  CreationDateTime?: number
  ItemCount?: number
  TableSizeBytes?: number
  BillingModeSummary?: { BillingMode?: BillingMode }
  GlobalSecondaryIndexes?: (GlobalIndex & { IndexStatus?: string })[]
  LatestStreamArn?: string
  SSEDescription?: { Status?: string; SSEType?: string; KMSMasterKeyArn?: string }
  TableClassSummary?: { TableClass?: string }
  Replicas?: { RegionName: string }[]
  VectorIndexes?: (VectorIndex & { IndexStatus?: string })[]
}

/** A KMS key belongs to one account and region, so an encrypted table gets the default key of its new place. */
export function createInputOf(table: TableDescription): CreateTableInput {
  const isProvisioned =
    table.BillingModeSummary?.BillingMode !== 'PAY_PER_REQUEST' &&
    Boolean(table.ProvisionedThroughput?.ReadCapacityUnits)
  const capacityOf = isProvisioned ? provisionedCapacity : onDemandCapacity
  const locals = (table.LocalSecondaryIndexes ?? []).map(indexOf)
  const globals = (table.GlobalSecondaryIndexes ?? [])
    .filter(index => index.IndexStatus !== 'DELETING')
    .map(index => ({ ...indexOf(index), ...capacityOf(index) }))
  const vectors = (table.VectorIndexes ?? []).filter(index => index.IndexStatus !== 'DELETING').map(vectorIndexOf)
  const elements = [
    ...[table, ...locals, ...globals].flatMap(each => each.KeySchema),
    ...vectors.flatMap(index => index.SearchSchema ?? []),
  ]
  const keys = new Set(elements.map(element => element.AttributeName))
  return {
    TableName: table.TableName,
    AttributeDefinitions: table.AttributeDefinitions.filter(({ AttributeName }) => keys.has(AttributeName)),
    KeySchema: table.KeySchema,
    BillingMode: isProvisioned ? 'PROVISIONED' : 'PAY_PER_REQUEST',
    ...capacityOf(table),
    ...(locals.length > 0 && { LocalSecondaryIndexes: locals }),
    ...(globals.length > 0 && { GlobalSecondaryIndexes: globals }),
    ...(vectors.length > 0 && { VectorIndexes: vectors }),
    ...(table.StreamSpecification?.StreamEnabled && { StreamSpecification: table.StreamSpecification }),
    ...(table.SSEDescription?.SSEType === 'KMS' && { SSESpecification: { Enabled: true, SSEType: 'KMS' } }),
    ...requestOfValues(valuesOfDescription(table)),
  }
}

/** Returns a sentence for each part of the table that `createInputOf` leaves out. */
export function omissionsOf({ Replicas = [], SSEDescription }: TableDescription): string[] {
  const key = SSEDescription?.KMSMasterKeyArn
  return [
    ...Replicas.map(
      ({ RegionName }) => `The region ${RegionName} is left out. UpdateTable can add regions to the copy.`,
    ),
    ...(key ? [`The KMS key ${key} is replaced by the default key.`] : []),
  ]
}

function indexOf({ IndexName, KeySchema, Projection }: LocalIndex): LocalIndex {
  return { IndexName, KeySchema, Projection: projectionOf(Projection) }
}

function vectorIndexOf(index: VectorIndex): VectorIndex {
  const { IndexName, VectorAttribute, Dimensions, DistanceFunction, SearchSchema } = index
  const Projection = projectionOf(index.Projection)
  return {
    IndexName,
    VectorAttribute,
    Dimensions,
    DistanceFunction,
    Projection,
    ...(SearchSchema?.length && { SearchSchema }),
  }
}

function projectionOf({ ProjectionType, NonKeyAttributes }: ProjectionDefinition): ProjectionDefinition {
  return { ProjectionType, ...(NonKeyAttributes?.length && { NonKeyAttributes }) }
}

function provisionedCapacity({ ProvisionedThroughput: units }: Capacity): Capacity {
  const ReadCapacityUnits = units?.ReadCapacityUnits || 1
  const WriteCapacityUnits = units?.WriteCapacityUnits || 1
  return { ProvisionedThroughput: { ReadCapacityUnits, WriteCapacityUnits } }
}

/** A maximum that was removed is described as -1. */
function onDemandCapacity({ OnDemandThroughput = {} }: Capacity): Capacity {
  const maxima = Object.entries(OnDemandThroughput).filter(([, units]) => units > 0)
  return maxima.length > 0 ? { OnDemandThroughput: Object.fromEntries(maxima) } : {}
}
