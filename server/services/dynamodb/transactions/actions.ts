/** Validates the actions of TransactWriteItems and turns them into commands. */
import type { TransactAction } from '../../../cluster/state/database.ts'
import { rowKey } from '../../../data/codec/key.ts'
import { type BoundExpressions, bindExpressions, type ExpressionInput } from '../../../data/expression/bind.ts'
import { checkUpdateTargets, conditionPaths, updatePaths } from '../../../data/expression/paths.ts'
import { checkPaths, tableSchema } from '../../../data/expression/table-schema.ts'
import { checkUpdateSize } from '../../../data/expression/update-size.ts'
import { reworded } from '../../../data/model/error-texts.ts'
import { type DynamoError, validation } from '../../../data/model/errors.ts'
import type { Item } from '../../../data/model/item.ts'
import { emptyIndexKeyProblem, validateItemKey, validateKeyItem } from '../../../data/model/key.ts'
import { itemSize } from '../../../data/model/size.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { validateItem, validateItemToWrite, validateValue } from '../../../data/model/value.ts'
import {
  batchTableName,
  expressionNames,
  expressionValues,
  item,
  key,
  returnValuesOnConditionCheckFailure,
} from '../../../gateway/shape/common.ts'
import { type Infer, required, string, structure } from '../../../gateway/shape/shape.ts'
import { assignedLiterals, checkStatedIndexKeys, checkUpdatedIndexKeys } from '../items/index-keys.ts'

const common = {
  ExpressionAttributeNames: expressionNames,
  ExpressionAttributeValues: expressionValues,
  ReturnValuesOnConditionCheckFailure: returnValuesOnConditionCheckFailure,
}

export const transactWriteItem = structure(
  {
    ConditionCheck: structure(
      { TableName: required(batchTableName), Key: required(key), ConditionExpression: required(string()), ...common },
      { name: 'ConditionCheck' },
    ),
    Put: structure(
      { TableName: required(batchTableName), Item: required(item), ConditionExpression: string(), ...common },
      { name: 'Put' },
    ),
    Delete: structure(
      { TableName: required(batchTableName), Key: required(key), ConditionExpression: string(), ...common },
      { name: 'Delete' },
    ),
    Update: structure(
      {
        TableName: required(batchTableName),
        Key: required(key),
        UpdateExpression: required(string()),
        ConditionExpression: string(),
        ...common,
      },
      { name: 'Update' },
    ),
  },
  { name: 'TransactWriteItem' },
)

type Action = ExpressionInput & {
  TableName: string
  Key?: Item
  Item?: Item
  ReturnValuesOnConditionCheckFailure?: 'ALL_OLD' | 'NONE'
}

/** An action after all checks that need no table. */
export type BoundAction = {
  kind: 'ConditionCheck' | 'Put' | 'Delete' | 'Update'
  given: string
  /** The item of a Put, or the key of any other action. */
  item: Item
  /** The size of `item` in bytes. */
  size: number
  /** The bytes that count towards the transaction's size limit. */
  bytes: number
  bound: BoundExpressions
  returnOnFailure: boolean
}

/** Errors: ValidationException. */
export function bindAction(wire: Infer<typeof transactWriteItem>): BoundAction {
  const [first, ...more] = Object.entries(wire) as [BoundAction['kind'], Action][]
  if (first === undefined || more.length > 0)
    throw validation('TransactItems can only contain one of Check, Put, Update or Delete')
  return reworded('TransactWriteItems', () => bind(...first))
}

function bind(kind: BoundAction['kind'], action: Action): BoundAction {
  const item = (action.Item ?? action.Key)!
  const size = kind === 'Put' ? validateItemToWrite(item) : validateItem(item)
  const bound = expressionsOf(action)
  if (bound.update !== undefined) checkUpdateSize(bound.update)
  const values = action.ExpressionAttributeValues
  const texts = (action.ConditionExpression?.length ?? 0) + (action.UpdateExpression?.length ?? 0)
  return {
    kind,
    given: action.TableName,
    item,
    size,
    bytes: size + texts + (values === undefined ? 0 : itemSize(values)),
    bound,
    returnOnFailure: action.ReturnValuesOnConditionCheckFailure === 'ALL_OLD',
  }
}

/** Unlike a single write, an action may have names and values without an expression. */
function expressionsOf(action: Action): BoundExpressions {
  if (action.ConditionExpression !== undefined || action.UpdateExpression !== undefined) return bindExpressions(action)
  for (const value of Object.values(action.ExpressionAttributeValues ?? {})) validateValue(value)
  return {}
}

/** An empty index key value in the request fails the whole request instead of cancelling the transaction. */
export function emptyIndexKey({ kind, item, bound }: BoundAction, table: TableRecord): DynamoError | undefined {
  const written = kind === 'Put' ? item : assignedLiterals(bound.update)
  for (const index of tableSchema(table).indexes) {
    const problem = emptyIndexKeyProblem(index, written, kind === 'Put' ? 'put' : 'update')
    if (problem) return problem
  }
  return undefined
}

/** Builds the command for the action's partition. Errors: ValidationException if it violates the key schema. */
export function commandOf(action: BoundAction, table: TableRecord): TransactAction['command'] {
  const { kind, item, size, bound, returnOnFailure } = action
  const schema = tableSchema(table)
  if (bound.update !== undefined) checkUpdateTargets(bound.update, schema.keyNames)
  if (kind === 'Put') validateItemKey(schema.key, item)
  else validateKeyItem(schema.key, item)
  if (bound.update !== undefined) checkPaths(schema, updatePaths(bound.update))
  if (bound.condition !== undefined) checkPaths(schema, conditionPaths(bound.condition))
  if (kind === 'Put') checkStatedIndexKeys(table, item)
  if (bound.update !== undefined) checkUpdatedIndexKeys(table, bound.update)
  const guard = { key: rowKey(schema.key, item), condition: bound.condition, returnOnFailure }
  switch (kind) {
    case 'Put':
      return { kind: 'put', item, size, ...guard }
    case 'Delete':
      return { kind: 'delete', keyItem: item, ...guard }
    case 'Update':
      return { kind: 'update', keyItem: item, update: bound.update, plainSize: true, ...guard }
    case 'ConditionCheck':
      return { kind: 'check', keyItem: item, ...guard, condition: bound.condition! }
  }
}
