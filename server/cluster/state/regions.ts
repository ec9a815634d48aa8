/** The other installations with which tables can be replicated, and the records of that replication. */
import type { OutboxMark } from '../../engine/partition/versions.ts'
import { REPLICATION } from '../../ports/metadata/keys.ts'

/** The regions of `--peers`. */
export interface Regions {
  names(): string[]
  /** Returns the key that this installation shares with a region, if it has one. */
  keyOf(region: string): { accessKeyId: string; secretAccessKey: string } | undefined
  /** Whether calls to a region leave the machine in clear text. */
  isExposed(region: string): boolean
  /** Calls an operation of the replication protocol, and returns the parsed answer. Errors: PeerError. */
  call(region: string, operation: string, input: object, timeoutMs: number): Promise<unknown>
}

/** A call to another region has failed. The message is a sentence that names the region and the cause. */
export class PeerError extends Error {
  override name = 'PeerError'
  /** The error code, if the peer has refused the call. */
  readonly code: string | undefined

  constructor(message: string, code?: string) {
    super(message)
    this.code = code
  }
}

/** The part of `X-Amz-Target` before the dot, in calls between regions and in those of `tavola remove-replica`. */
export const PEER_TARGET = 'TavolaReplication'
export const REGION_ADMIN_TARGET = 'TavolaGlobalTables'

/** The error code with which a region refuses calls because it runs from a copy that is too old. */
export const OUTDATED_REGION = 'OutdatedReplicaException'

export function unlistedRegion(region: string): PeerError {
  return new PeerError(`The region ${region} is not listed in --peers.`)
}

export const NO_REGIONS: Regions = {
  names: () => [],
  keyOf: () => undefined,
  isExposed: () => false,
  call: region => Promise.reject(unlistedRegion(region)),
}

/** How far one partition of a peer has been read. `next` is an outbox number, and absent before the first answer. */
export type Cursor = {
  from: number
  to: number
  next?: number
  /** The last writes that a pull and a comparison have seen. The peer checks that it still has them. */
  mark?: OutboxMark
  compared?: OutboxMark
  /** The successors that the peer has listed. */
  heirs?: string[]
  /** The partition takes no more writes, and all of them have arrived. */
  isFinal?: boolean
  /** It is also retired, and its successors have cursors. */
  isDone?: boolean
}

/** Keys in base64, `from` inclusive and `to` exclusive. */
export type PendingRange = { from: string; to: string }

/** What is left to receive from one peer. An older value only repeats work. */
export type Inbox = {
  /** The cursors by partition ID. They are absent until the peer has listed its partitions. */
  cursors?: Record<string, Cursor>
  /** These ranges must still be compared with the peer. */
  ranges: PendingRange[]
  /** The number of departed members that `ranges` accounts for. */
  departures: number
  /** The last comparison that was added to `ranges` because this region was outdated. */
  comparison?: string
  /** The next key of the periodic comparison, and when its last pass ended. */
  repairFrom?: string
  repairedAt: number
}

export type PeerProgress = {
  region: string
  inbox: Inbox
  /** How old the writes of the peer are when they arrive. It keeps growing while none can be read. */
  lagMs: number
  /** The number of the peer's writes that had not arrived at its last answer. */
  backlog: number
  /** How far the peer's clock is ahead. */
  clockOffsetMs: number
  /** For how long calls to the peer have been failing while a controller was running. */
  awayMs: number
  /** The cause of the current failure, which may also lie in this region. */
  error?: string
  /** The peer answers, but has no such table, or a copy of it that is too old. */
  loss?: 'missing' | 'too-old'
}

/** This region has every write that the members in `members` had acknowledged at the time `at`. */
export type Synchronized = { at: number; members: string[] }

/** This region's progress with one global table. The controller writes it every few seconds while it changes. */
export type RegionProgress = {
  /** The qualified name. */
  table: string
  /** The peers by member ID. */
  peers: Record<string, PeerProgress>
  synchronized?: Synchronized
  /** The auto scaling settings as they were last seen in this region, as JSON texts by name. */
  scaling?: Record<string, string>
  /** Why the settings of the group cannot be applied here, or why the last region could not be added. */
  settingsError?: string
  creationError?: string
  /** When the region last got back writes that it had lost. */
  repairedAt?: number
  /** When the region left its group. The record stays for a while, so that peers can still learn of that. */
  endedAt?: number
  /** It was removed by force, or lost its last peer while it was being filled. */
  ending?: 'removed' | 'incomplete'
}

export function progressKey(member: string): string {
  return REPLICATION + member
}
