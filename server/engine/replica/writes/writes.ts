/** Evaluates single-item writes immediately, against the row as all earlier writes leave it. */

import type { Tracer } from '../../../base/tracer.ts'
import { dynamo } from '../../../data/model/errors.ts'
import type { WriteCommand, WriteOutcome } from '../../partition/command.ts'
import { type Evaluation, evaluate } from '../../partition/evaluate.ts'
import { CONFLICT, type Locks } from '../transactions/locks.ts'
import type { Batches } from './batches.ts'

/** The time for which a `patient` write waits for a transaction's lock. */
const WAIT_MS = 500

export class Writes {
  readonly #batches: Batches
  readonly #locks: Locks
  readonly #tracer: Tracer

  constructor(batches: Batches, locks: Locks, tracer: Tracer) {
    this.#batches = batches
    this.#locks = locks
    this.#tracer = tracer
  }

  /** Errors: DynamoError from the evaluation, TransactionConflictException, ThrottlingException; NotLeading. */
  write(command: WriteCommand): Promise<WriteOutcome> {
    const batches = this.#batches
    const refusal = batches.throttle(command.kind !== 'delete') ?? batches.refusal()
    if (refusal) return Promise.reject(refusal)
    if (this.#locks.size > 0 && this.#locks.holder(command.key)) return this.#meetHolder(command)
    const span = this.#tracer.current()
    const evaluating = span?.child('evaluate')
    const before = batches.pending(command.key)
    let evaluation: Evaluation
    try {
      evaluation = evaluate(batches.table, command, batches.current(command.key, before))
      evaluating?.end()
    } catch (error) {
      evaluating?.end()
      return batches.afterRead(before?.batch, () => {
        throw error
      })
    }
    const { effect, outcome } = evaluation
    if (!effect) return batches.afterRead(before?.batch, () => outcome)
    return batches.after(batches.add(effect, span), () => outcome, 'logged')
  }

  async #meetHolder(command: WriteCommand): Promise<WriteOutcome> {
    if (!command.patient || !(await this.#locks.free(command.key, WAIT_MS)))
      throw dynamo('TransactionConflictException', CONFLICT)
    return this.write(command)
  }
}
