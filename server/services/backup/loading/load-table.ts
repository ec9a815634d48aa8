/**
 * Fills a new table by building its stores outside the log, in these steps:
 *
 *     the source's step    sends the items to the nodes that build the table's stores
 *     read-table           reads them back, and sends the rows of the global indexes
 *     read-indexes         counts those
 *     replicate            gives the table the new partitions
 *
 * The steps overlap. A store is read back as soon as the parts that have rows for it are done, and the nodes of its other
 * replicas copy it as soon as it has been read back.
 *
 * If no stores are built, the parts of the first step write through the leaders, and no other step follows.
 */

import { forEachAtOnce } from '../../../base/async/concurrency.ts'
import { poll } from '../../../base/async/retry.ts'
import type { Signal } from '../../../base/async/signal.ts'
import type { ParallelJob } from '../../../cluster/jobs/parallel/parallel-job.ts'
import type { JobStep, Part } from '../../../cluster/jobs/parallel/records.ts'
import type { JobAbout } from '../../../cluster/state/parallel-jobs.ts'
import { partitionIds } from '../../../cluster/state/tables/table-partitions.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import type { PartitionSlice, TableRecord } from '../../../data/model/table.ts'
import { WorkLost } from '../../../engine/detached/errors.ts'
import type { DepsWith } from '../deps.ts'
import { untilCopied } from './copies.ts'
import { replacement, untilReplicated } from './handover.ts'
import { LeaderWriter } from './leader-writer.ts'
import { type LoadPlan, type LoadSource, layOut, type PlanDeps, spacesFor } from './plan.ts'
import { indexSlicesOf, READ_INDEXES, READ_TABLE, type ReadState } from './read-back.ts'
import { untilIndexed } from './readiness.ts'
import { callBuilder } from './row-sender.ts'

export type LoadDeps = PlanDeps & DepsWith<'realm' | 'tables' | 'items'>

export type LoadRequest<Input, State, Outcome> = Pick<JobAbout, 'id' | 'kind'> & {
  table: TableRecord
  isLocal: boolean
  signal: Signal
  /** It is called when an attempt begins. */
  source(): Promise<LoadSource<Input, State>>
  /** Sees the states of the source's parts while they run. */
  onProgress(states: (State | undefined)[]): void
  /** Whether these items are more than the account's quota allows. */
  exceedsQuota?(states: (State | undefined)[]): boolean
  /** Combines the final states of the parts. It may throw. */
  outcomeOf(states: State[]): Outcome | Promise<Outcome>
  /** Is called while a node lacks the space. Unless it throws, the job waits. */
  onLackOfSpace?(what: string): void
}

/** `table` has the partitions that were filled. `digest` is that of their items, if stores were built and read back. */
export type Loaded<Outcome> = { table: TableRecord; outcome: Outcome; digest?: string }

/** Each step passes on what the earlier ones have found. */
type Plan<Outcome> = LoadPlan & Partial<Loaded<Outcome>>

export const REPLICATE = 'replicate'
const SPACE_CHECK_MS = 5000
const CALLS_AT_ONCE = 8

class OverQuota extends WorkLost {}

/**
 * Continues or begins the job, and resolves when the items are durable. The caller then activates the table and ends
 * the job. Errors: WorkLost, after which it begins again; Aborted; those of the source.
 */
export function loadTable<I, S, O>(request: LoadRequest<I, S, O>, deps: LoadDeps, mayBuild = true): Promise<Loaded<O>> {
  const { id, kind, table, isLocal } = request
  return deps.parallelism.jobs.run({ id, kind, table: qualifiedName(table), tableId: table.id }, isLocal, async job => {
    try {
      if (!job.step) await job.advance(await firstStep(job, request, deps, mayBuild))
      return await runSteps(job, request, deps)
    } catch (error) {
      if (error instanceof WorkLost) await job.end()
      // Only the leaders can stop at the item with which the account is full.
      if (error instanceof OverQuota) return loadTable(request, deps, false)
      throw error
    }
  })
}

async function runSteps<I, S, O>(job: ParallelJob, request: LoadRequest<I, S, O>, deps: LoadDeps): Promise<Loaded<O>> {
  const { signal } = request
  const planned = () => job.step!.plan as Plan<O>
  const { table } = planned()
  const indexes = indexSlicesOf(table)
  const [loaded, read, indexed, copied] = milestonesOf(table)

  if (![READ_TABLE, READ_INDEXES, REPLICATE].includes(job.step!.name)) {
    const { inline } = job.step!
    const states = await job.runParts<S>(signal, states => {
      request.onProgress(states)
      if (!inline && request.exceedsQuota?.(states)) throw new OverQuota()
    })
    const outcome = await request.outcomeOf(states)
    if (inline) return untilIndexed(deps, table, signal).then(() => ({ table, outcome }))
    const plan = { ...planned(), input: null, outcome }
    await job.advance({ ...stepOver(table.partitions, READ_TABLE, [loaded, read]), plan })
  }
  if (job.step!.name === READ_TABLE) {
    const digest = (await job.runParts<ReadState>(signal)).reduce((sum, state) => sum + BigInt(state.digest), 0n)
    const plan = { ...planned(), digest: String(digest) }
    await job.advance({ ...stepOver(indexes, READ_INDEXES, [read, indexed]), plan })
  }
  if (job.step!.name === READ_INDEXES) {
    await job.runParts(signal)
    const plan = planned()
    const report = (share: number) => job.report(indexed + share * (copied - indexed))
    await untilCopied({ attempt: job.attempt, plan, signal }, deps, report)
    await job.advance({ ...stepOver([], REPLICATE, [copied, 1]), plan }, await replacement(plan, job.attempt, deps))
  }
  await untilReplicated(job, table, deps, signal)
  return planned() as Loaded<O>
}

async function firstStep<I, S, O>(
  job: ParallelJob,
  request: LoadRequest<I, S, O>,
  deps: LoadDeps,
  mayBuild: boolean,
): Promise<JobStep<LoadPlan>> {
  const { table, signal } = request
  const { step: name, bytes, estimate, divide, send } = await request.source()
  if (!mayBuild || bytes <= deps.parallelism.smallBytes || !(await spacesFor(table, deps))) {
    const { input, weights } = divide(table.partitions)
    const writer = new LeaderWriter(deps, table, signal)
    // No metadata guards these writes, so they must be inline, where they end with the controller's lease.
    async function inline(part: Part<LoadPlan<I>, S>): Promise<S> {
      const state = await send(part, writer)
      if (part.number === weights.length - 1) await writer.done()
      return state
    }
    return { name, plan: { table, replicas: {}, input }, weights, span: [0, 1], inline }
  }
  await job.register()
  const sizes = await estimate()
  async function reserve() {
    const spaces = await spacesFor(table, deps)
    if (!spaces) throw new WorkLost('a storage node of the pool keeps no files')
    const { needs, lacksSpace, ...layout } = await layOut(table, sizes, spaces, deps)
    if (lacksSpace) request.onLackOfSpace?.(lacksSpace)
    await job.describe(() => ({ lacksSpace, needs: lacksSpace ? undefined : needs }))
    return lacksSpace ? undefined : layout
  }
  const layout = await poll(deps.clock, { pauseMs: SPACE_CHECK_MS, signal }, () =>
    deps.parallelism.jobs.inPlanningTurn(reserve),
  )
  const { input, weights, senders } = divide(layout!.table.partitions)
  const plan = { ...layout!, input }
  const hidesKeys = table.keySecretId !== undefined
  await forEachAtOnce(partitionIds(plan.table), CALLS_AT_ONCE, partition =>
    callBuilder({ attempt: job.attempt, plan, signal }, deps, partition, (stores, store) =>
      stores.begin({ ...store, hidesKeys }),
    ),
  )
  const [loaded, read] = milestonesOf(plan.table)
  const ahead = senders && { ...stepOver(plan.table.partitions, READ_TABLE, [loaded, read]), ...senders }
  return { name, plan, weights, span: [0, loaded], ahead }
}

/** Returns the rough shares of the whole time after which the first three steps and the copies end. */
function milestonesOf({ globalIndexes }: TableRecord): [number, number, number, number] {
  return globalIndexes.length > 0 ? [0.4, 0.8, 0.9, 0.97] : [0.6, 0.9, 0.9, 0.97]
}

function stepOver(slices: PartitionSlice[], name: string, span: [number, number]): Omit<JobStep, 'plan'> {
  return { name, weights: slices.map(({ from, to }) => to - from), span }
}
