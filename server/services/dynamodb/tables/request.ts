/** The types of CreateTable and UpdateTable requests after their shapes have been checked. */

import type { DistanceFunction, StreamViewType } from '../../../data/model/schema.ts'
import type { SimpleRequest } from '../../../data/model/simple-settings.ts'
import type {
  AttributeDefinition,
  KeySchemaElement,
  OnDemandThroughput,
  SearchSchemaElement,
  TableRecord,
  Tag,
} from '../../../data/model/table.ts'

export type BillingMode = TableRecord['billingMode']
export type ThroughputRequest = { ReadCapacityUnits: number; WriteCapacityUnits: number }
export type WarmRequest = { ReadUnitsPerSecond?: number; WriteUnitsPerSecond?: number }
export type StreamRequest = { StreamEnabled: boolean; StreamViewType?: StreamViewType }
export type EncryptionRequest = { Enabled?: boolean; SSEType?: 'AES256' | 'KMS'; KMSMasterKeyId?: string }
export type ProjectionRequest = { ProjectionType?: 'ALL' | 'KEYS_ONLY' | 'INCLUDE'; NonKeyAttributes?: string[] }

export type LocalIndexRequest = { IndexName: string; KeySchema: KeySchemaElement[]; Projection: ProjectionRequest }

/** Throughput of a table or a global index. */
type Throughputs = {
  ProvisionedThroughput?: ThroughputRequest
  OnDemandThroughput?: OnDemandThroughput
  WarmThroughput?: WarmRequest
}

export type GlobalIndexRequest = LocalIndexRequest & Throughputs

export type VectorIndexRequest = {
  IndexName: string
  VectorAttribute: { AttributeName: string }
  Dimensions: number
  DistanceFunction: DistanceFunction
  SearchSchema?: SearchSchemaElement[]
  Projection: ProjectionRequest
}

export type IndexThroughputRequest = { IndexName: string } & Throughputs

/** Settings that CreateTable and UpdateTable share. */
type Settings = Throughputs &
  SimpleRequest & {
    AttributeDefinitions?: AttributeDefinition[]
    BillingMode?: BillingMode
    StreamSpecification?: StreamRequest
    SSESpecification?: EncryptionRequest
    GlobalTableSettingsReplicationMode?: 'ENABLED' | 'DISABLED' | 'ENABLED_WITH_OVERRIDES'
  }

export type CreateRequest = Settings & {
  KeySchema?: KeySchemaElement[]
  LocalSecondaryIndexes?: LocalIndexRequest[]
  GlobalSecondaryIndexes?: GlobalIndexRequest[]
  VectorIndexes?: VectorIndexRequest[]
  Tags?: Tag[]
  ResourcePolicy?: string
}

export type IndexUpdateRequest = {
  Create?: GlobalIndexRequest
  Update?: IndexThroughputRequest
  Delete?: { IndexName: string }
}

type RegionRequest = { RegionName: string }

type ReadOverrides = {
  ProvisionedThroughputOverride?: { ReadCapacityUnits?: number }
  OnDemandThroughputOverride?: OnDemandThroughput
}

export type MemberRequest = RegionRequest &
  ReadOverrides & {
    KMSMasterKeyId?: string
    TableClassOverride?: SimpleRequest['TableClass']
    GlobalSecondaryIndexes?: (ReadOverrides & { IndexName: string })[]
  }

export type UpdateRequest = Settings & {
  GlobalSecondaryIndexUpdates?: IndexUpdateRequest[]
  VectorIndexUpdates?: { Create?: VectorIndexRequest; Delete?: { IndexName: string } }[]
  ReplicaUpdates?: {
    Create?: MemberRequest
    Update?: MemberRequest
    Delete?: RegionRequest
    Disassociate?: RegionRequest
  }[]
  DisassociationProtectionEnabled?: boolean
  MultiRegionConsistency?: 'EVENTUAL' | 'STRONG'
  GlobalTableWitnessUpdates?: object[]
}
