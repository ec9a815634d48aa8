/** Requests to a partition and their results. They are plain data, so that they can be sent between processes. */
import type { WriteUnits } from '../../data/capacity/units.ts'
import type { Condition, Update } from '../../data/expression/bound.ts'
import type { Item } from '../../data/model/item.ts'
import type { ChangeRow, RowRange } from '../store/rows.ts'

export type { ChangeRow, Image, Page, Spliced } from '../store/rows.ts'

export type ReturnValues = 'NONE' | 'ALL_OLD' | 'ALL_NEW' | 'UPDATED_OLD' | 'UPDATED_NEW'

type WriteOptions = {
  condition?: Condition
  /** If the condition fails, the error includes the current item. */
  returnOnFailure?: boolean
  returnValues?: ReturnValues
  /** The write waits briefly for a transaction's lock instead of failing immediately. */
  patient?: boolean
}

/** The API server validates the primary key. The partition's leader validates index keys. */
export type WriteCommand =
  /** `size` is in bytes. A `restored` item with an invalid index key is accepted and left out of that index. */
  | ({ kind: 'put'; key: Buffer; item: Item; size: number; restored?: boolean } & WriteOptions)
  | ({ kind: 'delete'; key: Buffer; keyItem: Item } & WriteOptions)
  /**
   * Without `update`, a missing item is created with only its key. Senders set `plainSize` for storage nodes of earlier
   * versions, which otherwise count an overhead per clause against the size limit.
   */
  | ({ kind: 'update'; key: Buffer; keyItem: Item; update?: Update; plainSize?: boolean } & WriteOptions)

/** A transaction's condition on an item that it does not change. */
export type CheckCommand = {
  kind: 'check'
  key: Buffer
  keyItem: Item
  condition: Condition
  returnOnFailure?: boolean
}

export type { WriteUnits }

export type WriteOutcome = {
  /** The attributes selected by `returnValues` as JSON text, if there are any. */
  attributes?: string
  units: WriteUnits
}

/** A page of the partition's rows, or of one of its local indexes, named by id. */
export type RangeRequest = RowRange & { index?: string }

/** A shard is one partition's part of a stream. engine/store/changes.ts defines the sequence numbers. */
export type ShardState = {
  /** The shard covers the sequence numbers [since, until). `until` is undefined while the shard is open. */
  since: bigint
  until: bigint | undefined
  /** Changes up to this number have expired and were deleted. */
  trimmed: bigint
  /** Future changes have at least this number. */
  next: bigint
  /** The last change of a closed shard, if it had any. Other pages do not report it. */
  last?: bigint
}

/** Requests up to `limit` changes and about `maxBytes`, starting at sequence number `from`. */
export type ChangesRequest = { label: string; from: bigint; limit: number; maxBytes: number }

/** `resume` is the start of the next page. It is undefined at the end of a closed shard. */
export type ChangesPage = ShardState & { rows: ChangeRow[]; resume: bigint | undefined }
