/** Deliberate bugs in the replication between regions, which the simulation must find. */

import type { EndsAnswer } from '../../../server/cluster/state/leaders.ts'
import { EndJournal } from '../../../server/cluster/storage-node/calls/end-journal.ts'
import type { Effect } from '../../../server/engine/partition/entry.ts'
import type { PullPage } from '../../../server/engine/partition/versions.ts'
import { IndexReceiver } from '../../../server/engine/replica/indexes/receiver.ts'
import { Replication } from '../../../server/engine/replica/regions/replication.ts'
import { Batches } from '../../../server/engine/replica/writes/batches.ts'
import { PendingRows } from '../../../server/engine/replica/writes/pending.ts'
import { Receiver } from '../../../server/services/global-tables/run/receiver.ts'
import { instead, type Plant } from '../plants.ts'
import type { Theme } from './script.ts'

/** Replaces a method with `replacement`, which gets the object and the original as its first arguments. */
function around<C, N extends keyof C>(
  prototype: C,
  name: N,
  // biome-ignore lint/suspicious/noExplicitAny: the arguments differ by method.
  replacement: (self: C, original: (...args: any[]) => any, ...args: any[]) => unknown,
): () => void {
  return instead(
    prototype,
    name,
    original =>
      function (this: C, ...args: unknown[]) {
        return replacement(this, (original as () => unknown).bind(this), ...args)
      } as C[N],
  )
}

/** Changes the effects of a global table before they are stamped. */
function beforeAdding(change: (effect: Effect, batches: Batches) => void): () => void {
  return around(Batches.prototype, 'add', (batches, add, effect: Effect, ...rest) => {
    if (batches.table.replica) change(effect, batches)
    return add(effect, ...rest)
  })
}

const DIVERGED = /the regions converge.* differs/
const WRONG_WINNER = /the regions converge.*, and not in/

export const REGION_PLANTS: Record<string, Plant<Theme>> = {
  'trust-any-cursor': {
    does: 'a pull does not check that its partition still has the writes that the caller has received',
    caughtBy: /the regions agree around an older copy.* lacks/,
    firstSeed: 4,
    often: 'rewind',
    plant: () => around(Replication.prototype, 'pull', (_, pull, request) => pull({ ...request, marks: [] })),
  },
  'keep-a-silent-write': {
    does: 'a write that changes nothing gets a stamp, but is not sent (INV-W2)',
    caughtBy: DIVERGED,
    firstSeed: 3,
    often: 'plain',
    plant() {
      const silent = new Set<number>()
      const watch = around(Batches.prototype, 'add', (_, add, effect: Effect, ...rest) => {
        const isSilent = !effect.stamp && !effect.recorded
        const result = add(effect, ...rest)
        if (isSilent && effect.stamp) silent.add(effect.stamp.time)
        return result
      })
      const hide = around(Replication.prototype, 'pull', async (_, pull, request) => {
        const page: PullPage = await pull(request)
        return { ...page, versions: page.versions.filter(({ stamp }) => !silent.has(stamp.time)) }
      })
      return () => void [watch(), hide()]
    },
  },
  'stamp-by-the-clock': {
    does: 'a stamp may be earlier than the one that it replaces (INV-W1)',
    caughtBy: DIVERGED,
    firstSeed: 3,
    often: 'plain',
    plant: () =>
      beforeAdding((effect, batches) => {
        if (effect.stamp) return
        // The next call is the one that draws the stamp.
        batches.stamp = () => void Reflect.deleteProperty(batches, 'stamp')
      }),
  },
  'ignore-pending-stamps': {
    does: 'a version is compared with the file, and not with the writes on their way to it',
    // The older version replaces the newer one in a single region, or in all of them.
    caughtBy: new RegExp(`${DIVERGED.source}|${WRONG_WINNER.source}`),
    firstSeed: 3,
    often: 'plain',
    plant: () => around(PendingRows.prototype, 'set', (_, set, key, image, batch) => set(key, image, batch)),
  },
  'split-without-stamps': {
    does: "a partition's successors get its items without stamps and tombstones",
    caughtBy: DIVERGED,
    firstSeed: 5,
    often: 'split',
    plant: () =>
      around(IndexReceiver.prototype, 'feed', (_, feed, source, position, rows: Effect[]) =>
        feed(
          source,
          position,
          rows.map(({ key, image }) => ({ key, image })),
        ),
      ),
  },
  'leave-a-parent': {
    does: 'a retired partition is not read to its end (INV-W5)',
    caughtBy: DIVERGED,
    firstSeed: 7,
    often: 'split',
    plant: () =>
      around(Replication.prototype, 'pull', async (_, pull, request) => {
        const page = await pull(request)
        return page.isFinal ? { ...page, versions: [] } : page
      }),
  },
  'drop-a-locked-version': {
    does: 'a version is dropped if a transaction holds its item',
    caughtBy: DIVERGED,
    firstSeed: 29,
    often: 'transact',
    plant: () =>
      around(Replication.prototype, 'merge', async (_, merge, request) => ({ ...(await merge(request)), locked: [] })),
  },
  'expire-with-a-fresh-stamp': {
    does: 'a TTL deletion beats an extension that is on its way',
    caughtBy: WRONG_WINNER,
    firstSeed: 48,
    often: 'expire',
    plant: () =>
      beforeAdding(effect => {
        if (effect.recorded === 'service') effect.stamp = undefined
      }),
  },
  'collect-early': {
    does: 'tombstones are removed by age alone (INV-W6)',
    caughtBy: DIVERGED,
    firstSeed: 2,
    often: 'collect',
    plant: () =>
      around(Replication.prototype, 'collect', (_, collect, fence, { outboxBefore }) =>
        collect(fence, { outboxBefore, tombstonesBefore: outboxBefore }),
      ),
  },
  'forget-a-lost-region': {
    does: "the survivors do not exchange a lost region's writes (INV-W3)",
    caughtBy: DIVERGED,
    firstSeed: 2,
    often: 'lose',
    plant: () =>
      around(Receiver.prototype, 'advance', ({ inbox }, advance, mayCompare) => {
        const before = inbox.departures
        advance(false)
        if (inbox.departures !== before) inbox.ranges.pop()
        advance(mayCompare ?? true)
      }),
  },
  'sleep-through-a-write': {
    does: 'the ends of logs stand still, so an idle partition is not pulled again (INV-W5)',
    caughtBy: DIVERGED,
    firstSeed: 23,
    often: 'plain',
    plant() {
      const first = new Map<string, number | null>()
      return around(EndJournal.prototype, 'answer', (_, answer, ...question) => {
        const { ends, ...rest }: EndsAnswer = answer(...question)
        for (const [partition, end] of ends) first.set(partition, first.get(partition) ?? end)
        return { ...rest, ends: ends.map(([partition, , isInUse]) => [partition, first.get(partition), isInUse]) }
      })
    },
  },
  'never-repair': {
    does: 'the periodic comparison merges nothing',
    caughtBy: DIVERGED,
    firstSeed: 5,
    often: 'repair',
    plant: () =>
      around(Replication.prototype, 'merge', (_, merge, request) =>
        merge(request.isRepair ? { ...request, versions: [] } : request),
      ),
  },
}
