/** The interfaces of a partition's leader, which may run in this process or behind an RPC connection. */

import type { BulkAnswer, BulkRequest } from '../../engine/partition/bulk-put.ts'
import type {
  ChangesPage,
  ChangesRequest,
  RangeRequest,
  ShardState,
  WriteCommand,
  WriteOutcome,
} from '../../engine/partition/command.ts'
import type {
  CheckAnswer,
  CheckRequest,
  CommitAnswer,
  CommitRequest,
  Participant,
  PrepareRequest,
  ReadAnswer,
  Token,
  TokenState,
  TransactionResult,
  Vote,
} from '../../engine/partition/transaction.ts'
import type { Neighbour, SearchRequest } from '../../engine/partition/vector-search.ts'
import { NotLeading } from '../../engine/replica/errors.ts'
import type { FeedRow, IndexPartitions } from '../../engine/replica/indexes/rows.ts'
import type { PartitionStatistics } from '../../engine/replica/load/statistics.ts'
import type { HistoryPage, Settled } from '../../engine/replica/reads/history.ts'
import type { Replication } from '../../engine/replica/regions/replication.ts'
import type { Held, Peers } from '../../engine/replica/transactions/peers.ts'
import type { BatchImage, Image, Page } from '../../engine/store/rows.ts'
import type { LoggedEntry, Position } from '../../ports/log/log.ts'
import type { DetachedStores } from './detached-stores.ts'

/** The calls that an API server makes to a leader. */
export interface PartitionLeader {
  readonly history: PartitionHistory
  readonly transactions: TransactionLeader
  readonly changes: ChangeLeader
  readonly replication: Pick<Replication, keyof Replication>
  get(key: Buffer): Image | undefined | Promise<Image | undefined>
  getMany(keys: Buffer[]): BatchImage[] | Promise<BatchImage[]>
  range(request: RangeRequest): Page | Promise<Page>
  search(request: SearchRequest): Promise<Neighbour[]>
  write(command: WriteCommand): Promise<WriteOutcome>
  writeMany(commands: WriteCommand[]): Promise<PromiseSettledResult<WriteOutcome>[]>
  bulkPut(request: BulkRequest): Promise<BulkAnswer>
  statistics(): PartitionStatistics | Promise<PartitionStatistics>
  /** Resolves when the global index has received all writes applied so far. Returns undefined if it already has. */
  indexCaughtUp(index: string): Promise<unknown> | undefined
}

/** Reads a partition's stream records. Both methods return undefined for an unknown stream label. */
export interface ChangeLeader {
  shard(label: string): ShardState | undefined | Promise<ShardState | undefined>
  read(request: ChangesRequest): ChangesPage | undefined | Promise<ChangesPage | undefined>
}

/** Gives backups access to a partition's rows and log. See engine/replica/reads/history.ts. */
export interface PartitionHistory {
  rows(after: Buffer | undefined): HistoryPage | Promise<HistoryPage>
  entries(after: Position, maxBytes: number): Promise<LoggedEntry[]>
  settled(time: number): Promise<Settled>
  retain(holder: string, after?: Position): Position | Promise<Position>
  release(holder: string): void | Promise<void>
}

/** A leader's part in the transaction protocol (engine/partition/transaction.ts). Every method may throw NotLeading. */
export interface TransactionLeader {
  /** Locks a participant's items if all of its actions can succeed. */
  prepare(request: PrepareRequest): Promise<Vote>
  /** Evaluates the actions of the deciding partition without applying them. */
  check(request: CheckRequest): Promise<CheckAnswer>
  /** Makes the deciding partition commit or refuse the transaction. */
  commit(request: CommitRequest): Promise<CommitAnswer>
  /** Delivers the decision to a participant and resolves when it is applied. The call is idempotent. */
  resolve(held: Held, ending: TransactionResult): Promise<void>
  /** Notifies the deciding partition that no commit will follow. */
  abandon(transaction: string): void | Promise<void>
  /** Returns the deciding partition's state of a client token, if it has one. */
  token(token: Token): TokenState | undefined | Promise<TokenState | undefined>
  /** Asks the deciding partition for the result. It aborts a transaction that is neither committed nor running. */
  outcome(transaction: string, participant: Participant): Promise<TransactionResult | 'running'>
  /** Reads rows at one point in time. See engine/replica/transactions/read-validation.ts. */
  read(keys: Buffer[], watch: boolean): ReadAnswer | Promise<ReadAnswer>
  changed(watch: string, keys: Buffer[]): number[] | Promise<number[]>
}

/**
 * `end` is `Leader.settledEnd`, or null while the partition is busy. `isInUse` says that the partition has lately had
 * requests or entries.
 */
export type LedPartition = [id: string, end: Position | null, isInUse: boolean]

/** The state at `time`. Unless the answer `isComplete`, it has only what has changed since the version in the question. */
export type EndsAnswer = { version: number; time: number; isComplete: boolean; ends: LedPartition[] }

export type PartitionWrites = { partition: string; commands: WriteCommand[] }

/** A process that leads partitions. */
export interface LeaderHost {
  ends(since: number): EndsAnswer | Promise<EndsAnswer>
  /**
   * Works like `writeMany` for several partitions of one table, and returns the results of all commands in their order.
   * Only a leader in another process has this method.
   */
  writeAcross?(parts: PartitionWrites[]): Promise<PromiseSettledResult<WriteOutcome>[]>
}

export interface Leaders {
  /** How long a request waits for a leader, if that is longer than on a local network. */
  readonly waitMs?: number
  find(partition: string): PartitionLeader | undefined
  /** Returns the same object for all partitions that one process leads. */
  hostOf?(partition: string): LeaderHost | undefined
  /** Returns the nearest replica, or undefined if that is the leader or unknown. */
  reader?(partition: string): PartitionReader | undefined
  /** Returns the replicas on running nodes that are not known to be slow, except the leader. */
  followers?(partition: string): PartitionReader[]
  /**
   * Records that a hedged read was lost: another replica answered before `reader`, or before the leader if `reader` is
   * undefined. `since` is the monotonic time at which the loser was asked.
   */
  outrun?(partition: string, reader: PartitionReader | undefined, since: number): void
  detachedOn?(node: string): DetachedStores
  /** Records a redirect: the node that was called is not the leader and named `node` instead. */
  hint?(partition: string, node: string | undefined): void
  /** Returns the storage process that has answered last. It is absent if the leaders run in this process. */
  lastAnswering?(): WaitProbe | undefined
}

/** Measures how long a call to a storage process waits now. It resolves with undefined if the connection is lost. */
export type WaitProbe = { probe(): Promise<ProbeAnswer | undefined> }

/**
 * `table` is the ID of one table that the process has just served. Successive answers go round robin through all such
 * tables. `utilization` is the share of the time since the previous answer in which the process had work.
 */
export type ProbeAnswer = { waitMs: number; table: string | undefined; utilization?: number } & Partial<IoWaits>

/** The waits in front of a storage process's disk and its logs. */
export type IoWaits = { diskMs: number; logMs: number }

/** A replica that serves eventually consistent reads. It throws NotLeading while it cannot serve them. */
export type PartitionReader = Pick<PartitionLeader, 'get' | 'getMany' | 'range' | 'search'>

/** The calls that index senders make to the leader of an index partition. */
export type IndexLeader = {
  feed(source: string, position: number, rows: FeedRow[]): Promise<void>
  consumed(source: string): number | Promise<number>
}

/** The complete interface of a leader. */
export type WholeLeader = PartitionLeader & IndexLeader & PeerLeader

/** Delivers index rows to the leaders that `find` returns. */
export function indexPartitions(find: (partition: string) => IndexLeader | undefined): IndexPartitions {
  return {
    consumed: async (partition, source) => leading(find, partition).consumed(source),
    feed: async (partition, source, position, rows) => leading(find, partition).feed(source, position, rows),
  }
}

/** The calls that the partitions of one transaction make to each other. */
export type PeerLeader = {
  transactions: Pick<TransactionLeader, 'outcome' | 'token'> & {
    holds(prepares: Held[]): boolean[] | Promise<boolean[]>
  }
}

/** Connects the partitions of transactions. `exists` returns false when a partition is permanently deleted. */
export function peers(
  find: (partition: string) => PeerLeader | undefined,
  exists: (partition: string) => Promise<boolean>,
): Peers {
  return {
    async outcome(home, transaction, participant) {
      if (!find(home) && !(await exists(home))) return 'aborted'
      return leading(find, home).transactions.outcome(transaction, participant)
    },
    async holds(partition, prepares) {
      if (!find(partition) && !(await exists(partition))) return prepares.map(() => false)
      return leading(find, partition).transactions.holds(prepares)
    },
    async token(home, token) {
      if (!find(home) && !(await exists(home))) return undefined
      return leading(find, home).transactions.token(token)
    },
  }
}

function leading<L>(find: (partition: string) => L | undefined, partition: string): L {
  const leader = find(partition)
  if (!leader) throw new NotLeading(`partition ${partition} has no leader yet`)
  return leader
}
