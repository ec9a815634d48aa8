/**
 * Applies `spec.tableReplicas`, one action at a time. Other regions have operators too, so a resource deletes only a
 * region that it has listed and that this region has added, and it never brings back one that was removed elsewhere.
 */

import { isGlobal, type Peer, peersOf, selfOf } from '../../../server/data/model/replication-group.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { isBusy, isInvalid } from '../../dataplane/api.ts'
import type { TableReplica } from '../../resources/table.ts'
import { memberAction, overrideChanges, overridesOf, unknownIndexes } from '../../specs/regions.ts'
import type { Context, Pause } from '../context.ts'
import type { ReconcileState, TableStep } from './reconcile-state.ts'

/** A change of the table's record requeues earlier. */
const REQUEUE_MS = 10_000
const SLOW_REQUEUE_MS = 60_000

/** UpdateTable reports these three cases as a ValidationException. */
const PEER_FAILED = /^The replica in \S+ cannot be /
const STILL_ADDING = /^Create\/Update\/Delete of replica is not allowed while/
const NO_PEERS = /only supported in the following regions: \[[^,]*\]$/

type Action = () => Promise<Pause | undefined>

export const syncRegions: TableStep = async (work, context) => {
  const entries = listed(work, context)
  const additions = entries.map(entry => () => applyEntry(entry, work, context))
  return runActions([...removals(work, context, entries), ...additions], work, context)
}

/** Only deletes the regions whose entries are gone. */
export const removeUnlisted: TableStep = (work, context) =>
  runActions(removals(work, context, listed(work, context)), work, context)

/** Deletes the resource's other regions before its table, as ACK does. */
export const removeAllRegions: TableStep = (work, context) => {
  noteRegions(work, listed(work, context))
  return runActions(removals(work, context, []), work, context)
}

/** The own region is left out, so that several regions can use one manifest. */
function listed({ table }: ReconcileState, { clients }: Context): TableReplica[] {
  return (table.spec.tableReplicas ?? []).filter(({ regionName }) => regionName && regionName !== clients.region)
}

/** A region counts as the resource's from the moment at which it is both listed and there. */
function noteRegions(work: ReconcileState, entries: TableReplica[]): void {
  for (const { region } of peersOf(work.record!))
    if (entries.some(({ regionName }) => regionName === region) && !work.regions.has(region))
      work.regions.set(region, {})
}

/** Stops at the first action that is under way. A fault does not hold back the other regions. */
async function runActions(
  actions: Action[],
  { table }: ReconcileState,
  { record }: Context,
): Promise<Pause | undefined> {
  const faults: Pause[] = []
  for (const action of actions) {
    const pause = await action()
    if (pause && !pause.isFault) return pause
    if (pause) faults.push(pause)
  }
  for (const { reason, message } of faults) record(table, 'Warning', reason, message)
  return faults[0] && { ...faults[0], message: faults.map(({ message }) => message).join(' ') }
}

/** The newest region goes first, as DynamoDB's rule about source regions demands. */
function removals(work: ReconcileState, context: Context, kept: TableReplica[]): Action[] {
  noteRegions(work, kept)
  const record = work.record!
  const peers = peersOf(record)
  const unwanted = [...work.regions.keys()].filter(region => !kept.some(({ regionName }) => regionName === region))
  const own = peers.filter(({ region, source }) => unwanted.includes(region) && source === record.group?.self)
  for (const region of unwanted.filter(region => !own.some(peer => peer.region === region))) {
    work.regions.delete(region)
    const note = `The table in ${region} is kept, because this region has not created it. Delete it in its own region.`
    if (peers.some(peer => peer.region === region)) context.record(work.table, 'Normal', 'ReplicaKept', note)
  }
  return own.toReversed().map(
    ({ region }) =>
      () =>
        send('Delete', region, { RegionName: region }, work, context),
  )
}

async function applyEntry(entry: TableReplica, work: ReconcileState, context: Context): Promise<Pause | undefined> {
  const { regionName: region } = entry
  const record = work.record!
  const peer = peersOf(record).find(each => each.region === region)
  const applied = work.regions.get(region)
  if (!peer && applied) {
    const message = `The table is no longer shared with ${region}. Remove its entry from tableReplicas, and add it again to bring the region back.`
    return { reason: 'ReplicaGone', message, isFault: true }
  }
  const unknown = unknownIndexes(entry, record)
  if (unknown.length > 0) return refused(region, `The table has no global secondary index ${unknown.join(', ')}.`)
  const stated = overridesOf(entry)
  if (!peer || !isGlobal(record)) return send('Create', region, memberAction(region, stated), work, context)
  if (peer.status !== 'ACTIVE') return changing(peer)
  const changes = overrideChanges(record, peer, stated, applied!)
  const isDue = Object.keys(changes).length > 0
  if (isDue) return send('Update', region, memberAction(region, changes), work, context)
  work.regions.set(region, stated)
  return undefined
}

async function send(
  kind: 'Create' | 'Update' | 'Delete',
  region: string,
  action: object,
  work: ReconcileState,
  context: Context,
): Promise<Pause | undefined> {
  const waiting = unsettled(work.record!)
  if (waiting) return waiting
  try {
    await context.api.call('UpdateTable', { TableName: work.name, ReplicaUpdates: [{ [kind]: action }] })
  } catch (error) {
    const { message } = error as Error
    if (isBusy(error) || STILL_ADDING.test(message)) return { reason: 'Updating', message, requeueMs: REQUEUE_MS }
    if (!isInvalid(error)) throw error
    if (PEER_FAILED.test(message)) return { reason: 'PeerUnavailable', message, requeueMs: REQUEUE_MS, isFault: true }
    if (!NO_PEERS.test(message)) return refused(region, message)
    // Manifests from ACK keep working in an installation that stands alone.
    work.lacksPeers = true
    return undefined
  }
  const message = `The table in ${region} is being ${kind.toLowerCase()}d.`
  context.record(work.table, 'Normal', `${kind.slice(0, -1)}ingReplica`, message)
  return { reason: 'ChangingReplicas', message, requeueMs: REQUEUE_MS }
}

function unsettled(record: TableRecord): Pause | undefined {
  const members = isGlobal(record) ? [selfOf(record.group), ...peersOf(record)] : []
  const busy = members.find(({ status }) => status !== 'ACTIVE')
  return busy && changing(busy)
}

function changing({ region, status }: Pick<Peer, 'region' | 'status'>): Pause {
  return { reason: 'ChangingReplicas', message: `The table in ${region} is ${status}.`, requeueMs: REQUEUE_MS }
}

function refused(region: string, cause: string): Pause {
  return { reason: 'Refused', message: `region ${region}: ${cause}`, requeueMs: SLOW_REQUEUE_MS, isFault: true }
}
