/**
 * Fills a new table by building its stores outside the log, as a parallel job with these steps:
 *
 *     the source's step    sends the items to the nodes that build the table's stores
 *     read-table           reads them back, and sends the rows of the global indexes
 *     read-indexes         counts those
 *     replicate            gives the table the new partitions, whose other replicas copy the stores
 */
import pLimit from 'p-limit'
import { forEachAtOnce } from '../../../base/async/concurrency.ts'
import { poll } from '../../../base/async/retry.ts'
import type { Signal } from '../../../base/async/signal.ts'
import type { ParallelJob } from '../../../cluster/jobs/parallel/parallel-job.ts'
import type { JobStep } from '../../../cluster/jobs/parallel/records.ts'
import type { JobAbout } from '../../../cluster/state/parallel-jobs.ts'
import { partitionIds } from '../../../cluster/state/tables/table-partitions.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import type { PartitionSlice, TableRecord } from '../../../data/model/table.ts'
import { WorkLost } from '../../../engine/detached/errors.ts'
import type { DepsWith } from '../deps.ts'
import { type Parallelism, parallelismFor, SMALL_BYTES } from '../parallel/parallelism.ts'
import { replacement, untilReplicated } from './handover.ts'
import { type LoadPlan, type LoadSource, layOut, type PlanDeps, spacesFor } from './plan.ts'
import { indexSlicesOf, READ_INDEXES, READ_TABLE, type ReadState } from './read-back.ts'
import { callBuilder } from './row-sender.ts'

export type LoadDeps = PlanDeps & DepsWith<'realm'>

export type LoadRequest<State, Outcome> = Pick<JobAbout, 'id' | 'kind'> & {
  table: TableRecord
  isLocal: boolean
  signal: Signal
  /** It is called when an attempt begins. */
  source(): Promise<LoadSource<unknown>>
  /** Sees the states of the source's parts while they run. It may throw. */
  onProgress(states: (State | undefined)[]): void
  /** Combines the final states of the parts. It may throw. */
  outcomeOf(states: State[]): Outcome | Promise<Outcome>
  /** Is called while a node lacks the space. Unless it throws, the job waits. */
  onLackOfSpace?(what: string): void
}

/** `table` has the new partitions, and `digest` is that of the items in their stores. */
export type Loaded<Outcome> = { table: TableRecord; outcome: Outcome; digest: string }

/** Each step passes on what the earlier ones have found. */
type Plan<Outcome> = LoadPlan & Partial<Loaded<Outcome>>

const REPLICATE = 'replicate'
const SPACE_CHECK_MS = 5000
const CALLS_AT_ONCE = 8

/** Plans are made one at a time, so that each knows the space that the others need. */
const inPlanningTurn = pLimit(1)

/** Returns undefined if the table is filled through its leaders. `bytes` returns the stored size of its source. */
export function parallelismForLoad(
  table: TableRecord,
  id: string,
  bytes: () => number | Promise<number>,
  { parallelism, ...deps }: Omit<PlanDeps, 'parallelism'> & DepsWith<'parallelism'>,
): Promise<Parallelism | undefined> {
  const canBuild = async () => (await spacesFor(table, { ...deps, parallelism: parallelism! })) !== undefined
  return parallelismFor({ ...deps, parallelism }, id, async () => (await bytes()) <= SMALL_BYTES, canBuild)
}

/**
 * Continues or begins the job, and resolves when the stores are durable on their replicas. The caller then activates the
 * table and ends the job. Errors: WorkLost, after which it begins again; Aborted; those of the source.
 */
export function loadTable<S, O>(request: LoadRequest<S, O>, deps: LoadDeps): Promise<Loaded<O>> {
  const { id, kind, table, isLocal } = request
  return deps.parallelism.jobs.run({ id, kind, table: qualifiedName(table), tableId: table.id }, isLocal, job =>
    runSteps(job, request, deps).catch(async error => {
      if (error instanceof WorkLost) await job.end()
      throw error
    }),
  )
}

async function runSteps<S, O>(job: ParallelJob, request: LoadRequest<S, O>, deps: LoadDeps): Promise<Loaded<O>> {
  const { signal } = request
  if (!job.step) await job.advance(await firstStep(job, request, deps))
  const planned = () => job.step!.plan as Plan<O>
  const { table } = planned()
  const indexes = indexSlicesOf(table)
  const [loaded, read, indexed] = milestonesOf(table)

  if (![READ_TABLE, READ_INDEXES, REPLICATE].includes(job.step!.name)) {
    const outcome = await request.outcomeOf(await job.runParts<S>(signal, request.onProgress))
    await job.advance(stepOver(table.partitions, READ_TABLE, { ...planned(), input: null, outcome }, [loaded, read]))
  }
  if (job.step!.name === READ_TABLE) {
    const digest = (await job.runParts<ReadState>(signal)).reduce((sum, state) => sum + BigInt(state.digest), 0n)
    await job.advance(stepOver(indexes, READ_INDEXES, { ...planned(), digest: String(digest) }, [read, indexed]))
  }
  if (job.step!.name === READ_INDEXES) {
    await job.runParts(signal)
    await job.advance(stepOver([], REPLICATE, planned(), [indexed, 1]), await replacement(planned(), job.attempt, deps))
  }
  await untilReplicated(job, table, deps, signal)
  return planned() as Loaded<O>
}

async function firstStep<S, O>(
  job: ParallelJob,
  request: LoadRequest<S, O>,
  deps: LoadDeps,
): Promise<JobStep<LoadPlan>> {
  const { signal } = request
  const { step: name, sizes, divide } = await request.source()
  async function reserve() {
    const spaces = await spacesFor(request.table, deps)
    if (!spaces) throw new WorkLost('a storage node of the pool keeps no files')
    const { needs, lacksSpace, ...layout } = await layOut(request.table, sizes, spaces, deps)
    if (lacksSpace) request.onLackOfSpace?.(lacksSpace)
    await job.describe(() => ({ lacksSpace, needs: lacksSpace ? undefined : needs }))
    return lacksSpace ? undefined : layout
  }
  const layout = await poll(deps.clock, { pauseMs: SPACE_CHECK_MS, signal }, () => inPlanningTurn(reserve))
  const { input, weights } = divide(layout!.table.partitions)
  const plan = { ...layout!, input }
  await forEachAtOnce(partitionIds(plan.table), CALLS_AT_ONCE, partition =>
    callBuilder({ attempt: job.attempt, plan, signal }, deps, partition, (stores, store) => stores.begin(store)),
  )
  return { name, plan, weights, span: [0, milestonesOf(plan.table)[0]] }
}

/** Returns the rough shares of the whole time after which the first three steps end. */
function milestonesOf({ globalIndexes }: TableRecord): [number, number, number] {
  return globalIndexes.length > 0 ? [0.35, 0.7, 0.8] : [0.55, 0.8, 0.8]
}

function stepOver<P>(slices: PartitionSlice[], name: string, plan: P, span: [number, number]): JobStep<P> {
  return { name, plan, weights: slices.map(({ from, to }) => to - from), span }
}

/** Throws if the table no longer has the partitions that were filled. A recovery replaces those of a new table. */
export function checkPartitions(current: TableRecord, filled: TableRecord): void {
  if (partitionIds(current).join() !== partitionIds(filled).join())
    throw new Error(`the partitions of the table ${qualifiedName(filled)} were replaced while it was filled`)
}
