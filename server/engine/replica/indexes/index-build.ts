/** Runs a leader's backfills: new global indexes, the TTL index, and the successors of a split or merge. */

import { type Clock, sleep } from '../../../base/clock.ts'
import { abortedWhen, type Signal } from '../../../base/signal.ts'
import type { Position } from '../../../ports/log/log.ts'
import { globalIndexes } from '../../partition/schema.ts'
import type { Items } from '../../store/items.ts'
import type { StoreReader } from '../../store/reader.ts'
import type { StampReader } from '../../store/stamps.ts'
import type { Applier } from '../applier.ts'
import type { BackgroundPagesDeps } from '../background-pages.ts'
import type { Batches } from '../batches.ts'
import type { AppendPipeline } from '../pipeline.ts'
import type { Expiries } from '../streams/ttl.ts'
import { type Backfilled, backfill, indexBackfill, type LatestVersions, wholeBackfill } from './backfill.ts'
import type { IndexReceiver } from './receiver.ts'
import type { IndexSenders } from './senders.ts'

export type IndexBuildDeps = {
  reader: StoreReader
  items: Items
  stamps: StampReader
  applier: Applier
  batches: Batches
  receiver: IndexReceiver
  pipeline: AppendPipeline
  senders: IndexSenders
  expiries: Expiries
  clock: Clock
  pacing: BackgroundPagesDeps
  signal: Signal
}

const DELIVERY_CHECK_MS = 5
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
  for (const rows of made) if (schema.backfill.includes(rows.id)) await makeRows(rows, deps)
  return schema.backfill
}

function versionsOf({ stamps, batches }: IndexBuildDeps): LatestVersions {
  return {
    stamps,
    latest: key => ({ image: batches.current(key, batches.pending(key)).image(), stamp: batches.stamp(key) }),
  }
}

async function makeRows(rows: Backfilled, deps: IndexBuildDeps): Promise<void> {
  const { reader, applier, batches, receiver, pipeline, senders, clock } = deps
  // The index may be deleted during its backfill.
  const signal = abortedWhen(() => deps.signal.aborted || !Object.hasOwn(applier.schema!.routes, rows.id))
  const waiting: Position[] = []
  await backfill(rows, {
    reader,
    items: deps.items,
    pacing: deps.pacing,
    proposeWrites: () => batches.proposeAll(),
    latest: (key, applied) => receiver.latest(key, batches.latest(key, applied)),
    async propose(body) {
      waiting.push(await pipeline.propose(body))
    },
    async room() {
      for (; !signal.aborted; await sleep(clock, batches.shortage ? SPACE_CHECK_MS : DELIVERY_CHECK_MS)) {
        while (waiting.length > 0 && waiting[0]! <= senders.acknowledged(rows.id)) waiting.shift()
        if (waiting.length < MADE_PAGES && !batches.shortage) return
      }
    },
    signal,
  })
  const { position } = applier.state
  while (senders.acknowledged(rows.id) < position && !deps.signal.aborted) await sleep(clock, DELIVERY_CHECK_MS)
}
