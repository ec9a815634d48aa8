/**
 * Brings a partition's existing rows into something new: a global index, the TTL index, or the successors of a split or
 * merge. Writes after the schema entry take care of their own rows. The backfill reads the older rows page by page, and
 * logs an entry for each page, in order with the writes. The entries include a cursor, at which a new leader continues.
 */

import type { Signal } from '../../../base/async/signal.ts'
import type { PageSize, StepResult } from '../../../base/scheduler/job.ts'
import type { Scheduler } from '../../../base/scheduler/scheduler.ts'
import { hashRange } from '../../../data/codec/range.ts'
import type { RowRange, RowStatistics } from '../../store/rows.ts'
import type { Store } from '../../store/store.ts'
import { shareBefore } from '../load/statistics.ts'
import type { Applier } from '../log/applier.ts'
import type { Batches } from '../writes/batches.ts'
import type { AppendPipeline } from '../writes/pipeline.ts'
import { GrowthRace } from './growth-race.ts'

/**
 * A log entry costs as much as dozens of rows, so a backfill's page is this many times as large as the page of other
 * jobs.
 */
export const BACKFILL_PAGES = 4
/** A page is limited in bytes, because each receiver also handles it in one turn of its event loop. */
const MAX_PAGE_BYTES = 256 * 1024

export type BackfillDeps = {
  partition: string
  store: Store
  applier: Applier
  batches: Batches
  pipeline: AppendPipeline
  scheduler: Scheduler
}

/** The last page has no `cursor`. `read` counts the items from which the rows were made. */
export type BackfillPage<Row> = { rows: Row[]; cursor: Buffer | undefined; read: RowStatistics }

export type Backfill<Row> = {
  /** The name of the job. */
  name: string
  /** The cost of a row in the whole cluster, as a multiple of an ordinary one. */
  rowCost: number
  /** The items up to this key are not read. */
  after: Buffer | undefined
  signal: Signal
  /** Resolves with a function that returns the page as the next write would see it. */
  load(range: RowRange & PageSize): Promise<() => BackfillPage<Row>>
  /** Proposes the page's entry in the same turn, and resolves when it is applied. */
  log(page: BackfillPage<Row>): Promise<unknown>
}

/** Resolves when all pages are logged, or when the signal is aborted. Errors: NotLeading; those of the disk. */
export async function backfill<Row>(work: Backfill<Row>, deps: BackfillDeps): Promise<void> {
  const { partition, store, applier, batches, scheduler } = deps
  const { name, rowCost, signal } = work
  if (signal.aborted) return
  const race = new GrowthRace(() => applier.state)
  let { after } = work

  async function step({ limit, maxBytes }: PageSize): Promise<StepResult> {
    if (signal.aborted) return { more: false }
    const size = { limit: BACKFILL_PAGES * limit, maxBytes: Math.min(maxBytes, MAX_PAGE_BYTES) }
    const read = await work.load({ ...hashRange(0, 2 ** 32), after, ...size })
    if (signal.aborted) return { more: false }
    // The writes go first, so that a page never contains a row whose write could be lost without it. There must be no
    // await until the page is proposed, or an old row could overwrite a newer write.
    batches.proposeAll()
    const page = read()
    after = page.cursor
    const progress = after ? shareBefore(after, store) : 1
    await work.log(page)
    race.note(page.read)
    return { more: after !== undefined, bytes: page.read.bytes, progress }
  }

  await scheduler.run(
    { name, priority: 'high', cost: BACKFILL_PAGES * rowCost },
    { partition, step, isUrgent: () => race.isBehind },
  )
}
