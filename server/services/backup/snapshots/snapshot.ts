/** Takes a snapshot of a table. The snapshot of a large table is a parallel job, which reads frozen copies. */

import { forEachAtOnce } from '../../../base/async/concurrency.ts'
import { poll } from '../../../base/async/retry.ts'
import type { Signal } from '../../../base/async/signal.ts'
import { cancellableStore } from '../../../cluster/jobs/cancellable-store.ts'
import type { Count } from '../../../cluster/jobs/job-runner.ts'
import type { ParallelJob } from '../../../cluster/jobs/parallel/parallel-job.ts'
import type { JobAbout } from '../../../cluster/state/parallel-jobs.ts'
import { type LeaderRecord, leaderKey, parsePartition, partitionKey } from '../../../cluster/state/records.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { WorkLost } from '../../../engine/detached/errors.ts'
import type { Position } from '../../../ports/log/log.ts'
import { deleteAll } from '../../../ports/objects/objects.ts'
import type { DepsWith } from '../deps.ts'
import { countingParts, type Parallelism, parallelismFor, SMALL_BYTES } from '../parallel/parallelism.ts'
import { type CutDeps, cutTable, otherPartitions } from './cut.ts'
import { FROZEN_ROWS, type FrozenPart, type FrozenPlan, type FrozenState } from './frozen-rows.ts'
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
export async function takeSnapshot(request: SnapshotRequest, deps: SnapshotDeps): Promise<Snapshot> {
  const { id, kind, table, prefix, signal } = request
  const parallelism = await snapshotParallelism(table, id, deps)
  if (parallelism) {
    const about = { id, kind, table: qualifiedName(table), tableId: table.id }
    return parallelism.jobs.run(about, parallelism.hasOwnStore, job => takeInParallel(job, request, deps))
  }
  return orRemoved(prefix, deps, signal, async () =>
    writeManifest(deps.objects, prefix, await cutTable(table, deps, request)),
  )
}

/** Returns undefined if the controller takes the snapshot itself. Errors: NotLeading; MetadataUnavailable. */
export function snapshotParallelism(
  table: TableRecord,
  id: string,
  deps: SnapshotDeps,
): Promise<Parallelism | undefined> {
  return parallelismFor(deps, id, async () => !deps.leaders.detachedOn || isSmall(table, deps))
}

async function takeInParallel(job: ParallelJob, request: SnapshotRequest, deps: SnapshotDeps): Promise<Snapshot> {
  const { signal, count = () => {} } = request
  if (!job.step) await job.advance(await orRemoved(request.prefix, deps, signal, () => freezeTable(job, request, deps)))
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

async function freezeTable({ attempt }: ParallelJob, request: SnapshotRequest, deps: SnapshotDeps) {
  const { table, prefix, signal } = request
  const frozen = new Map<string, { nodes: string[]; bytes: number }>()
  async function freeze(partition: string, start: Position): Promise<Position | undefined> {
    const bytes = await itemBytesOf(partition, deps)
    const copies = await freezeReplicas({ attempt, partition, tableId: table.id, start }, deps, signal)
    frozen.delete(partition)
    if (copies.size === 0) return undefined
    frozen.set(partition, { nodes: [...copies.keys()], bytes })
    return Math.max(...copies.values())
  }
  const manifest = await cutTable(table, deps, { ...request, freeze })
  const parts = manifest.parts.flatMap(({ partition, start, scanned }, number): FrozenPart[] => {
    const { from, to } = manifest.table.partitions[number]!
    return frozen.has(partition) ? [{ partition, start, scanned, from, to, nodes: frozen.get(partition)!.nodes }] : []
  })
  const plan: Plan = {
    tableId: table.id,
    prefix,
    parts,
    cut: await putJson(deps.objects, `${prefix}cut.zst`, manifest),
  }
  const weights = parts.map(({ partition }) => frozen.get(partition)!.bytes)
  return { name: FROZEN_ROWS, plan, weights, span: [0, 1] as [number, number] }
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

function orRemoved<T>(prefix: string, deps: SnapshotDeps, signal: Signal, work: () => Promise<T>): Promise<T> {
  return work().catch(error => remove(prefix, deps, signal).then(() => Promise.reject(error)))
}

/** Removes the objects of an attempt that has failed. What is left is removed with its backup or archive. */
function remove(prefix: string, { objects, logger }: SnapshotDeps, signal: Signal): Promise<void> {
  const failed = (err: Error) => logger.debug({ err, prefix }, 'the objects of a failed snapshot stay for now')
  return deleteAll(cancellableStore(objects, signal), prefix).catch(failed)
}

async function isSmall(table: TableRecord, deps: SnapshotDeps): Promise<boolean> {
  const { partitions } = { ...table, ...(await otherPartitions(table, deps)) }
  let total = 0
  await forEachAtOnce(partitions, PARTITIONS_AT_ONCE, async ({ id }) => {
    const bytes = total > SMALL_BYTES ? 0 : await itemBytesOf(id, deps)
    total += bytes
  })
  return total <= SMALL_BYTES
}

async function itemBytesOf(partition: string, deps: SnapshotDeps): Promise<number> {
  return (await (await leadingPartition(deps, partition)).statistics()).bytes
}
