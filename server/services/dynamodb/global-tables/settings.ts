/**
 * The settings that the regions of a global table share. A name is a kind, followed by `/INDEX` if it belongs to an
 * index. Null means that the setting is off. services/global-tables/adopt-settings.ts applies them.
 */
import { keyArn } from '../../../data/model/key-arn.ts'
import {
  isGlobal,
  overrideOf,
  type ReplicationGroup,
  settingOf,
  withSettings,
} from '../../../data/model/replication-group.ts'
import { definedNames, type GlobalIndexRecord, type GlobalTable, type TableRecord } from '../../../data/model/table.ts'
import type { Call } from '../../../gateway/operation.ts'
import { DEFAULT_ALIAS } from '../tables/encryption.ts'
import { unitQuotas } from '../tables/limits.ts'
import { vectorIndexInfo } from '../tables/vector-indexes.ts'

/** The value of `readScaling` and `writeScaling`. */
export type ScalingSetting = {
  min: number
  max: number
  policy?: {
    name: string
    TargetValue: number
    DisableScaleIn?: boolean
    ScaleInCooldown?: number
    ScaleOutCooldown?: number
  }
}

/** The share of the capacity, in percent, that a default policy aims to use. */
const DEFAULT_TARGET = 70

type Place = Pick<Call, 'region' | 'account'>

export function settingName(kind: string, index?: string): string {
  return index === undefined ? kind : `${kind}/${index}`
}

/** Returns an index as a request would define it, without its throughput. */
export function indexSetting({ attributeDefinitions }: TableRecord, index: GlobalIndexRecord): object {
  const names = definedNames(index)
  const attributes = attributeDefinitions.filter(({ AttributeName }) => names.includes(AttributeName))
  return {
    attributes: attributes.toSorted((a, b) => (a.AttributeName < b.AttributeName ? -1 : 1)),
    ...(index.vector
      ? { vector: vectorIndexInfo(index) }
      : { secondary: { IndexName: index.name, KeySchema: index.keySchema, Projection: index.projection } }),
  }
}

/** Returns the key that the table's owner has chosen, if it is not the default key. */
export function customerKeyOf({ sse }: TableRecord, place: Place): string | undefined {
  return !sse || sse.keyArn === keyArn(DEFAULT_ALIAS, place) ? undefined : (sse.keyId ?? sse.keyArn)
}

/** Keys belong to one region, so `key` has only overrides. */
function settingsOf(table: TableRecord, self: string, place: Place): Map<string, unknown> {
  const settings = new Map<string, unknown>([
    ['billing', table.billingMode],
    ['class', table.tableClass?.class ?? 'STANDARD'],
    ['ttl', table.timeToLive?.enabled ? table.timeToLive.attribute : null],
    ['encryption', table.sse !== undefined],
    [overrideOf('key', self), customerKeyOf(table, place) ?? null],
  ])
  const indexes = table.globalIndexes.filter(({ status }) => status !== 'DELETING')
  for (const index of indexes) settings.set(settingName('index', index.name), indexSetting(table, index))
  for (const part of [table, ...indexes.filter(({ vector }) => !vector)]) {
    const set = (kind: string, value: unknown) =>
      settings.set(settingName(kind, part === table ? undefined : part.name), value)
    set('warm', part.warmThroughput)
    set('maxRead', part.onDemandThroughput?.MaxReadRequestUnits ?? null)
    set('maxWrite', part.onDemandThroughput?.MaxWriteRequestUnits ?? null)
    if (table.billingMode === 'PROVISIONED')
      for (const access of ['read', 'write'] as const) set(access, part.throughput[access])
  }
  return settings
}

/** Returns a group in which the table is the only member. */
export function newGroup(table: TableRecord, self: string, place: Place, now: number): ReplicationGroup {
  const members = { [self]: { region: place.region, status: 'ACTIVE' as const, createdAt: now } }
  return withSettings({ self, members, settings: {} }, [...settingsOf(table, self, place)], now)
}

/** Records in the group what a request has changed, so that the other regions follow. */
export function withSharedChanges(before: TableRecord, after: TableRecord, call: Call, time: number): TableRecord {
  if (!isGlobal(after)) return after
  const group = after.group
  const old = settingsOf(before, group.self, call)
  const now = settingsOf(after, group.self, call)
  for (const name of old.keys()) if (name.startsWith('index/') && !now.has(name)) now.set(name, null)
  // Each region has its own readers, so auto scaling changes only that region's read capacity.
  const nameOf = (name: string) => (call.isScaling && /^read\b/.test(name) ? overrideOf(name, group.self) : name)
  const changes = [...now]
    .filter(([name, value]) => JSON.stringify(value) !== JSON.stringify(old.get(name)))
    .map(([name, value]): [string, unknown] => [nameOf(name), value])
  return {
    ...after,
    group: withSettings(group, [...changes, ...newWriteScaling(before, after, call)], time),
  }
}

/**
 * A table or index that becomes provisioned gets auto scaling for its writes, because it must take those of all regions.
 * An index follows its table's settings, and the range always includes the requested capacity.
 */
function newWriteScaling(before: TableRecord, after: GlobalTable, call: Call): [string, ScalingSetting][] {
  if (after.billingMode !== 'PROVISIONED') return []
  const known = before.billingMode === 'PROVISIONED' ? [before, ...before.globalIndexes].map(({ id }) => id) : []
  const parts = [after, ...after.globalIndexes].filter(({ id, status }) => !known.includes(id) && status !== 'DELETING')
  return parts.map(part => {
    const index = part === after ? undefined : part.name
    const name = settingName('writeScaling', index)
    const earlier = settingOf<ScalingSetting>(after.group, name)
    const { write } = part.throughput
    const {
      min = write,
      max = unitQuotas(call).table,
      policy,
    } = earlier ?? settingOf<ScalingSetting>(after.group, 'writeScaling') ?? {}
    const named = {
      TargetValue: DEFAULT_TARGET,
      ...policy,
      name: earlier?.policy?.name ?? defaultPolicyName('Write', after.name, index),
    }
    return [name, { min: Math.min(min, write), max: Math.max(max, write), policy: named }]
  })
}

export function defaultPolicyName(access: 'Read' | 'Write', table: string, index: string | undefined): string {
  return `DynamoDB${access}CapacityUtilization:table/${table}${index ? `/index/${index}` : ''}`
}
