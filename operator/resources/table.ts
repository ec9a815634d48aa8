/** The custom resource Table, as crds/table.yaml has it. */

import type { SimpleField } from '../../server/data/model/simple-settings.ts'
import type { Kind } from '../kube/kinds.ts'
import type { Condition, KubeObject } from '../kube/objects.ts'
import type { TableSpec } from './specs.ts'

export const GROUP = 'tavola.dev'
export const VERSION = 'v1beta1'
export const API_VERSION = `${GROUP}/${VERSION}`

export type { TableSpec }

type Member<Name extends keyof TableSpec> = NonNullable<TableSpec[Name]>

/** The members that the API can also change. Their names are those of AWS Controllers for Kubernetes (ACK). */
export type Settings = Pick<
  TableSpec,
  | 'billingMode'
  | 'provisionedThroughput'
  | 'onDemandThroughput'
  | 'warmThroughput'
  | SimpleField
  | 'streamSpecification'
  | 'sseSpecification'
  | 'timeToLive'
  | 'tags'
  | 'resourcePolicy'
  | 'continuousBackups'
  | 'contributorInsights'
  | 'globalSecondaryIndexes'
  | 'vectorIndexes'
>

export type KeyElement = Member<'keySchema'>[number]
export type AttributeDefinition = Member<'attributeDefinitions'>[number]
export type LocalIndex = Member<'localSecondaryIndexes'>[number]
export type GlobalIndex = Member<'globalSecondaryIndexes'>[number]
export type VectorIndex = Member<'vectorIndexes'>[number]
export type RestoreFrom = Member<'restoreFrom'>
/** The table of the same name in another region. */
export type TableReplica = Member<'tableReplicas'>[number]
/** The overrides of one region; see specs/regions.ts. */
export type Overrides = Record<string, string | number>
/** With `central`, the other fields have no effect. */
export type Storage = Member<'storage'>

export const DEDICATED: Storage = { nodes: 3, size: '10Gi' }
export const CENTRAL: Storage = { ...DEDICATED, central: true }

/** How far a large backup, restore or import is. `summary` is the text of the printer column. */
export type JobProgress = { percent: number; remainingSeconds?: number; summary: string; updateTime: string }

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
  progress?: JobProgress
  replicas?: { wanted: number; healthy: number; summary: string }
  zones?: string[]
  zoneSummary?: string
  storage?: { pool: string; statefulSet: string; nodes: number; readyNodes: number; selector: string }
  /** What resource and table last agreed on; see specs/settings.ts. */
  synced?: Settings
  tableReplicas?: { regionName: string; replicaStatus: string }[]
  /** The regions that were listed while they had the table, with the overrides that were last applied. */
  syncedReplicas?: Record<string, Overrides>
}

export type Table = KubeObject & { spec: TableSpec; status?: TableStatus }

export const TABLES: Kind<Table> = { apiVersion: API_VERSION, kind: 'Table', plural: 'tables' }

/** The finalizer keeps a resource until the operator has cleaned up. */
export const FINALIZER = `${GROUP}/operator`
/** This annotation is `api` on Tables that the operator created for existing tables. */
export const ORIGIN = `${GROUP}/origin`

/** This annotation lists other namespaces of the shared account that may adopt or restore the table. */
export const SHARED_WITH = `${GROUP}/shared-with`
/** If this annotation is `true`, the listed namespaces of other accounts may restore the table too. */
export const SHARE_ACROSS_ACCOUNTS = `${GROUP}/share-across-accounts`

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
