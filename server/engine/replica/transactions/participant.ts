/** A participant locks its items until the deciding partition has decided. If no outcome arrives, it asks for it. */

import { Periodic } from '../../../base/async/periodic.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Effect } from '../../partition/entry.ts'
import { imageEffect } from '../../partition/evaluate.ts'
import type { PrepareRequest, Vote } from '../../partition/transaction.ts'
import type { LockRow, PreparedRow, TransactionResult } from '../../store/rows.ts'
import type { TransactionReader } from '../../store/transactions.ts'
import type { Applier } from '../log/applier.ts'
import type { Batches } from '../writes/batches.ts'
import type { ActionsEvaluation, Evaluator } from './evaluator.ts'
import type { Locks, Prepared } from './locks.ts'
import type { Held, Peers } from './peers.ts'

/** After this time the participant assumes that the coordinator has failed. */
const WAIT_MS = 1000
const CHECK_MS = 250

export type ParticipantDeps = {
  partition: string
  epoch: number
  store: TransactionReader
  applier: Applier
  batches: Batches
  locks: Locks
  evaluator: Evaluator
  peers: Peers
  clock: Clock
  logger: Logger
}

export class Participant {
  readonly #deps: ParticipantDeps
  readonly #asking = new Set<Prepared>()
  #tickets = 0
  /** The number of calls of `doubt`. */
  #doubts = 0
  readonly #checks: Periodic
  #stopped = false

  constructor(deps: ParticipantDeps) {
    this.#deps = deps
    this.#checks = new Periodic(deps.clock, CHECK_MS, () => this.#check())
  }

  /** Restores the previous leader's locks and immediately asks for their outcomes. */
  load(): void {
    const { store, locks } = this.#deps
    for (const row of store.prepared()) locks.take(row)
    this.doubt()
    this.#check()
    this.#schedule()
  }

  /** Resolves when the locks are durable, or with the refusals. Errors: NotLeading; ThrottlingException. */
  prepare({ transaction, home, actions }: PrepareRequest): Promise<Vote> {
    const { evaluator, batches, locks, epoch, applier } = this.#deps
    const result = evaluator.evaluate(actions)
    const { verdicts } = result
    if (result.refused) return batches.afterRead(result.batch, () => ({ verdicts }))
    // Epochs are never reused, so the ticket is unique.
    const ticket = `${epoch}.${++this.#tickets}.${applier.state.position}`
    const row: PreparedRow = { transaction, ticket, home, locks: locksOf(actions, result) }
    locks.take(row)
    this.#schedule()
    const batch = batches.addAll([], [{ kind: 'prepare', ...row }])
    return batches.after(batch, () => ({ verdicts, ticket, time: batches.time.last }))
  }

  /**
   * Takes the outcome from the coordinator. A delayed call can name a commit that the deciding partition has lost since,
   * so that partition is asked about an overdue prepare. Errors: NotLeading; those of `Peers.outcome`.
   */
  resolve(held: Held, ending: TransactionResult): Promise<void> {
    const prepared = this.#deps.locks.find(held.transaction)
    if (ending !== 'aborted' && prepared?.ticket === held.ticket && this.#isOverdue(prepared))
      return prepared.resolution ?? this.#settle(prepared)
    return this.#apply(held, ending)
  }

  /**
   * Makes all prepares overdue, so that commit messages which are on their way are no longer trusted. A recovery calls
   * this before it reads this partition's writes. The recovery's verdict then stays true, because an outcome can now
   * come only from the renewed deciding partition.
   */
  doubt(): void {
    const { locks, clock } = this.#deps
    this.#doubts += 1
    for (const prepared of locks.all()) prepared.since = Math.min(prepared.since, clock.monotonic() - 2 * WAIT_MS)
  }

  /** Resolves when the outcome is applied. An unknown ticket was resolved earlier. */
  #apply({ transaction, ticket }: Held, ending: TransactionResult): Promise<void> {
    const prepared = this.#deps.locks.find(transaction)
    if (!prepared || prepared.ticket !== ticket) return this.#deps.batches.afterRead(undefined, () => {})
    prepared.resolution ??= this.#resolve(prepared, ending)
    return prepared.resolution
  }

  holds(prepares: Held[]): boolean[] {
    return prepares.map(({ transaction, ticket }) => this.#deps.locks.find(transaction)?.ticket === ticket)
  }

  stop(): void {
    this.#stopped = true
    this.#checks.stop()
    this.#deps.locks.clear()
  }

  /** Index rows are computed now, because an index may have been added since the prepare. */
  #resolve(prepared: Prepared, ending: TransactionResult): Promise<void> {
    const { batches, locks } = this.#deps
    const { transaction, home } = prepared
    const effects = ending === 'aborted' ? [] : prepared.locks.filter(lock => lock.changes).map(this.#effectOf)
    const step = { kind: 'resolve' as const, transaction }
    const batch =
      ending === 'aborted'
        ? batches.addAll(effects, [step])
        : batches.addAll(effects, [{ ...step, ...ending, home }], ending.committed)
    return batches.after(batch, () => locks.release(prepared))
  }

  #effectOf = (lock: LockRow): Effect => {
    const { batches } = this.#deps
    const key = lock.key as Buffer
    const current = batches.current(key, batches.pending(key))
    return imageEffect(batches.table, key, current.image(), lock.image)
  }

  #schedule(): void {
    if (!this.#stopped && this.#deps.locks.size > 0) this.#checks.start()
  }

  #check(): void {
    const { locks } = this.#deps
    if (locks.size === 0) this.#checks.stop()
    for (const prepared of locks.all()) if (this.#isOverdue(prepared)) this.#ask(prepared)
  }

  #isOverdue({ since }: Prepared): boolean {
    return this.#deps.clock.monotonic() - since >= WAIT_MS
  }

  /** Asks for the outcome unless that is already happening. After a failure, the next check asks again. */
  #ask(prepared: Prepared): void {
    if (this.#asking.has(prepared) || prepared.resolution) return
    this.#asking.add(prepared)
    this.#settle(prepared)
      .catch(error => this.#unanswered(prepared, error))
      .finally(() => this.#asking.delete(prepared))
  }

  async #settle(prepared: Prepared): Promise<void> {
    const { peers, partition } = this.#deps
    const { home, transaction, ticket } = prepared
    const doubts = this.#doubts
    const ending = await peers.outcome(home, transaction, { partition, ticket })
    if (ending === 'running' || this.#stopped) return
    if (doubts !== this.#doubts) return this.#settle(prepared)
    await this.#apply(prepared, ending)
  }

  #unanswered({ transaction, home, since }: Prepared, error: Error): void {
    const { clock, logger, partition } = this.#deps
    if (this.#stopped || clock.monotonic() - since < 10 * WAIT_MS) return
    logger.warn({ err: error, transaction, partition, home }, 'a transaction waits for the partition that decides it')
  }
}

/** Returns a position before that of the ticket's prepare. A stored ticket may have none. */
export function preparedAfter(ticket: string): number | undefined {
  const position = ticket.split('.')[2]
  return position === undefined ? undefined : Number(position)
}

function locksOf(actions: PrepareRequest['actions'], { effects }: ActionsEvaluation): LockRow[] {
  return actions.map(({ key }, i) => {
    const effect = effects[i]
    return { key, changes: effect !== undefined, image: effect?.image }
  })
}
