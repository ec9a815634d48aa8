/** Proxies for the leader or a replica of a partition in another process. */

import type { LeaderHost, PartitionReader, WholeLeader } from '../state/leaders.ts'
import type { RpcCaller } from './client.ts'
import type { Method } from './method.ts'
import * as changes from './methods/changes.ts'
import * as feeds from './methods/feeds.ts'
import * as history from './methods/history.ts'
import * as items from './methods/items.ts'
import * as replicas from './methods/replicas.ts'
import * as replication from './methods/replication.ts'
import * as transactions from './methods/transactions.ts'

/** Its methods fail like those of a local leader, or like `Connection.ask`. */
export function remoteLeader(client: RpcCaller, address: string, partition: string): WholeLeader {
  const ask = <A, R>(method: Method<A, R>, request: A) => client.ask(address, method, partition, request)
  return {
    get: key => ask(items.get, key),
    getMany: keys => ask(items.getMany, keys),
    range: request => ask(items.range, request),
    search: request => ask(items.search, request),
    write: command => ask(items.write, command),
    writeMany: commands => ask(items.writeMany, commands),
    bulkPut: request => ask(items.bulkPut, request),
    statistics: () => ask(items.statistics, undefined),
    indexCaughtUp: index => ask(items.indexCaughtUp, index),
    feed: (source, position, rows) =>
      ask(rows.some(({ stamp }) => stamp) ? feeds.feedStamped : feeds.feed, { source, position, rows }),
    consumed: source => ask(feeds.consumed, source),
    changes: {
      shard: label => ask(changes.shard, label),
      read: request => ask(changes.read, request),
    },
    replication: {
      pull: request => ask(replication.pull, request),
      digests: request => ask(replication.digests, request),
      differences: request => ask(replication.differences, request),
      merge: request => ask(replication.merge, request),
      collect: (...request) => ask(replication.collect, request),
    },
    history: {
      rows: after => ask(history.rows, after),
      entries: (after, maxBytes) => ask(history.entries, { after, maxBytes }),
      settled: time => ask(history.settled, time),
      retain: (holder, after) => ask(history.retain, { holder, after }),
      release: holder => ask(history.release, holder),
    },
    transactions: {
      prepare: request => ask(transactions.prepare, request),
      check: request => ask(transactions.check, request),
      commit: request => ask(transactions.commit, request),
      resolve: (held, ending) => ask(transactions.resolve, { held, ending }),
      abandon: transaction => ask(transactions.abandon, transaction),
      token: token => ask(transactions.token, token),
      outcome: (transaction, participant) => ask(transactions.outcome, { transaction, participant }),
      read: (keys, watch) => ask(transactions.read, { keys, watch }),
      changed: (watch, keys) => ask(transactions.changed, { watch, keys }),
      holds: prepares => ask(transactions.holds, prepares),
    },
  }
}

export function remoteHost(client: RpcCaller, address: string): LeaderHost {
  return {
    ends: since => client.ask(address, replicas.ends, '', since),
    writeAcross: parts => client.ask(address, items.writeAcross, parts[0]!.partition, parts),
  }
}

/** Its methods fail with NotLeading if the replica is missing or unreachable. */
export function remoteReader(client: RpcCaller, address: string, partition: string): PartitionReader {
  return {
    get: key => client.ask(address, replicas.replicaGet, partition, key),
    getMany: keys => client.ask(address, replicas.replicaGetMany, partition, keys),
    range: request => client.ask(address, replicas.replicaRange, partition, request),
    search: request => client.ask(address, replicas.replicaSearch, partition, request),
  }
}
