/** Looks up the table that a request names. */

import { dataTableName, tableName } from '../../../data/model/arn.ts'
import { dynamo, resourceNotFound } from '../../../data/model/errors.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { Call } from '../../../gateway/operation.ts'
import { maybeStale } from '../../../gateway/stale-catalog.ts'
import { checkKeyAccess } from './encryption.ts'

/**
 * Finds a table by name or ARN for an item operation.
 * Errors: ResourceNotFoundException if it is missing, CREATING or DELETING; those of `tableName`.
 */
export function findForData(call: Call, given: string): TableRecord {
  // Table names contain no colon, so the first lookup never matches an ARN.
  const table = call.database.tables.find(given) ?? call.database.tables.find(dataTableName(call, given))
  if (!table || table.status === 'CREATING' || table.status === 'DELETING')
    throw maybeStale(tableName(call, given), resourceNotFound())
  call.meter.touched(table)
  checkKeyAccess(table, call)
  return table
}

/** Finds a table in any status. Errors: ResourceNotFoundException; those of `tableName`. */
export function findForControl(call: Call, given: string): TableRecord {
  const name = tableName(call, given)
  const table = call.database.tables.find(name)
  if (!table) throw maybeStale(name, resourceNotFound(`Requested resource not found: Table: ${name} not found`))
  call.meter.touched(table)
  return table
}

/** Finds a table for a backup operation. Errors: TableNotFoundException. */
export function findForBackup(call: Call, given: string): TableRecord {
  const name = tableName(call, given)
  const table = call.database.tables.find(name)
  if (!table) throw maybeStale(name, dynamo('TableNotFoundException', `Table not found: ${name}`))
  call.meter.touched(table)
  return table
}
