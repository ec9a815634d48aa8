/**
 * Brings a table in line with the settings of its group. Another region has checked each change, so DynamoDB's limits
 * on the frequency of changes do not apply again. The values are still checked against their shapes.
 */
import { isDeepStrictEqual } from 'node:util'
import { validation } from '../../data/model/errors.ts'
import { type ReplicationGroup, settingOf, withSettings } from '../../data/model/replication-group.ts'
import {
  type GlobalIndexRecord,
  type GlobalTable,
  secondaryIndexesOf,
  type TableRecord,
} from '../../data/model/table.ts'
import type { Call } from '../../gateway/operation.ts'
import { attributeDefinitions, billingMode, globalSecondaryIndexes } from '../../gateway/shape/common.ts'
import { decode } from '../../gateway/shape/decode.ts'
import { boolean, type Infer, long, required, type Shape, string, structure } from '../../gateway/shape/shape.ts'
import { tableClass } from '../../gateway/shape/simple-settings.ts'
import { indexSetting, settingName } from '../dynamodb/global-tables/settings.ts'
import { encryptionSetting } from '../dynamodb/tables/encryption.ts'
import { checkGlobalIndex, defineGlobalIndex } from '../dynamodb/tables/indexes.ts'
import { effectiveCeilings, maxWarmThroughput } from '../dynamodb/tables/on-demand.ts'
import type { GlobalIndexRequest, VectorIndexRequest } from '../dynamodb/tables/request.ts'
import { NO_THROUGHPUT } from '../dynamodb/tables/throughput.ts'
import { mergeDefinitions, usedDefinitions } from '../dynamodb/tables/update/definitions.ts'
import { defineVectorIndex, vectorIndexes } from '../dynamodb/tables/vector-indexes.ts'

const units = long({ min: 1 })
const warm = structure({ read: required(long({ min: 0 })), write: required(long({ min: 0 })) })
const indexDefinition = structure({
  attributes: required(attributeDefinitions),
  secondary: globalSecondaryIndexes.of,
  vector: vectorIndexes.of,
})

/** Returns this region's value of a setting. Errors: DynamoError if it does not have the shape. */
export function checkedSetting<S extends Shape>(group: ReplicationGroup, name: string, shape: S): Infer<S> | undefined {
  const value = settingOf(group, name, group.self)
  return value === undefined ? undefined : (decode(structure({ value: shape as Shape }), { value }).value as Infer<S>)
}

/** Errors: DynamoError. */
export function wantedIndex(group: ReplicationGroup, name: string): Infer<typeof indexDefinition> | undefined {
  return checkedSetting(group, settingName('index', name), indexDefinition)
}

/** Errors: DynamoError. */
export function wantedIndexNames(group: ReplicationGroup): string[] {
  const names = Object.keys(group.settings).flatMap(name => /^index\/([^@]+)$/.exec(name)?.[1] ?? [])
  return names.filter(name => wantedIndex(group, name))
}

/** Returns the table with everything adopted that takes effect at once. Errors: DynamoError. */
export function withAdoptedSettings(table: GlobalTable, call: Call, now: number): GlobalTable {
  const group = table.group
  const mode = checkedSetting(group, 'billing', billingMode) ?? table.billingMode
  const next: GlobalTable = {
    ...withCapacity(table, undefined, mode, group),
    billingMode: mode,
    globalIndexes: table.globalIndexes.map(index =>
      index.vector || index.status === 'DELETING' ? index : withCapacity(index, index.name, mode, group),
    ),
  }
  if (mode === 'PAY_PER_REQUEST' && table.billingMode !== mode) next.lastUpdateToPayPerRequest = now

  const wantedClass = checkedSetting(group, 'class', tableClass) ?? 'STANDARD'
  if (wantedClass !== (table.tableClass?.class ?? 'STANDARD'))
    next.tableClass = { class: wantedClass, lastUpdate: now, updates: table.tableClass?.updates ?? [] }

  const attribute = checkedSetting(group, 'ttl', string({ min: 1, max: 255 }))
  const { timeToLive } = table
  if (attribute !== (timeToLive?.enabled ? timeToLive.attribute : undefined))
    next.timeToLive = {
      attribute: attribute ?? timeToLive!.attribute,
      enabled: attribute !== undefined,
      changedAt: now,
    }

  const sse = encryptionSetting(encryptionOf(group), call)
  if (sse?.keyArn !== table.sse?.keyArn) Object.assign(next, { sse, sseChanges: [now] })
  next.group = withHighestWarmth(next, now)
  return JSON.stringify(next) === JSON.stringify(table) ? table : next
}

/** Warm throughput never decreases, so a region that has more than the group's latest value shares its own again. */
function withHighestWarmth(table: GlobalTable, now: number): ReplicationGroup {
  const group = table.group
  const indexes = secondaryIndexesOf(table).filter(index => index.status !== 'DELETING' && isWanted(table, index))
  const values = [table, ...indexes]
    .map((part): [string, unknown] => [
      settingName('warm', part === table ? undefined : part.name),
      part.warmThroughput,
    ])
    .filter(([name, own]) => !isDeepStrictEqual(own, checkedSetting(group, name, warm)))
  return withSettings(group, values, now)
}

function isWanted(table: GlobalTable, index: GlobalIndexRecord): boolean {
  return isDeepStrictEqual(wantedIndex(table.group, index.name), JSON.parse(JSON.stringify(indexSetting(table, index))))
}

export function encryptionOf(group: ReplicationGroup) {
  if (!checkedSetting(group, 'encryption', boolean())) return undefined
  return { Enabled: true, SSEType: 'KMS' as const, KMSMasterKeyId: checkedSetting(group, 'key', string({ max: 2048 })) }
}

function withCapacity<Part extends TableRecord | GlobalIndexRecord>(
  part: Part,
  index: string | undefined,
  mode: TableRecord['billingMode'],
  group: ReplicationGroup,
): Part {
  const value = (kind: string) => checkedSetting(group, settingName(kind, index), units)
  const warmer = checkedSetting(group, settingName('warm', index), warm) ?? part.warmThroughput
  const next = { ...part, warmThroughput: maxWarmThroughput(part.warmThroughput, warmer) }
  if (mode === 'PROVISIONED') {
    // An index that is about to be deleted may have no units.
    const throughput = { ...part.throughput, read: value('read') ?? 1, write: value('write') ?? 1 }
    return { ...next, throughput, onDemandThroughput: undefined }
  }
  const ceilings = effectiveCeilings({ MaxReadRequestUnits: value('maxRead'), MaxWriteRequestUnits: value('maxWrite') })
  return { ...next, throughput: { ...part.throughput, ...NO_THROUGHPUT }, onDemandThroughput: ceilings }
}

/** Returns the table with one more index created or deleted, or the table itself if none is due. Errors: DynamoError. */
export function withNextIndexChange(table: GlobalTable, call: Call): GlobalTable {
  const group = table.group
  const live = table.globalIndexes.filter(({ status }) => status !== 'DELETING')
  const unwanted = live.find(index => !isWanted(table, index))
  if (unwanted) {
    const deleting = { ...unwanted, status: 'DELETING' as const, backfilling: undefined }
    const globalIndexes = table.globalIndexes.map(index => (index === unwanted ? deleting : index))
    return withIndexes(table, globalIndexes, table.attributeDefinitions)
  }
  const name = wantedIndexNames(group).find(each => !table.globalIndexes.some(index => index.name === each))
  if (name === undefined) return table
  const { attributes, secondary, vector } = wantedIndex(group, name)!
  const definitions = mergeDefinitions(table, attributes)
  const uuid = () => call.database.uuid()
  if (secondary) checkGlobalIndex(secondary as GlobalIndexRequest, definitions)
  const index = secondary
    ? defineGlobalIndex(secondary as GlobalIndexRequest, { billingMode: table.billingMode, call, uuid }, 'UpdateTable')
    : vector && defineVectorIndex(vector as VectorIndexRequest, definitions, uuid())
  const isNew = table.status === 'CREATING'
  const next =
    index && withIndexes(table, [...table.globalIndexes, isNew ? index : { ...index, backfilling: false }], definitions)
  // An index that differs from its setting would be deleted and created again without end.
  if (!next || !isWanted(next, index) || index.name !== name || table.localIndexes.some(local => local.name === name))
    throw validation(`The definition of the index ${name} is invalid.`)
  return next
}

function withIndexes(
  table: GlobalTable,
  globalIndexes: GlobalIndexRecord[],
  definitions: TableRecord['attributeDefinitions'],
): GlobalTable {
  const next = { ...table, globalIndexes }
  next.attributeDefinitions = usedDefinitions(next, definitions)
  return table.status === 'CREATING' ? next : { ...next, status: 'UPDATING', updating: 'INDEX' }
}
