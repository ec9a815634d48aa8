/** The permissions of item operations. Batches and transactions need one permission for each item. */

import { bindExpressions, type ExpressionInput } from '../../../data/expression/bind.ts'
import { conditionPaths, updatePaths } from '../../../data/expression/paths.ts'
import { type AttributeValue, getOwn, type Item } from '../../../data/model/item.ts'
import type { Permission } from '../../../gateway/access/permission.ts'
import type { Resources, TableResource } from '../../../gateway/permissions/resources.ts'
import { effectiveReturnValues, effectiveSelect, ItemKeys, type ItemUse } from './condition-keys.ts'

/** These are all members of item operations that name attributes or decide what is returned. */
type ItemInput = ExpressionInput & {
  IndexName?: string
  Key?: Item
  Keys?: Item[]
  Item?: Item
  KeyConditions?: Record<string, { AttributeValueList?: AttributeValue[] }>
  AttributesToGet?: string[]
  AttributeUpdates?: object
  Expected?: object
  QueryFilter?: object
  ScanFilter?: object
  Select?: string
  ReturnValues?: string
  ReturnValuesOnConditionCheckFailure?: string
  ReturnConsumedCapacity?: string
}

type TableInput = ItemInput & { TableName: string }
type BatchInput<T> = { RequestItems: Record<string, T>; ReturnConsumedCapacity?: string }
type TransactionInput = { TransactItems: Record<string, TableInput>[]; ReturnConsumedCapacity?: string }

export function singleRequest(name: string, kind: 'read' | 'write') {
  const action = `dynamodb:${name}`
  return (input: TableInput, resources: Resources): Permission[] => [
    permission(action, resources.table(input.TableName, input.IndexName), () => useOf(input, kind)),
  ]
}

export function batchGet(
  { RequestItems, ReturnConsumedCapacity }: BatchInput<ItemInput>,
  resources: Resources,
): Permission[] {
  return Object.entries(RequestItems).flatMap(([name, entry]) => {
    const table = resources.table(name)
    const common = useOf({ ...entry, ReturnConsumedCapacity }, 'read')
    return (entry.Keys ?? []).map(Key =>
      permission('dynamodb:BatchGetItem', table, () => ({ ...common, keyValues: name => keyValues({ Key }, name) })),
    )
  })
}

export function batchWrite(
  { RequestItems, ReturnConsumedCapacity }: BatchInput<Record<string, ItemInput>[]>,
  resources: Resources,
): Permission[] {
  return Object.entries(RequestItems).flatMap(([name, entries]) => {
    const table = resources.table(name)
    return entries
      .flatMap(entry => Object.values(entry))
      .map(write =>
        permission('dynamodb:BatchWriteItem', table, () => ({
          ...useOf({ ...write, ReturnConsumedCapacity }, 'write'),
          returnValues: undefined,
        })),
      )
  })
}

/** Decoding has removed all members of an entry except Get, Put, Update, Delete and ConditionCheck. */
export function transaction(enclosingOperation: string, kind: 'read' | 'write') {
  return ({ TransactItems, ReturnConsumedCapacity }: TransactionInput, resources: Resources): Permission[] =>
    TransactItems.flatMap(entry => Object.entries(entry)).map(([verb, input]) =>
      permission(`dynamodb:${verb}Item`, resources.table(input.TableName), () => ({
        ...useOf({ ...input, ReturnConsumedCapacity }, kind),
        enclosingOperation,
      })),
    )
}

function permission(action: string, table: TableResource, analyze: () => ItemUse): Permission {
  return { action, resource: table, keys: new ItemKeys(table, analyze), rule: 'shared' }
}

function useOf(input: ItemInput, kind: 'read' | 'write'): ItemUse {
  let attributes: string[] | undefined
  const hasProjection = input.ProjectionExpression !== undefined || input.AttributesToGet !== undefined
  return {
    keyValues: name => keyValues(input, name),
    attributes: () => (attributes ??= attributeNames(input)),
    select: kind === 'read' ? (input.Select ?? effectiveSelect(hasProjection, input.IndexName)) : undefined,
    returnValues:
      kind === 'write'
        ? effectiveReturnValues(input.ReturnValues, input.ReturnValuesOnConditionCheckFailure)
        : undefined,
    returnConsumedCapacity: input.ReturnConsumedCapacity ?? 'NONE',
  }
}

function keyValues(input: ItemInput, name: string): AttributeValue[] {
  if (input.KeyConditionExpression !== undefined)
    return bindExpressions(input).keyCondition!.flatMap(term => (term.attribute === name ? term.values : []))
  if (input.KeyConditions) return getOwn(input.KeyConditions, name)?.AttributeValueList ?? []
  const value = getOwn(input.Key ?? input.Item ?? {}, name)
  return value ? [value] : []
}

function attributeNames(input: ItemInput): string[] {
  const { Key, Keys = [], Item, KeyConditions, AttributeUpdates, Expected, QueryFilter, ScanFilter } = input
  const maps = [Key, ...Keys, Item, KeyConditions, AttributeUpdates, Expected, QueryFilter, ScanFilter]
  const { update, condition, filter, keyCondition = [], projection } = bindExpressions(input)
  const paths = [
    projection,
    update && updatePaths(update),
    condition && conditionPaths(condition),
    filter && conditionPaths(filter),
  ]
  return [
    ...new Set([
      ...maps.flatMap(map => Object.keys(map ?? {})),
      ...(input.AttributesToGet ?? []),
      ...keyCondition.map(term => term.attribute),
      ...paths.flatMap(list => list ?? []).map(path => path[0] as string),
    ]),
  ]
}
