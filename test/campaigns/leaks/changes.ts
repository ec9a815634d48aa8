/** The campaign runs a copy of the sources with these changes. */
import type { Bug } from '../faults/planted.ts'

type Changes = Bug['changes']

/** These paces have no option. Faster ones let each round see what would otherwise happen once in several. */
const FASTER_PACES: Changes = [
  {
    file: 'server/cluster/storage-node/tasks/checkpoint-scheduler.ts',
    from: 'MAX_AGE_MS = 60_000',
    to: 'MAX_AGE_MS = 4000',
  },
  { file: 'server/cluster/storage-node/peers/follower-progress.ts', from: 'roundMs: 5000', to: 'roundMs: 1000' },
  { file: 'server/cluster/controller/rebalance/rebalancer.ts', from: 'busyMs: 1000', to: 'busyMs: 100' },
  { file: 'server/cluster/controller/resharding/autosplit.ts', from: 'INTERVAL_MS = 5000', to: 'INTERVAL_MS = 1000' },
  { file: 'server/cluster/controller/rebalance/planner.ts', from: 'transfers: 1 }', to: 'transfers: 4 }' },
  { file: 'server/cluster/storage-node/jobs/reencryption.ts', from: 'everyMs: 500', to: 'everyMs: 200' },
  { file: 'server/services/backup/archives/archive-job.ts', from: 'INTERVAL_MS = 10_000', to: 'INTERVAL_MS = 2000' },
  {
    file: 'server/services/streams/publish/channel-cleanup.ts',
    from: 'INTERVAL_MS = 60_000',
    to: 'INTERVAL_MS = 1000',
  },
  { file: 'server/main/adapters/cluster-adapters.ts', from: 'RENEWAL_MS = 30_000', to: 'RENEWAL_MS = 500' },
]

const ENGINE = 'server/engine/store/engines/rocksdb'
const RANGE_THREADS = `${ENGINE}/range-threads.ts`

/** Threads that come and go, and their garbage, would hide a leak of native memory. So one thread reads all ranges. */
const STEADY_THREADS: Changes = [
  { file: RANGE_THREADS, from: 'this.#max = max', to: 'this.#max = 1' },
  {
    file: RANGE_THREADS,
    from: 'this.#idleMs = idleMs',
    to: "this.#idleMs = idleMs; void (globalThis.ranges ??= this).#choose(0).call('detach', 0); return ranges",
  },
  { file: RANGE_THREADS, from: 'IDLE_MS = 30_000', to: 'IDLE_MS = 86_400_000' },
  // The threads of compactions and of the lease also run from the start.
  { file: `${ENGINE}/threads.ts`, from: 'THREAD_MS = 2000', to: 'THREAD_MS = 86_400_000' },
  {
    file: `${ENGINE}/threads.ts`,
    from: 'this.incidents = ',
    to: "void this.compactions.call('load', this.#binding); this.incidents = ",
  },
  {
    file: `${ENGINE}/compaction-methods.ts`,
    from: 'compactThoroughly: ',
    to: "load: path => void process.getBuiltinModule('node:module').createRequire(path)(path), compactThoroughly: ",
  },
  { file: 'server/ports/metadata/etcd/lease.ts', from: 'STANDBY_AFTER_MS = 60_000', to: 'STANDBY_AFTER_MS = 1000' },
  {
    file: 'server/base/threads/thread.ts',
    from: 'new RunningThread<M>(this.#source',
    to: `new RunningThread<M>(this.#source + "; Object.assign(new BroadcastChannel('collect'), { onmessage: () => gc() }).unref()"`,
  },
]

export const ADJUSTMENTS: Changes = [...FASTER_PACES, ...STEADY_THREADS]

/** Keeps a value for each notice that a follower gets. */
const keeping = (value: string): Changes => [
  {
    file: 'server/ports/log/jetstream/partition.ts',
    from: 'this.#wakes.noticed(entries)',
    to: `this.#wakes.noticed(entries); (globalThis.kept ??= []).push(${value})`,
  },
]

/** The phase `moves` must find the first leak, and `requests` the others. */
export const LEAKS: Record<string, Changes> = {
  /** The former holder of a replica keeps its log open, and each notice keeps a whole pool of buffers alive. */
  'open-log': [
    {
      file: 'server/cluster/storage-node/stores/orphan-cleanup.ts',
      from: 'await logs.release?.(name)',
      to: 'void name',
    },
    { file: 'server/ports/log/jetstream/notices.ts', from: 'ownCopy(data)', to: 'Buffer.from(data)' },
  ],
  heap: keeping('new Array(32).fill(0)'),
  buffers: keeping('new ArrayBuffer(256)'),
  native: keeping("process.getBuiltinModule('node:crypto').createSecretKey(Buffer.alloc(1024))"),
}
