/** Builds the cancellation reasons that only ExecuteTransaction has. */

import { tableName } from '../../../data/model/arn.ts'
import { canceledFor, reasonsOf, transactionCanceled } from '../../../data/model/cancellation.ts'
import { DynamoError } from '../../../data/model/errors.ts'
import type { BoundStatement } from '../../../data/partiql/bind.ts'
import type { Call } from '../../../gateway/operation.ts'
import { maybeStale } from '../../../gateway/stale-catalog.ts'
import { findForData } from '../tables/find.ts'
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

/** Cancels the transaction if a table is missing. TransactWriteItems throws ResourceNotFoundException instead. */
export function checkTables(call: Call, statements: BoundStatement[]): void {
  for (const [i, { target }] of statements.entries()) {
    try {
      findForData(call, target.table)
    } catch (error) {
      if (!(error instanceof DynamoError) || error.code !== 'ResourceNotFoundException') throw error
      const reasons = new Map([[i, { Code: 'ResourceNotFound', Message: error.message }]])
      throw maybeStale(tableName(call, target.table), canceledFor(statements.length, reasons))
    }
  }
}
