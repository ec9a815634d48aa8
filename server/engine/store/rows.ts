/** The types of the rows in a store. */
import type { View } from '../../data/expression/view.ts'

/** A stored item consists of its wire JSON and its DynamoDB size in bytes. */
export type Image = { json: string; size: number }

/** The answer for one key of a batch. An item that was `skipped` must be read alone. */
export type BatchImage = Image | undefined | 'skipped'

/**
 * A contiguous read of encoded keys, `from` inclusive and `to` exclusive; `after` is exclusive in reading direction.
 * The page ends at the row that reaches `limit` rows or `maxBytes` of item size.
 */
export type RowRange = {
  from: Buffer
  to: Buffer
  after?: Buffer
  reverse?: boolean
  limit?: number
  maxBytes: number
  /** The caller needs only the rows' JSON, so the page may return it in one piece. */
  splice?: boolean
  /** The caller needs only what this view shows, so the page may return that in one piece. It excludes `splice`. */
  view?: View
}

/** The JSON of several rows, joined by commas, in UTF-8. After a view, `scanned` also counts the rows that it has dropped. */
export type Spliced = { json: Buffer; count: number; scanned?: number }

export type Page = {
  rows: Image[]
  /** With it, `rows` has only the last row of a page that is cut. */
  spliced?: Spliced
  /** Sum of the rows' sizes. */
  bytes: number
  /** True if the page ended by `limit` or `maxBytes`, whether or not more rows follow. */
  cut: boolean
}

/** A number of rows and their total size. */
export type RowStatistics = { items: number; bytes: number }

/** The position up to which the log is applied, and the totals at that point. */
export type AppliedState = RowStatistics & {
  /** The last entry applied; 0 before the first. */
  position: number
  /** The hash of that entry, which the next entry must name. */
  chain: string
  /** The last leader's epoch. */
  epoch: number
  /** The time of the last write entry. */
  time?: number
  /** The position of the last entry whose time lies far before the time of its predecessor. */
  steppedBackAt?: number
}

/**
 * Orders the versions of an item in a global table. `time` is in epoch microseconds, and `origin` is the member ID of the
 * region that wrote the version. A tombstone has `deletedAt`, in epoch milliseconds, which differs between regions.
 */
export type Stamp = { time: number; origin: string; deletedAt?: number }

/** An item that expires, at a time in epoch seconds. */
export type Expiry = { key: Uint8Array; expires: number }

/**
 * A stream record. It has the images that the stream's view type includes. `before` and `after` are item sizes in
 * bytes, or undefined if the item did not exist.
 */
export type ChangeRow = {
  /** The sequence number increases within a partition; see `sequenceOf`. */
  sequence: bigint
  /** Epoch milliseconds. */
  time: number
  /** Whether TTL made the change instead of a request. */
  byService: boolean
  key: Uint8Array
  /** The JSON of the key attributes, if `key` hides them. */
  keys?: string
  before: number | undefined
  after: number | undefined
  oldImage: string | undefined
  newImage: string | undefined
  /** The request's `traceparent`. It is not stored, so only the leader that made the change knows it. */
  trace?: string
}

/** A log entry from which all of its stream records can be derived. */
export type ChangedEntry = {
  /** The sequence number of the entry's last record. */
  last: bigint
  /** Epoch milliseconds. */
  time: number
  /** Whether the records include old and new images. */
  oldImages: boolean
  newImages: boolean
  bytes: Uint8Array
}

/** A partition's part of a stream has the records from `since` up to but excluding `until`. */
export type StreamRow = {
  label: string
  since: bigint
  /** This is undefined while the stream is enabled. */
  until: bigint | undefined
  /** The time at which the stream was disabled, in epoch milliseconds. */
  endedAt: number | undefined
}

/** An item that a transaction locks until it is resolved. */
export type LockRow = {
  key: Uint8Array
  /** This is false if the transaction only checks the item. */
  changes: boolean
  /** The item's new image if `changes` is true. Undefined deletes the item. */
  image: Image | undefined
}

/** A transaction that is prepared but not yet resolved on this partition. */
export type PreparedRow = {
  /** UUID. */
  transaction: string
  /** The ticket distinguishes this prepare from repetitions for the same transaction. */
  ticket: string
  /** The deciding partition. */
  home: string
  locks: LockRow[]
}

/** A partition that prepares a transaction, and the ticket of its prepare. */
export type Participant = { partition: string; ticket: string }

export type Outcome = 'committed' | 'aborted'
/** `committed` is the time of the deciding partition's commit entry, in epoch milliseconds. */
export type TransactionResult = { committed: number } | 'aborted'

/** The deciding partition's record of a transaction's outcome. */
export type DecisionRow = {
  transaction: string
  outcome: Outcome
  /** Epoch milliseconds. */
  time: number
  participants: Participant[]
}

/** A committed transaction's client token. */
export type TokenRow = {
  token: string
  /** Hash of the request. */
  request: string
  /** The time at which the token expires, in epoch milliseconds. */
  expires: number
  /** The read units that a replay consumes for each action. */
  units: number[]
}

/** Names the decision and the client token that some work reads or changes. */
export type TransactionRows = { transaction?: string; token?: string }
