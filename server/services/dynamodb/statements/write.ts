/** Converts INSERT, UPDATE and DELETE statements to write commands. */
import { isDeepStrictEqual } from 'node:util'
import { rowKey } from '../../../data/codec/key.ts'
import type { Condition } from '../../../data/expression/bound.ts'
import { checkUpdateTargets, conditionPaths, updatePaths } from '../../../data/expression/paths.ts'
import { checkPaths, checkStatementPaths, type DataSchema, tableSchema } from '../../../data/expression/table-schema.ts'
import { DynamoError, dynamo, validation } from '../../../data/model/errors.ts'
import { getOwn } from '../../../data/model/item.ts'
import { validateItemKey, validateKeyItem } from '../../../data/model/key.ts'
import { keyAttributes } from '../../../data/model/schema.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { Delete, Insert, UpdateStatement, Write } from '../../../data/partiql/bind.ts'
import { checkKeyTypes } from '../../../data/partiql/branches.ts'
import { conjunction, conjuncts, keyTerm } from '../../../data/partiql/conjuncts.ts'
import { type ItemPlan, planItem } from '../../../data/partiql/plan.ts'
import type { Returning } from '../../../data/partiql/syntax.ts'
import type { ReturnValues, WriteCommand, WriteOutcome } from '../../../engine/partition/command.ts'
import type { Call } from '../../../gateway/operation.ts'
import { checkUpdatedIndexKeys } from '../items/index-keys.ts'
import { findForData } from '../tables/find.ts'

export const DUPLICATE_ITEM = 'Duplicate primary key exists in table'

export type TableWrite = { table: TableRecord; command: WriteCommand }

/** Runs the command. An INSERT of an existing key fails with DuplicateItemException. */
export async function performWrite(call: Call, write: Write, { table, command }: TableWrite): Promise<WriteOutcome> {
  try {
    const outcome = await call.database.items.write(table, command)
    call.meter.consumedWrite(table, outcome.units)
    return outcome
  } catch (error) {
    if (write.kind !== 'insert' || !isFailedCondition(error)) throw error
    throw Object.assign(dynamo('DuplicateItemException', DUPLICATE_ITEM), { consumed: error.consumed })
  }
}

function isFailedCondition(error: unknown): error is DynamoError {
  return error instanceof DynamoError && error.code === 'ConditionalCheckFailedException'
}

const itemFaults = new WeakSet<object>()

/** Tells whether DynamoDB finds this fault only in the operation on the item, after it has accepted the statement. */
export function isItemFault(error: DynamoError): boolean {
  return itemFaults.has(error)
}

function checkOperation(check: () => void): void {
  try {
    check()
  } catch (error) {
    if (error instanceof DynamoError) itemFaults.add(error)
    throw error
  }
}

/** Errors: ResourceNotFoundException, ValidationException. */
export function writeOf(call: Call, write: Write, returnOnFailure: boolean): TableWrite {
  const table = findForData(call, write.target.table)
  const schema = tableSchema(table)
  switch (write.kind) {
    case 'insert':
      return { table, command: putOf(schema, write) }
    case 'update':
      return { table, command: updateOf(table, write, returnOnFailure) }
    case 'delete':
      return { table, command: deleteOf(schema, write, returnOnFailure) }
  }
}

function putOf(schema: DataSchema, { item, size }: Insert): WriteCommand {
  const lacking = schema.keyNames.find(name => !Object.hasOwn(item, name))
  if (lacking !== undefined) throw validation(`Key attribute should be present in the item: Key ${lacking}`)
  checkOperation(() => validateItemKey(schema.key, item))
  const condition: Condition = { kind: 'notExists', path: [schema.keyNames[0]!] }
  return { kind: 'put', key: rowKey(schema.key, item), item, size, condition }
}

/** Unlike UpdateItem, UPDATE never creates an item. */
function updateOf(
  table: TableRecord,
  { update, where, returning }: UpdateStatement,
  returnOnFailure: boolean,
): WriteCommand {
  const schema = tableSchema(table)
  const { key, rest } = itemOf(schema, where)
  checkOperation(() => checkUpdateTargets(update, schema.keyNames))
  checkStatementPaths(schema, updatePaths(update))
  checkOperation(() => checkUpdatedIndexKeys(table, update))
  const exists: Condition = { kind: 'exists', path: [schema.keyNames[0]!] }
  return {
    kind: 'update',
    key: rowKey(schema.key, key),
    keyItem: key,
    update,
    condition: conjunction(rest ? [exists, rest] : [exists]),
    returnOnFailure,
    returnValues: returnValuesOf(returning),
    plainSize: true,
  }
}

/** Unlike DeleteItem, DELETE succeeds for a missing item whatever its condition says. */
function deleteOf(schema: DataSchema, { where, returning }: Delete, returnOnFailure: boolean): WriteCommand {
  const { key, rest } = itemOf(schema, where)
  return {
    kind: 'delete',
    key: rowKey(schema.key, key),
    keyItem: key,
    condition: rest && { kind: 'or', terms: [{ kind: 'notExists', path: [schema.keyNames[0]!] }, rest] },
    returnOnFailure,
    returnValues: returnValuesOf(returning),
  }
}

/** Returns the key that the WHERE clause of a write names, and its other terms. Errors: ValidationException. */
export function itemOf(schema: DataSchema, where: Condition | undefined): ItemPlan {
  const item = planItem(where, schema.key)
  if (item === undefined) {
    throw validation('Where clause does not contain a mandatory equality on all key attributes')
  }
  const terms = conjuncts(item.rest)
  const plainTerms = terms.filter(({ kind }) => kind !== 'not' && kind !== 'or')
  checkStatementPaths(schema, plainTerms.flatMap(conditionPaths))
  for (const attribute of keyAttributes(schema.key).toReversed()) {
    const { name } = attribute
    const value = getOwn(item.key, name)!
    checkKeyTypes(attribute, [value])
    const others = terms.map(term => keyTerm(term, name)).filter(term => term?.operator === '=')
    if (others.every(other => isDeepStrictEqual(other!.values, [value]))) continue
    throw validation(`Multiple conditions on same key ${name}. Only single item Update/Insert/Delete are supported`)
  }
  checkOperation(() => {
    validateKeyItem(schema.key, item.key)
    checkPaths(schema, terms.flatMap(conditionPaths))
  })
  return item
}

function returnValuesOf(returning: Returning | undefined): ReturnValues | undefined {
  return returning && `${returning.of === 'ALL' ? 'ALL' : 'UPDATED'}_${returning.state}`
}
