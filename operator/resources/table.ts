/** The custom resource Table, as crds/table.yaml has it. */

import type { Kind } from '../kube/kinds.ts'
import type { Condition, KubeObject, ResourceRequirements } from '../kube/objects.ts'
import type { CapacityScaling, StorageScaling } from './scaling.ts'

export const GROUP = 'tavola.dev'
/** The operator uses this version for the kinds that have it, so that it also works with older definitions. */
export const API_VERSION = `${GROUP}/v1alpha1`
export const BETA_VERSION = `${GROUP}/v1beta1`

/** The field names are those of AWS Controllers for Kubernetes (ACK). */
export type Settings = {
  billingMode?: 'PROVISIONED' | 'PAY_PER_REQUEST'
  provisionedThroughput?: { readCapacityUnits: number; writeCapacityUnits: number }
  onDemandThroughput?: { maxReadRequestUnits?: number; maxWriteRequestUnits?: number }
  warmThroughput?: { readUnitsPerSecond?: number; writeUnitsPerSecond?: number }
  tableClass?: 'STANDARD' | 'STANDARD_INFREQUENT_ACCESS'
  deletionProtectionEnabled?: boolean
  streamSpecification?: { streamEnabled?: boolean; streamViewType?: string; resourcePolicy?: string }
  sseSpecification?: { enabled?: boolean; sseType?: string; kmsMasterKeyID?: string; kmsMasterKeyRef?: object }
  timeToLive?: { attributeName?: string; enabled?: boolean }
  tags?: { key: string; value?: string }[]
  resourcePolicy?: string
  continuousBackups?: { pointInTimeRecoveryEnabled?: boolean; recoveryPeriodInDays?: number }
  contributorInsights?: 'ENABLE' | 'DISABLE' | 'ENABLED' | 'DISABLED'
  globalSecondaryIndexes?: GlobalIndex[]
  vectorIndexes?: VectorIndex[]
}

export type KeyElement = { attributeName: string; keyType: 'HASH' | 'RANGE' }
export type AttributeDefinition = { attributeName: string; attributeType: 'S' | 'N' | 'B' }

export type LocalIndex = {
  indexName: string
  keySchema: KeyElement[]
  projection: { projectionType?: string; nonKeyAttributes?: string[] }
}

export type GlobalIndex = LocalIndex & Pick<Settings, 'provisionedThroughput' | 'onDemandThroughput' | 'warmThroughput'>

export type VectorIndex = Omit<LocalIndex, 'keySchema'> & {
  vectorAttribute: { attributeName: string }
  dimensions: number
  distanceFunction: string
  searchSchema?: { attributeName: string; searchSchemaElementType: 'HASH' | 'INLINE_FILTER' }[]
}

export type RestoreFrom = {
  backup?: { name?: string; arn?: string }
  pointInTime?: { tableName: string; time?: string }
  export?: { bucket: string; prefix?: string; format: 'DYNAMODB_JSON' | 'ION' | 'CSV'; compression: string }
}

/** With `central`, the other fields have no effect. */
export type Storage = {
  central?: boolean
  pool?: string
  nodes: number
  size: string
  storageClassName?: string
  autoScaling?: StorageScaling
}

export const DEDICATED: Storage = { nodes: 3, size: '10Gi' }
export const CENTRAL: Storage = { ...DEDICATED, central: true }

export type TableSpec = Settings & {
  tableName?: string
  attributeDefinitions?: AttributeDefinition[]
  keySchema?: KeyElement[]
  localSecondaryIndexes?: LocalIndex[]
  autoScaling?: CapacityScaling[]
  storage?: Storage
  replicas: number
  partitions?: number
  zones?: string[]
  resources?: ResourceRequirements
  tableReplicas?: object[]
  restoreFrom?: RestoreFrom
  deletionPolicy: 'Retain' | 'Delete'
  paused: boolean
}

export type TableStatus = {
  observedGeneration?: number
  conditions?: Condition[]
  tableName?: string
  tableStatus?: string
  tableArn?: string
  tableId?: string
  billingMode?: string
  creationDateTime?: string
  itemCount?: number
  tableSizeBytes?: number
  latestStreamArn?: string
  indexes?: { name: string; status?: string; backfilling?: boolean; itemCount?: number; indexSizeBytes?: number }[]
  partitions?: number
  replicas?: { wanted: number; healthy: number; summary: string }
  zones?: string[]
  zoneSummary?: string
  storage?: { pool: string; statefulSet: string; nodes: number; readyNodes: number; selector: string }
  /** What resource and table last agreed on; see specs/settings.ts. */
  synced?: Settings
}

export type Table = KubeObject & { spec: TableSpec; status?: TableStatus }

export const TABLES: Kind<Table> = { apiVersion: API_VERSION, kind: 'Table', plural: 'tables' }

/** The finalizer keeps a resource until the operator has cleaned up. */
export const FINALIZER = `${GROUP}/operator`
/** This annotation is `api` on Tables that the operator created for existing tables. */
export const ORIGIN = `${GROUP}/origin`

/** This annotation lists other namespaces of the shared account that may adopt or restore the table. */
export const SHARED_WITH = `${GROUP}/shared-with`

export function storageOf({ spec }: Table): Storage {
  return spec.storage ?? CENTRAL
}

export function isFromApi({ metadata }: Table): boolean {
  return metadata.annotations?.[ORIGIN] === 'api'
}

/** The table's name in the DynamoDB API. */
export function tableNameOf({ spec, metadata }: Table): string {
  return spec.tableName ?? metadata.name
}
