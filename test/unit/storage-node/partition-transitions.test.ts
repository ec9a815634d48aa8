import test from 'ava'
import fc from 'fast-check'
import { FatalError } from '../../../server/base/fatal-error.ts'
import { InvariantViolation } from '../../../server/base/invariant.ts'
import { classify } from '../../../server/cluster/storage-node/hosting/partition-failure.ts'
import {
  type Action,
  type Condition,
  type Facts,
  hasEnded,
  INITIAL,
  isStopped,
  type Notice,
  type Ownership,
  replicaOf,
  type State,
  type TaskEvent,
  type Transition,
} from '../../../server/cluster/storage-node/hosting/partition-states.ts'
import { afterNotice, afterStep } from '../../../server/cluster/storage-node/hosting/partition-transitions.ts'
import { NoRoom } from '../../../server/cluster/storage-node/stores/partition-stores.ts'
import { NotLeading } from '../../../server/engine/replica/errors.ts'
import { BrokenChain } from '../../../server/engine/replica/log/applier.ts'
import { Behind } from '../../../server/engine/replica/log/log-recovery.ts'
import type { Replica } from '../../../server/engine/replica/replica.ts'
import { damageError, SyncFailed } from '../../../server/engine/store/failure.ts'
import { KeyUnavailable } from '../../../server/ports/encryption/errors.ts'
import { LogDiverged, LogLost, PositionConflict } from '../../../server/ports/log/log.ts'
import type { Lease } from '../../../server/ports/metadata/metadata.ts'

/** The machine only passes these on. */
const replica = Object.freeze({}) as Replica
const lease = Object.freeze({}) as Lease

const full = Object.assign(new Error('no space'), { code: 'ENOSPC' })
const FAILURES = {
  passing: classify(new Error('timeout')),
  damage: classify(damageError('wrong checksum')),
  fatal: classify(new FatalError('the file is missing')),
  behind: classify(new Behind('trimmed')),
  diverged: classify(new LogDiverged('other entries')),
  chain: classify(new BrokenChain('another predecessor')),
  invariant: classify(new InvariantViolation('a wrong epoch')),
  lost: classify(new LogLost('no log')),
  fenced: classify(new PositionConflict('another leader')),
  deposed: classify(new NotLeading('the key changed')),
  noKey: classify(new KeyUnavailable('no key')),
  noRoom: classify(new NoRoom('too large')),
  disk: classify(full),
  sync: classify(new SyncFailed('file', full)),
  fatalOfDisk: classify(new FatalError('cannot be opened', { cause: full })),
}
const { passing, damage, lost, noKey } = FAILURES

const CONDITIONS: { [C in Condition as C['kind']]: C } = {
  unopened: { kind: 'unopened' },
  unborn: { kind: 'unborn' },
  opening: { kind: 'opening' },
  open: { kind: 'open', replica },
  stopped: { kind: 'stopped', replica, failure: damage },
  rebuilding: { kind: 'rebuilding', failure: damage },
}
const { unopened, unborn, opening, open, stopped, rebuilding } = CONDITIONS
const OWNERSHIPS: Ownership[] = ['hosting', 'leaving', 'dropping', 'dropped', 'closed']

const STEPS: { [S in TaskEvent as S['kind']]: S } = {
  reconcile: { kind: 'reconcile' },
  remove: { kind: 'remove', isGone: true },
  failed: { kind: 'failed', failure: passing },
  cancelled: { kind: 'cancelled' },
  opened: { kind: 'opened', replica },
  'no-clone': { kind: 'no-clone' },
  'store-closed': { kind: 'store-closed' },
  reopen: { kind: 'reopen' },
  'log-sought': { kind: 'log-sought' },
  'deletion-considered': { kind: 'deletion-considered', isAllowed: false },
  served: { kind: 'served' },
  repaired: { kind: 'repaired' },
}
const { reconcile } = STEPS
const allowed: TaskEvent = { kind: 'deletion-considered', isAllowed: true }
const failed = (name: keyof typeof FAILURES): TaskEvent => ({ kind: 'failed', failure: FAILURES[name] })

type Given = Partial<Omit<Facts, 'log'> & Facts['log']> & { ownership?: Ownership }

function factsOf(given: Given = {}): Facts {
  const { hasChanged = false, isHeld = false, isMissing = false, isDetached = false, isRefused = false } = given
  return {
    lease,
    isAlone: false,
    isLeading: false,
    isDiskFailing: false,
    isBeingDeleted: false,
    isKeyInaccessible: false,
    hasFailedSync: false,
    isBeingCopied: false,
    ...given,
    log: { hasChanged, isHeld, isMissing, isDetached, isRefused, searchPauseMs: 5000 },
  }
}

/** For example, `open(log-lost): give-up, retry 1000`. */
function describe({ state: { condition }, actions }: Transition): string {
  const done = actions.map(action => ('ms' in action ? `${action.kind} ${action.ms}` : action.kind))
  return `${condition.kind}${condition.failure ? `(${condition.failure.kind})` : ''}: ${done.join(', ')}`.trim()
}

const SEEKS = 'open: cancel-retry, follow, forget-leader, give-up, seek-log'
const STOPS = 'report-failure, step-down, back-off 1000, give-up'
const FOLLOWS = 'report-failure, back-off 1000, follow, give-up, retry 1000'
const doomed = { isDiskFailing: true, isBeingDeleted: true }
const dropping: Given = { ownership: 'dropping' }

const LISTED: [Condition, TaskEvent, Given, string][] = [
  [unopened, reconcile, {}, 'opening: cancel-retry, open'],
  [unopened, reconcile, { ownership: 'leaving' }, 'unopened:'],
  [{ ...unopened, failure: passing }, reconcile, {}, 'opening: cancel-retry, open'],
  [{ ...unopened, failure: lost }, reconcile, {}, 'opening(log-lost): cancel-retry, open'],
  [{ ...unopened, failure: FAILURES.noRoom }, reconcile, {}, 'opening(no-store): cancel-retry, open'],
  [{ ...unopened, failure: lost }, reconcile, { hasChanged: true }, 'opening: cancel-retry, reset-log, open'],
  [{ ...unopened, failure: noKey }, reconcile, {}, 'opening(no-key): cancel-retry, open'],
  [
    { ...unopened, failure: noKey },
    reconcile,
    { isKeyInaccessible: true },
    'unopened(no-key): cancel-retry, consider-deletion',
  ],
  [{ ...unopened, failure: noKey }, allowed, {}, 'unopened(no-key): retry 3000'],
  [{ ...unopened, failure: noKey }, STEPS['deletion-considered'], {}, 'opening(no-key): open'],
  [{ ...unopened, failure: FAILURES.sync }, STEPS.reopen, {}, 'opening: open'],
  [unopened, failed('passing'), {}, 'unopened(other): report-failure, follow, give-up, retry 1000'],
  [unopened, STEPS.cancelled, {}, 'unopened:'],
  [unopened, STEPS.remove, dropping, 'unopened: cancel-retry, remove'],

  [unborn, reconcile, {}, 'opening: cancel-retry, open'],
  [unborn, reconcile, { ownership: 'leaving' }, 'unborn:'],
  [unborn, failed('passing'), {}, 'unopened(other): report-failure, follow, give-up, retry 1000'],
  [unborn, STEPS.cancelled, {}, 'unborn:'],
  [unborn, STEPS.remove, dropping, 'unborn: cancel-retry, remove'],

  [opening, STEPS['no-clone'], {}, 'unborn: retry 100'],
  [{ ...opening, failure: lost }, STEPS.opened, {}, 'open: elect'],
  [opening, STEPS.opened, { isDetached: true }, 'open: follow, forget-leader, give-up, seek-log'],
  [opening, STEPS.opened, { ownership: 'closed', lease: undefined }, 'open: follow'],
  [{ ...opening, failure: lost }, STEPS.cancelled, { ownership: 'leaving' }, 'unopened(log-lost):'],
  [opening, failed('damage'), { ownership: 'closed' }, 'unopened:'],
  [opening, failed('lost'), {}, 'unopened(log-lost): report-failure, follow, give-up, retry 3000'],
  [opening, failed('fatal'), {}, 'rebuilding(other): report-failure, step-down, give-up, retry 3000'],
  [opening, failed('fatalOfDisk'), {}, 'unopened(other): report-disk, report-failure, give-up, retry 1000'],
  [opening, failed('behind'), {}, 'unopened(behind): log, give-up, retry 20'],

  [open, reconcile, {}, 'open: cancel-retry, elect'],
  [open, reconcile, { lease: undefined }, 'open: cancel-retry, follow'],
  [open, reconcile, { ownership: 'leaving' }, 'open: cancel-retry, elect'],
  [open, reconcile, { ownership: 'leaving', isLeading: true }, 'open: elect'],
  [open, reconcile, { ownership: 'dropping', isLeading: true }, 'open:'],
  [open, reconcile, { ownership: 'dropped' }, 'open:'],
  [open, reconcile, { hasChanged: true }, 'opening: cancel-retry, reset-log, discard, open'],
  [open, reconcile, { hasFailedSync: true }, 'open: cancel-retry, close-unsynced'],
  [open, reconcile, { hasFailedSync: true, isBeingCopied: true }, 'open: cancel-retry, retry 1000'],
  [open, reconcile, { isHeld: true }, SEEKS],
  [open, reconcile, { isDetached: true }, SEEKS],
  [open, reconcile, { isMissing: true }, SEEKS],
  [open, reconcile, { isMissing: true, isLeading: true }, 'open: cancel-retry, elect'],
  [open, reconcile, doomed, 'open: cancel-retry, retry 1000, consider-deletion'],
  [open, reconcile, { ...doomed, isLeading: true }, 'open: cancel-retry, elect'],
  [open, allowed, {}, 'open:'],
  [open, STEPS['deletion-considered'], {}, 'open: elect'],
  [open, STEPS['log-sought'], { isMissing: true, isDetached: true }, 'open: retry 5000'],
  [open, STEPS['log-sought'], { isHeld: true }, 'open: retry 5000'],
  [open, STEPS['log-sought'], { isDetached: true }, 'unopened: reset-log, discard, retry 0'],
  [open, STEPS['log-sought'], {}, 'open: retry 0'],
  [{ ...open, failure: passing }, STEPS.served, {}, 'open:'],
  [{ ...open, failure: FAILURES.behind }, STEPS['store-closed'], {}, 'unopened(behind):'],
  [open, failed('passing'), {}, `open(other): ${FOLLOWS}`],
  [open, failed('passing'), { isLeading: true }, 'open(other): report-failure, retry 1000'],
  [open, failed('fenced'), {}, 'open(fenced): report-failure, follow, retry 20'],
  [open, failed('deposed'), {}, 'open(not-leading): report-failure, follow, retry 20'],
  [open, failed('sync'), {}, 'open(other): report-disk, report-failure, back-off 1000, give-up, retry 1000'],
  [open, failed('lost'), { isMissing: true }, `open(log-lost): ${FOLLOWS}`],
  [
    open,
    failed('lost'),
    { isRefused: true },
    'open(log-lost): report-failure, back-off 5000, refuse-log, follow, give-up, retry 1000',
  ],
  [open, failed('damage'), { isLeading: true }, `stopped(other): ${STOPS}, retry 3000`],
  [open, failed('diverged'), {}, `stopped(diverged): ${STOPS}, retry 0`],
  [open, failed('chain'), {}, `stopped(diverged): ${STOPS}, retry 0`],
  [open, failed('behind'), {}, 'open(behind): log, close-store, give-up, retry 20'],
  [open, failed('behind'), { isAlone: true }, `stopped(behind): ${STOPS}, retry 3000`],
  [open, failed('damage'), { ownership: 'dropped' }, 'open:'],
  [open, STEPS.cancelled, {}, 'open:'],
  [open, STEPS.remove, dropping, 'open: cancel-retry, remove'],

  [stopped, reconcile, { hasFailedSync: true }, 'stopped(other): cancel-retry, repair'],
  [stopped, reconcile, { lease: undefined }, 'stopped(other): cancel-retry'],
  [stopped, reconcile, { hasChanged: true }, 'opening: cancel-retry, reset-log, discard, open'],
  [stopped, STEPS['store-closed'], {}, 'rebuilding(other):'],
  [stopped, failed('lost'), {}, 'stopped(other): retry 3000'],
  [stopped, failed('diverged'), {}, `stopped(diverged): ${STOPS}, retry 0`],
  [stopped, failed('behind'), {}, 'stopped(behind): log, close-store, give-up, retry 20'],
  [stopped, STEPS.cancelled, {}, 'stopped(other):'],
  [stopped, STEPS.remove, dropping, 'stopped(other): cancel-retry, remove'],

  [rebuilding, reconcile, {}, 'rebuilding(other): cancel-retry, repair'],
  [rebuilding, reconcile, { hasChanged: true }, 'opening: cancel-retry, reset-log, open'],
  [rebuilding, STEPS.repaired, {}, 'unopened(other): retry 0'],
  [rebuilding, failed('fenced'), {}, 'rebuilding(other): retry 3000'],
  [rebuilding, failed('behind'), {}, 'rebuilding(behind): log, give-up, retry 20'],
  [rebuilding, STEPS.cancelled, {}, 'rebuilding(other):'],
  [rebuilding, STEPS.remove, dropping, 'rebuilding(other): cancel-retry, remove'],
]

test('each listed step leads to its condition and actions', t => {
  for (const [condition, step, given, expected] of LISTED) {
    const state: State = { ownership: given.ownership ?? 'hosting', condition }
    t.is(
      describe(afterStep(state, step, factsOf(given))),
      expected,
      `${condition.kind}, ${step.kind}, ${JSON.stringify(given)}`,
    )
  }
})

test('every other step is refused, whatever the ownership', t => {
  for (const ownership of OWNERSHIPS)
    for (const condition of Object.values(CONDITIONS))
      for (const step of Object.values(STEPS)) {
        const isListed = LISTED.some(row => row[0].kind === condition.kind && row[1].kind === step.kind)
        const isUnannounced = step.kind === 'remove' && ['hosting', 'leaving'].includes(ownership)
        const take = () => afterStep({ ownership, condition }, step, factsOf())
        const message = `a partition that is ${ownership} and ${condition.kind} refuses "${step.kind}"`
        if (isListed && !isUnannounced) t.notThrows(take, message)
        else t.throws(take, { instanceOf: InvariantViolation, message })
      }
})

test('a refusal stops the replica', t => {
  const state: State = { ownership: 'hosting', condition: open }
  const refusal = t.throws(() => afterStep(state, STEPS.repaired, factsOf()))
  t.is(afterStep(state, { kind: 'failed', failure: classify(refusal) }, factsOf()).state.condition.kind, 'stopped')
})

test('the ownership ends in any order of notices, and copies are cancelled once', t => {
  const after = (kind: 'leave' | 'drop' | 'close') =>
    OWNERSHIPS.map(ownership => {
      const { state, actions } = afterNotice({ ownership, condition: open }, { kind })
      return [state.ownership, ...actions.map(({ kind }) => kind)].join(' ')
    })
  t.deepEqual(after('leave'), ['leaving cancel-copies', 'leaving', 'dropping', 'dropped', 'closed'])
  t.deepEqual(after('drop'), ['dropping cancel-copies', 'dropping', 'dropping', 'dropped', 'closed'])
  t.deepEqual(after('close'), ['closed cancel-copies cancel-retry', ...Array(4).fill('closed cancel-retry')])
  const removed = (ownership: Ownership) => afterStep({ ownership, condition: open }, STEPS.remove, factsOf()).state
  t.deepEqual(
    OWNERSHIPS.slice(2).map(ownership => removed(ownership).ownership),
    ['dropped', 'dropped', 'closed'],
  )
})

const leaderFailed = (name: keyof typeof FAILURES, isDamaged = false): Notice => ({
  kind: 'leader-failed',
  failure: FAILURES[name],
  isDamaged,
})

const NOTICES: [Notice, string][] = [
  [{ kind: 'lease-lost' }, 'step-down, trigger'],
  [{ kind: 'hold' }, 'hold-log, step-down, trigger'],
  [leaderFailed('chain'), 'queue-failure, trigger'],
  [leaderFailed('invariant'), 'queue-failure, trigger'],
  [leaderFailed('fenced'), 'log, trigger'],
  [leaderFailed('passing'), 'log, back-off 1000, trigger'],
  [leaderFailed('disk'), 'report-disk, back-off 1000, trigger'],
  [leaderFailed('damage', true), ''],
]

test('every state accepts the other notices and stays as it is', t => {
  for (const ownership of OWNERSHIPS)
    for (const condition of Object.values(CONDITIONS))
      for (const [notice, expected] of NOTICES) {
        const transition = afterNotice({ ownership, condition }, notice)
        t.deepEqual(transition.state, { ownership, condition })
        t.is(describe(transition).split(':')[1]!.trim(), expected)
      }
})

/** Plays the shell and its surroundings: any work may fail, facts change at will, and notices come at every await. */
class Walk {
  state = INITIAL
  readonly met = new Set<string>()
  readonly #files = new Set<Replica>()
  readonly #draw: (bound: number) => number
  #removals = 0
  #hasTimer = false
  /** Whether the rows may be wrong. */
  #isDistrusted = false

  constructor(draw: (bound: number) => number) {
    this.#draw = draw
  }

  task(): void {
    this.#interleave()
    const isRemoval = this.#removals > 0 && this.#oneIn(2)
    if (isRemoval) this.#removals -= 1
    if (!this.#step(isRemoval ? STEPS.remove : this.#oneIn(5) ? this.#failure() : reconcile)) {
      const step = this.state.ownership !== 'hosting' && this.#oneIn(3) ? STEPS.cancelled : this.#failure()
      this.#hasTimer = false
      this.#step(step)
      this.#check(this.#hasTimer || hasEnded(this.state) || step.kind === 'cancelled', 'a failure is retried')
    }
    const held = replicaOf(this.state)
    this.#check(this.state.condition.kind !== 'opening', 'no task ends while opening')
    this.#check(this.#files.size === (held ? 1 : 0) && (!held || this.#files.has(held)), 'the state has the open file')
  }

  /** Returns false if an action has failed. */
  #step(step: TaskEvent): boolean {
    const before = this.state
    const facts = this.#facts()
    const { state, actions } = afterStep(before, step, facts)
    this.met.add(`${before.condition.kind} ${step.kind}`)
    this.#enter(state)
    if (step.kind === 'failed' && !hasEnded(state)) {
      const { kind, isFinal, isOfDisk } = step.failure
      this.#isDistrusted ||= isFinal && !isOfDisk && (kind !== 'behind' || facts.isAlone)
    }
    if (step.kind === 'repaired' || actions.some(({ kind }) => kind === 'reset-log')) this.#isDistrusted = false
    this.#check(isStopped(state) === this.#isDistrusted, 'only a repair or a new log ends a stop')
    if (hasEnded(before) && ['reconcile', 'failed'].includes(step.kind))
      this.#check(actions.length === 0, 'it has ended')
    const mustGoOn =
      state.ownership === 'hosting' &&
      facts.lease &&
      ['reconcile', 'opened', 'reopen', 'log-sought', 'repaired'].includes(step.kind)
    this.#check(!mustGoOn || actions.some(({ kind }) => kind !== 'cancel-retry'), 'it does not stand still')
    return actions.every(action => this.#perform(action))
  }

  #perform(action: Action): boolean {
    const work = (canFail: boolean) => {
      this.#interleave()
      return !(canFail && this.#oneIn(4))
    }
    const close = (file: Replica) => this.#check(this.#files.delete(file), 'a file is closed once')
    switch (action.kind) {
      case 'retry':
      case 'cancel-retry':
        this.#hasTimer = action.kind === 'retry'
        return true
      case 'open': {
        this.#check(this.#files.size === 0, 'a file is opened once')
        if (!work(true)) return false
        if (this.#oneIn(5)) return this.#step(STEPS['no-clone'])
        const replica = {} as Replica
        this.#files.add(replica)
        return this.#step({ kind: 'opened', replica })
      }
      case 'discard':
        close(action.replica)
        return work(false)
      case 'close-store':
        close(action.replica)
        return work(false) && this.#step(STEPS['store-closed'])
      case 'close-unsynced':
        close(action.replica)
        return this.#step(STEPS['store-closed']) && work(true) && this.#step(STEPS.reopen)
      case 'seek-log':
        return work(true) && this.#step(STEPS['log-sought'])
      case 'consider-deletion':
        return work(true) && this.#step({ kind: 'deletion-considered', isAllowed: this.#oneIn(2) })
      case 'elect':
        this.#check(!this.#isDistrusted && this.#files.has(action.replica), 'only a trusted, open replica competes')
        return work(true) && (this.#oneIn(2) || this.#step(STEPS.served))
      case 'repair': {
        const replica = replicaOf(this.state)
        if (!work(true)) return true
        if (replica) this.#perform({ kind: 'close-store', replica })
        return !work(true) || this.#step(STEPS.repaired)
      }
      case 'give-up':
      case 'remove':
        return work(false)
      default:
        return true
    }
  }

  #interleave(): void {
    if (!this.#oneIn(3)) return
    const notice = this.#oneIn(12) ? { kind: this.#pick(['leave', 'drop', 'close'] as const) } : this.#pick(NOTICES)[0]
    if (notice.kind === 'drop') this.#removals += 1
    const { state } = afterNotice(this.state, notice)
    this.#check(state.condition === this.state.condition, 'a notice leaves the condition')
    this.#enter(state)
  }

  #enter(state: State): void {
    const rank = ({ ownership }: State) => OWNERSHIPS.indexOf(ownership)
    this.#check(rank(state) >= rank(this.state), 'the ownership never returns')
    this.state = state
  }

  #facts(): Facts {
    const isOpen = replicaOf(this.state) !== undefined
    const rare = () => this.#oneIn(6)
    return factsOf({
      lease: rare() ? undefined : lease,
      isAlone: rare(),
      isLeading: this.state.condition.kind === 'open' && this.#oneIn(3),
      isDiskFailing: this.#oneIn(2),
      isBeingDeleted: this.#oneIn(2),
      isKeyInaccessible: this.#oneIn(2),
      hasFailedSync: isOpen && rare(),
      isBeingCopied: rare(),
      hasChanged: this.#oneIn(12),
      isHeld: rare(),
      isMissing: isOpen && rare(),
      isDetached: isOpen && rare(),
      isRefused: rare(),
    })
  }

  #failure(): TaskEvent {
    return { kind: 'failed', failure: this.#pick(Object.values(FAILURES)) }
  }

  #oneIn(bound: number): boolean {
    return this.#draw(bound) === 0
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#draw(choices.length)]!
  }

  #check(holds: boolean, rule: string): void {
    if (!holds) throw new Error(`${rule}: not so in ${JSON.stringify(this.state)}`)
  }
}

test('no order of outcomes and notices is refused, loses a file or lets a stopped replica lead', t => {
  const met = new Set<string>()
  const property = fc.property(fc.noBias(fc.infiniteStream(fc.nat())), numbers => {
    const walk = new Walk(bound => numbers.next().value % bound)
    for (let i = 0; i < 40; i++) walk.task()
    for (const each of walk.met) met.add(each)
  })
  fc.assert(property, { seed: 1, numRuns: 500 })
  // The repair reports its own errors, so nothing cancels the first two. An unborn child only waits.
  const rare = ['stopped cancelled', 'rebuilding cancelled', 'unborn cancelled']
  const listed = new Set(LISTED.map(([condition, step]) => `${condition.kind} ${step.kind}`))
  t.deepEqual(
    [...listed].filter(each => !met.has(each) && !rare.includes(each)),
    [],
  )
})
