/** Runs a leader's backfills: new global indexes, the TTL index, and the successors of a split or merge. */

import { type Clock, sleep } from '../../../base/clock.ts'
import { abortedWhen, type Signal } from '../../../base/signal.ts'
import type { Position } from '../../../ports/log/log.ts'
import { backfillDocument } from '../../partition/apply.ts'
import { globalIndexes } from '../../partition/schema.ts'
import { type Backfill, type BackfillDeps, backfill } from '../backfill.ts'
import type { Expiries } from '../streams/ttl.ts'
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
/** The limit of undelivered pages. It is far below the backlog at which writes wait. */
const MADE_PAGES = 4

/** Runs the schema's backfills and resolves with their IDs when all rows are delivered. */
export async function build(deps: IndexBuildDeps): Promise<string[]> {
  const { applier, batches, expiries } = deps
  const schema = applier.schema
  if (!schema) return []
  // Writes evaluated with the old schema send nothing to the new index, so the backfill must find them in the store.
  await batches.drained()
  await expiries.build()
  const { table, handing, index, fork } = schema
  const made = globalIndexes(table).map(index => indexBackfill(table, index))
  if (handing !== undefined && !fork)
    made.push({ ...wholeBackfill(table, index, handing), versions: table.replica && versionsOf(deps) })
  for (const rows of made)
    if (schema.backfill.includes(rows.id))
      await makeRows(rows.id === handing ? 'resharding' : 'index-backfill', rows, deps)
  // The children of a fork have the older rows already.
  if (handing !== undefined && fork) await delivered(handing, applier.state.position, deps)
  return schema.backfill
}

function versionsOf({ store: { stamps }, batches }: IndexBuildDeps): LatestVersions {
  return {
    stamps,
    latest: key => ({ image: batches.current(key, batches.pending(key)).image(), stamp: batches.stamp(key) }),
  }
}

async function makeRows(name: string, rows: Backfilled, deps: IndexBuildDeps): Promise<void> {
  const { store, applier, batches, receiver, clock } = deps
  const signal = abortedWhen(() => hasEnded(rows.id, deps))
  const source: RowSource = {
    items: store.items,
    latest: (key, applied) => receiver.latest(key, batches.latest(key, applied)),
  }
  const undelivered: Position[] = []

  const work: Backfill = {
    name,
    document: backfillDocument(rows.id),
    signal,
    async load(range) {
      const page = await loadPage(rows, source, range)
      if (undelivered.length >= MADE_PAGES) await delivered(rows.id, undelivered.shift()!, deps)
      while (batches.shortage && !signal.aborted) await sleep(clock, SPACE_CHECK_MS)
      return page
    },
    logged: position => undelivered.push(position),
  }
  await backfill(work, deps)
  await delivered(rows.id, applier.state.position, deps)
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
