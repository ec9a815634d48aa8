/** DeleteItem: removes an item. Deleting a missing item succeeds. */

import { rowKey } from '../../../data/codec/key.ts'
import type { Condition } from '../../../data/expression/bound.ts'
import { conditionPaths } from '../../../data/expression/paths.ts'
import { checkPaths, tableSchema } from '../../../data/expression/table-schema.ts'
import { checkExpressionUse, EXPRESSION_USE } from '../../../data/expression/use.ts'
import { reworded } from '../../../data/model/error-texts.ts'
import { validateKeyItem } from '../../../data/model/key.ts'
import { validateItem } from '../../../data/model/value.ts'
import { operation } from '../../../gateway/operation.ts'
import {
  expected,
  expressionNames,
  expressionValues,
  itemTableName,
  key,
  returnConsumedCapacity,
  returnItemCollectionMetrics,
  returnValues,
  returnValuesOnConditionCheckFailure,
  writeConditionalOperator,
} from '../../../gateway/shape/common.ts'
import { type Infer, required, string, structure } from '../../../gateway/shape/shape.ts'
import { findForData } from '../tables/find.ts'
import { singleRequest } from './permissions.ts'
import { singleWork } from './work.ts'
import { bindWrite, checkReturnValues, isUnconditional, writeAnswer } from './write.ts'

const shape = structure({
  ReturnConsumedCapacity: returnConsumedCapacity,
  TableName: required(itemTableName),
  ReturnValues: returnValues,
  ReturnItemCollectionMetrics: returnItemCollectionMetrics,
  Key: required(key),
  ConditionalOperator: writeConditionalOperator,
  Expected: expected,
  ConditionExpression: string(),
  ExpressionAttributeNames: expressionNames,
  ExpressionAttributeValues: expressionValues,
  ReturnValuesOnConditionCheckFailure: returnValuesOnConditionCheckFailure,
})

export const deleteItem = operation({
  name: 'DeleteItem',
  kind: 'item-write',
  input: shape,
  work: singleWork('write'),
  permissions: singleRequest('DeleteItem', 'write'),
  async handle(input, call) {
    const condition = reworded('DeleteItem', () => validate(input))
    const table = findForData(call, input.TableName)
    const schema = tableSchema(table)
    validateKeyItem(schema.key, input.Key)
    if (condition !== undefined) checkPaths(schema, conditionPaths(condition))
    const outcome = await call.database.items.write(table, {
      kind: 'delete',
      key: rowKey(schema.key, input.Key),
      keyItem: input.Key,
      condition,
      returnOnFailure: input.ReturnValuesOnConditionCheckFailure === 'ALL_OLD',
      returnValues: input.ReturnValues,
    })
    return writeAnswer(call, input, table, input.Key, outcome)
  },
})

/** Runs the checks that need no table and returns the condition. */
function validate(input: Infer<typeof shape>): Condition | undefined {
  checkReturnValues(input.ReturnValues)
  const unconditional = isUnconditional(input)
  if (!unconditional) checkExpressionUse(input, EXPRESSION_USE.DeleteItem)
  validateItem(input.Key)
  return unconditional ? undefined : bindWrite(input).condition
}
