/** Deliberate bugs that the simulation must find, which proves that its checks work. */

import { LeaderClient } from '../../server/cluster/router/leader-client.ts'
import { ClusterClock } from '../../server/cluster/state/time/cluster-clock.ts'
import { Forks } from '../../server/cluster/storage-node/stores/forks.ts'
import { LeaderError, NotLeading } from '../../server/engine/replica/errors.ts'
import { IndexReceiver } from '../../server/engine/replica/indexes/receiver.ts'
import type { FeedRow } from '../../server/engine/replica/indexes/rows.ts'
import { IndexSenders } from '../../server/engine/replica/indexes/senders.ts'
import { Leader } from '../../server/engine/replica/leader.ts'
import { LeaderLease } from '../../server/engine/replica/reads/read-guard.ts'
import { ReplicaCheckpoint } from '../../server/engine/replica/storage/checkpoint.ts'
import { Locks } from '../../server/engine/replica/transactions/locks.ts'
import { ReadValidation } from '../../server/engine/replica/transactions/read-validation.ts'
import { Batches } from '../../server/engine/replica/writes/batches.ts'
import { LogicalClock } from '../../server/engine/replica/writes/logical-clock.ts'
import { AppendPipeline } from '../../server/engine/replica/writes/pipeline.ts'
import { ChangeWriter } from '../../server/engine/store/changes.ts'
import { type Fetched, Keyspace } from '../../server/engine/store/keyspace/keyspace.ts'
import { Store } from '../../server/engine/store/store.ts'
import { OwnRange } from '../../server/engine/store/tables/own-range.ts'
import { TransactionReader } from '../../server/engine/store/transactions.ts'
import { StoreWriter } from '../../server/engine/store/writer.ts'
import { RowSender } from '../../server/services/backup/loading/row-sender.ts'
import { TempRows } from '../../server/services/backup/snapshots/temp-rows.ts'
import type { FaultKind } from './faults.ts'
import type { Setup } from './script.ts'

export type Plant<Often = FaultKind> = {
  does: string
  /** The fault that exposes the bug. */
  often?: Often
  /** The failure that the bug causes. No other failure counts as catching it. */
  caughtBy: RegExp
  /** The search skips the seeds whose setup lacks this member. */
  needs?: keyof Setup
  /** The search begins with the script of this seed, which has caught the bug before. */
  firstSeed?: number
  /** Installs the bug and returns a function that removes it. */
  plant(): () => void
}

const STALE_OR_LOST = /nothing explains|no order explains|was seen as|outcome done: it is in|the accounts were read as/
const NOT_ATOMIC = /no order explains|was seen as|outcome \w+: it is in|the accounts (hold|were read as)/
const APPLIED_TWICE = /is twice in/
const SESSION = { session: 'always the same' }

/** Replaces a method with the result of `make`. */
export function instead<C, N extends keyof C>(prototype: C, name: N, make: (original: C[N]) => C[N]): () => void {
  const original = prototype[name]
  prototype[name] = make(original)
  return () => {
    prototype[name] = original
  }
}

export const PLANTS: Record<string, Plant> = {
  'skip-the-fence': {
    does: 'a new leader serves without an entry of its own in the log (INV-L1)',
    caughtBy: STALE_OR_LOST,
    firstSeed: 12,
    often: 'deposed while appending',
    plant() {
      const undos = [
        // The leader would otherwise notice the bug itself, and the checker would not be tested.
        instead(Leader.prototype, 'checkFenced', () => () => {}),
        instead(
          AppendPipeline.prototype,
          'propose',
          original =>
            function (this: AppendPipeline, body, trace) {
              return body.kind === 'epoch' ? Promise.resolve(0) : original.call(this, body, trace)
            },
        ),
      ]
      return () => {
        for (const undo of undos) undo()
      }
    },
  },
  'answer-before-durable': {
    does: 'writes are answered when they are evaluated (INV-R2, INV-R3)',
    caughtBy: STALE_OR_LOST,
    firstSeed: 4,
    plant: () => instead(Batches.prototype, 'after', () => (_, answer) => Promise.resolve().then(answer)),
  },
  'skip-a-lock': {
    does: 'what a transaction holds may be changed (INV-T2)',
    caughtBy: NOT_ATOMIC,
    firstSeed: 7,
    plant: () => instead(Locks.prototype, 'holder', () => () => undefined),
  },
  'wait-with-locks': {
    does: 'transactions keep their locks while they wait for a sealed parent, and the other parent takes new ones',
    caughtBy: /is not served for .* during a merge/,
    firstSeed: 21,
    plant() {
      const undos = [
        instead(LeaderClient.prototype, 'isSealing', () => () => false),
        instead(Locks.prototype, 'close', () => () => {}),
        instead(
          Locks.prototype,
          'settled',
          original =>
            async function (this: Locks, ms, held) {
              return (await original.call(this, ms, held)) && (held !== undefined || this.size === 0)
            },
        ),
      ]
      return () => undos.map(undo => undo())
    },
  },
  'restore-without-changes': {
    does: 'a restore leaves out the items that changed during the backup (INV-B2)',
    caughtBy: /the restored|of client -2/,
    needs: 'archives',
    firstSeed: 85,
    plant: () => instead(TempRows.prototype, 'rows', () => async function* () {}),
  },
  'count-unsynced-rows': {
    does: 'the checkpoint of a restore or import covers rows that their node has not synced',
    caughtBy: /differs from its (source|files)/,
    needs: 'jobs',
    firstSeed: 8,
    plant: () =>
      instead(
        RowSender.prototype,
        'write',
        original =>
          function (this: RowSender, partition, call) {
            const withoutSync: typeof call = (stores, store) => call({ ...stores, sync: async () => SESSION }, store)
            return original.call(this, partition, async (...args) => ({ ...(await withoutSync(...args)), ...SESSION }))
          } as RowSender['write'],
      ),
  },
  'ignore-the-causes': {
    does: 'a decision may be dated before its votes, and a resolution before its decision (INV-B2)',
    caughtBy: /is torn/,
    needs: 'archives',
    firstSeed: 1152,
    plant: () =>
      instead(
        LogicalClock.prototype,
        'next',
        original =>
          function (this: LogicalClock) {
            return original.call(this)
          },
      ),
  },
  'forget-the-floor': {
    does: 'a leader dates writes before a time up to which its table has been archived (INV-B2)',
    caughtBy: /has gained writes|is torn/,
    needs: 'archives',
    firstSeed: 217,
    plant: () => instead(LogicalClock.prototype, 'pass', () => () => {}),
  },
  'trust-the-own-clock': {
    does: 'a process goes by its own clock alone (INV-C1)',
    caughtBy: /is gone, and expires only in/,
    often: 'clock is far off',
    firstSeed: 41,
    plant: () =>
      instead(
        ClusterClock.prototype,
        'compare',
        original =>
          function (this: ClusterClock) {
            original.call(this, [], 0)
          },
      ),
  },
  'miss-a-clamp': {
    does: "the child of a split returns its siblings' rows in ranges (INV-G3)",
    caughtBy: /holds what the table says|the records lead to/,
    often: 'partition split',
    firstSeed: 6,
    plant: () => instead(OwnRange.prototype, 'clamp', () => span => span),
  },
  'start-from-the-wrong-store': {
    does: 'the child of a split starts from an empty store, and is sent only the writes from then on (INV-G4)',
    caughtBy: STALE_OR_LOST,
    firstSeed: 2,
    often: 'partition split',
    plant() {
      const undo = [
        instead(Forks.prototype, 'inherit', () => async record => record.schema?.filling === true),
        instead(
          IndexSenders.prototype,
          'follow',
          original =>
            function (this: IndexSenders, schema, ...rest) {
              original.call(this, { ...schema, fork: undefined }, ...rest)
            },
        ),
      ]
      return () => {
        for (const each of undo) each()
      }
    },
  },
  'read-beyond-the-lease': {
    does: 'a leader reads for as long as it believes to lead (INV-R7)',
    caughtBy: STALE_OR_LOST,
    firstSeed: 29,
    often: 'deposed while asked',
    plant: () => instead(LeaderLease.prototype, 'holds', () => () => true),
  },
  'feed-twice': {
    does: 'an index partition takes in again what it was fed before (INV-R4)',
    caughtBy: /the index .* holds what the table says/,
    firstSeed: 12,
    plant() {
      const before = new WeakMap<IndexReceiver, FeedRow[]>()
      return instead(
        IndexReceiver.prototype,
        'feed',
        original =>
          async function (this: IndexReceiver, source, position, rows) {
            await original.call(this, source, position, rows)
            const earlier = before.get(this)
            before.set(this, rows)
            if (earlier) await original.call(this, source, position + 0.5, earlier)
          },
      )
    },
  },
  'confirm-unsent-pages': {
    does: 'the cursor of a backfill passes rows that the index does not have yet (INV-R11)',
    caughtBy: /the index by-value holds what the table says; missing: \{/,
    firstSeed: 3,
    often: 'page arrives late',
    plant: () =>
      instead(
        IndexSenders.prototype,
        'acknowledged',
        original =>
          function (this: IndexSenders, index) {
            return index === undefined ? original.call(this) : Number.MAX_SAFE_INTEGER
          },
      ),
  },
  'forget-the-pages': {
    does: 'the children of an index partition are sent only the rows that are in the log (INV-R11)',
    caughtBy: /the index by-value holds what the table says; missing: \{/,
    firstSeed: 20,
    often: 'page arrives late',
    plant: () =>
      instead(
        IndexSenders.prototype,
        'push',
        original =>
          function (this: IndexSenders, position, entry) {
            original.call(this, position, entry)
            if (entry.kind === 'backfill') this.releasePages(entry.index, position)
          },
      ),
  },
  'admit-a-late-page': {
    does: "a parent hands over its backfill while an earlier leader's page can still arrive (INV-R12)",
    caughtBy: /the index by-value holds what the table says.*too much: \{/,
    firstSeed: 104,
    often: 'page arrives late',
    plant: () =>
      instead(
        AppendPipeline.prototype,
        'propose',
        original =>
          function (this: AppendPipeline, body, trace) {
            const isForAll = body.kind === 'backfill' && body.unlogged?.isForAll
            return original.call(this, isForAll ? { ...body, unlogged: undefined } : body, trace)
          },
      ),
  },
  'forget-a-decision': {
    does: 'a home does not remember what it has decided (INV-T1, INV-T3)',
    caughtBy: /a transaction is decided twice|the accounts hold|outcome \w+: it is in/,
    firstSeed: 42,
    plant: () => instead(TransactionReader.prototype, 'decision', () => () => undefined),
  },
  'forget-a-token': {
    does: 'a home does not remember client tokens (INV-T4)',
    caughtBy: APPLIED_TWICE,
    plant: () => instead(TransactionReader.prototype, 'token', () => () => undefined),
  },
  'ask-again': {
    does: 'a write of unknown outcome is asked again',
    caughtBy: APPLIED_TWICE,
    firstSeed: 114,
    plant() {
      const value = (error: unknown) => error instanceof LeaderError
      Object.defineProperty(NotLeading, Symbol.hasInstance, { value, configurable: true })
      return () => void Reflect.deleteProperty(NotLeading, Symbol.hasInstance)
    },
  },
  'trim-unfed': {
    does: 'the log is trimmed before an index partition or a successor has what it needs of it (INV-R6)',
    caughtBy: /the index .* holds what the table says|nothing explains/,
    firstSeed: 35,
    often: 'log of an index stands still',
    plant: () =>
      instead(
        IndexSenders.prototype,
        'acknowledged',
        original =>
          function (this: IndexSenders, index) {
            return index === undefined ? Number.MAX_SAFE_INTEGER : original.call(this, index)
          },
      ),
  },
  'trim-undurable': {
    does: 'the log is trimmed before the files have it (INV-R6)',
    caughtBy: /is not led.*this replica needs a newer store, and no other replica/,
    firstSeed: 218,
    plant() {
      const { get } = Object.getOwnPropertyDescriptor(ReplicaCheckpoint.prototype, 'durable')!
      const durable = {
        configurable: true,
        get(this: ReplicaCheckpoint) {
          return (
            get!.call(this) +
            (Object.getOwnPropertyDescriptor(ReplicaCheckpoint.prototype, 'unsaved')!.get!.call(this) as number)
          )
        },
      }
      const unsaved = Object.getOwnPropertyDescriptor(ReplicaCheckpoint.prototype, 'unsaved')!
      Object.defineProperty(ReplicaCheckpoint.prototype, 'durable', durable)
      return () => {
        Object.defineProperty(ReplicaCheckpoint.prototype, 'durable', { configurable: true, get })
        Object.defineProperty(ReplicaCheckpoint.prototype, 'unsaved', unsaved)
      }
    },
  },
  'skip-the-sync': {
    does: 'a checkpoint commits, but does not sync (INV-R6)',
    caughtBy: /is not led.*this replica needs a newer store, and no other replica/,
    firstSeed: 28,
    often: 'power cut',
    plant: () => instead(Store.prototype, 'checkpoint', () => Store.prototype.commit),
  },
  'miss-a-layer': {
    does: 'a fetched value is used although a commit has replaced it since',
    needs: 'slowDisks',
    firstSeed: 6,
    caughtBy: /nothing explains|no order explains|was seen as|outcome \w+: it is in|the accounts (hold|were read as)/,
    plant: () =>
      instead(
        Keyspace.prototype,
        'using',
        original =>
          function <T>(this: Keyspace, fetched: Fetched, work: () => T) {
            return original.call(this, { ...fetched, since: this.oldest }, work) as T
          },
      ),
  },
  'look-once': {
    does: 'a read of several partitions does not look whether anything has changed meanwhile',
    caughtBy: NOT_ATOMIC,
    firstSeed: 48,
    often: 'slow way',
    plant: () => instead(ReadValidation.prototype, 'changed', () => () => []),
  },
  'lose-a-change': {
    does: 'a stream lacks the changes of one entry in fifty (INV-S1)',
    caughtBy: /a change is missing in the stream/,
    firstSeed: 5,
    plant() {
      let number = 0
      return instead(
        ChangeWriter.prototype,
        'keep',
        original =>
          function (this: ChangeWriter, entry) {
            if (++number % 50 > 0) original.call(this, entry)
          },
      )
    },
  },
  'keep-a-local-row': {
    does: 'a local index keeps rows of items that have moved on',
    caughtBy: /the index .* holds what the table says.*too much: \{/,
    firstSeed: 4,
    plant: () => instead(StoreWriter.prototype, 'deleteLocal', () => () => {}),
  },
}
