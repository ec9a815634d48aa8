/** UpdateItem: changes attributes of an item. It creates a missing item unless the update only removes. */

import { rowKey } from '../../../data/codec/key.ts'
import type { BoundExpressions } from '../../../data/expression/bind.ts'
import { type LegacyUpdate, legacyUpdate } from '../../../data/expression/legacy.ts'
import { checkUpdateTargets, conditionPaths, updatePaths } from '../../../data/expression/paths.ts'
import { checkPaths, type DataSchema, tableSchema } from '../../../data/expression/table-schema.ts'
import { checkUpdateSize } from '../../../data/expression/update-size.ts'
import { checkExpressionUse, EXPRESSION_USE } from '../../../data/expression/use.ts'
import { reworded } from '../../../data/model/error-texts.ts'
import { validateKeyItem } from '../../../data/model/key.ts'
import { validateItem } from '../../../data/model/value.ts'
import { operation } from '../../../gateway/operation.ts'
import {
  attributeUpdates,
  expected,
  expressionNames,
  expressionValues,
  key,
  returnConsumedCapacity,
  returnItemCollectionMetrics,
  returnValues,
  returnValuesOnConditionCheckFailure,
  updateTableName,
  writeConditionalOperator,
} from '../../../gateway/shape/common.ts'
import { type Infer, required, string, structure } from '../../../gateway/shape/shape.ts'
import { findForData } from '../tables/find.ts'
import { checkUpdatedIndexKeys } from './index-keys.ts'
import { singleRequest } from './permissions.ts'
import { singleWork } from './work.ts'
import { bindWrite, writeAnswer } from './write.ts'

const shape = structure({
  ReturnConsumedCapacity: returnConsumedCapacity,
  TableName: required(updateTableName),
  ReturnItemCollectionMetrics: returnItemCollectionMetrics,
  ReturnValues: returnValues,
  Key: required(key),
  ConditionalOperator: writeConditionalOperator,
  Expected: expected,
  AttributeUpdates: attributeUpdates,
  UpdateExpression: string(),
  ConditionExpression: string(),
  ExpressionAttributeNames: expressionNames,
  ExpressionAttributeValues: expressionValues,
  ReturnValuesOnConditionCheckFailure: returnValuesOnConditionCheckFailure,
})

export const updateItem = operation({
  name: 'UpdateItem',
  kind: 'item-write',
  input: shape,
  work: singleWork('write'),
  permissions: singleRequest('UpdateItem', 'write'),
  async handle(input, call) {
    const bound = reworded('UpdateItem', () => validate(input))
    const table = findForData(call, input.TableName)
    const schema = tableSchema(table)
    validateKeyItem(schema.key, input.Key)
    checkAgainstKeys(schema, bound)
    if (bound.update) {
      checkUpdateSize(bound.update)
      checkUpdatedIndexKeys(table, bound.update)
    }
    const outcome = await call.database.items.write(table, {
      kind: 'update',
      key: rowKey(schema.key, input.Key),
      keyItem: input.Key,
      update: bound.update,
      plainSize: true,
      condition: bound.condition,
      returnOnFailure: input.ReturnValuesOnConditionCheckFailure === 'ALL_OLD',
      returnValues: input.ReturnValues,
    })
    return writeAnswer(call, input, table, input.Key, outcome)
  },
})

/** Runs the checks that need no table. */
function validate(input: Infer<typeof shape>): BoundExpressions {
  checkExpressionUse(input, EXPRESSION_USE.UpdateItem)
  validateItem(input.Key)
  const legacy = legacyUpdateOf(input.AttributeUpdates)
  const bound = bindWrite(input)
  bound.update ??= legacy
  return bound
}

/** Treats empty AttributeUpdates like an absent parameter. */
function legacyUpdateOf(updates: { [name: string]: LegacyUpdate } | undefined) {
  return updates === undefined || Object.keys(updates).length === 0 ? undefined : legacyUpdate(updates)
}

function checkAgainstKeys(schema: DataSchema, { update, condition }: BoundExpressions): void {
  if (update !== undefined) {
    checkUpdateTargets(update, schema.keyNames)
    checkPaths(schema, updatePaths(update))
  }
  if (condition !== undefined) checkPaths(schema, conditionPaths(condition))
}
