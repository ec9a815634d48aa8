/** The replication state that storage nodes exchange. */
import type { Position } from '../../../ports/log/log.ts'

export type ReplicaProgress = {
  /** The last entry applied. */
  applied: Position
  /** The last entry that is durable in the store. The replica no longer needs the log up to here. */
  durable: Position
  /** The replica has stopped, but may hold the only copy of some entries. */
  isStopped?: boolean
  /** The store may have lost its last entries in a crash or a failed commit. */
  mayLackEntries?: boolean
  /** The replica has found that its log cannot be continued. */
  lacksLog?: boolean
  /** The replica is still being copied. The copy will contain at least the entries up to `durable`. */
  isComing?: boolean
}

/** The position of the last applied entry and its hash, which covers all earlier entries. */
export type AppliedEnd = { position: Position; chain: string }

/** A log entry with its bytes in base64. */
export type TransferredEntry = { position: Position; bytes: string }

/** The state of a leader at the moment it stepped down for a transfer. */
export type TransferState = {
  epoch: number
  applied: AppliedEnd
  /** The most recent entries, which save the successor from reading the log. */
  entries?: TransferredEntry[]
  /** The last known version of the leader key. */
  version?: number
}
