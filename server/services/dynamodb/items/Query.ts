/** Query: the items under one partition key, of a table or an index, in sort-key order. */

import { queryRange } from '../../../data/codec/range.ts'
import { bindExpressions } from '../../../data/expression/bind.ts'
import type { Condition, KeyConditionTerm, ProjectionPaths } from '../../../data/expression/bound.ts'
import { checkKeyConditionSize, resolveKeyCondition } from '../../../data/expression/key-condition.ts'
import {
  attributesToGet as attributesToGetOf,
  filterCondition,
  legacyKeyCondition,
} from '../../../data/expression/legacy.ts'
import { checkFilterPaths, conditionPaths } from '../../../data/expression/paths.ts'
import { checkFilterAccess, checkPaths, namesOf } from '../../../data/expression/table-schema.ts'
import { checkExpressionUse, EXPRESSION_USE } from '../../../data/expression/use.ts'
import { reworded } from '../../../data/model/error-texts.ts'
import { validation } from '../../../data/model/errors.ts'
import { operation } from '../../../gateway/operation.ts'
import {
  attributesToGet,
  conditionalOperator,
  conditions,
  expressionNames,
  expressionValues,
  indexName,
  itemTableName,
  key,
  returnConsumedCapacity,
  select,
} from '../../../gateway/shape/common.ts'
import { boolean, type Infer, integer, required, string, structure } from '../../../gateway/shape/shape.ts'
import { findForData } from '../tables/find.ts'
import { answerPage } from './page.ts'
import { singleRequest } from './permissions.ts'
import { finalKey, namesItem, restart } from './query-start.ts'
import { checkFilterCarried, checkSelect, needsItems } from './select.ts'
import { type ReadSource, sourceOf } from './source.ts'
import { validateStartValues } from './start.ts'
import { singleWork } from './work.ts'

const shape = structure({
  Select: select,
  IndexName: indexName,
  ReturnConsumedCapacity: returnConsumedCapacity,
  QueryFilter: conditions,
  TableName: required(itemTableName),
  ConditionalOperator: conditionalOperator,
  AttributesToGet: { ...attributesToGet, terse: true },
  Limit: integer({ min: 1, terse: true }),
  KeyConditions: conditions,
  ConsistentRead: boolean(),
  ScanIndexForward: boolean(),
  ExclusiveStartKey: key,
  ProjectionExpression: string(),
  FilterExpression: string(),
  KeyConditionExpression: string(),
  ExpressionAttributeNames: expressionNames,
  ExpressionAttributeValues: expressionValues,
})
type Input = Infer<typeof shape>

export const query = operation({
  name: 'Query',
  kind: 'item-read',
  input: shape,
  work: singleWork('query'),
  permissions: singleRequest('Query', 'read'),
  async handle(input, call) {
    const { terms, filter, projection } = reworded('Query', () => validate(input))
    const table = findForData(call, input.TableName)
    const consistent = input.ConsistentRead === true
    const source = sourceOf(table, input.IndexName, consistent, 'Query')
    const { hash, range } = resolveKeyCondition(terms, source.key)
    checkKeyConditionSize({ hash, range })
    if (filter !== undefined) checkFilter(source, filter, input)
    if (projection !== undefined) checkPaths(source.schema, projection)
    const fetch = needsItems(source, input.Select, projection)
    const keys = queryRange(hash, range, source.key)
    const reverse = input.ScanIndexForward === false
    const keyQuery = { hash, range, keys, reverse }
    const after = input.ExclusiveStartKey && restart(source, input.ExclusiveStartKey, keyQuery)
    // Reaching the limit would produce a LastEvaluatedKey, but a query for a single item cannot be continued.
    const limit = namesItem(source, range) ? undefined : input.Limit
    return answerPage(call, {
      source,
      rows: { ...keys, after, reverse, limit },
      finalKey: () => finalKey(source, keyQuery),
      consistent,
      fetch,
      view: { filter, projection, isCount: input.Select === 'COUNT' },
      report: input.ReturnConsumedCapacity,
      given: input.TableName,
    })
  },
})

type Validated = { terms: KeyConditionTerm[]; filter?: Condition; projection?: ProjectionPaths }

/** Runs the checks that need no table, in DynamoDB's order. */
function validate(input: Input): Validated {
  checkExpressionUse(input, EXPRESSION_USE.Query)
  const legacyFilter = filterCondition(input.QueryFilter, input.ConditionalOperator)
  const legacyProjection = input.AttributesToGet && attributesToGetOf(input.AttributesToGet)
  if (input.ExclusiveStartKey !== undefined) validateStartValues(input.ExclusiveStartKey)
  if (input.KeyConditions === undefined && input.KeyConditionExpression === undefined) {
    throw validation('Either the KeyConditions or KeyConditionExpression parameter must be specified in the request.')
  }
  const bound = bindExpressions(input)
  const terms = bound.keyCondition ?? legacyKeyCondition(input.KeyConditions!)
  checkSelect(input)
  return { terms, filter: bound.filter ?? legacyFilter, projection: bound.projection ?? legacyProjection }
}

/** A filter may use only projected attributes outside the key of the queried table or index. */
function checkFilter(source: ReadSource, filter: Condition, input: Input): void {
  const label = input.QueryFilter === undefined ? 'Filter Expression' : 'QueryFilter'
  checkFilterPaths(filter, namesOf(source.key), label)
  checkFilterAccess(source.schema, source.key, conditionPaths(filter))
  checkFilterCarried(source, filter)
}
