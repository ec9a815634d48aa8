/**
 * Gives a table the partitions whose stores were built, in place of the empty ones that it was created with.
 *
 * INV-B7  A table becomes ACTIVE only when each built store is on most of its replicas, and on all whose nodes run.
 */
import { doubling, poll } from '../../../base/async/retry.ts'
import type { Signal } from '../../../base/async/signal.ts'
import type { ParallelJob } from '../../../cluster/jobs/parallel/parallel-job.ts'
import { listNodes, parsePartition, tableKey } from '../../../cluster/state/records.ts'
import { askForReports, isHealthy, type ReplicaReport } from '../../../cluster/state/reports/replica-reports.ts'
import { withVersionForAll } from '../../../cluster/state/tables/schema-versions.ts'
import { tableChanges } from '../../../cluster/state/tables/table-changes.ts'
import { partitionIds } from '../../../cluster/state/tables/table-partitions.ts'
import { accountOf, qualifiedName } from '../../../data/model/account.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { WorkLost } from '../../../engine/detached/errors.ts'
import { PARTITIONS } from '../../../ports/metadata/keys.ts'
import type { Commit } from '../../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../../ports/metadata/watched-map.ts'
import type { DepsWith } from '../deps.ts'
import { LOST_MS } from '../parallel/parallelism.ts'
import type { LoadPlan } from './plan.ts'

type HandoverDeps = DepsWith<'realm' | 'parallelism'>

const CHECKS = doubling(10, 1000)

/** Returns the changes that replace the table's partitions. It throws if the table is no longer being filled. */
export async function replacement(plan: LoadPlan, attempt: string, deps: HandoverDeps): Promise<Commit> {
  const { table, replicas } = plan
  const key = tableKey({ ...deps.realm, account: accountOf(table) }, table.name)
  const entry = await deps.metadata.get(key)
  const current = entry && (JSON.parse(entry.value) as TableRecord)
  if (current?.id !== table.id || !current.filling || current.status !== 'CREATING')
    throw new Error(`the table ${qualifiedName(table)} is no longer being filled`)
  const planned = new Map(table.globalIndexes.map(({ id, partitions }) => [id, partitions]))
  const globalIndexes = current.globalIndexes.map(index => ({ ...index, partitions: planned.get(index.id)! }))
  const next = withVersionForAll({ ...current, partitions: table.partitions, globalIndexes })
  const places = new Map(partitionIds(next).map(id => [id, { replicas: replicas[id]!, builtBy: attempt }]))
  const at = { key, version: entry!.version }
  return tableChanges(deps.metadata, deps.parallelism.placement, at, next, current, {
    drop: partitionIds(current),
    places,
  })
}

/** Whether the table has these partitions. The controller may still be writing the records of a large one. */
async function isHandedOver(table: TableRecord, ids: Set<string>, { metadata, realm }: HandoverDeps): Promise<boolean> {
  const entry = await metadata.get(tableKey({ ...realm, account: accountOf(table) }, table.name))
  const current = entry && (JSON.parse(entry.value) as TableRecord)
  return current?.status === 'CREATING' && partitionIds(current).every(id => ids.has(id))
}

/** Resolves when the replicas have opened the stores and have leaders. Errors: WorkLost; Aborted; MetadataUnavailable. */
export async function untilReplicated(job: ParallelJob, table: TableRecord, deps: HandoverDeps, signal: Signal) {
  const { metadata, clock, parallelism } = deps
  const ids = new Set(partitionIds(table))
  const records = new WatchedMap(PARTITIONS, ({ key, value }) =>
    ids.has(key.slice(PARTITIONS.length)) ? parsePartition(value) : undefined,
  )
  let seenAt = clock.monotonic()
  async function isReplicated(): Promise<boolean> {
    if (records.size < ids.size) {
      if (await isHandedOver(table, ids, deps)) return false
      throw new WorkLost('a recovery has replaced the partitions of the table')
    }
    const nodes = await listNodes(metadata)
    const reports = await askForReports(parallelism.reporters, nodes, clock)
    const running = new Set(nodes.map(({ node }) => node))
    const standings = Array.from(records.values(), ({ id, replicas }) => {
      const expected = replicas.filter(node => running.has(node))
      return standingOf(
        expected.map(node => reports.get(node)?.get(id)),
        replicas.length,
      )
    })
    if (standings.every(({ share }) => share > 0)) seenAt = clock.monotonic()
    if (clock.monotonic() - seenAt > LOST_MS)
      throw new WorkLost('no replica of a partition has the store that was built')
    const [from, to] = job.step!.span
    await job.report(from + ((to - from) * standings.reduce((sum, { share }) => sum + share, 0)) / ids.size)
    return standings.every(({ isReady }) => isReady)
  }
  try {
    await records.start(metadata)
    await poll(clock, { pauseMs: CHECKS, signal }, isReplicated)
  } finally {
    records.stop()
  }
}

/** `reports` are those of the replicas on running nodes. A replica serves only once its store is synced. */
function standingOf(reports: (ReplicaReport | undefined)[], replicas: number): { share: number; isReady: boolean } {
  const serving = reports.filter(report => isHealthy(report, 0))
  const received = reports.reduce((sum, report) => sum + (report?.received ?? 0), 0)
  const copied = serving[0] ? serving.length + received / (serving[0].bytes || 1) : 0
  const isDurable = serving.length === reports.length && 2 * serving.length > replicas
  const isLed = serving.some(report => report!.state === 'leading')
  return { share: Math.min(1, copied / replicas), isReady: isDurable && isLed }
}
