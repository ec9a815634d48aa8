/** PutItem: creates an item, or replaces it as a whole. */

import { rowKey } from '../../../data/codec/key.ts'
import type { Condition } from '../../../data/expression/bound.ts'
import { conditionPaths } from '../../../data/expression/paths.ts'
import { checkPaths, tableSchema } from '../../../data/expression/table-schema.ts'
import { checkExpressionUse, EXPRESSION_USE } from '../../../data/expression/use.ts'
import { refusals, reworded, violationsText } from '../../../data/model/error-texts.ts'
import { validateItemKey } from '../../../data/model/key.ts'
import { checkItemSize, validateItemToWrite } from '../../../data/model/value.ts'
import { operation } from '../../../gateway/operation.ts'
import {
  expected,
  expressionNames,
  expressionValues,
  item,
  itemTableName,
  returnConsumedCapacity,
  returnItemCollectionMetrics,
  returnValues,
  returnValuesOnConditionCheckFailure,
  writeConditionalOperator,
} from '../../../gateway/shape/common.ts'
import { enumeration, type Infer, required, string, structure } from '../../../gateway/shape/shape.ts'
import { findForData } from '../tables/find.ts'
import { singleRequest } from './permissions.ts'
import { singleWork } from './work.ts'
import { bindWrite, checkReturnValues, isUnconditional, writeAnswer } from './write.ts'

/** `UPDATE_NEW` is DynamoDB's own misspelling. */
const INVALID_RETURN_VALUES = violationsText([
  'Failed to satisfy constraint: Member must satisfy enum value set: [ALL_OLD, UPDATED_OLD, ALL_NEW, UPDATE_NEW, NONE]',
])

const shape = structure(
  {
    ReturnConsumedCapacity: returnConsumedCapacity,
    TableName: required(itemTableName),
    Item: required(item),
    ConditionalOperator: writeConditionalOperator,
    Expected: expected,
    ReturnValues: enumeration(returnValues.values, INVALID_RETURN_VALUES),
    ReturnItemCollectionMetrics: returnItemCollectionMetrics,
    ConditionExpression: string(),
    ExpressionAttributeNames: expressionNames,
    ExpressionAttributeValues: expressionValues,
    ReturnValuesOnConditionCheckFailure: returnValuesOnConditionCheckFailure,
  },
  { alone: 'TableName' },
)

export const putItem = operation({
  name: 'PutItem',
  kind: 'item-write',
  input: shape,
  work: singleWork('write'),
  permissions: singleRequest('PutItem', 'write'),
  async handle(input, call) {
    const { size, condition } = reworded('PutItem', () => validate(input))
    const table = findForData(call, input.TableName)
    checkItemSize(size, refusals.itemTooLarge)
    const schema = tableSchema(table)
    validateItemKey(schema.key, input.Item)
    if (condition !== undefined) checkPaths(schema, conditionPaths(condition))
    const outcome = await call.database.items.write(table, {
      kind: 'put',
      key: rowKey(schema.key, input.Item),
      item: input.Item,
      size,
      condition,
      returnOnFailure: input.ReturnValuesOnConditionCheckFailure === 'ALL_OLD',
      returnValues: input.ReturnValues,
    })
    return writeAnswer(call, input, table, input.Item, outcome)
  },
})

/** Runs the checks that need no table. */
function validate(input: Infer<typeof shape>): { size: number; condition: Condition | undefined } {
  const unconditional = isUnconditional(input)
  if (!unconditional) checkExpressionUse(input, EXPRESSION_USE.PutItem)
  const size = validateItemToWrite(input.Item, false)
  checkReturnValues(input.ReturnValues)
  return { size, condition: unconditional ? undefined : bindWrite(input).condition }
}
