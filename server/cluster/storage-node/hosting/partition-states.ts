/** The states, events and actions of a hosted partition. partition-transitions.ts connects them. */

import type { Replica } from '../../../engine/replica/replica.ts'
import type { Lease } from '../../../ports/metadata/metadata.ts'

export type State = { ownership: Ownership; condition: Condition }

export const INITIAL: State = { ownership: 'hosting', condition: { kind: 'unopened' } }

/** Whether this process keeps the partition. It only moves down this list. */
export type Ownership =
  /** It takes part in elections. */
  | 'hosting'
  /** Copies are cancelled and it stays out of elections. A leader serves until it has handed over. */
  | 'leaving'
  /** It is leaving, and its removal is queued. That is retried until `closed`, so nothing may wait behind it. */
  | 'dropping'
  /** The replica has moved away or its table is gone. Its store is being removed. */
  | 'dropped'
  /** A store that is still there stays for the next start, or for another process of the node. */
  | 'closed'

/** The state of the replica. `failure` is the current problem, which the controller is told. */
export type Condition =
  /** The next reconciliation opens the store. */
  | { kind: 'unopened'; failure?: Failure }
  /** The child of a split has no store yet. The next reconciliation looks for its parent's clone again. */
  | { kind: 'unborn'; failure?: undefined }
  /** A task opens, creates or copies the store. */
  | { kind: 'opening'; failure?: Failure }
  /** It leads or follows, as the leader key says. */
  | { kind: 'open'; replica: Replica; failure?: Failure }
  /**
   * The store or log is damaged, or the two disagree. It serves nothing, but still reports its position, because it may
   * hold the only copy of some entries.
   */
  | { kind: 'stopped'; replica: Replica; failure: Failure }
  /** It is stopped and its store is closed. The store is replaced with the leader's if that loses no data. */
  | { kind: 'rebuilding'; failure: Failure }

export type Failure = {
  kind: FailureKind
  error: Error
  /** The cause lies in the store or log, so that retrying cannot help. */
  isFinal: boolean
  /** The disk is full or refuses writes, which says nothing about this store. */
  isOfDisk: boolean
}

type FailureKind =
  /** The next entry of the replica is already trimmed. */
  | 'behind'
  /** The log has other entries than the replica has applied. */
  | 'diverged'
  | 'log-lost'
  /** Another leader has appended. */
  | 'fenced'
  | 'not-leading'
  /** The table's data key is unavailable. */
  | 'no-key'
  /** The file cannot be copied. */
  | 'no-store'
  | 'other'

/** What holds outside the machine at the moment of an event. */
export type Facts = {
  lease: Lease | undefined
  /** No other node holds the partition. */
  isAlone: boolean
  isLeading: boolean
  isDiskFailing: boolean
  isBeingDeleted: boolean
  /** The table's key is inaccessible to the whole cluster. */
  isKeyInaccessible: boolean
  /** The open store has lost what was written since its last sync. */
  hasFailedSync: boolean
  /** A copy of the store is being sent to another node. */
  isBeingCopied: boolean
  log: {
    /** The record names a new log, or has been halted, since the store was opened. */
    hasChanged: boolean
    /** A recovery keeps the replica out of elections. */
    isHeld: boolean
    isMissing: boolean
    /** The store was opened without its log. */
    isDetached: boolean
    /** The log lacks entries that may not be restored. */
    isRefused: boolean
    searchPauseMs: number
  }
}

/** These events come from outside at any moment, also in the middle of a task. They never change the condition. */
export type Notice =
  | { kind: 'leave' }
  | { kind: 'drop' }
  | { kind: 'close' }
  | { kind: 'lease-lost' }
  | { kind: 'hold' }
  /** A leader has stepped down because it could not append or apply. A damaged store reports its own failure. */
  | { kind: 'leader-failed'; failure: Failure; isDamaged: boolean }

/** These events begin a task, or report the outcome of one of its actions. Tasks run one at a time. */
export type TaskEvent =
  | { kind: 'reconcile' }
  | { kind: 'remove'; isGone: boolean }
  | { kind: 'failed'; failure: Failure }
  /** The end of the ownership has interrupted an action. */
  | { kind: 'cancelled' }
  | { kind: 'opened'; replica: Replica }
  | { kind: 'no-clone' }
  | { kind: 'store-closed' }
  /** A store whose sync has failed was closed without an error, and can be recovered. */
  | { kind: 'reopen' }
  | { kind: 'log-sought' }
  | { kind: 'deletion-considered'; isAllowed: boolean }
  /** This node leads, and has adopted the record's schema. */
  | { kind: 'served' }
  | { kind: 'repaired' }

/** These actions take effect at once. */
export type Effect =
  | { kind: 'trigger' }
  /** Sets the only timer, which triggers a reconciliation. */
  | { kind: 'retry'; ms: number }
  | { kind: 'cancel-retry' }
  | { kind: 'cancel-copies' }
  | { kind: 'step-down'; reason: string }
  | { kind: 'follow'; reason: string }
  | { kind: 'forget-leader' }
  /** Stays out of elections for this long. */
  | { kind: 'back-off'; ms: number }
  | { kind: 'hold-log' }
  | { kind: 'refuse-log' }
  | { kind: 'reset-log' }
  | { kind: 'queue-failure'; error: Error }
  | { kind: 'report-failure'; error: Error }
  | { kind: 'report-disk'; error: Error }
  | { kind: 'log'; level: 'warn' | 'error'; error: Error; message: string }

/** These actions take time, so only tasks perform them. The comments name the steps that they report. */
export type Work =
  /** `opened` or `no-clone` */
  | { kind: 'open' }
  /** `store-closed` */
  | { kind: 'close-store'; replica: Replica }
  /** `store-closed`, and then `reopen` */
  | { kind: 'close-unsynced'; replica: Replica }
  /** Closes a replica that the state no longer has. */
  | { kind: 'discard'; replica: Replica }
  /** Releases the leader key if this node holds it. */
  | { kind: 'give-up' }
  /** `log-sought` */
  | { kind: 'seek-log'; replica: Replica }
  /** `deletion-considered` */
  | { kind: 'consider-deletion'; replica?: Replica }
  /** `served`, if this node leads afterwards */
  | { kind: 'elect'; replica: Replica; lease: Lease }
  /** `store-closed` and `repaired`, as far as it gets */
  | { kind: 'repair'; failure: Failure; lease: Lease }
  | { kind: 'remove'; isGone: boolean }

export type Action = Effect | Work

/** The actions are performed in order, after the state has changed. An action that fails ends them with `failed`. */
export type Transition<A extends Action = Action> = { state: State; actions: A[] }

export function replicaOf({ condition }: State): Replica | undefined {
  return 'replica' in condition ? condition.replica : undefined
}

export function isStopped({ condition }: State): boolean {
  return condition.kind === 'stopped' || condition.kind === 'rebuilding'
}

export function hasEnded({ ownership }: State): boolean {
  return ownership === 'dropped' || ownership === 'closed'
}
