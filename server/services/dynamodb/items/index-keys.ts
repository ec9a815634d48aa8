/** Checks the index key values that a request states itself. These checks come before the write's condition. */

import type { Update } from '../../../data/expression/bound.ts'
import { tableSchema } from '../../../data/expression/table-schema.ts'
import { resultType } from '../../../data/expression/update-binder.ts'
import { type Item, setOwn } from '../../../data/model/item.ts'
import { computedIndexKeyProblem, statedIndexKeyProblem } from '../../../data/model/key.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { maybeStale } from '../../../gateway/stale-catalog.ts'

/** These values stand for a sum and for `list_append`, whose types are known without the item. */
const RESULTS = { N: { N: '0' }, L: { L: [] } }

/** Returns the top-level attributes that an update sets to a literal. */
export function assignedLiterals(update: Update | undefined): Item {
  const literals: Item = {}
  for (const { path, value } of update?.set ?? []) {
    if (path.length === 1 && 'value' in value) setOwn(literals, path[0] as string, value.value)
  }
  return literals
}

/** Errors: ValidationException if SET, ADD or DELETE gives an index key a literal or a type that does not fit it. */
export function checkUpdatedIndexKeys(table: TableRecord, update: Update): void {
  if (tableSchema(table).indexes.length === 0) return
  const literals = assignedLiterals(update)
  for (const { path, value } of [...update.add, ...update.delete]) {
    if (path.length === 1) setOwn(literals, path[0] as string, value)
  }
  checkStatedIndexKeys(table, literals)
  for (const { path, value } of update.set) {
    const type = resultType(value)
    if (type === undefined || path.length > 1) continue
    for (const index of tableSchema(table).indexes) {
      const problem = computedIndexKeyProblem(index, { [path[0]!]: RESULTS[type] })
      if (problem) throw maybeStale(table.name, problem)
    }
  }
}

/** Errors: ValidationException if an attribute is an index key and has the wrong type or is too long. */
export function checkStatedIndexKeys(table: TableRecord, attributes: Item): void {
  for (const index of tableSchema(table).indexes) {
    const problem = statedIndexKeyProblem(index, attributes)
    // The index may have been deleted since the table was cached.
    if (problem) throw maybeStale(table.name, problem)
  }
}
