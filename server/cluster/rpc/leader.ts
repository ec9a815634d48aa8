/** Proxies for the leader or a replica of a partition in another process. */

import type { BulkRequest } from '../../engine/partition/bulk-put.ts'
import type { ChangesRequest, RangeRequest, WriteCommand } from '../../engine/partition/command.ts'
import type {
  CheckRequest,
  CommitRequest,
  Participant,
  PrepareRequest,
  Token,
  TransactionResult,
} from '../../engine/partition/transaction.ts'
import type { FeedRow } from '../../engine/replica/indexes/rows.ts'
import type { Held } from '../../engine/replica/transactions/peers.ts'
import type { Position } from '../../ports/log/log.ts'
import type { PartitionReader, WholeLeader } from '../state/leaders.ts'
import type { RpcCaller } from './client.ts'
import type { Method } from './method.ts'
import * as changes from './methods/changes.ts'
import * as feeds from './methods/feeds.ts'
import * as history from './methods/history.ts'
import * as items from './methods/items.ts'
import * as replicas from './methods/replicas.ts'
import * as transactions from './methods/transactions.ts'

/** Its methods fail like those of a local leader, or like `Connection.ask`. */
export function remoteLeader(client: RpcCaller, address: string, partition: string): WholeLeader {
  const ask = <A, R>(method: Method<A, R>, request: A) => client.ask(address, method, partition, request)
  return {
    get: (key: Buffer) => ask(items.get, key),
    range: (request: RangeRequest) => ask(items.range, request),
    write: (command: WriteCommand) => ask(items.write, command),
    bulkPut: (request: BulkRequest) => ask(items.bulkPut, request),
    statistics: () => ask(items.statistics, undefined),
    indexCaughtUp: (index: string) => ask(items.indexCaughtUp, index),
    feed: (source: string, position: number, rows: FeedRow[]) => ask(feeds.feed, { source, position, rows }),
    consumed: (source: string) => ask(feeds.consumed, source),
    changes: {
      shard: (label: string) => ask(changes.shard, label),
      read: (request: ChangesRequest) => ask(changes.read, request),
    },
    history: {
      rows: (after: Buffer | undefined) => ask(history.rows, after),
      entries: (after: Position, maxBytes: number) => ask(history.entries, { after, maxBytes }),
      settled: (time: number) => ask(history.settled, time),
      retain: (holder: string, after?: Position) => ask(history.retain, { holder, after }),
      release: (holder: string) => ask(history.release, holder),
    },
    transactions: {
      prepare: (request: PrepareRequest) => ask(transactions.prepare, request),
      check: (request: CheckRequest) => ask(transactions.check, request),
      commit: (request: CommitRequest) => ask(transactions.commit, request),
      resolve: (held: Held, ending: TransactionResult) => ask(transactions.resolve, { held, ending }),
      abandon: (transaction: string) => ask(transactions.abandon, transaction),
      token: (token: Token) => ask(transactions.token, token),
      outcome: (transaction: string, participant: Participant) =>
        ask(transactions.outcome, { transaction, participant }),
      read: (keys: Buffer[], watch: boolean) => ask(transactions.read, { keys, watch }),
      changed: (watch: string, keys: Buffer[]) => ask(transactions.changed, { watch, keys }),
      holds: (prepares: Held[]) => ask(transactions.holds, prepares),
    },
  }
}

/** Its methods fail with NotLeading if the replica is missing or unreachable. */
export function remoteReader(client: RpcCaller, address: string, partition: string): PartitionReader {
  return {
    get: key => client.ask(address, replicas.replicaGet, partition, key),
    range: request => client.ask(address, replicas.replicaRange, partition, request),
  }
}
