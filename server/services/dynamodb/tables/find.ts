/** Looks up the table that a request names. */

import { dataTableName, tableName } from '../../../data/model/arn.ts'
import { type DynamoError, dynamo, resourceNotFound } from '../../../data/model/errors.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { Call } from '../../../gateway/operation.ts'
import { checkKeyAccess } from './encryption.ts'

/** Maps errors that a stale catalog could have caused to the name of their table. */
const denials = new WeakMap<object, string>()

/**
 * Runs `work`. If it fails because a table or index is missing, refreshes the cached table and retries if that changed,
 * so that API servers never contradict each other. `work` must have no side effects until it has found its tables.
 */
export async function knowingTables<T>(call: Call, work: () => T | Promise<T>): Promise<T> {
  while (true) {
    try {
      return await work()
    } catch (error) {
      const table = denials.get(error as object)
      if (table === undefined || !(await call.database.tables.refresh(table))) throw error
    }
  }
}

/** Marks an error as possibly caused by a stale record of the table; see `knowingTables`. */
export function denied(table: string, error: DynamoError): DynamoError {
  denials.set(error, table)
  return error
}

/** Passes the mark of `denied` on to an error that is reported in place of `cause`. */
export function deniedLike(cause: DynamoError, error: DynamoError): DynamoError {
  const table = denials.get(cause)
  return table === undefined ? error : denied(table, error)
}

/**
 * Finds a table by name or ARN for an item operation.
 * Errors: ResourceNotFoundException if it is missing, CREATING or DELETING; those of `tableName`.
 */
export function findForData(call: Call, given: string): TableRecord {
  // Table names contain no colon, so the first lookup never matches an ARN.
  const table = call.database.tables.find(given) ?? call.database.tables.find(dataTableName(call, given))
  if (!table || table.status === 'CREATING' || table.status === 'DELETING')
    throw denied(tableName(call, given), resourceNotFound())
  call.meter.touched(table)
  checkKeyAccess(table, call)
  return table
}

/** Finds a table in any status. Errors: ResourceNotFoundException; those of `tableName`. */
export function findForControl(call: Call, given: string): TableRecord {
  const name = tableName(call, given)
  const table = call.database.tables.find(name)
  if (!table) throw denied(name, resourceNotFound(`Requested resource not found: Table: ${name} not found`))
  call.meter.touched(table)
  return table
}

/** Finds a table for a backup operation. Errors: TableNotFoundException. */
export function findForBackup(call: Call, given: string): TableRecord {
  const name = tableName(call, given)
  const table = call.database.tables.find(name)
  if (!table) throw denied(name, dynamo('TableNotFoundException', `Table not found: ${name}`))
  call.meter.touched(table)
  return table
}
