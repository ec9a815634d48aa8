/** Translates `spec.tableReplicas` into the ReplicaUpdates of UpdateTable. Pure. */
import {
  isLaterSetting,
  overrideOf,
  type Peer,
  type ReplicationGroup,
  settingOf,
} from '../../server/data/model/replication-group.ts'
import { type GlobalTable, secondaryIndexesOf, type TableRecord } from '../../server/data/model/table.ts'
import { settingName } from '../../server/services/dynamodb/global-tables/settings.ts'
import type { Overrides, TableReplica } from '../resources/table.ts'

/** It removes a maximum of read units. */
const NO_MAXIMUM = -1

/** Returns the overrides that an entry states, by the names of the group's settings. */
export function overridesOf(entry: TableReplica): Overrides {
  const parts = [{ ...entry, indexName: undefined }, ...(entry.globalSecondaryIndexes ?? [])]
  const entries = [
    ['key', entry.kmsMasterKeyID],
    ['class', entry.tableClassOverride],
    ...parts.flatMap(part => [
      [settingName('read', part.indexName), part.provisionedThroughputOverride?.readCapacityUnits],
      [settingName('maxRead', part.indexName), part.onDemandThroughputOverride?.maxReadRequestUnits],
    ]),
  ]
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined))
}

/** Returns the indexes that an entry names and the table lacks. UpdateTable would ignore them. */
export function unknownIndexes({ globalSecondaryIndexes = [] }: TableReplica, record: TableRecord): string[] {
  const names = secondaryIndexesOf(record).map(({ name }) => name)
  return globalSecondaryIndexes.map(({ indexName }) => indexName).filter(name => !names.includes(name))
}

/**
 * Returns the overrides to send. `applied` are those that the resource has set before. An override is set again if a
 * change for all regions has ended it, but not if it was replaced by another override: that may come from auto scaling
 * or from the resource of a third region. An override that is no longer stated returns to this region's value.
 */
export function overrideChanges(record: GlobalTable, peer: Peer, stated: Overrides, applied: Overrides): Overrides {
  const group = record.group
  const valueFor = (name: string, member: string) =>
    settingOf<string | number>(group, name, member) ?? (name.startsWith('maxRead') ? NO_MAXIMUM : undefined)
  const due = Object.entries(stated).filter(
    ([name, value]) => value !== applied[name] || !isOverridden(group, name, peer),
  )
  const dropped = Object.keys(applied)
    .filter(name => stated[name] === undefined && canReset(name, record))
    .map(name => [name, valueFor(name, group.self)] as const)
  const changes = [...due, ...dropped].filter(
    ([name, value]) => value !== undefined && value !== valueFor(name, peer.id),
  )
  return Object.fromEntries(changes) as Overrides
}

function isOverridden({ settings }: ReplicationGroup, name: string, { id }: Peer): boolean {
  const override = settings[overrideOf(name, id)]
  return override !== undefined && isLaterSetting(override, settings[name])
}

/** A key belongs to one region. The other overrides end with their index or billing mode. */
function canReset(name: string, record: TableRecord): boolean {
  const [kind, index] = name.split('/')
  if (index !== undefined && !secondaryIndexesOf(record).some(({ name }) => name === index)) return false
  return kind === 'class' || kind === (record.billingMode === 'PROVISIONED' ? 'read' : 'maxRead')
}

/** Returns the members of a Create or an Update. */
export function memberAction(RegionName: string, overrides: Overrides): object {
  const reads = (index?: string) => {
    const [read, maxRead] = ['read', 'maxRead'].map(kind => overrides[settingName(kind, index)])
    return {
      ...(read !== undefined && { ProvisionedThroughputOverride: { ReadCapacityUnits: read } }),
      ...(maxRead !== undefined && { OnDemandThroughputOverride: { MaxReadRequestUnits: maxRead } }),
    }
  }
  const indexes = [...new Set(Object.keys(overrides).flatMap(name => name.split('/')[1] ?? []))]
  return {
    RegionName,
    KMSMasterKeyId: overrides.key,
    TableClassOverride: overrides.class,
    ...reads(),
    ...(indexes.length > 0 && {
      GlobalSecondaryIndexes: indexes.map(IndexName => ({ IndexName, ...reads(IndexName) })),
    }),
  }
}
