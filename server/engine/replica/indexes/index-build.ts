/**
 * Runs a leader's backfills: new global indexes, the TTL index, and the successors of a split or merge. A page's log
 * entry has no rows, and only gives the page a place among the writes. The rows are sent from memory, and logged by the
 * receivers alone.
 *
 * INV-R11  The logged cursor passes an item only when the receivers have its row.
 * INV-R12  A parent hands over an unfinished backfill only when none of its pages can arrive any more.
 */

import { abortedWhen, type Signal } from '../../../base/async/signal.ts'
import { type Clock, sleep } from '../../../base/clock.ts'
import { invariant } from '../../../base/invariant.ts'
import type { Position } from '../../../ports/log/log.ts'
import type { BackfillRow, UnloggedPage } from '../../partition/entry.ts'
import { globalIndexes } from '../../partition/schema.ts'
import { type Backfill, type BackfillDeps, backfill } from '../backfill/backfill.ts'
import type { Expiries } from '../streams/ttl.ts'
import { cursorOf } from './backfill-cursor.ts'
import {
  type Backfilled,
  indexBackfill,
  type LatestVersions,
  loadPage,
  type RowSource,
  wholeBackfill,
} from './backfill-rows.ts'
import type { IndexReceiver } from './receiver.ts'
import type { IndexSenders } from './senders.ts'

export type IndexBuildDeps = BackfillDeps & {
  receiver: IndexReceiver
  senders: IndexSenders
  expiries: Expiries
  clock: Clock
  signal: Signal
}

const SPACE_CHECK_MS = 250
/** The limit of unconfirmed pages. It is far below the backlog at which writes wait. */
export const MADE_PAGES = 16
/**
 * The cost of a row as a multiple of an ordinary one. The row is read here, and handled by all replicas of its
 * receiver.
 */
export const ROW_COST = 4

/** Runs the schema's backfills, and resolves with the IDs of those whose rows are all delivered. */
export async function build(deps: IndexBuildDeps): Promise<string[]> {
  const { applier, batches, expiries } = deps
  const schema = applier.schema
  if (!schema) return []
  // Writes evaluated with the old schema send nothing to the new index, so the backfill must find them in the store.
  await batches.drained()
  await expiries.build()
  const { table, handing, fork } = schema
  const made = globalIndexes(table).map(index => indexBackfill(table, index))
  if (handing !== undefined && !fork) made.push(wholeBackfill(handing, table.replica && versionsOf(deps)))
  const unfinished = new Set<string>()
  for (const rows of made.filter(({ id }) => schema.backfill.includes(id)))
    if (!(await makeRows(rows, rows.id !== handing, deps))) unfinished.add(rows.id)
  // The children of a fork have the older rows already.
  if (handing !== undefined && fork) await delivered(handing, applier.state.position, deps)
  return schema.backfill.filter(id => !unfinished.has(id))
}

function versionsOf({ store: { stamps }, batches }: IndexBuildDeps): LatestVersions {
  return {
    stamps,
    latest: key => ({ image: batches.current(key, batches.pending(key)).image(), stamp: batches.stamp(key) }),
  }
}

/** Resolves with true when all rows are delivered, and with false if the backfill has ended or pauses for a handover. */
async function makeRows(rows: Backfilled, isIndex: boolean, deps: IndexBuildDeps): Promise<boolean> {
  const { store, applier, batches, pipeline, senders, receiver, clock } = deps
  const route = rows.id
  const isPaused = () => isIndex && Boolean(applier.schema!.pausesBuilds || applier.schema!.sealed)
  const signal = abortedWhen(() => hasEnded(route, deps) || isPaused())
  const source: RowSource = {
    items: store.items,
    latest: (key, applied) => receiver.latest(key, batches.latest(key, applied)),
  }
  const unconfirmed: { position: Position; cursor: Buffer | undefined }[] = []
  let confirmed = cursorOf(route, store.reader, applier.schema!)

  function confirm(upTo: Position): void {
    senders.releasePages(route, upTo)
    while (unconfirmed[0] && unconfirmed[0].position <= upTo) confirmed = unconfirmed.shift()!.cursor
  }

  async function awaitPages(upTo: Position): Promise<void> {
    await delivered(route, upTo, deps)
    confirm(upTo)
  }

  function log(unlogged?: UnloggedPage): Promise<Position> {
    invariant(!hasEnded(route, deps), 'INV-R11: a route without receivers confirms rows')
    confirm(senders.acknowledged(route))
    return pipeline.propose({ kind: 'backfill', index: route, rows: [], cursor: confirmed, unlogged })
  }

  const work: Backfill<BackfillRow> = {
    name: isIndex ? 'index-backfill' : 'resharding',
    rowCost: ROW_COST,
    after: confirmed,
    signal,
    async load(range) {
      if (unconfirmed.length >= MADE_PAGES) await awaitPages(unconfirmed[0]!.position)
      while (batches.shortage && !signal.aborted) await sleep(clock, SPACE_CHECK_MS)
      return loadPage(rows, source, range)
    },
    log: async ({ rows, cursor }) => unconfirmed.push({ position: await log({ rows }), cursor }),
  }
  if (confirmed) {
    await backfill(work, deps)
    await awaitPages(applier.state.position)
    if (hasEnded(route, deps)) return false
    // An earlier leader's call with a page may still be on its way, and this leader has not read those items again. An
    // empty page raises the position of every receiver, so that the call cannot overwrite the writes of a child.
    await log(confirmed && { rows: [], isForAll: true })
  }
  // The stored log may also have pages with rows.
  await awaitPages(applier.state.position)
  return confirmed === undefined && !hasEnded(route, deps)
}

/** An index may be deleted during its backfill, and a split may be given up. */
function hasEnded(route: string, { applier, signal }: IndexBuildDeps): boolean {
  return signal.aborted || !Object.hasOwn(applier.schema!.routes, route)
}

/** Resolves when the receivers of a route have all entries up to `position`, or no longer exist. */
async function delivered(route: string, position: Position, deps: IndexBuildDeps): Promise<void> {
  const { senders } = deps
  // A split of the index replaces its senders, which ends a wait early.
  while (senders.acknowledged(route) < position && !hasEnded(route, deps)) await senders.reached(route, position)
}
