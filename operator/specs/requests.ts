/** Builds the DynamoDB requests for a Table. Pure. */
import { requestOfValues, SIMPLE_SETTINGS } from '../../server/data/model/simple-settings.ts'
import { type GlobalIndex, type RestoreFrom, type Table, tableNameOf, type VectorIndex } from '../resources/table.ts'
import type { IndexSetting, Normal, Setting } from './settings.ts'

/** A name in `X-Amz-Target`, and its input. */
export type ApiCall = { operation: string; input: { [member: string]: unknown } }

/** Returns the CreateTable request. Settings that it cannot carry are applied afterwards. */
export function createCall(table: Table, desired: Normal): ApiCall {
  const { spec } = table
  const { stream, encryption, tags, policy } = desired
  const input = {
    ...definition(table, desired),
    LocalSecondaryIndexes: spec.localSecondaryIndexes?.map(index => upper(index)),
    StreamSpecification: stream === null ? undefined : { StreamEnabled: true, StreamViewType: stream },
    SSESpecification: encryption ? encryptionOf(encryption.key) : undefined,
    Tags: tags.length > 0 ? tags.map(([Key, Value]) => ({ Key, Value })) : undefined,
    ResourcePolicy: policy ?? undefined,
    ...requestOfValues(desired),
    WarmThroughput: spec.warmThroughput && upper(spec.warmThroughput),
  }
  return { operation: 'CreateTable', input }
}

/** Returns the request that restores or imports the table. `arn` is that of a backup, or of another namespace's table. */
export function restoreCall(table: Table, desired: Normal, from: RestoreFrom, arn: string | undefined): ApiCall {
  if (from.export) return importCall(table, desired, from.export)
  const { billing } = desired
  const given = table.spec.billingMode ?? table.spec.provisionedThroughput
  const overrides = {
    TargetTableName: tableNameOf(table),
    ...(given && { BillingModeOverride: billing.mode }),
    ...(given && billing.mode === 'PROVISIONED' && { ProvisionedThroughputOverride: throughput(billing) }),
  }
  if (from.pointInTime === undefined)
    return { operation: 'RestoreTableFromBackup', input: { BackupArn: arn, ...overrides } }
  const { tableName, time } = from.pointInTime
  const moment = time === undefined ? { UseLatestRestorableTime: true } : { RestoreDateTime: Date.parse(time) / 1000 }
  const source = arn === undefined ? { SourceTableName: tableName } : { SourceTableArn: arn }
  return { operation: 'RestoreTableToPointInTime', input: { ...source, ...moment, ...overrides } }
}

function importCall(
  table: Table,
  desired: Normal,
  { bucket, prefix, format, compression }: NonNullable<RestoreFrom['export']>,
): ApiCall {
  const input = {
    // The token makes a retry after a crash idempotent.
    ClientToken: table.metadata.uid,
    S3BucketSource: { S3Bucket: bucket, S3KeyPrefix: prefix },
    InputFormat: format,
    InputCompressionType: compression,
    TableCreationParameters: definition(table, desired),
  }
  return { operation: 'ImportTable', input }
}

function definition(table: Table, { billing }: Normal) {
  const { attributeDefinitions, keySchema, globalSecondaryIndexes: indexes, vectorIndexes } = table.spec
  return {
    TableName: tableNameOf(table),
    AttributeDefinitions: attributeDefinitions?.map(upper),
    KeySchema: keySchema?.map(upper),
    GlobalSecondaryIndexes:
      indexes && indexes.length > 0 ? indexes.map(index => indexInput(index, billing)) : undefined,
    ...(vectorIndexes?.length && { VectorIndexes: vectorIndexes.map(vectorIndexInput) }),
    BillingMode: billing.mode,
    ...(billing.mode === 'PROVISIONED' ? { ProvisionedThroughput: throughput(billing) } : limits(billing.ceilings)),
  }
}

/** Returns the requests that change one setting, in order. Some settings must be disabled before they change. */
export function changeCalls(table: Table, arn: string, setting: Setting, desired: Normal, actual: Normal): ApiCall[] {
  const TableName = tableNameOf(table)
  const update = (input: object): ApiCall => ({ operation: 'UpdateTable', input: { TableName, ...input } })
  if (setting.startsWith('index:')) return [update(indexChange(table, setting.slice('index:'.length), desired, actual))]
  const simple = SIMPLE_SETTINGS.find(({ name }) => name === setting)
  if (simple) return [update({ [simple.member]: desired[simple.name] })]
  switch (setting) {
    case 'billing':
      return [update(billingChange(desired, actual))]
    case 'encryption':
      return [
        update({ SSESpecification: desired.encryption ? encryptionOf(desired.encryption.key) : { Enabled: false } }),
      ]
    case 'stream': {
      const off = update({ StreamSpecification: { StreamEnabled: false } })
      const on = update({ StreamSpecification: { StreamEnabled: true, StreamViewType: desired.stream } })
      return [...(actual.stream === null ? [] : [off]), ...(desired.stream === null ? [] : [on])]
    }
    case 'timeToLive': {
      const call = (AttributeName: string | null, Enabled: boolean): ApiCall => {
        return {
          operation: 'UpdateTimeToLive',
          input: { TableName, TimeToLiveSpecification: { AttributeName, Enabled } },
        }
      }
      const off = actual.timeToLive === null ? [] : [call(actual.timeToLive, false)]
      return [...off, ...(desired.timeToLive === null ? [] : [call(desired.timeToLive, true)])]
    }
    case 'tags':
      return tagCalls(arn, desired.tags, actual.tags)
    case 'policy':
      return desired.policy === null
        ? [{ operation: 'DeleteResourcePolicy', input: { ResourceArn: arn } }]
        : [{ operation: 'PutResourcePolicy', input: { ResourceArn: arn, Policy: desired.policy } }]
    case 'recovery': {
      const days = desired.recovery
      const PointInTimeRecoverySpecification =
        days === null
          ? { PointInTimeRecoveryEnabled: false }
          : { PointInTimeRecoveryEnabled: true, RecoveryPeriodInDays: days }
      return [{ operation: 'UpdateContinuousBackups', input: { TableName, PointInTimeRecoverySpecification } }]
    }
    case 'insights': {
      const ContributorInsightsAction = desired.insights ? 'ENABLE' : 'DISABLE'
      return [{ operation: 'UpdateContributorInsights', input: { TableName, ContributorInsightsAction } }]
    }
    default:
      return []
  }
}

function billingChange({ billing, ...desired }: Normal, actual: Normal) {
  if (billing.mode === 'PAY_PER_REQUEST') {
    const isNew = actual.billing.mode !== billing.mode
    return { ...(isNew && { BillingMode: billing.mode }), ...limits(billing.ceilings, isNew) }
  }
  const isNew = actual.billing.mode !== billing.mode
  const indexes = isNew ? indexNames(actual).filter(name => !actual[`index:${name}`]?.vector) : []
  const updates = indexes.map(IndexName => {
    const units = (desired as Normal)[`index:${IndexName}`]?.throughput ?? billing
    return { Update: { IndexName, ProvisionedThroughput: throughput(units) } }
  })
  return {
    BillingMode: billing.mode,
    ProvisionedThroughput: throughput(billing),
    ...(updates.length > 0 && { GlobalSecondaryIndexUpdates: updates }),
  }
}

function indexChange({ spec }: Table, name: string, desired: Normal, actual: Normal) {
  const mine = desired[`index:${name}`]
  const theirs = actual[`index:${name}`]
  if (mine === undefined || (theirs !== undefined && isOther(mine, theirs)))
    return {
      [theirs?.vector ? 'VectorIndexUpdates' : 'GlobalSecondaryIndexUpdates']: [{ Delete: { IndexName: name } }],
    }
  if (theirs === undefined) {
    const AttributeDefinitions = spec.attributeDefinitions?.map(upper)
    const vectorIndex = spec.vectorIndexes?.find(({ indexName }) => indexName === name)
    if (vectorIndex) return { AttributeDefinitions, VectorIndexUpdates: [{ Create: vectorIndexInput(vectorIndex) }] }
    const index = spec.globalSecondaryIndexes!.find(({ indexName }) => indexName === name)!
    return { AttributeDefinitions, GlobalSecondaryIndexUpdates: [{ Create: indexInput(index, desired.billing) }] }
  }
  const units = mine.throughput ? { ProvisionedThroughput: throughput(mine.throughput) } : limits(mine.ceilings, false)
  return { GlobalSecondaryIndexUpdates: [{ Update: { IndexName: name, ...units } }] }
}

/** Whether the index has to be deleted and created again. */
function isOther(a: IndexSetting, b: IndexSetting): boolean {
  const shape = ({ keys, projection, include, vector }: IndexSetting) =>
    JSON.stringify([keys, projection, include, vector?.attribute, vector?.dimensions, vector?.distance])
  return shape(a) !== shape(b)
}

function tagCalls(arn: string, desired: Normal['tags'], actual: Normal['tags']): ApiCall[] {
  const keys = new Set(desired.map(([key]) => key))
  const gone = actual.flatMap(([key]) => (keys.has(key) ? [] : [key]))
  const there = new Map(actual)
  const fresh = desired.filter(([key, value]) => there.get(key) !== value)
  return [
    ...(gone.length > 0 ? [{ operation: 'UntagResource', input: { ResourceArn: arn, TagKeys: gone } }] : []),
    ...(fresh.length > 0
      ? [
          {
            operation: 'TagResource',
            input: { ResourceArn: arn, Tags: fresh.map(([Key, Value]) => ({ Key, Value })) },
          },
        ]
      : []),
  ]
}

function indexInput(index: GlobalIndex, billing: Normal['billing']) {
  const { provisionedThroughput, ...rest } = index
  const units =
    provisionedThroughput ??
    (billing.mode === 'PROVISIONED'
      ? { readCapacityUnits: billing.read, writeCapacityUnits: billing.write }
      : undefined)
  return {
    ...(upper(rest) as object),
    ...(billing.mode === 'PROVISIONED' && { ProvisionedThroughput: units && upper(units) }),
  }
}

function vectorIndexInput(index: VectorIndex) {
  return upper({ ...index, projection: { projectionType: 'ALL', ...index.projection } })
}

function indexNames(normal: Normal): string[] {
  return Object.keys(normal).flatMap(name => (name.startsWith('index:') ? [name.slice('index:'.length)] : []))
}

function throughput({ read, write }: { read: number; write: number }) {
  return { ReadCapacityUnits: read, WriteCapacityUnits: write }
}

/** A new configuration omits absent limits; an update must send -1 to remove them. */
function limits({ read, write }: { read: number; write: number }, isNew = true) {
  const all = Object.entries({ MaxReadRequestUnits: read, MaxWriteRequestUnits: write })
  const sent = all.filter(([, units]) => !isNew || units !== -1)
  return sent.length > 0 ? { OnDemandThroughput: Object.fromEntries(sent) } : {}
}

function encryptionOf(key: string | null) {
  return { Enabled: true, SSEType: 'KMS', ...(key !== null && { KMSMasterKeyId: key }) }
}

/** Converts field names to the API's spelling, such as `indexName` to `IndexName`. */
function upper(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(upper)
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(
    Object.entries(value).map(([name, inner]) => [name[0]!.toUpperCase() + name.slice(1), upper(inner)]),
  )
}
