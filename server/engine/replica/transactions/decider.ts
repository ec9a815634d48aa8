/**
 * The deciding partition's part in a transaction.
 *
 * INV-T1  A transaction is committed exactly if this partition's log has its commit. A query for an inactive
 * transaction logs an abort before it is answered, so a late commit is refused.
 */

import { type Clock, passedTime } from '../../../base/clock.ts'
import type { Effect } from '../../partition/entry.ts'
import { isFarAhead } from '../../partition/entry-time.ts'
import type {
  ActionsResult,
  CheckAnswer,
  CheckRequest,
  CommitAnswer,
  CommitRequest,
  Token,
  TokenPart,
  TokenState,
} from '../../partition/transaction.ts'
import type { TransactionStep } from '../../partition/transaction-steps.ts'
import { COMMIT_WINDOW_MS, TOKEN_MS } from '../../partition/transaction-times.ts'
import type { Participant, TransactionResult } from '../../store/rows.ts'
import type { TransactionReader } from '../../store/transactions.ts'
import type { Batches } from '../writes/batches.ts'
import type { Evaluator } from './evaluator.ts'
import { InFlightTransactions } from './in-flight.ts'

/** A recovery that may have lost prepares logs an abort under this name. It covers all transactions begun before it. */
export const RECOVERY = 'recovery'
/** Bytes of DynamoDB's read unit. */
const READ_UNIT = 4096

export type DeciderDeps = { store: TransactionReader; batches: Batches; evaluator: Evaluator; clock: Clock }

/** An evaluated commit: the effects and steps to log, and the answer to give afterwards. */
type Attempt = { effects: Effect[]; steps: TransactionStep[]; batch: number | undefined; answer: CommitAnswer }

export class Decider {
  readonly #deps: DeciderDeps
  readonly #inFlight: InFlightTransactions
  readonly #deciding = new Map<string, Promise<CommitAnswer>>()
  /** The transactions whose commit is being appended, by client token (INV-T4). */
  readonly #committing = new Map<string, string>()
  #recoveredAt: number | undefined

  constructor(deps: DeciderDeps) {
    this.#deps = deps
    this.#inFlight = new InFlightTransactions(deps.clock)
  }

  /** Evaluates this partition's actions without applying them. Errors: NotLeading. */
  check({ transaction, actions, token }: CheckRequest): Promise<CheckAnswer> {
    const { evaluator, batches } = this.#deps
    const known = token && this.#known(transaction, token)
    if (known) return Promise.resolve(known)
    const { verdicts, refused, batch } = evaluator.evaluate(actions)
    if (!refused) this.#inFlight.add(transaction, token?.token)
    return batches.afterRead(batch, () => ({ kind: 'checked', verdicts }))
  }

  /** Resolves when the decision is durable. A repeated call returns the same decision. Errors: NotLeading. */
  commit(request: CommitRequest): Promise<CommitAnswer> {
    const { transaction, participants, token } = request
    if (participants.length === 0 && !token) return this.#log(this.#attempt(request))
    return this.#deciding.get(transaction) ?? this.#decide(transaction, this.#commit(request))
  }

  /** Notes that the coordinator will send no commit. */
  abandon(transaction: string): void {
    this.#inFlight.remove(transaction)
  }

  /** Returns the state of a committed or running transaction with this token, if there is one. */
  token(token: Token): TokenState | undefined {
    return this.#known(undefined, token)
  }

  /** Errors: NotLeading. */
  async outcome(transaction: string, participant: Participant): Promise<TransactionResult | 'running'> {
    while (this.#deciding.has(transaction)) await this.#deciding.get(transaction)
    const decision = this.#deps.store.decision(transaction)
    if (decision?.outcome === 'committed') {
      // A repeated or late prepare has another ticket and is not part of the commit.
      return decision.participants.some(other => isSame(other, participant)) ? { committed: decision.time } : 'aborted'
    }
    if (decision) return 'aborted'
    // A sealed partition can no longer commit.
    if (this.#inFlight.has(transaction) && !this.#deps.batches.isSealed) return 'running'
    await this.#decide(transaction, this.#log(this.#abort(transaction, { kind: 'aborted' })))
    return 'aborted'
  }

  #decide(transaction: string, answer: Promise<CommitAnswer>): Promise<CommitAnswer> {
    const deciding = answer.finally(() => {
      this.#deciding.delete(transaction)
      this.#inFlight.remove(transaction)
    })
    this.#deciding.set(transaction, deciding)
    return deciding
  }

  #commit(request: CommitRequest): Promise<CommitAnswer> {
    const { transaction, participants, token } = request
    const { store } = this.#deps
    const decision = participants.length > 0 ? store.decision(transaction) : undefined
    if (decision?.outcome === 'aborted') return Promise.resolve({ kind: 'aborted' })
    if (decision) return Promise.resolve({ kind: 'committed', outcomes: undefined, time: decision.time })
    if (participants.length > 0 && this.#isUntimely(request))
      return this.#log(this.#abort(transaction, { kind: 'aborted' }))
    const known = token && this.#known(transaction, token)
    const attempt = known ? { effects: [], steps: [], batch: undefined, answer: known } : this.#attempt(request)
    // The abort is logged, because the participants will act on it and a repeated call must not commit.
    if (attempt.answer.kind !== 'committed' && participants.length > 0)
      return this.#log(this.#abort(transaction, attempt.answer))
    const logged = this.#log(attempt, request.votedAt)
    if (!token || attempt.answer.kind !== 'committed') return logged
    this.#committing.set(token.token, transaction)
    return logged.finally(() => this.#committing.delete(token.token))
  }

  /** Whether the commit is late, or would carry a wrong time into this partition. */
  #isUntimely({ began, votedAt = 0 }: CommitRequest): boolean {
    const { store, clock } = this.#deps
    this.#recoveredAt ??= store.decision(RECOVERY)?.time ?? 0
    const now = clock.now()
    return now - began > COMMIT_WINDOW_MS || began < this.#recoveredAt || isFarAhead(votedAt, now)
  }

  #attempt({ transaction, actions, participants, token }: CommitRequest): Attempt {
    const { evaluator, clock } = this.#deps
    const { verdicts, refused, effects, batch } = evaluator.evaluate(actions)
    if (refused) return { effects: [], steps: [], batch, answer: { kind: 'refused', verdicts } }
    const time = clock.now()
    const steps: TransactionStep[] = []
    if (participants.length > 0) steps.push({ kind: 'decide', transaction, outcome: 'committed', time, participants })
    if (token) steps.push({ kind: 'token', ...tokenRow(token, verdicts, time) })
    const outcomes = verdicts.map(verdict => (verdict as Exclude<ActionsResult, { refusal: unknown }>).outcome)
    const changes = effects.filter(effect => effect !== undefined)
    return { effects: changes, steps, batch, answer: { kind: 'committed', outcomes } }
  }

  /** The abort is logged after all writes that the refusal depends on, which satisfies INV-R3. */
  #abort(transaction: string, answer: CommitAnswer): Attempt {
    const time = this.#deps.clock.now()
    const step: TransactionStep = { kind: 'decide', transaction, outcome: 'aborted', time, participants: [] }
    return { effects: [], steps: [step], batch: undefined, answer }
  }

  #log({ effects, steps, batch, answer }: Attempt, votedAt?: number): Promise<CommitAnswer> {
    const { batches } = this.#deps
    if (effects.length + steps.length === 0) return batches.afterRead(batch, () => answer)
    const last = batches.addAll(effects, steps, votedAt)
    if (steps.length === 0 || answer.kind !== 'committed') return batches.after(last, () => answer, 'logged')
    return batches.after(last, () => ({ ...answer, time: timeOf(steps) }), 'logged')
  }

  #known(transaction: string | undefined, { token, request }: Token): TokenState | undefined {
    const { store, clock } = this.#deps
    const row = store.token(token)
    if (row && row.expires > passedTime(clock))
      return row.request === request ? { kind: 'replayed', units: row.units } : { kind: 'mismatch' }
    const other = this.#committing.get(token) ?? this.#inFlight.holder(token)
    return other === undefined || other === transaction ? undefined : { kind: 'running' }
  }
}

function isSame(a: Participant, b: Participant): boolean {
  return a.partition === b.partition && a.ticket === b.ticket
}

/** Returns the decision's time, which is final once it is proposed. */
function timeOf(steps: TransactionStep[]): number | undefined {
  return steps.find(step => step.kind === 'decide')?.time
}

function tokenRow({ token, request, units, places }: TokenPart, verdicts: ActionsResult[], time: number) {
  const all = [...units]
  for (const [i, place] of places.entries()) all[place] = replayUnits(verdicts[i]!)
  return { token, request, expires: time + TOKEN_MS, units: all }
}

/** Returns the units that a replay consumes for an action: one read of the size that the write was charged for. */
export function replayUnits(verdict: ActionsResult): number {
  return 'size' in verdict ? Math.max(1, Math.ceil(verdict.size / READ_UNIT)) : 0
}
