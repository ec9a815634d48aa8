/** Computes the status of a Table. */

import { isDeepStrictEqual } from 'node:util'
import type { Logger } from '../../../server/base/logger.ts'
import { isGlobal, peersOf } from '../../../server/data/model/replication-group.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { replicaStatus } from '../../../server/services/dynamodb/global-tables/describe.ts'
import { type Answer, ApiError, isMissing } from '../../dataplane/api.ts'
import {
  authenticationProblem,
  backupProblem,
  type ClusterState,
  clusterProblem,
  fillingJob,
  gapProblem,
  indexBuild,
  keyProblem,
  liveNodes,
  logProblem,
  replicationProblem,
} from '../../dataplane/state.ts'
import type { Condition } from '../../kube/objects.ts'
import { API_VERSION, TABLES, type TableStatus } from '../../resources/table.ts'
import { delayOf, type Finding, readiness, timeOf, withFindings } from '../../specs/conditions.ts'
import { locationOf } from '../../specs/names.ts'
import { poolKey } from '../../specs/pool.ts'
import { progressOf } from '../../specs/progress.ts'
import { unsupportedFields } from '../../specs/settings.ts'
import { selectorOf } from '../../specs/storage.ts'
import type { Context, Pause } from '../context.ts'
import type { ReconcileState } from './reconcile-state.ts'

const DELAYED = 'ChangesDelayed'
const MISSED = 'ChangesMissed'
const BACKUPS_FAILING = 'BackupsFailing'
const REPLICATION = 'ReplicationDegraded'
const CLUSTER = 'ClusterDegraded'
const UNPROTECTED = 'Unprotected'
const UNSUPPORTED = 'Unsupported'

/** Writes the status if it has changed. */
export async function report(work: ReconcileState, context: Context, pause: Pause | undefined): Promise<void> {
  const { table } = work
  const { client, caches, clock, logger } = context
  const asked = context.state()
  const state = await quietly(asked, logger)
  const described = work.record ? await describe(work, context) : undefined
  const isSilent = !state && context.isSilent()
  const outage = isSilent ? await asked.then(() => undefined, etcdOutage) : undefined
  const status = statusOf(work, context, { pause, state, isSilent, outage, described, now: clock.now() })
  if (isDeepStrictEqual(status, table.status)) return
  const { namespace, name, uid } = table.metadata
  const metadata = { namespace, name, uid }
  const written = await client.applyStatus(TABLES, {
    apiVersion: API_VERSION,
    kind: 'Table',
    metadata,
    status,
  } as never)
  caches.tables.put(written)
  if (status.tableId !== undefined) context.adopted.delete(work.key)
}

type Seen = {
  pause: Pause | undefined
  state: ClusterState | undefined
  /** Whether no API server has reported the cluster state for 30 seconds. */
  isSilent: boolean
  /** What the API servers say instead, if they cannot read etcd. */
  outage: Finding | undefined
  described: Answer
  now: number
}

function statusOf(work: ReconcileState, context: Context, seen: Seen): TableStatus {
  const { table, name, record, pool } = work
  const { state, described, pause } = seen
  const before = table.status ?? {}
  // Without a record, a table of this name is not this resource's and must not be shown.
  const shown = record && state?.tables.find(table => table.name === work.key)
  const nodes = state ? liveNodes(state, pool.id) : []
  const zones = [...new Set(nodes.flatMap(({ zone }) => zone ?? []))].sort()
  const pods = context.caches.statefulSets.get(`${pool.namespace}/${pool.workload}`)
  const generation = table.metadata.generation ?? 0
  const status: TableStatus = {
    ...((record || pause?.reason === 'NoAnswer') && kept(before)),
    ...(record && recordStatus(record, described, context.records.tableArn(work.key))),
    ...(record?.status === 'CREATING' && {
      progress: state ? progressOf(fillingJob(state, record.id), before.progress, seen.now) : before.progress,
    }),
    ...(record &&
      isBuildingIndex(record) && {
        progress: state ? progressOf(indexBuild(state, record.id), before.progress, seen.now) : before.progress,
      }),
    observedGeneration: generation,
    tableName: name,
    tableId: work.tableId,
    synced: work.synced,
    ...(work.regions.size > 0 && { syncedReplicas: Object.fromEntries(work.regions) }),
    ...(shown && { replicas: { ...shown.replicas, summary: `${shown.replicas.healthy}/${shown.replicas.wanted}` } }),
    ...(zones.length > 0 && { zones, zoneSummary: zones.join(',') }),
    storage: {
      pool: pool.id,
      statefulSet: pool.workload,
      nodes: pods?.spec.replicas ?? 0,
      readyNodes: pods?.status?.readyReplicas ?? 0,
      selector: Object.entries(selectorOf(pool))
        .map(pair => pair.join('='))
        .join(),
    },
    conditions: withFindings(
      lasting(before.conditions ?? [], state),
      {
        ...findings(work, seen, shown, context.pauses.get(poolKey(pool))),
        ...notices(work, state, shown, context.defaults.namespace),
      },
      generation,
      seen.now,
    ),
  }
  if (!record) status.tableStatus = pause?.reason === 'DeletedThroughApi' ? 'DELETED' : 'PENDING'
  return JSON.parse(JSON.stringify(status)) as TableStatus
}

export function isBuildingIndex({ status, globalIndexes }: TableRecord): boolean {
  return status !== 'CREATING' && globalIndexes.some(index => index.status === 'CREATING')
}

/** Returns the fields that keep their last value while no API server answers. */
function kept(before: TableStatus): TableStatus {
  const { replicas, zones, zoneSummary, itemCount, tableSizeBytes, indexes } = before
  return { replicas, zones, zoneSummary, itemCount, tableSizeBytes, indexes }
}

function recordStatus(record: TableRecord, described: Answer, arn: string): TableStatus {
  const sizes = ['LocalSecondaryIndexes', 'GlobalSecondaryIndexes', 'VectorIndexes'].flatMap(
    kind => described?.[kind] ?? [],
  )
  const sizesOf = (name: string) => {
    const own = sizes.find((other: { IndexName: string }) => other.IndexName === name)
    return { itemCount: own?.ItemCount, indexSizeBytes: own?.IndexSizeBytes }
  }
  const local = record.localIndexes.map(({ name }) => ({ name, status: 'ACTIVE', ...sizesOf(name) }))
  const global = record.globalIndexes.map(({ name, status, backfilling }) => {
    return { name, status, backfilling, ...sizesOf(name) }
  })
  return {
    tableStatus: record.status,
    tableArn: arn,
    billingMode: record.billingMode,
    creationDateTime: timeOf(record.createdAt),
    ...(record.latestStreamLabel && { latestStreamArn: `${arn}/stream/${record.latestStreamLabel}` }),
    ...(described && { itemCount: described.ItemCount, tableSizeBytes: described.TableSizeBytes }),
    indexes: [...local, ...global],
    partitions: record.partitions.length,
    ...(isGlobal(record) && {
      tableReplicas: peersOf(record).map(peer => ({ regionName: peer.region, replicaStatus: replicaStatus(peer) })),
    }),
  }
}

type Shown = ClusterState['tables'][number] | undefined

/** Drops the optional conditions that `notices` can decide again. */
function lasting(before: Condition[], state: ClusterState | undefined): Condition[] {
  const decided = state
    ? [UNSUPPORTED, DELAYED, MISSED, BACKUPS_FAILING, REPLICATION, CLUSTER, UNPROTECTED]
    : [UNSUPPORTED]
  return before.filter(({ type }) => !decided.includes(type))
}

/** Returns the conditions that exist only where they apply. They do not affect Ready. */
function notices(
  { table, key, record, pool, lacksPeers }: ReconcileState,
  state: ClusterState | undefined,
  shown: Shown,
  home: string,
): { [type: string]: Finding } {
  const backups = state && record && backupProblem(state, key)
  const cluster = state && record && clusterProblem(state, key, pool.id)
  const gap = state && record && gapProblem(state, key)
  const authentication = state && record && authenticationProblem(state, key)
  const ignored = unsupportedFields(table.spec)
  if (table.spec.storage && locationOf(table, home).id !== pool.id)
    ignored.push('storage (this namespace may not run storage pods)')
  if (lacksPeers) ignored.push('tableReplicas (this installation has no other regions)')
  const { streamSpecification: stream } = table.spec
  if (record && isGlobal(record) && stream && !stream.streamEnabled)
    ignored.push('streamSpecification (a global table always has a stream)')
  const replication = state && record && replicationOf(record, replicationProblem(state, key))
  const message = `These fields are not supported and have no effect: ${ignored.join(', ')}.`
  return {
    ...(shown?.publishLagMs !== undefined && { [DELAYED]: delayOf(shown.publishLagMs) }),
    ...(gap && { [MISSED]: { status: true, ...gap } }),
    ...(backups && { [BACKUPS_FAILING]: { status: true, ...backups } }),
    ...(cluster && { [CLUSTER]: { status: true, reason: cluster.reason, message: cluster.message } }),
    ...(authentication && { [UNPROTECTED]: { status: true, ...authentication } }),
    ...(replication && { [REPLICATION]: replication }),
    ...(ignored.length > 0 && { [UNSUPPORTED]: { status: true, reason: 'FieldsIgnored', message } }),
  }
}

/** A table that is no longer global has the condition only while it has a problem. */
function replicationOf(record: TableRecord, problem: Omit<Finding, 'status'> | undefined): Finding | undefined {
  if (problem) return { status: true, ...problem }
  if (!isGlobal(record)) return undefined
  return { status: false, reason: 'Replicating', message: 'The writes of all other regions arrive in time.' }
}

/** `pods` is what the table's pool is waiting for. Ready and Degraded are never both true. */
function findings(
  work: ReconcileState,
  seen: Seen,
  shown: Shown,
  pods: Pause | undefined,
): { [type: string]: Finding } {
  const { pause, state } = seen
  const outage = state && work.record && (keyProblem(state, work.key) ?? logProblem(state, work.key))
  const fault = [outage && { ...outage, isFault: true }, pause, pods, tooFewNodes(work, shown)].find(
    each => each?.isFault,
  )
  const Available = outage ? { ...outage, status: false } : availability(work, seen)
  const Degraded = degradation(fault, shown)
  const found = { Available, Degraded, Progressing: progress(work, fault ?? pause ?? pods) }
  if (!fault && Available.status !== true) return { ...found, ...readiness(Available) }
  const obstacle = fault ?? pause ?? (Degraded.status ? Degraded : undefined)
  const { reason, message } = obstacle ?? {
    reason: 'AsWished',
    message: 'The table is available and matches its spec.',
  }
  return { ...found, ...readiness({ status: !obstacle, reason, message }, fault !== undefined) }
}

/** The size of a shared pool depends on other Tables, so validation rules cannot check it. */
function tooFewNodes({ table: { spec }, pool }: ReconcileState, shown: Shown): Pause | undefined {
  if (!shown || spec.replicas <= Math.max(pool.nodes, shown.replicas.healthy)) return undefined
  const message = `The pool has ${pool.nodes} nodes for ${spec.replicas} replicas. Add nodes or lower spec.replicas.`
  return { reason: 'TooFewNodes', message, isFault: true }
}

function availability({ key, record, pool }: ReconcileState, { pause, state, isSilent, outage }: Seen): Finding {
  const serves = record !== undefined && (record.status === 'ACTIVE' || record.status === 'UPDATING')
  if (!serves)
    return {
      status: false,
      reason: pause?.reason ?? 'Pending',
      message: pause?.message ?? 'The table does not exist yet.',
    }
  if (outage) return outage
  if (isSilent)
    return { status: 'Unknown', reason: 'NoAnswer', message: 'No API server answers. Check the server pods.' }
  const unled = state?.partitions.filter(({ table, leader }) => table === key && leader === null).length ?? 0
  const cause = state && clusterProblem(state, key, pool.id)
  if (cause?.isOutage || (cause?.isDown && unled > 0))
    return { status: false, reason: cause.reason, message: cause.message }
  if (unled > 0) return { status: false, reason: 'NoLeader', message: `${unled} partitions have no leader.` }
  return { status: true, reason: 'Serving', message: 'All partitions have a leader.' }
}

function etcdOutage(error: Error): Finding | undefined {
  if (!(error instanceof ApiError) || error.code !== 'EtcdUnavailable') return undefined
  return { status: false, reason: error.code, message: error.message }
}

function degradation(fault: Pause | undefined, shown: Shown): Finding {
  if (fault) return { status: true, reason: fault.reason, message: fault.message }
  const { healthy, wanted } = shown?.replicas ?? { healthy: 0, wanted: 0 }
  if (healthy >= wanted) return { status: false, reason: 'AsWished', message: 'No fault was detected.' }
  const message = `A partition has only ${healthy} of ${wanted} healthy replicas. Check the storage pods.`
  return { status: true, reason: 'FewReplicas', message }
}

function progress({ table }: ReconcileState, step: Pause | undefined): Finding {
  if (table.spec.paused) return { status: false, reason: 'Paused', message: 'spec.paused is true: nothing is changed.' }
  if (!step) return { status: false, reason: 'AsWished', message: 'No change is in progress.' }
  return { status: !step.isFault, reason: step.isFault ? 'Stuck' : step.reason, message: step.message }
}

async function describe({ name }: ReconcileState, { api, logger }: Context): Promise<Answer> {
  const answer = await quietly(api.call('DescribeTable', { TableName: name }), logger)
  return answer?.Table
}

/** Returns undefined on failure, so that the rest of the status is still written. */
async function quietly<T>(asked: Promise<T>, logger: Logger): Promise<T | undefined> {
  try {
    return await asked
  } catch (error) {
    if (!isMissing(error)) logger.debug({ err: error }, 'no API server answers; writing a partial status')
    return undefined
  }
}
