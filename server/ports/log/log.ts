/**
 * The log port: where a partition's entries become durable, in one order, once.
 *
 * INV-L1  An append names the position of the entry before it; if another entry took that place, the append fails.
 *         A deposed leader can never append. Enforced by every adapter, held by test/contract/log.
 * INV-L2  An append that resolved is durable: it is read back, at its position, after any crash.
 * INV-L3  Positions are contiguous: 1, 2, 3 ... A gap is corruption, never skipped.
 */
import { FatalError } from '../../base/fatal-error.ts'
import type { EtcdSpace } from '../etcd/space.ts'

/** An entry's place in its partition's log; the first is 1, and 0 stands before it. */
export type Position = number

export type LoggedEntry = { position: Position; bytes: Uint8Array }

export interface PartitionLog {
  /** The number of appends that can be in flight. Beyond it, the leader should batch writes into one entry. */
  readonly depth: number
  /** True if the last request to the log failed, so `end()` may be stale. The log is polled while a reader waits. */
  readonly isSilent: boolean
  /** True if the log's service answered the last request, and did not have the log. */
  readonly isMissing?: boolean
  /** True while a remote log may still store entries that `trim` has hidden in this process. */
  readonly isTrimming?: boolean
  /**
   * Returns the last durable position known here, or 0 for a new log. Only a successful append proves that no other
   * process has appended (INV-L1), which is why a new leader writes an epoch entry.
   */
  end(): Position
  /**
   * Asks the service for the last position, and changes neither `end()` nor pending appends. Only the JetStream adapter
   * has this method. Errors: LogUnavailable.
   */
  storedEnd?(): Promise<Position>
  /** Estimates the bytes of the untrimmed entries after a position. Without it, holds on the log have no limit. */
  bytesAfter?(position: Position): number
  /** Works like `bytesAfter`, but adds the entries of other partitions that cannot be deleted before these. */
  pinnedAfter?(position: Position): number
  /** Position of the oldest entry still readable; `end() + 1` when there is none. */
  start(): Position
  /**
   * Appends after `expected`. Appends may be pipelined; if one fails, the later ones fail too. Call `refresh` after a
   * failure, and after another process has appended. `previous` is the `chainHash` of the entry at `expected`, with which
   * the JetStream adapter recognizes another history.
   * Errors: PositionConflict; LogDiverged; LogUnavailable, after which the entries may or may not be stored.
   */
  append(bytes: Uint8Array, expected: Position, previous?: string): Promise<void>
  /** Entries after `after`, oldest first, about `maxBytes` of them and at least one, if there is one. */
  read(after: Position, maxBytes: number): Promise<LoggedEntry[]>
  /** Entries up to and including `upTo` are no longer needed. Their space is returned some time later. */
  trim(upTo: Position): void
  /** Updates `start()` and `end()` with the appends and trims of other processes. Errors: LogUnavailable. */
  refresh(): Promise<void>
  /**
   * Replaces `refresh` when the previous leader has reported the log's end. Returns false if `refresh` is still needed.
   */
  resume(end: Position): boolean
  /**
   * Waits for an entry after `after`, even while the log is unreachable.
   * Errors: the signal's reason; LogUnavailable when the log is closed or dropped.
   */
  wait(after: Position, signal?: AbortSignal): Promise<void>
  /**
   * The JetStream adapter may prolong a `wait`, so that its reader gets several entries together. This method suspends
   * that for a while, and returns whether entries were being held back.
   */
  hurry?(): boolean
}

export interface LogStore {
  /** True if other nodes use the same store. Unknown partitions must then not be dropped. */
  readonly isRemote: boolean
  /**
   * The time for which this process has had no connection to any server of the log's service. It is 0 while there is
   * one. Only the JetStream adapter has this property.
   */
  readonly disconnectedMs?: number
  /**
   * Opens a partition's log. An empty log continues after `base`, the position that the caller has applied durably.
   * A cluster's log that should exist is created only with `isRenewal`. Errors: LogLost; LogUnavailable.
   */
  open(partition: string, base: Position, isRenewal?: boolean): Promise<PartitionLog>
  /**
   * Closes a log in this process, which then neither follows nor counts it. Its entries stay, `partitions` still lists
   * it, and it can be opened again. Only the adapters of shared logs have this method.
   */
  release?(partition: string): Promise<void>
  /** Forgets a partition and all its entries. */
  drop(partition: string): Promise<void>
  /** Returns the partitions that existed when the store was opened, and those opened since. */
  partitions(): string[]
  /** Returns the zone that leads an open log's stream. Only the JetStream adapter has this method. */
  zoneOf?(partition: string): string | undefined
  /** Names the servers for which the appends of this process wait too long. Only the JetStream adapter has this method. */
  bottleneck?(): string | undefined
  /** Names the servers that are kept from leading. Only the JetStream adapter has this method. */
  impairedServers?(): { slow: string[]; separated: string[] } | undefined
  /** Returns the bytes of untrimmed entries that this process has appended or read. */
  size(): number
  /**
   * Continues in a new file, so that the present ones are deleted once their entries are trimmed. The returned function
   * tells whether that has happened. Only the local adapter has this method.
   */
  startNewFile?(): Promise<() => boolean>
  /** Reports how full etcd is, or undefined if it does not answer. Only the etcd adapter has this method. */
  space?(): Promise<EtcdSpace | undefined>
  close(): Promise<void>
}

export class PositionConflict extends Error {
  override name = 'PositionConflict'
}

export class LogUnavailable extends Error {
  override name = 'LogUnavailable'
}

/** The log has another entry than a replica has applied at the same position. */
export class LogDiverged extends FatalError {}

/** The service answers, but it lacks a log that was created earlier, or entries that no replica may restore. */
export class LogLost extends LogUnavailable {
  override name = 'LogLost'

  constructor(what: string) {
    super(`${what}; \`tavola recover\` continues the partition from its replicas`)
  }
}
