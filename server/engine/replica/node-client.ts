/** The calls between storage nodes. Every call may fail while the other node is unreachable. */
import type { Position } from '../../ports/log/log.ts'
import type { ReplicaProgress, TransferState } from './log/replica-progress.ts'
import type { DigestAnswer, DigestQuestion, Finding } from './storage/digest.ts'

/** A file that the receiver of a copy has from an earlier attempt. */
export type HeldFile = { name: string; bytes: number; sha256: string }

/** A copy `isUrgent` if it restores redundancy. With `builtBy`, it is of the store that this attempt at a job has built. */
export type CopyRequest = { held?: HeldFile[]; isUrgent?: boolean; builtBy?: string }

export interface NodeClient {
  /** Returns the node's progress by partition ID, omitting partitions that it does not hold. */
  standings(node: string, partitions: string[]): Promise<Map<string, ReplicaProgress>>
  /** Streams a consistent copy of the node's store, followed by its checksum. */
  copyStore(node: string, partition: string, request?: CopyRequest): AsyncIterable<Uint8Array>
  /** Returns the hash of an entry that the node has applied, if it still knows it. */
  chain(node: string, partition: string, position: Position): Promise<string | undefined>
  /** Returns a digest of a range of the node's rows. */
  digest(node: string, partition: string, question: DigestQuestion): Promise<DigestAnswer>
  /** Stops the node's replica because it differs from the others. */
  distrust(node: string, partition: string, finding: Finding): Promise<void>
  /** Announces a leadership transfer, so that requests wait at the node. It rejects if the node cannot lead. */
  expect(node: string, partition: string): Promise<void>
  /** Completes a leadership transfer and resolves when the node leads. */
  succeed(node: string, partition: string, transfer: TransferState): Promise<void>
}

function missing(node: string): never {
  throw new Error(`there is no node ${node}`)
}

/** The client of a process that is its whole cluster. */
export const noOtherNodes: NodeClient = {
  standings: async () => new Map(),
  copyStore: missing,
  chain: async () => undefined,
  digest: async node => missing(node),
  distrust: async node => missing(node),
  expect: async node => missing(node),
  succeed: async node => missing(node),
}
