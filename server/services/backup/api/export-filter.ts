/** Validates the FilterSpecification of an export by the rules of Query, or of Scan if it has no key condition. */

import { type BoundExpressions, bindExpressions } from '../../../data/expression/bind.ts'
import { checkKeyConditionSize, resolveKeyCondition } from '../../../data/expression/key-condition.ts'
import { checkFilterPaths, conditionPaths } from '../../../data/expression/paths.ts'
import { checkPaths, tableSchema } from '../../../data/expression/table-schema.ts'
import { checkExpressionUse, EXPRESSION_USE } from '../../../data/expression/use.ts'
import { reworded } from '../../../data/model/error-texts.ts'
import { validation } from '../../../data/model/errors.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { expressionNames, expressionValues } from '../../../gateway/shape/common.ts'
import { string, structure } from '../../../gateway/shape/shape.ts'
import type { FilterSpecification } from '../exports/export-filter.ts'

/** The specification is stored in the metadata, and written again with every progress report. */
const MAX_BYTES = 64 * 1024

export const filterSpecification = structure(
  {
    FilterExpression: string(),
    ProjectionExpression: string(),
    KeyConditionExpression: string(),
    ExpressionAttributeNames: expressionNames,
    ExpressionAttributeValues: expressionValues,
  },
  { name: 'FilterSpecification' },
)

/** Runs the checks that need no table, and normalizes numbers in place. Errors: ValidationException. */
export function bindFilter(specification: FilterSpecification): BoundExpressions {
  const rules = specification.KeyConditionExpression === undefined ? 'Scan' : 'Query'
  const bound = reworded(rules, () => {
    checkExpressionUse(specification, EXPRESSION_USE[rules])
    return bindExpressions(specification)
  })
  if (Buffer.byteLength(JSON.stringify(specification)) > MAX_BYTES)
    throw validation(`Invalid Request: FilterSpecification must not exceed ${MAX_BYTES} bytes`)
  return bound
}

/** Errors: ValidationException. */
export function checkFilter({ keyCondition, filter, projection }: BoundExpressions, table: TableRecord): void {
  const schema = tableSchema(table)
  if (keyCondition) checkKeyConditionSize(resolveKeyCondition(keyCondition, schema.key))
  if (keyCondition && filter) checkFilterPaths(filter, schema.keyNames, 'Filter Expression')
  if (filter) checkPaths(schema, conditionPaths(filter))
  if (projection) checkPaths(schema, projection)
}
