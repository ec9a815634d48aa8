/** Builds the cancellation reasons that only ExecuteTransaction has. */

import { tableName } from '../../../data/model/arn.ts'
import {
  type CancellationReason,
  canceledFor,
  reasonsOf,
  transactionCanceled,
} from '../../../data/model/cancellation.ts'
import { DynamoError } from '../../../data/model/errors.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { BoundStatement } from '../../../data/partiql/bind.ts'
import type { Call } from '../../../gateway/operation.ts'
import { maybeStale, staleLike } from '../../../gateway/stale-catalog.ts'
import { findForData } from '../tables/find.ts'
import { checkAction } from '../transactions/check.ts'
import { DUPLICATE_ITEM } from './write.ts'

/** Reports the failed condition of an INSERT as DuplicateItem. Other errors pass unchanged. */
export function withDuplicateItems(error: unknown, statements: BoundStatement[]): unknown {
  const reasons = reasonsOf(error)
  if (reasons.length === 0) return error
  return transactionCanceled(
    reasons.map((reason, i) =>
      statements[i]?.kind === 'insert' && reason.Code === 'ConditionalCheckFailed'
        ? { Code: 'DuplicateItem', Message: DUPLICATE_ITEM }
        : reason,
    ),
  )
}

type Steps<Statement, Planned> = {
  /** Its errors fail the request. */
  check(statement: Statement, table: TableRecord, place: number): void
  /** Its ValidationException becomes the statement's reason. */
  plan(statement: Statement, table: TableRecord, place: number): Planned
}

/**
 * Plans each statement on its table. Errors: TransactionCanceledException with a reason for every statement that is
 * invalid or whose table is missing. TransactWriteItems throws ResourceNotFoundException instead.
 */
export function planAll<Statement extends BoundStatement, Planned>(
  call: Call,
  statements: Statement[],
  { check, plan }: Steps<NoInfer<Statement>, Planned>,
): Planned[] {
  const reasons = new Map<number, CancellationReason>()
  const causes: DynamoError[] = []
  const planned = statements.flatMap((statement, i) => {
    try {
      const table = findForData(call, statement.target.table)
      check(statement, table, i)
      return [checkAction(i, statements.length, () => plan(statement, table, i))]
    } catch (error) {
      if (!(error instanceof DynamoError)) throw error
      const isMissing = error.code === 'ResourceNotFoundException'
      const reason = isMissing ? { Code: 'ResourceNotFound', Message: error.message } : reasonsOf(error)[i]
      if (reason === undefined) throw error
      reasons.set(i, reason)
      causes.push(isMissing ? maybeStale(tableName(call, statement.target.table), error) : error)
      return []
    }
  })
  if (reasons.size === 0) return planned
  throw causes.reduceRight((canceled, cause) => staleLike(cause, canceled), canceledFor(statements.length, reasons))
}
