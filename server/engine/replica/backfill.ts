/**
 * Brings a partition's existing rows into something new: a global index, the TTL index, or the successors of a split or
 * merge. Writes after the schema entry take care of their own rows. The backfill reads the older rows page by page and
 * logs each page as an entry, in order with the writes. The entry includes the cursor, so a new leader continues there.
 */

import type { PageSize, StepResult } from '../../base/scheduler/job.ts'
import type { Scheduler } from '../../base/scheduler/scheduler.ts'
import type { Signal } from '../../base/signal.ts'
import { hashRange } from '../../data/codec/range.ts'
import type { Position } from '../../ports/log/log.ts'
import type { BackfillState } from '../partition/apply.ts'
import type { EntryBody } from '../partition/entry.ts'
import type { RowRange, RowStatistics } from '../store/rows.ts'
import type { Store } from '../store/store.ts'
import type { Applier } from './applier.ts'
import type { Batches } from './batches.ts'
import { GrowthRace } from './growth-race.ts'
import type { AppendPipeline } from './pipeline.ts'
import { shareBefore } from './statistics.ts'

/** A row is logged twice, and handled by all replicas of two partitions. */
export const BACKFILL_COST = 16

export type BackfillDeps = {
  partition: string
  store: Store
  applier: Applier
  batches: Batches
  pipeline: AppendPipeline
  scheduler: Scheduler
}

/** `read` counts the rows from which the entry was made. */
export type BackfillPage = { entry: EntryBody & { cursor: Buffer | undefined }; read: RowStatistics }

export type Backfill = {
  /** The name of the job. */
  name: string
  /** The document in which apply keeps the cursor. */
  document: string
  signal: Signal
  /** Resolves with a function that returns the page as the next write would see it. */
  load(range: RowRange & PageSize): Promise<() => BackfillPage>
  logged?(position: Position): void
}

/** Resolves when all rows are logged, or when the signal is aborted. Errors: NotLeading; those of the disk. */
export async function backfill(work: Backfill, deps: BackfillDeps): Promise<void> {
  const { partition, store, applier, batches, pipeline, scheduler } = deps
  const { name, document, signal } = work
  const state = () => store.reader.document<BackfillState>(document) ?? {}
  if (signal.aborted || state().done) return
  const race = new GrowthRace(() => applier.state)

  async function step(size: PageSize): Promise<StepResult> {
    if (signal.aborted || state().done) return { more: false }
    const { cursor } = state()
    const after = cursor === undefined ? undefined : Buffer.from(cursor, 'base64')
    const page = await work.load({ ...hashRange(0, 2 ** 32), after, ...size })
    if (signal.aborted) return { more: false }
    // The writes go first, so that a page never contains a row whose write could be lost without it. There must be no
    // await until the page is proposed, or an old row could overwrite a newer write.
    batches.proposeAll()
    const { entry, read } = page()
    const progress = entry.cursor ? shareBefore(entry.cursor, store) : 1
    const position = await pipeline.propose(entry)
    work.logged?.(position)
    race.note(read)
    return { more: entry.cursor !== undefined, bytes: read.bytes, progress }
  }

  await scheduler.run(
    { name, priority: 'high', cost: BACKFILL_COST },
    { partition, step, isUrgent: () => race.isBehind },
  )
}
