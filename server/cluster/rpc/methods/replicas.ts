/** The methods of any replica: eventually consistent reads, and the calls between storage nodes. */

import type { Image, Page, RangeRequest } from '../../../engine/partition/command.ts'
import type { DigestAnswer, DigestQuestion, Finding } from '../../../engine/replica/digest.ts'
import { NotLeading } from '../../../engine/replica/errors.ts'
import type { ReplicaProgress, TransferState } from '../../../engine/replica/replica-progress.ts'
import type { Position } from '../../../ports/log/log.ts'
import type { PartitionReader } from '../../state/leaders.ts'
import type { ReplicaReport } from '../../state/replica-reports.ts'
import type { Chunk } from '../chunked-responses.ts'
import { bytes, image, json, nothing, optional, page, rangeRequest, text } from '../codecs.ts'
import type { Answering, Codec, Method } from '../method.ts'

export const replicaGet: Method<Buffer, Image | undefined> = {
  name: 'replica.get',
  repeatable: true,
  ask: bytes,
  answer: optional(image),
  call: (there, partition, key) => readerOf(there, partition).get(key),
}

export const replicaRange: Method<RangeRequest, Page> = {
  name: 'replica.range',
  repeatable: true,
  ask: rangeRequest,
  answer: page,
  call: (there, partition, request) => readerOf(there, partition).range(request),
}

const standingsByPartition: Codec<Map<string, ReplicaProgress>> = {
  write: (out, standings) => out.json([...standings]),
  read: fields => new Map(fields.json<[string, ReplicaProgress][]>()),
}

export const standings: Method<string[], Map<string, ReplicaProgress>> = {
  name: 'standings',
  repeatable: true,
  ask: json(),
  answer: standingsByPartition,
  call: ({ node }, _, partitions) => node.standings(partitions),
}

export const chain: Method<Position, string | undefined> = {
  name: 'chain',
  repeatable: true,
  ask: json(),
  answer: optional(text),
  call: ({ node }, partition, position) => node.chain(partition, position),
}

/** Returns a digest of some rows, for the comparison of replicas. */
export const digest: Method<DigestQuestion, DigestAnswer> = {
  name: 'digest',
  repeatable: true,
  ask: json(),
  answer: json(),
  call: ({ node }, partition, request) => node.digest(partition, request),
}

/** Reports that the node's replica differs from the majority. */
export const distrust: Method<Finding, void> = {
  name: 'distrust',
  repeatable: true,
  ask: json(),
  answer: nothing,
  call: ({ node }, partition, finding) => node.distrust(partition, finding),
}

/** Announces a leadership transfer to the node. */
export const expect: Method<void, void> = {
  name: 'expect',
  repeatable: true,
  ask: nothing,
  answer: nothing,
  call: ({ node }, partition) => node.expect(partition),
}

export const succeed: Method<TransferState, void> = {
  name: 'succeed',
  repeatable: true,
  ask: json(),
  answer: nothing,
  call: ({ node }, partition, succession) => node.succeed(partition, succession),
}

/** Returns the state of the node's replicas, for the controller and `tavola status`. */
export const report: Method<void, ReplicaReport[]> = {
  name: 'report',
  repeatable: true,
  ask: nothing,
  answer: json(),
  call: ({ node }) => node.report(),
}

/** Begins a transfer of the partition's file and returns its number for `snapshotNext`. */
export const snapshotOpen: Method<void, number> = {
  name: 'snapshot.open',
  repeatable: true,
  ask: nothing,
  answer: json(),
  call: ({ node, sendings }, partition) => sendings.open(node.snapshot(partition)),
}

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

export const snapshotNext: Method<number, Chunk> = {
  name: 'snapshot.next',
  repeatable: false,
  ask: json(),
  answer: chunk,
  call: ({ sendings }, _, sending) => sendings.next(sending),
}

export const snapshotClose: Method<number, void> = {
  name: 'snapshot.close',
  repeatable: true,
  ask: json(),
  answer: nothing,
  call: ({ sendings }, _, sending) => sendings.close(sending),
}

function readerOf({ node }: Answering, partition: string): PartitionReader {
  const replica = node.replica(partition)
  if (!replica) throw new NotLeading(`partition ${partition} is not here`)
  return replica
}
