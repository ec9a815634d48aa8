/** What `tavola recover` asks storage nodes. The member names are a wire and file format. */

import type { Salvage } from '../../../engine/replica/log/salvager.ts'
import type { RecentWrites, Repair } from '../../../engine/replica/transactions/recent-writes.ts'
import type { WrappedKeys } from '../../../ports/encryption/records.ts'
import type { Position } from '../../../ports/log/log.ts'
import type { Installation } from './installation.ts'

/** `value` has no secrets, and is absent if nothing else is left. `sealed` is the encrypted whole value, in base64. */
export type CopiedRecord = { version: number; value?: string; sealed?: string }

/** The durable records of the metadata after the commit `revision`. */
export type MetadataCopy = Installation & {
  revision: number
  /** The time of the last change, in epoch milliseconds. */
  time: number
  /** The key of the encrypted values. */
  keys?: WrappedKeys
  records: Record<string, CopiedRecord>
}

export type NodeFacts = {
  copy?: MetadataCopy
  /** The partitions that have a store on the node. */
  files: string[]
  /** The names of all logs. It is absent if their service does not answer. */
  logs?: string[]
  /** A process of the node has ended without closing its stores, and not all have met their logs since. */
  hasCrashed: boolean
}

/** `isDetached` means that the store has not followed a complete log since the process started. */
export type OpenFacts = { state: 'open'; lacksLog: boolean; isDetached: boolean; hasRolledBack: boolean } & Salvage

export type ReplicaFacts =
  /** `stopped` means that the store cannot be trusted. */
  | { state: 'opening' | 'stopped' }
  /** The node has no data of the partition. With `isNew`, it has not lost a store, but has not applied an entry yet. */
  | { state: 'empty'; isNew?: boolean }
  | OpenFacts

export type NewLog = { name: string; base: Position; repair?: Repair }

export interface ReplicaRecovery {
  /** With `holds`, a replica without a log stays out of elections for some minutes, so that its position is final. */
  inspect(partition: string, holds: boolean): Promise<ReplicaFacts>
  /**
   * Creates a log and fills it from the replica's store. Returns false if it must be called again. It fails if the
   * partition has been removed meanwhile.
   */
  renew(partition: string, log: NewLog): Promise<boolean>
  /** See `Salvager` for this method and the next. */
  recentWrites(partition: string): Promise<RecentWrites>
  committed(partition: string, transactions: string[]): Promise<string[]>
}
