/** The methods of any replica: eventually consistent reads, and the calls between storage nodes. */

import type { Quorum } from '../../../base/network/quorum.ts'
import { NotLeading } from '../../../engine/replica/errors.ts'
import type { ReplicaProgress, TransferState } from '../../../engine/replica/log/replica-progress.ts'
import type { CopyRequest } from '../../../engine/replica/node-client.ts'
import type { DigestAnswer, DigestQuestion, Finding } from '../../../engine/replica/storage/digest.ts'
import { FORMAT } from '../../../engine/store/format.ts'
import type { Position } from '../../../ports/log/log.ts'
import type { EndsAnswer, PartitionReader } from '../../state/leaders.ts'
import type { ReplicaReport, Store } from '../../state/reports/replica-reports.ts'
import type { Chunk } from '../chunked-responses.ts'
import {
  batchImages,
  bytes,
  json,
  list,
  neighbours,
  nothing,
  optional,
  page,
  rangeRequest,
  searchRequest,
  text,
  utf8Image,
} from '../codecs.ts'
import { type Answering, type Codec, nodeMethod } from '../method.ts'

export const replicaGet = nodeMethod('replica.get', bytes, optional(utf8Image), (there, partition, key) =>
  readerOf(there, partition).get(key),
)

export const replicaGetMany = nodeMethod('replica.getMany', list(bytes), batchImages, (there, partition, keys) =>
  readerOf(there, partition).getMany(keys),
)

export const replicaRange = nodeMethod('replica.range', rangeRequest, page, (there, partition, request) =>
  readerOf(there, partition).range(request),
)

export const replicaSearch = nodeMethod('replica.search', searchRequest, neighbours, (there, partition, request) =>
  readerOf(there, partition).search(request),
)

const standingsByPartition: Codec<Map<string, ReplicaProgress>> = {
  write: (out, standings) => out.json([...standings]),
  read: fields => new Map(fields.json<[string, ReplicaProgress][]>()),
}

export const standings = nodeMethod('standings', json<string[]>(), standingsByPartition, ({ node }, _, partitions) =>
  node.standings(partitions),
)

export const chain = nodeMethod('chain', json<Position>(), optional(text), ({ node }, partition, position) =>
  node.chain(partition, position),
)

/** Returns a digest of some rows, for the comparison of replicas. */
export const digest = nodeMethod(
  'digest',
  json<DigestQuestion>(),
  json<DigestAnswer>(),
  ({ node }, partition, request) => node.digest(partition, request),
)

/** Reports that the node's replica differs from the majority. */
export const distrust = nodeMethod('distrust', json<Finding>(), nothing, ({ node }, partition, finding) =>
  node.distrust(partition, finding),
)

/** Announces a leadership transfer to the node. */
export const expect = nodeMethod('expect', nothing, nothing, ({ node }, partition) => node.expect(partition))

export const succeed = nodeMethod('succeed', json<TransferState>(), nothing, ({ node }, partition, succession) =>
  node.succeed(partition, succession),
)

/** Returns the state of the node's replicas, for the controller and `tavola status`. */
export const report = nodeMethod('report', nothing, json<ReplicaReport[]>(), ({ node }) => node.report())

/** The node's main process answers this itself (main/storage-node.ts). */
export const quorum = nodeMethod('quorum', json<Store>(), json<Quorum | null>(), () => null)

/** Each process answers for the partitions that it leads. */
export const ends = nodeMethod('ends', json<number>(), json<EndsAnswer>(), ({ node }, _, since) => node.ends(since))

/** The request begins with the caller's format, because version 0.8 expects that field. */
const copyRequest: Codec<CopyRequest> = {
  write(out, request) {
    out.json(FORMAT)
    out.json(request)
  },
  read(fields) {
    fields.json<number>()
    return fields.json<CopyRequest>()
  },
}

/** Begins a transfer of the partition's files and returns its number for `copyNext`. */
export const copyOpen = nodeMethod(
  'snapshot.open',
  copyRequest,
  json<number>(),
  ({ node, sendings }, partition, request) => sendings.open(node.copyStore(partition, request)),
)

const ENDED = 0
const SOON = 1
const CHUNK = 2

const chunk: Codec<Chunk> = {
  write(out, next) {
    if (next === 'ended') return out.u8(ENDED)
    if (next === 'soon') return out.u8(SOON)
    out.u8(CHUNK)
    out.bytes(next)
  },
  read(fields) {
    const kind = fields.u8()
    if (kind === CHUNK) return fields.bytes()
    return kind === ENDED ? 'ended' : 'soon'
  },
}

export const copyNext = {
  ...nodeMethod('snapshot.next', json<number>(), chunk, ({ sendings }, _, sending) => sendings.next(sending)),
  repeatable: false,
}

export const copyClose = nodeMethod('snapshot.close', json<number>(), nothing, ({ sendings }, _, sending) =>
  sendings.close(sending),
)

function readerOf({ node }: Answering, partition: string): PartitionReader {
  const replica = node.replica(partition)
  if (!replica) throw new NotLeading(`partition ${partition} is not here`)
  return replica
}
