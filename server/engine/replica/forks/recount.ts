/** Makes the estimated totals of a child exact, by counting its foreign items on the leader (store/foreign-rows.ts). */

import type { Signal } from '../../../base/async/signal.ts'
import { type Clock, sleep } from '../../../base/clock.ts'
import type { JobKind, PageSize, StepResult } from '../../../base/scheduler/job.ts'
import type { Scheduler } from '../../../base/scheduler/scheduler.ts'
import type { Uncounted } from '../../store/foreign-rows.ts'
import type { Store } from '../../store/store.ts'
import type { AppendPipeline } from '../writes/pipeline.ts'

/** A thread counts, so its pages are this many times as large as those of the request thread. */
const PAGES = 128
/** Counting a row takes a tenth of the work of an ordinary row. */
const JOB: JobKind = { name: 'recount', priority: 'high', cost: PAGES / 10 }
/** Up to this many foreign items are counted in a few tenths of a second. */
export const QUICK_ITEMS = 20_000
/** A longer count first lets the requests finish that have waited for the switch. */
export const SETTLE_MS = 1000

/**
 * Whether the totals should be counted now. A long count waits for the switch. Until then, the child's node may have no
 * requests, so nothing would pace the count, and it would take the CPU from the switch, for which requests wait.
 */
export function isCountDue({ foreign }: Store, isFilling: boolean): boolean {
  return foreign.uncounted !== undefined && !(isFilling && isLong(foreign.uncounted))
}

function isLong({ surplus }: Uncounted): boolean {
  return surplus.reduce((sum, { items }) => sum + items, 0) > QUICK_ITEMS
}

export type RecountDeps = {
  partition: string
  store: Store
  pipeline: AppendPipeline
  scheduler: Scheduler
  clock: Clock
  signal: Signal
}

/** Resolves when the totals are exact, or the signal is aborted. Errors: NotLeading; those of the disk. */
export async function recount({ partition, store, pipeline, scheduler, clock, signal }: RecountDeps): Promise<void> {
  const { foreign } = store
  if (!foreign.uncounted) return
  const correction = structuredClone(foreign.uncounted.surplus)
  const left = foreign.uncounted.hashes.flatMap(hashes =>
    foreign.itemSpans(hashes).map((span, at) => ({ span, total: correction[at]! })),
  )
  // A retired partition may give up its items meanwhile.
  const isOver = () => signal.aborted || !foreign.uncounted

  async function step({ limit }: PageSize): Promise<StepResult> {
    const [first] = left
    if (!first || isOver()) return { more: false }
    const { span, total } = first
    const { items, bytes, next } = await store.afterCommit(database => database.count(span, PAGES * limit))
    total.items -= items
    total.bytes -= bytes
    span.from = next
    if (next === span.to) left.shift()
    return { more: true, bytes }
  }

  if (isLong(foreign.uncounted)) await sleep(clock, SETTLE_MS)
  await scheduler.run(JOB, { partition, step })
  // The signal of a reopened partition is no longer aborted.
  if (left.length === 0 && !isOver()) await pipeline.propose({ kind: 'recount', correction })
}
