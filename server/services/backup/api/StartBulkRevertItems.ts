import { hash } from 'node:crypto'
import { dynamo, validation } from '../../../data/model/errors.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { Permission } from '../../../gateway/access/permission.ts'
import { operation } from '../../../gateway/operation.ts'
import { expressionNames, expressionValues, MISSING_TABLE_NAME, tableName } from '../../../gateway/shape/common.ts'
import {
  boolean,
  enumeration,
  list,
  long,
  required,
  string,
  structure,
  timestamp,
} from '../../../gateway/shape/shape.ts'
import { SECOND } from '../../dynamodb/tables/limits.ts'
import { gapWithin } from '../archives/gaps.ts'
import { CONFLICT_RULES, EVENTS, type RevertParameters } from '../bulk/reverts/records.ts'
import type { BackupCall } from '../services.ts'
import { bulkToken, describeBulk, findForBulk, startPermission } from './bulk.ts'
import { checkRecovery } from './continuous.ts'
import { bindFilter, checkFilter } from './export-filter.ts'
import { readAllItems } from './permissions.ts'

/** A policy that keeps a table from being written also stops a revert. */
const WRITES = ['dynamodb:PutItem', 'dynamodb:DeleteItem']

/** DynamoDB lacks this operation. It puts back the items that have changed in a period, while the table serves. */
export const startBulkRevertItems = operation({
  name: 'StartBulkRevertItems',
  kind: 'table',
  input: structure({
    ClientToken: bulkToken,
    TableName: required(tableName, MISSING_TABLE_NAME),
    RevertFromTime: required(timestamp()),
    RevertToTime: timestamp(),
    EventNames: list(enumeration(EVENTS), { min: 1, max: EVENTS.length }),
    FilterExpression: string(),
    ExpressionAttributeNames: expressionNames,
    ExpressionAttributeValues: expressionValues,
    OnConflict: enumeration(CONFLICT_RULES),
    DryRun: boolean(),
    MaxWriteRequestUnits: long({ min: 1 }),
  }),
  permissions: (input, resources) => {
    const resource = resources.table(input.TableName)
    return [
      startPermission(resources),
      { action: 'tavola:RevertItems', resource },
      ...(input.DryRun ? [] : WRITES.map((action): Permission => ({ action, resource, rule: 'unlessDenied' }))),
      // The counts of a filter reveal what the items contain.
      ...(input.FilterExpression === undefined ? [] : [readAllItems(resource)]),
    ]
  },
  async handle(given, call: BackupCall) {
    const { FilterExpression, ExpressionAttributeNames, ExpressionAttributeValues } = given
    const specification = { FilterExpression, ExpressionAttributeNames, ExpressionAttributeValues }
    const bound = bindFilter(specification)
    const table = findForBulk(call, given.TableName)
    checkRecovery(table)
    checkFilter(bound, table)
    const filter = FilterExpression === undefined ? undefined : specification
    const parameters: RevertParameters = {
      tableName: table.name,
      from: Math.round(given.RevertFromTime * SECOND),
      to: given.RevertToTime && Math.round(given.RevertToTime * SECOND),
      events: EVENTS.filter(event => given.EventNames?.includes(event) ?? true),
      filterDigest: filter && hash('sha256', JSON.stringify(filter)),
      onConflict: given.OnConflict ?? 'SKIP',
      isDryRun: given.DryRun ?? false,
      maxUnits: given.MaxWriteRequestUnits,
      tier: 'STANDARD',
      clientToken: given.ClientToken,
    }
    const { backups, bulk, reverts } = call.backup
    await backups.requireStore()
    const record =
      (await bulk.findByToken(parameters)) ??
      (await reverts.start(table, parameters, await endOfPeriod(table, parameters, call), filter))
    return { BulkOperationDescription: describeBulk(record, call) }
  },
})

/** Returns the end of a period that the archive covers. Errors: InvalidRestoreTimeException; ValidationException. */
async function endOfPeriod(table: TableRecord, { from, to: asked }: RevertParameters, call: BackupCall) {
  const now = call.database.now()
  // The period excludes its end, and a write may be dated in this millisecond.
  const to = asked ?? now + 1
  if (!(from >= 0 && to >= 0) || Math.max(from, to) > now + SECOND)
    throw invalidTime(`The period must lie in the past. It is now '${iso(now)}', and times are in epoch seconds`)
  if (from >= to)
    throw validation(`The period must begin before it ends, but it is from '${iso(from)}' to '${iso(to)}'`)
  const window = await call.backup.archives.windowUpTo(table, to)
  if (!window) throw invalidTime(`The history of table '${table.name}' has not begun yet`)
  if (from < window.earliest)
    throw invalidTime(`The history of table '${table.name}' begins only at '${iso(window.earliest)}'`)
  if (to > window.latest)
    throw invalidTime(`The history of table '${table.name}' is archived only until '${iso(window.latest)}'`)
  const gap = gapWithin(window, from, to)
  if (gap) throw invalidTime(gap)
  return to
}

function invalidTime(message: string): Error {
  return dynamo('InvalidRestoreTimeException', message)
}

function iso(time: number): string {
  return new Date(time).toISOString()
}
