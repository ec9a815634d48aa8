/** An RPC method: the encodings of its call and its answer, and the function that the server runs. */

import { NotLeading } from '../../engine/replica/errors.ts'
import type { ReplicaProgress, TransferState } from '../../engine/replica/log/replica-progress.ts'
import type { CopyRequest } from '../../engine/replica/node-client.ts'
import type { DigestAnswer, DigestQuestion, Finding } from '../../engine/replica/storage/digest.ts'
import type { Position } from '../../ports/log/log.ts'
import type { DetachedStores } from '../state/detached-stores.ts'
import type { ReplicaRecovery } from '../state/installation/recovery-calls.ts'
import type { EndsAnswer, IoWaits, PartitionReader, WholeLeader } from '../state/leaders.ts'
import type { ReplicaReport } from '../state/reports/replica-reports.ts'
import type { ChunkedResponses } from './chunked-responses.ts'
import type { FrameReader, FrameWriter } from './frames.ts'

export type Method<A, R> = {
  /** The name on the wire. Released versions depend on it. */
  name: string
  /**
   * Whether the call is safe to repeat. Without an answer, a repeatable call fails with NotLeading, as if it had not
   * been made. Other calls fail with Interrupted, because they may have taken effect.
   */
  repeatable: boolean
  /** Whether the call goes to the partition's leader. */
  isLeaders?: boolean
  ask: Codec<A>
  answer: Codec<R>
  call(there: Answering, partition: string, request: A): R | Promise<R>
}

export type Codec<T> = { write(out: FrameWriter, value: T): void; read(fields: FrameReader): T }

/** The functions of a storage node that methods call. cluster/storage-node/host.ts implements them. */
export interface StorageNode {
  readonly recovery?: ReplicaRecovery
  /**
   * This notes which partitions clients use, and queues their calls. `next` returns one recently served table per call,
   * round robin.
   */
  readonly servedTables?: {
    note(partition: string): void
    inTurn(partition: string, start: () => void): void
    next(): string | undefined
  }
  ioWaits?(): IoWaits
  detachedStores?(): DetachedStores | undefined
  leader(partition: string): WholeLeader | undefined
  replica(partition: string): PartitionReader | undefined
  standings(partitions: string[]): Map<string, ReplicaProgress>
  report(): ReplicaReport[]
  ends(since: number): EndsAnswer
  copyStore(partition: string, request?: CopyRequest): AsyncIterable<Uint8Array>
  /** See Replica's `chainAt`. */
  chain(partition: string, position: Position): string | undefined
  digest(partition: string, request: DigestQuestion): Promise<DigestAnswer>
  distrust(partition: string, finding: Finding): Promise<void>
  expect(partition: string): void
  succeed(partition: string, succession: TransferState): Promise<void>
  /** Resolves with the new leader of a partition whose leadership is being transferred away. */
  successor(partition: string): Promise<string | undefined> | undefined
  /** Resolves when a leadership transfer to this node has succeeded or failed. */
  arrival(partition: string): Promise<void> | undefined
}

/** What a method can use on the server. */
export type Answering = { node: StorageNode; sendings: ChunkedResponses }

type OfNode<A, R> = Method<A, R>['call']
type OfLeader<A, R> = (leader: WholeLeader, request: A) => R | Promise<R>

/** Defines a method that any node answers, and that is safe to repeat. */
export function nodeMethod<A, R>(name: string, ask: Codec<A>, answer: Codec<R>, call: OfNode<A, R>): Method<A, R> {
  return { name, repeatable: true, ask, answer, call }
}

/** Defines a method of a partition's leader that is safe to repeat. */
export function method<A, R>(name: string, ask: Codec<A>, answer: Codec<R>, call: OfLeader<A, R>): Method<A, R> {
  const callLeader: OfNode<A, R> = ({ node }, partition, request) => {
    const leader = node.leader(partition)
    if (!leader) throw new NotLeading(`partition ${partition} is not led here`)
    return call(leader, request)
  }
  return { ...nodeMethod(name, ask, answer, callLeader), isLeaders: true }
}

/** Defines a method of a partition's leader that must not be repeated. */
export function onceOnly<A, R>(name: string, ask: Codec<A>, answer: Codec<R>, call: OfLeader<A, R>): Method<A, R> {
  return { ...method(name, ask, answer, call), repeatable: false }
}
