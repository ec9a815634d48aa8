/** Scan: all items of a table or an index, or of one segment of it. */

import { hashRange, type KeyRange, segmentRange } from '../../../data/codec/range.ts'
import { bindExpressions } from '../../../data/expression/bind.ts'
import type { Condition, ProjectionPaths } from '../../../data/expression/bound.ts'
import { attributesToGet as attributesToGetOf, filterCondition } from '../../../data/expression/legacy.ts'
import { conditionPaths } from '../../../data/expression/paths.ts'
import { checkValueContents } from '../../../data/expression/scope.ts'
import { checkFilterAccess, checkPaths } from '../../../data/expression/table-schema.ts'
import { checkExpressionUse, EXPRESSION_USE } from '../../../data/expression/use.ts'
import { INVALID_START, reworded } from '../../../data/model/error-texts.ts'
import { validation } from '../../../data/model/errors.ts'
import type { Item } from '../../../data/model/item.ts'
import { indexKeyTypeProblem } from '../../../data/model/key.ts'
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
import { checkSelect, needsItems } from './select.ts'
import { type ReadSource, sourceOf } from './source.ts'
import { isInside, startKey, validateStartValues } from './start.ts'
import { singleWork } from './work.ts'

const shape = structure({
  Select: select,
  IndexName: indexName,
  ReturnConsumedCapacity: returnConsumedCapacity,
  TableName: required(itemTableName),
  ConditionalOperator: conditionalOperator,
  ScanFilter: conditions,
  AttributesToGet: { ...attributesToGet, terse: true },
  Limit: integer({ min: 1, terse: true }),
  Segment: integer({ min: 0, max: 999_999, terse: true }),
  TotalSegments: integer({ min: 1, max: 1_000_000, terse: true }),
  ConsistentRead: boolean(),
  ExclusiveStartKey: key,
  ProjectionExpression: string(),
  FilterExpression: string(),
  ExpressionAttributeNames: expressionNames,
  ExpressionAttributeValues: expressionValues,
})
type Input = Infer<typeof shape>

export const scan = operation({
  name: 'Scan',
  kind: 'item-read',
  input: shape,
  work: singleWork('scan'),
  permissions: singleRequest('Scan', 'read'),
  async handle(input, call) {
    const { filter, projection } = reworded('Scan', () => validate(input))
    const table = findForData(call, input.TableName)
    const consistent = input.ConsistentRead === true
    const source = sourceOf(table, input.IndexName, consistent, 'Scan')
    if (filter !== undefined) checkFilterAccess(source.schema, source.key, conditionPaths(filter))
    if (projection !== undefined) checkPaths(source.schema, projection)
    const fetch = needsItems(source, input.Select, projection)
    const keys = segmentKeys(input)
    const after = input.ExclusiveStartKey && restart(source, input.ExclusiveStartKey, keys, input)
    return answerPage(call, {
      source,
      rows: { ...keys, after, limit: input.Limit },
      consistent,
      fetch,
      view: { filter, projection, isCount: input.Select === 'COUNT' },
      report: input.ReturnConsumedCapacity,
      given: input.TableName,
    })
  },
})

type Validated = { filter?: Condition; projection?: ProjectionPaths }

/** Runs the checks that need no table, in DynamoDB's order. */
function validate(input: Input): Validated {
  checkValueContents(input.ExpressionAttributeValues)
  checkExpressionUse(input, EXPRESSION_USE.Scan)
  const legacyProjection = input.AttributesToGet && attributesToGetOf(input.AttributesToGet)
  const legacyFilter = filterCondition(input.ScanFilter, input.ConditionalOperator)
  if (input.ExclusiveStartKey !== undefined) validateStartValues(input.ExclusiveStartKey)
  const bound = bindExpressions(input)
  checkSegments(input)
  checkSelect(input)
  return { filter: bound.filter ?? legacyFilter, projection: bound.projection ?? legacyProjection }
}

function checkSegments({ Segment, TotalSegments }: Input): void {
  if (Segment !== undefined && TotalSegments === undefined) {
    throw validation(
      'The TotalSegments parameter is required but was not present in the request when Segment parameter is present',
    )
  }
  if (Segment === undefined && TotalSegments !== undefined) {
    throw validation(
      'The Segment parameter is required but was not present in the request when parameter TotalSegments is present',
    )
  }
  if (Segment !== undefined && Segment >= TotalSegments!) {
    throw validation(
      'The Segment parameter is zero-based and must be less than parameter TotalSegments: ' +
        `Segment: ${Segment} is not less than TotalSegments: ${TotalSegments}`,
    )
  }
}

function segmentKeys({ Segment = 0, TotalSegments = 1 }: Input): KeyRange {
  const { from, to } = segmentRange(Segment, TotalSegments)
  return hashRange(from, to)
}

/** Encodes the start key, which must be inside the segment. Errors: ValidationException. */
function restart(source: ReadSource, start: Item, keys: KeyRange, { Segment, TotalSegments }: Input): Buffer {
  const wrongType = source.index && indexKeyTypeProblem(source.index, start)
  if (wrongType) throw wrongType
  const after = reworded('Scan', () => startKey(source, start))
  if (isInside(after, keys)) return after
  throw validation(
    `${INVALID_START}: Invalid ExclusiveStartKey. Please use ExclusiveStartKey with correct Segment. ` +
      `TotalSegments: ${TotalSegments} Segment: ${Segment}`,
  )
}
