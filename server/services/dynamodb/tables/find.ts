/** Looks up the table that a request names. */

import { keySecretOf } from '../../../cluster/state/tables/table-encryption.ts'
import { unlockSchema } from '../../../data/expression/table-schema.ts'
import { dataTableName, tableName } from '../../../data/model/arn.ts'
import { dynamo, internalServerError, resourceNotFound } from '../../../data/model/errors.ts'
import { outdatedOf } from '../../../data/model/replication-group.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { Call } from '../../../gateway/operation.ts'
import { maybeStale, retriedAfter } from '../../../gateway/stale-catalog.ts'
import { checkKeyAccess } from './encryption.ts'

/**
 * Finds a table by name or ARN for an item operation. Errors name a nested member by `path`.
 * Errors: ResourceNotFoundException if it is missing, CREATING or DELETING; InternalServerError if it is an outdated
 * region of a global table; those of `tableName`.
 */
export function findForData(call: Call, given: string, path?: string): TableRecord {
  // Table names contain no colon, so the first lookup never matches an ARN.
  const table = call.database.tables.find(given) ?? call.database.tables.find(dataTableName(call, given, path))
  if (!table || table.status === 'CREATING' || table.status === 'DELETING')
    throw maybeStale(tableName(call, given), resourceNotFound())
  call.meter.touched(table)
  checkKeyAccess(table, call)
  if (table.group) checkCurrent(table, call)
  if (table.keySecretId !== undefined) unlock(table, call)
  return table
}

/** A request that comes before the table's secret is loaded waits for it, or fails with the reason. */
function unlock(table: TableRecord, { database: { encryption } }: Call): void {
  if (!unlockSchema(table, encryption?.known(table.id)))
    throw retriedAfter(keySecretOf(table, encryption), internalServerError())
}

/** The error is a server error, so that clients retry or fail over to another region. */
function checkCurrent(table: TableRecord, call: Call): void {
  const check = call.regionChecks?.startCheck(table)
  if (check) throw retriedAfter(check, internalServerError())
  const outdated = outdatedOf(table)
  if (!outdated) return
  const next = outdated.kind === 'behind' ? 'It is fetching the missing writes' : '`tavola status` shows the next step'
  throw internalServerError(
    `This region runs from an older copy of the global table ${table.name}. ${next}. Use ${outdated.region} meanwhile.`,
  )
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
