/**
 * The metadata record of a revert, and its objects in the backup store. Whatever quotes items lies in objects, which are
 * encrypted like the table. They are in the folder of the archive's snapshot, and are removed with it at the latest.
 */
import type { Item } from '../../../../data/model/item.ts'
import type { ObjectRef } from '../../snapshots/verified-objects.ts'
import type { BulkParameters, BulkRecord, Checkpoint } from '../records.ts'

export const EVENTS = ['INSERT', 'MODIFY', 'REMOVE'] as const
export const CONFLICT_RULES = ['SKIP', 'MERGE', 'OVERWRITE'] as const

export type EventName = (typeof EVENTS)[number]
export type ConflictRule = (typeof CONFLICT_RULES)[number]

/** Times are epoch milliseconds. */
export type RevertParameters = BulkParameters & {
  from: number
  to?: number
  events: EventName[]
  /** It lets a retry be compared with the first request. */
  filterDigest?: string
  onConflict: ConflictRule
  isDryRun: boolean
}

/** The changes from `from` until before `to`. `base` is the time of the snapshot with which they are read. */
export type Period = { tableId: string; archive: string; base: number; folder: string; from: number; to: number }

/** `expired` counts those changes whose items would be gone by now with or without them. */
export type ChangeCounts = Record<EventName | 'expired', number>

/** The ways in which an item is written. Each has its own number in the receipts, which then also tell how. */
export const WRITES = ['reverted', 'merged', 'partlyMerged', 'overwritten'] as const
export type Write = (typeof WRITES)[number]

/** `failed` counts the skipped items. */
export type RevertCheckpoint = Checkpoint &
  Record<Exclude<Write, 'partlyMerged'> | 'unchanged', number> & {
    /** Items that were written and are also listed as skipped. */
    partlyMerged: number
    /** The next change is the one at `index` in `page`. Without a page, the chain at `chain` is begun. */
    chain: number
    page?: ObjectRef
    index: number
    /** The newest page of the skipped items. */
    skipped?: ObjectRef
  }

export type RevertRecord = BulkRecord<RevertParameters, RevertCheckpoint> & {
  period: Period
  /** It holds the FilterSpecification. */
  filter?: ObjectRef
  /** The TTL attribute when the revert was started. */
  expiryAttribute?: string
  /** The table's previous revert, if that was a dry run. Its changes are stored until this one ends. */
  preview?: Pick<RevertRecord, 'id' | 'period'>
  collectedShare?: number
  /** This is set before the first write. `index` holds a `Collection`. */
  collected?: { counts: ChangeCounts; index: ObjectRef }
  /** No write of the revert is dated before this time. */
  firstTime?: number
}

/** A list is a chain of pages, each of which names the one that was stored before it. No index grows with the list. */
export type Page<Entry> = { entries: Entry[]; previous?: ObjectRef }

/** What a period has done to an item. */
export type StoredChange = {
  event: EventName
  key: Item
  before?: Item
  /** It is kept only for merging. */
  after?: Item
  /** The digest of the item as the period left it. */
  expected: string
  /** The TTL of the old image has passed. */
  hasExpired?: true
}

/** `Before` and `After` have only the attributes that differ. */
export type Sample = { EventName: EventName; Key: Item; Before?: Item; After?: Item }

export type SkipReason = 'CONFLICT' | 'PARTLY_MERGED' | 'EXPIRED' | 'REFUSED'
export type SkippedItem = { EventName: EventName; Key: Item; Reason: SkipReason; Message: string }

/** `chains` has the newest page of changes of each partition. */
export type Collection = { chains: ObjectRef[]; samples: Sample[] }

export const NO_CHANGES: ChangeCounts = { INSERT: 0, MODIFY: 0, REMOVE: 0, expired: 0 }

export const FIRST_CHECKPOINT: RevertCheckpoint = {
  ...{ number: 0, processed: 0, failed: 0, chain: 0, index: 0 },
  ...{ reverted: 0, merged: 0, partlyMerged: 0, overwritten: 0, unchanged: 0 },
}

/** Returns the members of a record whose changes have been collected. The expired ones need no write. */
export function whenCollected(collected: NonNullable<RevertRecord['collected']>) {
  return { collected, collectedShare: 1, checkpoint: { ...FIRST_CHECKPOINT, processed: collected.counts.expired } }
}

export function isRevert(record: BulkRecord): record is RevertRecord {
  return 'period' in record
}

/** The objects in `changes/` are deleted when the revert ends. Those of a dry run stay for the table's next revert. */
export function revertFolder({ period, id }: Pick<RevertRecord, 'period' | 'id'>, kind: 'changes' | 'report'): string {
  return `${period.folder}reverts/${id}/${kind}/`
}

/** An object is named by its hash, so that the late put of a former server cannot replace it with other content. */
export function namedIn(folder: string): (sha256: string) => string {
  return sha256 => `${folder}${sha256}.zst`
}
