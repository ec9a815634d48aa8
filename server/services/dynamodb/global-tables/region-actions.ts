/** Runs the ReplicaUpdates of UpdateTable. It changes only this region's record; the controller tells the others. */
import { type DynamoError, dynamo, invalidParameter, validation } from '../../../data/model/errors.ts'
import {
  isGlobal,
  overrideOf,
  type Peer,
  peersOf,
  type ReplicationGroup,
  selfOf,
  withSettings,
  withStatus,
} from '../../../data/model/replication-group.ts'
import { type GlobalTable, secondaryIndexesOf, type TableRecord } from '../../../data/model/table.ts'
import type { Call } from '../../../gateway/operation.ts'
import { checkExists } from '../tables/in-use.ts'
import { DAY } from '../tables/limits.ts'
import { checkCeilings } from '../tables/on-demand.ts'
import type { MemberRequest, UpdateRequest } from '../tables/request.ts'
import { streamLabel } from '../tables/stream.ts'
import { checkMaximum } from '../tables/throughput.ts'
import { type Change, type Context, done, updating } from '../tables/update/change.ts'
import { customerKeyOf, newGroup, settingName } from './settings.ts'

export function changeRegions(change: Change, request: UpdateRequest, context: Context): Change {
  const { DisassociationProtectionEnabled: isProtected, ReplicaUpdates = [] } = request
  if (isProtected !== undefined) return changeProtection(change, isProtected)
  const { Create, Delete, Disassociate } = ReplicaUpdates.find(update => Object.keys(update).length > 0) ?? {}
  if (Create) return create(change, Create, request, context)
  if (Delete) return remove(change, Delete.RegionName, context)
  if (Disassociate) return disassociate(change, Disassociate.RegionName, context)
  return ReplicaUpdates.reduce((soFar, { Update }) => (Update ? update(soFar, Update, context) : soFar), change)
}

/** Whether `checkWithPeers` has anything to check. */
export function concernsPeers(table: TableRecord, request: UpdateRequest): boolean {
  return request.ReplicaUpdates !== undefined || (isGlobal(table) && addsIndex(request))
}

function addsIndex({ GlobalSecondaryIndexUpdates = [], BillingMode }: UpdateRequest): boolean {
  return BillingMode !== 'PAY_PER_REQUEST' && GlobalSecondaryIndexUpdates.some(({ Create }) => Create)
}

/** Checks that the other regions can follow a request. Errors: ValidationException. */
export async function checkWithPeers(table: TableRecord, request: UpdateRequest, call: Call) {
  const { Create, Delete, Disassociate } = request.ReplicaUpdates?.find(update => Object.keys(update).length > 0) ?? {}
  if (addsIndex(request)) await call.regionChecks!.checkWriteScaling(table)
  if (Disassociate) await call.regionChecks!.checkReachable(table)
  if (Create) await call.regionChecks!.checkNew(table, Create.RegionName, Create.KMSMasterKeyId)
  if (!Delete) return
  checkGlobal(table)
  await call.regionChecks!.checkDeletable(table, peerIn(table, Delete.RegionName))
}

function create(change: Change, action: MemberRequest, request: UpdateRequest, { call, now }: Context): Change {
  const { record } = change
  const { RegionName: region, KMSMasterKeyId: key } = action
  checkOtherRegion(region, call)
  if (request.MultiRegionConsistency === 'STRONG') throw strongIsRefused(region, call)
  const regions = call.regionChecks?.regions() ?? []
  if (!regions.includes(region))
    throw validation(
      `Region ${region} is not supported. The latest version of global tables are only supported in the following regions: [${[call.region, ...regions].join(', ')}]`,
    )
  const peers = peersOf(record)
  if (peers.some(peer => peer.region === region && peer.status !== 'CREATING')) throw replicaExists(record.name)
  checkSettled(record)
  if (customerKeyOf(record, call) !== undefined && key === undefined)
    throw invalidParameter('KMSMasterKeyId must be specified for each replica.')
  const newId = () => call.database.uuid().replaceAll('-', '').slice(-12)
  const group = isGlobal(record) ? record.group : newGroup(record, newId(), call, now)
  const id = newId()
  // Members are ordered by this time, whatever the clocks of their regions say.
  const createdAt = Math.max(now, ...Object.values(group.members).map(member => member.createdAt + 1))
  const members = { ...group.members, [id]: { region, status: 'CREATING' as const, createdAt, source: group.self } }
  const next = { group: withOverrides({ ...group, members }, id, record, action, { call, now }) }
  if (record.stream) return done(change, next)
  const stream = {
    stream: { viewType: 'NEW_AND_OLD_IMAGES' as const },
    latestStreamLabel: streamLabel(now, record.latestStreamLabel),
  }
  return updating(change, 'STREAM', { ...next, ...stream }, { ...next, ...stream })
}

function update(change: Change, action: MemberRequest, { call, now }: Context): Change {
  const { record } = change
  checkGlobal(record)
  const id = action.RegionName === call.region ? record.group.self : peerIn(record, action.RegionName).id
  checkSettled(record)
  const parts = [action, ...(action.GlobalSecondaryIndexes ?? [])]
  if (record.billingMode !== 'PROVISIONED' && parts.some(part => part.ProvisionedThroughputOverride?.ReadCapacityUnits))
    throw validation(
      'Neither ReadCapacityUnits nor WriteCapacityUnits can be specified when BillingMode is PAY_PER_REQUEST',
    )
  const group = withOverrides(record.group, id, record, action, { call, now })
  if (group === record.group) throw noActions()
  return done(change, { group }, { group, status: 'UPDATING' })
}

function remove(change: Change, region: string, { call, now }: Context): Change {
  const { record } = change
  checkOtherRegion(region, call)
  checkGlobal(record)
  const { id } = peerIn(record, region)
  checkSettled(record)
  checkNotSource(record, id, now)
  return done(change, { group: withStatus(record.group, id, 'DELETING') }, { status: 'UPDATING' })
}

function disassociate(change: Change, region: string, { call, now }: Context): Change {
  const { record } = change
  checkGlobal(record)
  if (region !== call.region)
    throw validation(`A replica can be disassociated only in its own region. Send this request to ${region}.`)
  const group = record.group
  if (!group.mayDisassociate)
    throw validation(
      'The replica is protected against disassociation. Set DisassociationProtectionEnabled to false first.',
    )
  checkSettled(record)
  checkNotSource(record, group.self, now)
  return done(change, { group: withStatus(group, group.self, 'LEAVING') })
}

function changeProtection(change: Change, isProtected: boolean): Change {
  const { record } = change
  if (!isGlobal(record)) throw validation('DisassociationProtectionEnabled can be set only on a global table.')
  return done(change, { group: { ...record.group, mayDisassociate: !isProtected } })
}

/** As in DynamoDB, unknown indexes are ignored, and so is provisioned capacity for a new region of an on-demand table. */
function withOverrides(
  group: ReplicationGroup,
  id: string,
  table: TableRecord,
  action: MemberRequest,
  { call, now }: Context,
) {
  const values: [string, unknown][] = []
  const add = (name: string, value: unknown) => value === undefined || values.push([overrideOf(name, id), value])
  if (action.KMSMasterKeyId !== undefined && customerKeyOf(table, call) === undefined)
    throw invalidParameter('All replica keys must either be Customer Managed CMK or AWS Managed CMK.')
  add('key', action.KMSMasterKeyId)
  add('class', action.TableClassOverride)
  const names = secondaryIndexesOf(table).map(({ name }) => name)
  const indexes = (action.GlobalSecondaryIndexes ?? []).filter(({ IndexName }) => names.includes(IndexName))
  for (const part of [{ ...action, IndexName: undefined }, ...indexes]) {
    const read = table.billingMode === 'PROVISIONED' ? part.ProvisionedThroughputOverride?.ReadCapacityUnits : undefined
    const maxRead = part.OnDemandThroughputOverride?.MaxReadRequestUnits
    if (read !== undefined) checkMaximum({ ReadCapacityUnits: read, WriteCapacityUnits: 1 }, call)
    checkCeilings({ MaxReadRequestUnits: maxRead }, table.billingMode, { index: part.IndexName }, 'UpdateTable')
    add(settingName('read', part.IndexName), read)
    add(settingName('maxRead', part.IndexName), maxRead === -1 ? null : maxRead)
  }
  return withSettings(group, values, now)
}

/** Refuses a change of a table that gains or loses a region. Errors: ResourceInUseException. */
export function checkMembersSettled(table: TableRecord): void {
  if (!isGlobal(table)) return
  if ([selfOf(table.group), ...peersOf(table)].some(({ status }) => status !== 'ACTIVE')) throw inUse()
}

function checkSettled(table: TableRecord): void {
  checkExists(table)
  const added = peersOf(table).find(({ status }) => status === 'CREATING')
  if (added)
    throw validation(
      `Create/Update/Delete of replica is not allowed while the replica is being added to table with name: ‘${table.name}’ in region: ‘${added.region}’.`,
    )
  checkMembersSettled(table)
  if (table.status !== 'ACTIVE') throw inUse()
}

/** Errors: ValidationException if the member has added a region within a day that is still a member. */
export function checkNotSource(table: TableRecord, id: string, now: number): void {
  if (!isGlobal(table)) return
  const members = [selfOf(table.group), ...peersOf(table)]
  if (members.some(({ source, createdAt, status }) => source === id && status !== 'DELETING' && createdAt > now - DAY))
    throw validation(
      'Replica cannot be deleted because it has acted as a source region for new replica(s) being added to the table in the last 24 hours.',
    )
}

/** A regional table has no peers. Errors: ValidationException. */
export function checkGlobal(table: TableRecord): asserts table is GlobalTable {
  if (!isGlobal(table))
    throw validation('Replica specified in the Replica Update or Replica Delete action of the request was not found.')
}

/** Errors: ValidationException. */
export function peerIn(table: TableRecord, region: string): Peer {
  const peer = peersOf(table).find(each => each.region === region)
  if (!peer) throw noReplica(region)
  return peer
}

function checkOtherRegion(region: string, call: Call): void {
  if (region === call.region)
    throw validation(
      'Cannot add or delete the local region through ReplicaUpdates. Use CreateTable, DeleteTable, or UpdateTable as required.',
    )
}

/** A region without any peers gets DynamoDB's text for a region that is not offered, followed by the advice. */
function strongIsRefused(region: string, call: Call): DynamoError {
  const known = call.regionChecks?.regions().includes(region)
  const refusal = known
    ? 'MultiRegionConsistency STRONG is not supported.'
    : `Unsupported Region(s) specified for global tables with MultiRegionConsistency set to STRONG: [${region}].`
  return validation(`${refusal} ${THREE_SITES}`)
}

const THREE_SITES =
  'To lose no write when a site fails, stretch one installation over three sites; see docs/operate/three-sites.md.'

export function noActions(): DynamoError {
  return validation('There are no actions specified in the Replica Update Action of the request.')
}

export function replicaExists(table: string): DynamoError {
  return validation(
    `Failed to create a the new replica of table with name: ‘${table}’ because one or more replicas already existed as tables.`,
  )
}

function noReplica(region: string): DynamoError {
  return validation(
    `Update global table operation failed because one or more replicas were not part of the global table. Please retry the request without these replicas: [${region}].`,
  )
}

function inUse(): DynamoError {
  return dynamo('ResourceInUseException', 'The resource which you are attempting to change is in use.')
}
