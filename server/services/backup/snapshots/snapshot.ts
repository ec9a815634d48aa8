/** Takes a snapshot of a table. The controller makes the cut, and a part for each frozen partition stores its rows. */

import { forEachAtOnce } from '../../../base/async/concurrency.ts'
import { poll } from '../../../base/async/retry.ts'
import type { Signal } from '../../../base/async/signal.ts'
import { cancellableStore } from '../../../cluster/jobs/cancellable-store.ts'
import type { Count } from '../../../cluster/jobs/job-runner.ts'
import type { ParallelJob } from '../../../cluster/jobs/parallel/parallel-job.ts'
import type { JobStep } from '../../../cluster/jobs/parallel/records.ts'
import type { JobAbout } from '../../../cluster/state/parallel-jobs.ts'
import { type LeaderRecord, leaderKey, parsePartition, partitionKey } from '../../../cluster/state/records.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { WorkLost } from '../../../engine/detached/errors.ts'
import type { Position } from '../../../ports/log/log.ts'
import { deleteAll } from '../../../ports/objects/objects.ts'
import type { DepsWith } from '../deps.ts'
import { countingParts } from '../parallel/parallelism.ts'
import { type CutDeps, cutTable, otherPartitions } from './cut.ts'
import { type FrozenPart, type FrozenPlan, stripesFor } from './frozen-reader.ts'
import { FROZEN_ROWS, type FrozenState } from './frozen-rows.ts'
import { type Manifest, type Snapshot, writeManifest } from './manifest.ts'
import { leadingPartition } from './partitions.ts'
import { getJson, type ObjectRef, putJson } from './verified-objects.ts'

export type SnapshotDeps = CutDeps & DepsWith<'parallelism' | 'logger'>

export type SnapshotRequest = Pick<JobAbout, 'id' | 'kind'> & {
  table: TableRecord
  /** A new attempt writes its objects under this prefix. A former controller may still be writing under an earlier one. */
  prefix: string
  signal: Signal
  count?: Count
}

/** `cut` holds the manifest without the rows of the frozen parts. */
type Plan = FrozenPlan & { cut: ObjectRef }

/** The second copy lets the snapshot continue without a node. Further ones would only keep more files alive. */
const COPIES = 2
const FREEZING = { pauseMs: 0, limitMs: 120_000 }
const PARTITIONS_AT_ONCE = 16

/**
 * Continues or begins the snapshot with this ID. Call `parallelism.jobs.end` when its manifest is recorded.
 * Errors: WorkLost, after which it begins again; NotLeading, Aborted, and those of the store.
 */
export function takeSnapshot(request: SnapshotRequest, deps: SnapshotDeps): Promise<Snapshot> {
  const { id, kind, table } = request
  const { jobs, hasOwnStore } = deps.parallelism
  const about = { id, kind, table: qualifiedName(table), tableId: table.id }
  return jobs.run(about, hasOwnStore, job => runSteps(job, request, deps))
}

async function runSteps(job: ParallelJob, request: SnapshotRequest, deps: SnapshotDeps): Promise<Snapshot> {
  const { signal, count = () => {} } = request
  if (!job.step) {
    const cut = await cutAndFreeze(job, request, deps).catch(async error => {
      await remove(request.prefix, deps, signal)
      throw error
    })
    if ('manifest' in cut) return cut
    await job.advance(cut)
  }
  const { prefix, cut, parts } = job.step!.plan as Plan
  const states = await job.runParts<FrozenState>(signal, countingParts(count)).catch(async error => {
    if (error instanceof WorkLost) await job.end().then(() => remove(prefix, deps, signal))
    throw error
  })
  const manifest = await getJson<Manifest>(deps.objects, cut)
  const indexes = new Map(parts.map(({ partition }, number) => [partition, states[number]!.index]))
  for (const part of manifest.parts) part.rows = indexes.get(part.partition) ?? part.rows
  return writeManifest(deps.objects, prefix, { ...manifest, format: 2 })
}

/** Returns the step that stores the frozen rows, or the finished snapshot if the leaders have given all rows. */
async function cutAndFreeze(
  job: ParallelJob,
  request: SnapshotRequest,
  deps: SnapshotDeps,
): Promise<Snapshot | JobStep<Plan>> {
  const { table, prefix, signal } = request
  const frozen = new Map<string, { nodes: string[]; bytes: number }>()
  async function freeze(partition: string, start: Position): Promise<Position | undefined> {
    frozen.delete(partition)
    const bytes = await itemBytesOf(partition, deps)
    await job.register()
    const copies = await freezeReplicas({ attempt: job.attempt, partition, tableId: table.id, start }, deps, signal)
    if (copies.size === 0) return undefined
    frozen.set(partition, { nodes: [...copies.keys()], bytes })
    return Math.max(...copies.values())
  }
  const freezes = deps.leaders.detachedOn && !(await isSmall(table, deps))
  const manifest = await cutTable(table, deps, freezes ? { ...request, freeze } : request)
  const parts = manifest.parts.flatMap(({ partition, start, scanned }, number): FrozenPart[] => {
    const { from, to } = manifest.table.partitions[number]!
    if (!frozen.has(partition)) return []
    const { nodes, bytes } = frozen.get(partition)!
    return [{ partition, start, scanned, from, to, nodes, stripes: stripesFor(bytes, deps.parallelism.pageBytes) }]
  })
  if (parts.length === 0) return writeManifest(deps.objects, prefix, manifest)
  const plan: Plan = {
    tableId: table.id,
    prefix,
    parts,
    cut: await putJson(deps.objects, `${prefix}cut.zst`, manifest),
  }
  const weights = parts.map(({ partition }) => frozen.get(partition)!.bytes)
  return { name: FROZEN_ROWS, plan, weights, span: [0, 1] }
}

/** Prefers followers, which serve fewer requests. Returns the last entry that each node's copy may have. */
async function freezeReplicas(
  request: { attempt: string; partition: string; tableId: string; start: Position },
  { metadata, leaders, clock, logger }: SnapshotDeps,
  signal: Signal,
): Promise<Map<string, Position>> {
  const { partition } = request
  const [record, leader] = await Promise.all([
    metadata.get(partitionKey(partition)),
    metadata.get(leaderKey(partition)),
  ])
  const isLeader = (node: string) => Number(node === (leader && (JSON.parse(leader.value) as LeaderRecord).node))
  const left = (record ? parsePartition(record.value).replicas : []).sort((a, b) => isLeader(a) - isLeader(b))
  async function freezeNext(): Promise<[string, Position][]> {
    const node = left.shift()
    if (node === undefined) return []
    const stores = leaders.detachedOn!(node)
    const scanned = await poll(
      clock,
      { ...FREEZING, signal },
      async () => (await stores.freeze(request)).scanned,
    ).catch(err => {
      signal.throwIfAborted()
      logger.info({ err, partition, node }, 'a replica could not be frozen for a snapshot')
    })
    return scanned ? [[node, scanned]] : freezeNext()
  }
  return new Map((await Promise.all(Array.from({ length: COPIES }, freezeNext))).flat())
}

/** Removes the objects of an attempt that has failed. What is left is removed with its backup or archive. */
function remove(prefix: string, { objects, logger }: SnapshotDeps, signal: Signal): Promise<void> {
  const failed = (err: Error) => logger.debug({ err, prefix }, 'the objects of a failed snapshot stay for now')
  return deleteAll(cancellableStore(objects, signal), prefix).catch(failed)
}

async function isSmall(table: TableRecord, deps: SnapshotDeps): Promise<boolean> {
  const { partitions } = { ...table, ...(await otherPartitions(table, deps)) }
  const { smallBytes } = deps.parallelism
  let total = 0
  await forEachAtOnce(partitions, PARTITIONS_AT_ONCE, async ({ id }) => {
    const bytes = total > smallBytes ? 0 : await itemBytesOf(id, deps)
    total += bytes
  })
  return total <= smallBytes
}

async function itemBytesOf(partition: string, deps: SnapshotDeps): Promise<number> {
  return (await (await leadingPartition(deps, partition)).statistics()).bytes
}
