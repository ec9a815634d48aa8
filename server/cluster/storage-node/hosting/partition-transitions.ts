/**
 * The pure state machine of a hosted partition. hosted-partition.ts performs its actions.
 *
 *     unopened    reconcile, reopen, deletion-considered -> opening
 *     opening     opened -> open                  failed, cancelled -> unopened
 *                 no-clone -> unborn
 *     unborn      reconcile -> opening
 *     open        store-closed -> unopened         failed for good -> stopped
 *     stopped     store-closed -> rebuilding
 *     rebuilding  repaired -> unopened
 *
 * A final failure without an open store leads to `rebuilding`, and a new log has the store opened again in any condition.
 *
 * Only steps change the condition, and they come from one task at a time. A replica therefore stays the same across the
 * awaits of a task, and a step that `STEPS` does not list is a bug. Notices race with tasks and with each other, so
 * every state accepts all of them. They only end the ownership or make a leader step down, which is safe at any moment.
 *
 * A new condition needs a member of `Condition` and a row in `STEPS`.
 */

import { InvariantViolation } from '../../../base/invariant.ts'
import { RACE_RETRY_MS, RETRY_MS } from '../leadership/election.ts'
import {
  type Action,
  type Condition,
  type Effect,
  type Facts,
  type Failure,
  hasEnded,
  type Notice,
  type Ownership,
  type State,
  type TaskEvent,
  type Transition,
} from './partition-states.ts'

/** The interval between attempts to rebuild a stopped replica. */
export const REPAIR_MS = 3000
/** The interval at which the child of a split looks for its store. */
const CLONE_MS = 100

/** A node may shut down at any moment, and two changes of the record may both drop a partition. */
const OWNERSHIP: Record<Ownership, Record<'leave' | 'drop' | 'close', Ownership> & { remove?: Ownership }> = {
  hosting: { leave: 'leaving', drop: 'dropping', close: 'closed' },
  leaving: { leave: 'leaving', drop: 'dropping', close: 'closed' },
  dropping: { leave: 'dropping', drop: 'dropping', close: 'closed', remove: 'dropped' },
  dropped: { leave: 'dropped', drop: 'dropped', close: 'closed', remove: 'dropped' },
  closed: { leave: 'closed', drop: 'closed', close: 'closed', remove: 'closed' },
}

export function afterNotice(state: State, notice: Notice): Transition<Effect> {
  switch (notice.kind) {
    case 'leave':
    case 'drop':
    case 'close': {
      const actions: Effect[] = state.ownership === 'hosting' ? [{ kind: 'cancel-copies' }] : []
      if (notice.kind === 'close') actions.push(CANCEL_RETRY)
      return { state: { ...state, ownership: OWNERSHIP[state.ownership][notice.kind] }, actions }
    }
    case 'lease-lost':
      return { state, actions: [{ kind: 'step-down', reason: 'the lease has run out' }, TRIGGER] }
    case 'hold':
      return { state, actions: [{ kind: 'hold-log' }, { kind: 'step-down', reason: LOG_IS_LOST }, TRIGGER] }
    case 'leader-failed':
      return { state, actions: notice.isDamaged ? [] : [...leaderFailed(notice.failure), TRIGGER] }
  }
}

function leaderFailed({ kind, error, isOfDisk }: Failure): Effect[] {
  if (kind === 'diverged' || error instanceof InvariantViolation) return [{ kind: 'queue-failure', error }]
  if (kind === 'fenced')
    return [{ kind: 'log', level: 'warn', error, message: 'another leader has appended: this one has stepped down' }]
  const message = 'a leader failed and stepped down; the next leader continues from the log'
  const report: Effect = isOfDisk ? { kind: 'report-disk', error } : { kind: 'log', level: 'error', error, message }
  return [report, { kind: 'back-off', ms: RETRY_MS }]
}

type ConditionOf<K extends Condition['kind']> = Extract<Condition, { kind: K }>
type Next = [Condition, ...Action[]]
type Handler<C, S> = (condition: C, facts: Facts, step: S) => Next
type Row<C> = { [S in TaskEvent as S['kind']]?: Handler<C, S> }

/** The steps that each condition accepts. All accept `failed`, so that a refusal can stop the replica. */
const STEPS: { [C in Condition as C['kind']]: Row<C> & Required<Pick<Row<C>, 'failed'>> } = {
  unopened: {
    reconcile: openUnlessLockedOut,
    reopen: openUnlessLockedOut,
    'deletion-considered': (condition, _, { isAllowed }) =>
      isAllowed ? [condition, retry(REPAIR_MS)] : open(condition.failure),
    remove,
    failed,
    cancelled: stay,
  },
  unborn: { reconcile: () => open(undefined), remove, failed, cancelled: stay },
  opening: {
    'no-clone': () => [{ kind: 'unborn' }, retry(CLONE_MS)],
    opened: (_, facts, { replica }) => useLog({ kind: 'open', replica }, facts),
    failed,
    cancelled: ({ failure }) => [{ kind: 'unopened', failure }],
  },
  open: {
    reconcile: reconcileOpen,
    'log-sought': logSought,
    'deletion-considered': (condition, facts, { isAllowed }) => (isAllowed ? [condition] : elect(condition, facts)),
    served: ({ replica }) => [{ kind: 'open', replica }],
    'store-closed': ({ failure }) => [{ kind: 'unopened', failure }],
    remove,
    failed,
    cancelled: stay,
  },
  stopped: {
    reconcile: repair,
    'store-closed': ({ failure }) => [{ kind: 'rebuilding', failure }],
    remove,
    failed,
    cancelled: stay,
  },
  rebuilding: {
    reconcile: repair,
    repaired: ({ failure }) => [{ kind: 'unopened', failure }, retry(0)],
    remove,
    failed,
    cancelled: stay,
  },
}

/** Errors: InvariantViolation if the state does not list the step. */
export function afterStep(state: State, step: TaskEvent, facts: Facts): Transition {
  // A partition that has ended has nobody to report to, and nothing to retry.
  if (step.kind === 'failed' && hasEnded(state)) return afterStep(state, { kind: 'cancelled' }, facts)
  const { condition } = state
  const handler = STEPS[condition.kind][step.kind] as Handler<Condition, TaskEvent> | undefined
  const ownership = step.kind === 'remove' ? OWNERSHIP[state.ownership].remove : state.ownership
  if (!handler || !ownership)
    throw new InvariantViolation(`a partition that is ${state.ownership} and ${condition.kind} refuses "${step.kind}"`)
  const [next, ...actions] =
    step.kind === 'reconcile' ? reconcile(state, facts, handler) : handler(condition, facts, step)
  return { state: { ownership, condition: next }, actions }
}

/** Each reconciliation gets as far as it can now, and a later event or the timer begins again at the top. */
function reconcile(state: State, facts: Facts, handler: Handler<Condition, TaskEvent>): Next {
  const { ownership, condition } = state
  // A leader that waits for its transfer still adopts schemas, because a sealed partition may be waiting for that.
  if (ownership === 'leaving' && condition.kind === 'open' && facts.isLeading) return elect(condition, facts)
  // While leaving, no store is opened. A follower still follows.
  const isFollower = 'replica' in condition && !facts.isLeading
  if (hasEnded(state) || (ownership !== 'hosting' && !isFollower)) return [condition]
  const [next, ...actions]: Next = facts.log.hasChanged
    ? [{ kind: 'opening' }, ...startOver(condition), { kind: 'open' }]
    : handler(condition, facts, { kind: 'reconcile' })
  return [next, CANCEL_RETRY, ...actions]
}

/** Forgets the store and what was wrong with it, so that it is opened with the record's log. */
function startOver(condition: Condition): Action[] {
  const reset: Action = { kind: 'reset-log' }
  return 'replica' in condition ? [reset, { kind: 'discard', replica: condition.replica }] : [reset]
}

/** A table whose key is inaccessible can still be deleted. */
function openUnlessLockedOut(condition: ConditionOf<'unopened'>, facts: Facts): Next {
  const isLockedOut = condition.failure?.kind === 'no-key' && facts.isKeyInaccessible
  return isLockedOut ? [condition, { kind: 'consider-deletion' }] : open(condition.failure)
}

/** These failures stay visible to the controller during the retry, because they are likely to recur. */
const RECURRING: Failure['kind'][] = ['no-store', 'no-key', 'log-lost']

function open(failure: Failure | undefined): Next {
  const isRecurring = failure !== undefined && RECURRING.includes(failure.kind)
  return [isRecurring ? { kind: 'opening', failure } : { kind: 'opening' }, { kind: 'open' }]
}

function reconcileOpen(condition: ConditionOf<'open'>, facts: Facts): Next {
  if (!facts.hasFailedSync) return useLog(condition, facts)
  // INV-F2: the store is recovered only when no copy has it open.
  return [condition, facts.isBeingCopied ? retry(RETRY_MS) : { kind: 'close-unsynced', replica: condition.replica }]
}

function useLog(condition: ConditionOf<'open'>, facts: Facts): Next {
  const { replica } = condition
  const { log, isLeading } = facts
  // Without its log, a replica serves eventually consistent reads until the log is back or renewed.
  if (log.isHeld || log.isDetached || (log.isMissing && !isLeading))
    return [condition, follow(LOG_IS_LOST), { kind: 'forget-leader' }, GIVE_UP, { kind: 'seek-log', replica }]
  if (facts.lease && facts.isDiskFailing && !isLeading && facts.isBeingDeleted)
    return [condition, retry(RETRY_MS), { kind: 'consider-deletion', replica }]
  return elect(condition, facts)
}

function elect(condition: ConditionOf<'open'>, { lease }: Facts): Next {
  return [condition, lease ? { kind: 'elect', replica: condition.replica, lease } : follow('there is no lease')]
}

function logSought(condition: ConditionOf<'open'>, { log }: Facts): Next {
  if (log.isHeld || log.isMissing) return [condition, retry(log.searchPauseMs)]
  return log.isDetached ? [{ kind: 'unopened' }, ...startOver(condition), retry(0)] : [condition, retry(0)]
}

function repair(condition: ConditionOf<'stopped' | 'rebuilding'>, { lease }: Facts): Next {
  return lease ? [condition, { kind: 'repair', failure: condition.failure, lease }] : [condition]
}

function remove(condition: Condition, _: Facts, { isGone }: { isGone: boolean }): Next {
  return [condition, CANCEL_RETRY, { kind: 'remove', isGone }]
}

function stay(condition: Condition): Next {
  return [condition]
}

function failed(condition: Condition, facts: Facts, { failure }: { failure: Failure }): Next {
  const { kind, error, isFinal, isOfDisk } = failure
  const wasStopped = condition.kind === 'stopped' || condition.kind === 'rebuilding'
  // Only a repair ends the stop, because the rows may be wrong.
  if (wasStopped && !isFinal) return [condition, retry(REPAIR_MS)]
  const replica = 'replica' in condition ? condition.replica : undefined
  const withFailure = (isStopped: boolean): Condition =>
    replica
      ? { kind: isStopped ? 'stopped' : 'open', replica, failure }
      : { kind: isStopped ? 'rebuilding' : 'unopened', failure }

  if (kind === 'behind' && !facts.isAlone) {
    // Opening the store again copies that of another replica.
    const message = 'a replica is too far behind its log: it is rebuilt'
    const close: Action[] = replica ? [{ kind: 'close-store', replica }] : []
    const warn: Action = { kind: 'log', level: 'warn', error, message }
    return [withFailure(wasStopped), warn, ...close, GIVE_UP, retry(RACE_RETRY_MS)]
  }

  const isStopped = wasStopped || (isFinal && !isOfDisk)
  const hasLostRace = kind === 'fenced' || kind === 'not-leading'
  const actions: Action[] = isOfDisk ? [{ kind: 'report-disk', error }] : []
  actions.push({ kind: 'report-failure', error })
  if (isStopped) actions.push({ kind: 'step-down', reason: error.message })
  // A leader that is not stopped keeps serving while its lease lasts.
  if (isStopped || !facts.isLeading) {
    const { isRefused, isMissing, searchPauseMs } = facts.log
    if (replica && !hasLostRace) actions.push({ kind: 'back-off', ms: isRefused ? searchPauseMs : RETRY_MS })
    if (replica && kind === 'log-lost' && !isMissing) actions.push({ kind: 'refuse-log' })
    // On a failing disk, a follower would fail again immediately.
    if (!isStopped && !isOfDisk) actions.push(follow(error.message))
    if (!hasLostRace) actions.push(GIVE_UP)
  }
  if (kind === 'diverged') actions.push(retry(0))
  else if (isStopped || (!replica && kind === 'log-lost')) actions.push(retry(REPAIR_MS))
  else actions.push(retry(hasLostRace ? RACE_RETRY_MS : RETRY_MS))
  return [withFailure(isStopped), ...actions]
}

const LOG_IS_LOST = 'the log is lost'
const TRIGGER: Effect = { kind: 'trigger' }
const CANCEL_RETRY: Effect = { kind: 'cancel-retry' }
const GIVE_UP: Action = { kind: 'give-up' }

function retry(ms: number): Effect {
  return { kind: 'retry', ms }
}

function follow(reason: string): Effect {
  return { kind: 'follow', reason }
}
