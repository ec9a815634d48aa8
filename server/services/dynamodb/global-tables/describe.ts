/** The members that a TableDescription has only for a global table. */
import { keyArn } from '../../../data/model/key-arn.ts'
import { isGlobal, type Peer, peersOf, selfOf, settingOf } from '../../../data/model/replication-group.ts'
import {
  type GlobalTable,
  secondaryIndexesOf,
  type TableRecord,
  type WarmThroughput,
} from '../../../data/model/table.ts'
import type { Call } from '../../../gateway/operation.ts'
import { settingName } from './settings.ts'

const MODE = 'ENABLED_WITH_OVERRIDES'

/** Whether a table that serves requests is shown as UPDATING, because it gains a region or leaves its group. */
export function isChangingRegions(table: TableRecord): boolean {
  if (!isGlobal(table)) return false
  return selfOf(table.group).status !== 'ACTIVE' || peersOf(table).some(({ status }) => status === 'CREATING')
}

export function replicaStatus({ status }: Pick<Peer, 'status'>): string {
  return status === 'LEAVING' ? 'UPDATING' : status
}

export function describeGroup(table: TableRecord, call: Call) {
  if (!isGlobal(table)) return {}
  return {
    GlobalTableVersion: '2019.11.21',
    GlobalTableSettingsReplicationMode: MODE,
    DisassociationProtectionEnabled: !table.group.mayDisassociate,
    Replicas: peersOf(table).map(peer => describePeer(table, peer, call)),
  }
}

/** Overrides appear only where they differ from this region's values. */
function describePeer(table: GlobalTable, peer: Peer, { account }: Call) {
  const group = table.group
  const value = <T>(kind: string, index?: string) => settingOf<T>(group, settingName(kind, index), peer.id)
  const differing = <T>(kind: string, index?: string) => {
    const its = value<T>(kind, index)
    return its === settingOf(group, settingName(kind, index), group.self) ? undefined : its
  }
  const overrides = (index?: string) => {
    const isProvisioned = table.billingMode === 'PROVISIONED'
    const units = differing<number>(isProvisioned ? 'read' : 'maxRead', index)
    if (units === undefined) return undefined
    return isProvisioned
      ? { ProvisionedThroughputOverride: { ReadCapacityUnits: units } }
      : { OnDemandThroughputOverride: { MaxReadRequestUnits: units } }
  }
  const warmth = ({ read, write }: WarmThroughput) => ({
    ReadUnitsPerSecond: read,
    WriteUnitsPerSecond: write,
    Status: replicaStatus(peer),
  })
  const indexes = secondaryIndexesOf(table)
    .filter(({ status }) => status !== 'DELETING')
    .map(index => ({ IndexName: index.name, ...overrides(index.name), WarmThroughput: warmth(index.warmThroughput) }))
  const key = table.sse && value<string>('key')
  const TableClass = value<string>('class')
  return {
    RegionName: peer.region,
    ReplicaStatus: replicaStatus(peer),
    KMSMasterKeyId: key && keyArn(key, { region: peer.region, account }),
    ...overrides(),
    WarmThroughput: warmth(table.warmThroughput),
    GlobalSecondaryIndexes: indexes.length > 0 ? indexes : undefined,
    ReplicaTableClassSummary: TableClass !== 'STANDARD' || table.tableClass ? { TableClass } : undefined,
    GlobalTableSettingsReplicationMode: MODE,
  }
}
