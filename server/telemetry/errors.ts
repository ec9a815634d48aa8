/** Assigns errors to counters by their code, as CloudWatch does. */
import type { DynamoError } from '../data/model/errors.ts'
import { THROTTLING_CODES } from '../data/model/throttling.ts'
import type { TableSeries } from './series.ts'

export type Access = 'read' | 'write'

export const CONDITION_FAILED = 'ConditionalCheckFailedException'
const CONFLICT = 'TransactionConflictException'

/** Counts a failed request. `tables` is not empty. `access` is undefined for requests that report each of their parts. */
export function countError(
  tables: TableSeries[],
  operation: string | undefined,
  error: DynamoError,
  access?: Access,
): void {
  const first = tables[0]!
  if (error.code === CONDITION_FAILED) {
    first.conditionalCheckFailures += 1
    first.written.table += error.consumed ?? 0
    return
  }
  if (access) countRefusedPart(first, access, error.code)
  if (THROTTLING_CODES.has(error.code)) for (const series of tables) series.operation(operation).throttled += 1
  else if (error.status >= 500) for (const series of tables) series.operation(operation).systemErrors += 1
  else first.operation(operation).userErrors += 1
}

/** Counts a refused item, which may be the whole request or a part of it. */
export function countRefusedPart(series: TableSeries, access: Access, code: string): void {
  if (code === CONFLICT) series.transactionConflicts += 1
  else if (!THROTTLING_CODES.has(code)) return
  else if (access === 'read') series.readThrottleEvents += 1
  else series.writeThrottleEvents += 1
}
