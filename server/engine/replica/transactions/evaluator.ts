/** Evaluates a transaction's actions on this partition at one point in time, without applying them. */
import { transactionTooLargeText } from '../../../data/model/error-texts.ts'
import { DynamoError } from '../../../data/model/errors.ts'
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import { withSortedSets } from '../../../data/model/sets.ts'
import type { Effect } from '../../partition/entry.ts'
import { type CurrentRow, type Evaluation, evaluate } from '../../partition/evaluate.ts'
import {
  type Action,
  type ActionsResult,
  MAX_BYTES,
  MAX_JSON,
  type Refusal,
  TOO_MUCH_JSON,
} from '../../partition/transaction.ts'
import type { Image } from '../../store/rows.ts'
import type { Batches } from '../writes/batches.ts'
import { CONFLICT, type Locks } from './locks.ts'

export type ActionsEvaluation = {
  verdicts: ActionsResult[]
  refused: boolean
  /** The effect of each action, or undefined if it changes nothing. The list is complete unless `refused` is set. */
  effects: (Effect | undefined)[]
  /** The last unapplied batch that the evaluation depends on. */
  batch: number | undefined
}

/** The size of the changed items, and the length of the JSON of all items. */
type Totals = { bytes: number; characters: number }

export class Evaluator {
  readonly #batches: Batches
  readonly #locks: Locks

  constructor(batches: Batches, locks: Locks) {
    this.#batches = batches
    this.#locks = locks
  }

  /**
   * Refusals are part of the result. The action that exceeds a limit ends the evaluation, and all later ones share its
   * refusal. Errors: NotLeading if the partition accepts no changes.
   */
  evaluate(actions: Action[]): ActionsEvaluation {
    const refusal = this.#batches.refusal()
    if (refusal) throw refusal
    const result: ActionsEvaluation = { verdicts: [], refused: false, effects: [], batch: undefined }
    const totals: Totals = { bytes: 0, characters: 0 }
    let excess: Refusal | undefined
    for (const action of actions) {
      if (!excess) excess = this.#add(result, totals, action)
      if (excess) result.verdicts.push({ refusal: excess })
    }
    result.refused = result.verdicts.some(verdict => 'refusal' in verdict)
    return result
  }

  /** Adds the action's verdict and effect, or returns the refusal for the limit that it exceeds. */
  #add(result: ActionsEvaluation, totals: Totals, action: Action): Refusal | undefined {
    const pending = this.#batches.pending(action.key)
    if (pending) result.batch = Math.max(result.batch ?? 0, pending.batch)
    const old = this.#batches.current(action.key, pending).image()
    const evaluation = this.#evaluate(action, { size: () => old?.size, image: () => old })
    const effect = 'effect' in evaluation ? evaluation.effect : undefined
    const characters = Math.max(old?.json.length ?? 0, effect?.image?.json.length ?? 0)
    totals.bytes += effect?.image?.size ?? 0
    totals.characters += characters
    if (totals.bytes > MAX_BYTES) return { code: 'ValidationError', message: transactionTooLargeText(totals.bytes) }
    if (totals.characters > MAX_JSON) return TOO_MUCH_JSON
    result.effects.push(effect)
    result.verdicts.push(
      'refusal' in evaluation
        ? { refusal: withItemAsText(evaluation.refusal, old), characters }
        : { outcome: evaluation.outcome, size: Math.max(effect?.image?.size ?? 0, old?.size ?? 0), characters },
    )
    return undefined
  }

  #evaluate(action: Action, row: CurrentRow): Evaluation | { refusal: Refusal } {
    if (this.#locks.holder(action.key)) return { refusal: { code: 'TransactionConflict', message: CONFLICT } }
    try {
      return evaluate(this.#batches.table, action, row)
    } catch (error) {
      return { refusal: refusalOf(error) }
    }
  }
}

/**
 * Keeps the returned item as text until it is sent. A parsed item takes several times the memory, and one process may
 * lead all 100 partitions of a transaction.
 */
function withItemAsText(refusal: Refusal, old: Image | undefined): Refusal {
  if (!refusal.item) return refusal
  const { json } = old!
  return {
    code: refusal.code,
    message: refusal.message,
    get item() {
      return parseJson<Item>(withSortedSets(json))
    },
  }
}

/** Converts the error of an evaluation. Any other error is thrown again. */
export function refusalOf(error: unknown): Refusal {
  if (!(error instanceof DynamoError)) throw error
  const { code, message, members } = error
  if (code === 'ValidationException') return { code: 'ValidationError', message }
  if (code !== 'ConditionalCheckFailedException') throw error
  const refusal: Refusal = { code: 'ConditionalCheckFailed', message }
  if (members?.Item) refusal.item = members.Item as Refusal['item']
  return refusal
}
