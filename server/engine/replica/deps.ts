/** The dependencies and options of a replica. */

import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { Scheduler } from '../../base/scheduler/scheduler.ts'
import type { Tracer } from '../../base/tracer.ts'
import type { Keyring } from '../../ports/encryption/keyring.ts'
import type { WrappedKeys } from '../../ports/encryption/records.ts'
import type { AppendMeter } from '../../ports/log/append-meter.ts'
import type { LogStore, Position } from '../../ports/log/log.ts'
import type { Engine } from '../store/engines/engine.ts'
import type { Store, StoreOptions } from '../store/store.ts'
import type { VectorThreads } from '../vectors/vector-threads.ts'
import type { Clones } from './forks/parent.ts'
import type { IndexPartitions } from './indexes/rows.ts'
import type { RecentRequests } from './load/recent-requests.ts'
import type { Resources } from './load/statistics.ts'
import type { Peers } from './transactions/peers.ts'

export type ReplicaDeps = {
  node: string
  logs: LogStore
  engine: Engine
  indexes: IndexPartitions
  peers: Peers
  /** See `LeaderDeps`. */
  timeFloor?(): Promise<number>
  /** Without them, vector indexes are stored but cannot be searched. */
  vectorThreads?: VectorThreads
  /** The replicas of a process share these two. Without them, each leader schedules its own work. */
  scheduler?: Scheduler
  requests?: RecentRequests
  /** Returns the state of the process, for the statistics of its leaders. */
  resources?: () => Resources
  clock: Clock
  tracer: Tracer
  appends?: AppendMeter
  logger: Logger
}

/** See `Replica.maintain`. */
export type Maintain = <T>(load: (store: Store) => Promise<() => T>) => Promise<T | undefined>

export type ReplicaOptions = {
  /** The name of the log, if it is not the partition's ID. */
  log?: string
  /** Why the partition is halted. The store is then opened without its log, and serves nothing. */
  halted?: string
  /** The bytes of recent entries to keep for repairing the log. It is 0 for a local log. */
  tailBytes?: number
  /** Returns the position that is durable in all other replicas' stores. */
  followers?: () => Position
  /** Records a position that is durable in the store, before the log is trimmed up to it. */
  savePosition?: (position: Position) => Promise<void>
  /** The last recorded position. Without it, an empty local log would continue from wherever an outdated store ends. */
  savedPosition?: Position
  /** Without them, the partition is split by copying its rows. */
  clones?: Clones
  /** Whether the partition has a known leader. */
  isLed?: () => boolean
  migrate?: StoreOptions['migrate']
  /** Returns the table's keyring, including the keys that the store names. Errors: KeyUnavailable. */
  keyring?: (ofStore: WrappedKeys | undefined) => Promise<Keyring>
}
