/** Builds and inspects TransactionCanceledException. */
import { DynamoError, dynamo } from './errors.ts'
import type { Item } from './item.ts'

/** The cancellation reason of one action. Its code is `None` if the action had no fault. */
export type CancellationReason = { Code: string; Message?: string; Item?: Item }

/** Builds the error from the reasons of all actions, in request order. */
export function transactionCanceled(reasons: CancellationReason[]): DynamoError {
  const codes = reasons.map(({ Code }) => Code).join(', ')
  const message = `Transaction cancelled, please refer cancellation reasons for specific reasons [${codes}]`
  return dynamo('TransactionCanceledException', message, { CancellationReasons: reasons })
}

/** Builds the error for `count` actions from the reasons of the failed ones, keyed by position. */
export function canceledFor(count: number, reasons: Map<number, CancellationReason>): DynamoError {
  return transactionCanceled(Array.from({ length: count }, (_, i) => reasons.get(i) ?? { Code: 'None' }))
}

/** Returns the reasons of a TransactionCanceledException, or an empty list for any other error. */
export function reasonsOf(error: unknown): CancellationReason[] {
  if (!(error instanceof DynamoError) || error.code !== 'TransactionCanceledException') return []
  return error.members!.CancellationReasons as CancellationReason[]
}
