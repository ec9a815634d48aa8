/** Parses and binds the expressions of a request. */

import type { AttributeValue } from '../model/item.ts'
import type { Condition, KeyConditionTerm, ProjectionPaths, Update } from './bound.ts'
import { remember } from './cache.ts'
import { bindCondition } from './condition-binder.ts'
import { parseCondition } from './condition-parser.ts'
import type { Label } from './draft.ts'
import { keyConditionTerms } from './key-condition.ts'
import { checkOperators, checkValueSizes } from './limits.ts'
import { parseProjection } from './projection-parser.ts'
import { checkUnused, openScope, resolvePath, type Scope } from './scope.ts'
import { checkSearchForm } from './search-condition.ts'
import { bindUpdate, checkCollisions } from './update-binder.ts'
import { parseUpdate } from './update-parser.ts'

/** The members of a request that make up its expressions, as they are on the wire. */
export type ExpressionInput = {
  UpdateExpression?: string
  ConditionExpression?: string
  KeyConditionExpression?: string
  FilterExpression?: string
  SearchConditionExpression?: string
  ProjectionExpression?: string
  ExpressionAttributeNames?: Record<string, string>
  ExpressionAttributeValues?: Record<string, AttributeValue>
}

export type BoundExpressions = {
  update?: Update
  condition?: Condition
  keyCondition?: KeyConditionTerm[]
  filter?: Condition
  search?: Condition
  projection?: ProjectionPaths
}

type Origin = 'request' | 'stored'

const updates = remember(parseUpdate)
const conditions = remember(parseCondition)
const projections = remember(parseProjection)

/**
 * Runs all checks that need no table. It checks the names and values, then the expressions in the order of the code
 * below, then unused placeholders, and last the form of the key condition. Each expression is checked in this order:
 *
 * 1. Its length, its syntax and doubled parentheses.
 * 2. The names and places of functions, list indexes, the depth of paths, and the numbers of operands.
 * 3. From left to right: reserved words, undefined placeholders, operands, and repeated sections.
 * 4. The number of operators, the sizes of values, and paths that overlap.
 *
 * Numbers are normalized in place. `checkExpressionUse` checks parameter combinations.
 * Errors: ValidationException.
 * @param origin A `stored` condition was accepted earlier, perhaps under wider limits, so it skips the last step.
 */
export function bindExpressions(input: ExpressionInput, origin: Origin = 'request'): BoundExpressions {
  const scope = openScope(input.ExpressionAttributeNames, input.ExpressionAttributeValues)
  const bound: BoundExpressions = {}
  bound.condition = condition(scope, 'ConditionExpression', input.ConditionExpression, origin)
  const update = input.UpdateExpression
  if (update !== undefined) bound.update = bindUpdate(scope, 'UpdateExpression', updates('UpdateExpression', update))
  bound.filter = condition(scope, 'FilterExpression', input.FilterExpression, origin)
  const keyCondition = condition(scope, 'KeyConditionExpression', input.KeyConditionExpression, origin)
  const search = condition(scope, 'SearchConditionExpression', input.SearchConditionExpression, origin)
  if (search !== undefined) checkSearchForm((bound.search = search))
  if (input.ProjectionExpression !== undefined) bound.projection = projection(scope, input.ProjectionExpression)
  checkUnused(scope)
  if (keyCondition !== undefined) bound.keyCondition = keyConditionTerms(keyCondition)
  return bound
}

function condition(scope: Scope, label: Label, text: string | undefined, origin: Origin): Condition | undefined {
  if (text === undefined) return undefined
  const parsed = conditions(label, text)
  const bound = bindCondition(scope, label, parsed)
  if (origin === 'stored') return bound
  checkOperators(label, parsed)
  checkValueSizes(scope, parsed)
  return bound
}

function projection(scope: Scope, text: string): ProjectionPaths {
  const label = 'ProjectionExpression'
  const paths = projections(label, text).root.map(path => resolvePath(scope, label, path))
  checkCollisions(label, paths)
  return paths
}
