/** Resolves the `TableArn` of exports and imports, which does not accept plain names. */

import { checkAccount, parseArn, tableOfResource } from '../../../data/model/arn.ts'
import { dynamo, invalidParameter, validation } from '../../../data/model/errors.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { maybeStale } from '../../../gateway/stale-catalog.ts'
import type { BackupCall } from '../services.ts'

/** Errors: ValidationException for a malformed ARN, AccessDeniedException for another account's. */
export function nameOfArn(call: BackupCall, tableArn: string): string {
  const arn = parseArn(tableArn)
  if (!arn) throw invalidParameter('tableArn is not a valid ARN')
  checkAccount(call, arn)
  const name = tableOfResource(arn.resource)
  if (name === undefined || arn.region !== call.region) throw validation('Invalid Request: Table ARN is invalid.')
  return name
}

/** Errors: TableNotFoundException and the errors of `nameOfArn`. */
export function findByArn(call: BackupCall, tableArn: string): TableRecord {
  const name = nameOfArn(call, tableArn)
  const table = call.database.tables.find(name)
  if (!table) throw maybeStale(name, dynamo('TableNotFoundException', `Table not found: ${tableArn}`))
  call.meter.touched(table)
  return table
}
