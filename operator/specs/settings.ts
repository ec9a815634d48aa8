/**
 * The settings of a table in one form, whether they come from the resource or from the table itself, so that the two can be
 * compared. Pure.
 */

import { isDeepStrictEqual } from 'node:util'
import { keyArn } from '../../server/data/model/key-arn.ts'
import type { StreamViewType } from '../../server/data/model/schema.ts'
import {
  collect,
  INITIAL_VALUES,
  SIMPLE_SETTINGS,
  type SimpleValues,
  valuesOfRecord,
} from '../../server/data/model/simple-settings.ts'
import type { GlobalIndexRecord, ProvisionedThroughput, TableRecord } from '../../server/data/model/table.ts'
import { canonicalPolicy } from '../../server/gateway/permissions/policy-document.ts'
import type { GlobalIndex, KeyElement, TableSpec, VectorIndex } from '../resources/table.ts'

export type Ceilings = { read: number; write: number }
export type Billing =
  | { mode: 'PROVISIONED'; read: number; write: number }
  | { mode: 'PAY_PER_REQUEST'; ceilings: Ceilings }

export type IndexSetting = {
  keys: string[]
  projection: string
  include: string[]
  throughput: { read: number; write: number } | null
  ceilings: Ceilings
  /** The `keys` of a vector index are its search schema. */
  vector?: { attribute: string; dimensions: number; distance: string }
}

/** Null means disabled. Each global or vector index is a separate setting named `index:NAME`. */
export type Normal = SimpleValues & {
  billing: Billing
  stream: StreamViewType | null
  encryption: { key: string | null } | null
  timeToLive: string | null
  tags: [key: string, value: string][]
  policy: string | null
  /** The recovery period in days. */
  recovery: number | null
  insights: boolean
  [index: `index:${string}`]: IndexSetting | undefined
}

export type Setting = keyof Normal

const NO_CEILINGS: Ceilings = { read: -1, write: -1 }
const RECOVERY_DAYS = 35

/** The values of settings that a spec omits. */
const DEFAULTS: Normal = {
  billing: { mode: 'PAY_PER_REQUEST', ceilings: NO_CEILINGS },
  ...INITIAL_VALUES,
  stream: null,
  encryption: null,
  timeToLive: null,
  tags: [],
  policy: null,
  recovery: null,
  insights: false,
}

/** Returns the settings of a spec with defaults. `given` names those that it states explicitly. */
export function desiredSettings(spec: TableSpec): { normal: Normal; given: Set<Setting> } {
  const said: Partial<Normal> = {}
  if (spec.billingMode ?? spec.provisionedThroughput ?? spec.onDemandThroughput) said.billing = desiredBilling(spec)
  Object.assign(
    said,
    collect(SIMPLE_SETTINGS, 'name', ({ field }) => spec[field]),
  )
  const { streamSpecification: stream, sseSpecification: sse, timeToLive, continuousBackups: backups } = spec
  if (stream) said.stream = stream.streamEnabled ? (stream.streamViewType ?? null) : null
  if (sse) said.encryption = sse.enabled ? { key: sse.kmsMasterKeyID ?? null } : null
  if (timeToLive) said.timeToLive = timeToLive.enabled ? (timeToLive.attributeName ?? null) : null
  if (spec.tags) said.tags = inOrder(spec.tags.map(({ key, value = '' }) => [key, value]))
  if (spec.resourcePolicy !== undefined)
    said.policy = spec.resourcePolicy === '' ? null : canonical(spec.resourcePolicy)
  if (backups)
    said.recovery = backups.pointInTimeRecoveryEnabled ? (backups.recoveryPeriodInDays ?? RECOVERY_DAYS) : null
  if (spec.contributorInsights) said.insights = spec.contributorInsights.startsWith('ENABLE')
  const billing = said.billing ?? DEFAULTS.billing
  for (const index of spec.globalSecondaryIndexes ?? []) said[`index:${index.indexName}`] = desiredIndex(index, billing)
  for (const index of spec.vectorIndexes ?? []) said[`index:${index.indexName}`] = desiredVectorIndex(index)
  return { normal: { ...DEFAULTS, ...said }, given: new Set(Object.keys(said) as Setting[]) }
}

export function actualSettings(record: TableRecord): Normal {
  const { billingMode: mode, onDemandThroughput: limits, tags, timeToLive, resourcePolicy } = record
  const { read, write } = record.throughput
  const normal: Normal = {
    billing: mode === 'PROVISIONED' ? { mode, read, write } : { mode, ceilings: ceilings(limits) },
    ...valuesOfRecord(record),
    stream: record.stream?.viewType ?? null,
    encryption: record.sse ? { key: record.sse.keyArn } : null,
    timeToLive: timeToLive?.enabled ? timeToLive.attribute : null,
    tags: inOrder(tags.map(({ Key, Value }) => [Key, Value])),
    policy: resourcePolicy?.document ?? null,
    recovery: record.pointInTimeRecovery?.days ?? null,
    insights: record.contributorInsights?.enabled ?? false,
  }
  for (const index of record.globalIndexes)
    if (index.status !== 'DELETING') normal[`index:${index.name}`] = actualIndex(index, mode)
  return normal
}

/** Compares two values of a setting. An unspecified encryption key matches any key. */
export function isSame(setting: Setting, a: unknown, b: unknown): boolean {
  if (setting !== 'encryption' || !a || !b) return isDeepStrictEqual(a, b)
  const left = (a as { key: string | null }).key
  const right = (b as { key: string | null }).key
  return left === null || right === null || left === right || namesKey(left, right) || namesKey(right, left)
}

/** Whether an ID or alias stands for the key with this ARN. */
function namesKey(name: string, arn: string): boolean {
  const [, , , region = '', account = ''] = arn.split(':')
  return keyArn(name, { region, account }) === arn
}

function desiredBilling({ billingMode, provisionedThroughput, onDemandThroughput }: TableSpec): Billing {
  const mode = billingMode ?? (provisionedThroughput ? 'PROVISIONED' : 'PAY_PER_REQUEST')
  if (mode === 'PAY_PER_REQUEST') {
    const { maxReadRequestUnits, maxWriteRequestUnits } = onDemandThroughput ?? {}
    return {
      mode,
      ceilings: ceilings({ MaxReadRequestUnits: maxReadRequestUnits, MaxWriteRequestUnits: maxWriteRequestUnits }),
    }
  }
  return { mode, ...unitsOf(provisionedThroughput) }
}

function desiredIndex({ keySchema, projection, ...index }: GlobalIndex, billing: Billing): IndexSetting {
  const { provisionedThroughput, onDemandThroughput: limits } = index
  const defaults = billing.mode === 'PROVISIONED' ? { read: billing.read, write: billing.write } : null
  return {
    keys: keysOf(keySchema),
    projection: projection.projectionType ?? 'ALL',
    include: [...(projection.nonKeyAttributes ?? [])].sort(),
    throughput: defaults && (provisionedThroughput ? unitsOf(provisionedThroughput) : defaults),
    ceilings: ceilings({
      MaxReadRequestUnits: limits?.maxReadRequestUnits,
      MaxWriteRequestUnits: limits?.maxWriteRequestUnits,
    }),
  }
}

function desiredVectorIndex({ searchSchema = [], projection, ...index }: VectorIndex): IndexSetting {
  const { vectorAttribute, dimensions, distanceFunction: distance } = index
  return {
    keys: searchSchema.map(element => `${element.searchSchemaElementType} ${element.attributeName}`).sort(),
    projection: projection.projectionType ?? 'ALL',
    include: [...(projection.nonKeyAttributes ?? [])].sort(),
    throughput: null,
    ceilings: NO_CEILINGS,
    vector: { attribute: vectorAttribute.attributeName, dimensions, distance },
  }
}

function actualIndex(index: GlobalIndexRecord, mode: TableRecord['billingMode']): IndexSetting {
  const setting = {
    keys: index.keySchema.map(({ AttributeName, KeyType }) => `${KeyType} ${AttributeName}`),
    projection: index.projection.ProjectionType,
    include: [...(index.projection.NonKeyAttributes ?? [])].sort(),
    throughput: mode === 'PROVISIONED' ? { read: index.throughput.read, write: index.throughput.write } : null,
    ceilings: ceilings(index.onDemandThroughput),
  }
  if (!index.vector) return setting
  const { searchSchema, ...vector } = index.vector
  const keys = searchSchema.map(element => `${element.SearchSchemaElementType} ${element.AttributeName}`).sort()
  return { ...setting, keys, vector }
}

function keysOf(schema: KeyElement[]): string[] {
  return schema.map(({ attributeName, keyType }) => `${keyType} ${attributeName}`)
}

function unitsOf(given: TableSpec['provisionedThroughput']): Pick<ProvisionedThroughput, 'read' | 'write'> {
  return { read: given?.readCapacityUnits ?? 1, write: given?.writeCapacityUnits ?? 1 }
}

function ceilings(given: TableRecord['onDemandThroughput']): Ceilings {
  return { read: given?.MaxReadRequestUnits ?? -1, write: given?.MaxWriteRequestUnits ?? -1 }
}

function inOrder(tags: [string, string][]): [string, string][] {
  return tags.sort(([a], [b]) => (a < b ? -1 : 1))
}

/** An invalid policy is passed on unchanged, so that the API reports the error. */
function canonical(policy: string): string {
  try {
    return canonicalPolicy(policy)
  } catch {
    return policy
  }
}

/** Returns the fields of a spec that are accepted for compatibility with ACK but have no effect. */
export function unsupportedFields({ sseSpecification, streamSpecification }: TableSpec): string[] {
  return [
    ...(sseSpecification?.kmsMasterKeyRef ? ['sseSpecification.kmsMasterKeyRef'] : []),
    ...(streamSpecification?.resourcePolicy ? ['streamSpecification.resourcePolicy'] : []),
  ]
}
