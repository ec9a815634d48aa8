/**
 * Messages between a transaction's coordinator and partition leaders. Any of them may be lost, repeated or delayed.
 *
 * The protocol is two-phase commit with the last-agent optimization:
 * 1. The partition of the first action is the deciding partition (`home` in messages).
 * 2. The other partitions prepare: they lock their items and log the new images.
 * 3. The deciding partition logs its own effects and the decision in one entry.
 *
 * INV-T1  A transaction is committed if and only if the deciding partition's log contains its commit.
 * INV-T2  An item locked by a prepared transaction changes only when that transaction is resolved.
 * INV-T3  A decision is removed only when no participant can still be prepared and no commit can still arrive.
 * INV-T4  A client token's transaction is applied once.
 */
import type { Item } from '../../data/model/item.ts'
import type { Image, Participant } from '../store/rows.ts'
import type { CheckCommand, WriteCommand, WriteOutcome } from './command.ts'

export type { Participant, TransactionResult } from '../store/rows.ts'

export type Action = WriteCommand | CheckCommand

/**
 * Limits both a transaction's request and its resulting items per partition, which updates can make much larger than
 * the request. Those items must fit in one log entry and one message.
 */
export const MAX_BYTES = 4 * 1024 * 1024

/**
 * Limits the JSON of all items of a transaction, which determines its memory and time. 100 binary items of 400 KB have
 * 55 million characters, whereas 100 lists of empty strings can have 369 million.
 */
export const MAX_JSON = 64 * 1024 * 1024

export const TOO_MUCH_JSON: Refusal = {
  code: 'ValidationError',
  message: 'The items of a transaction cannot exceed 64 MiB as JSON. Use fewer items in each transaction.',
}

/** The cancellation reason of a failed action. */
export type Refusal = {
  code: 'ConditionalCheckFailed' | 'TransactionConflict' | 'ValidationError'
  message: string
  item?: Item
}

/**
 * The result of one action. `size` is the larger of the item's sizes before and after it, and `characters` the larger
 * length of its JSON. An action that is refused for a limit of the transaction has no `characters`.
 */
export type ActionsResult =
  | { outcome: WriteOutcome; size: number; characters: number }
  | { refusal: Refusal; characters?: number }

/** `transaction` is a UUID. */
export type PrepareRequest = { transaction: string; home: string; actions: Action[] }

/**
 * A participant's results. If all actions succeed, their items are locked and the vote has a ticket and a
 * `time` that is not before the time of the prepare.
 */
export type Vote = { verdicts: ActionsResult[]; ticket?: string; time?: number }

/** A client token with the hash of its actions. `options` holds the other parameters that a retry must repeat. */
export type Token = { token: string; request: string; options?: string }

export type CheckRequest = { transaction: string; actions: Action[]; token: Token | undefined }

/** A token's state in the deciding partition. `replayed` means committed; `units` are read units per action. */
export type TokenState = { kind: 'running' } | { kind: 'mismatch' } | { kind: 'replayed'; units: number[] }

export type CheckAnswer = { kind: 'checked'; verdicts: ActionsResult[] } | TokenState

export type CommitRequest = {
  transaction: string
  /** The coordinator's start time in epoch milliseconds. A commit that arrives too late is refused. */
  began: number
  /** The latest time of the votes. The decision is not dated before it. */
  votedAt?: number
  /** The actions on the deciding partition. */
  actions: Action[]
  participants: Participant[]
  token: TokenPart | undefined
}

/** `units` holds the read units of all actions. The deciding partition fills in its own at the indexes `places`. */
export type TokenPart = Token & { units: number[]; places: number[] }

export type CommitAnswer =
  /** `outcomes` is undefined if an earlier call committed. `time` is the commit time if there are participants. */
  | { kind: 'committed'; outcomes: WriteOutcome[] | undefined; time?: number }
  | { kind: 'refused'; verdicts: ActionsResult[] }
  /** The transaction was aborted because its result was requested before the commit arrived. */
  | { kind: 'aborted' }
  | TokenState

/** Contains the images, or the indexes of the locked keys. `watch` identifies the read in a later `changed` call. */
export type ReadAnswer = { images: (Image | undefined)[]; watch: string | undefined } | { held: number[] }
