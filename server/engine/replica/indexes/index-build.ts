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
  const { table, handing, index } = schema
  const made = globalIndexes(table).map(index => indexBackfill(table, index))
  if (handing !== undefined)
    made.push({ ...wholeBackfill(table, index, handing), versions: table.replica && versionsOf(deps) })
  for (const rows of made)
    if (schema.backfill.includes(rows.id))
      await makeRows(rows.id === handing ? 'resharding' : 'index-backfill', rows, deps)
  return schema.backfill
}

function versionsOf({ store: { stamps }, batches }: IndexBuildDeps): LatestVersions {
  return {
    stamps,
    latest: key => ({ image: batches.current(key, batches.pending(key)).image(), stamp: batches.stamp(key) }),
  }
}

async function makeRows(name: string, rows: Backfilled, deps: IndexBuildDeps): Promise<void> {
  const { store, applier, batches, receiver, senders, clock } = deps
  // The index may be deleted during its backfill.
  const signal = abortedWhen(() => deps.signal.aborted || !Object.hasOwn(applier.schema!.routes, rows.id))
  const source: RowSource = {
    items: store.items,
    latest: (key, applied) => receiver.latest(key, batches.latest(key, applied)),
  }
  const undelivered: Position[] = []

  /** Resolves when the receivers have all entries up to `position`, or no longer exist. */
  async function delivered(position: Position): Promise<void> {
    // A split of the index replaces its senders, which ends a wait early.
    while (senders.acknowledged(rows.id) < position && !signal.aborted) await senders.reached(rows.id, position)
  }

  const work: Backfill = {
    name,
    document: backfillDocument(rows.id),
    signal,
    async load(range) {
      const page = await loadPage(rows, source, range)
      if (undelivered.length >= MADE_PAGES) await delivered(undelivered.shift()!)
      while (batches.shortage && !signal.aborted) await sleep(clock, SPACE_CHECK_MS)
      return page
    },
    logged: position => undelivered.push(position),
  }
  await backfill(work, deps)
  await delivered(applier.state.position)
}
