/** Resolves the table or index of a SELECT. PartiQL's error texts differ from those of Query and Scan. */

import type { Condition, Path } from '../../../data/expression/bound.ts'
import { compileCondition } from '../../../data/expression/condition.ts'
import { conditionPaths } from '../../../data/expression/paths.ts'
import { checkStatementPaths, tableSchema } from '../../../data/expression/table-schema.ts'
import { showWith } from '../../../data/expression/view.ts'
import { invalidParameter, validation } from '../../../data/model/errors.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { Select } from '../../../data/partiql/bind.ts'
import { namesPartitionKeys, type Plan, planSelect } from '../../../data/partiql/plan.ts'
import { compileSelection } from '../../../data/partiql/selection.ts'
import { maybeStale } from '../../../gateway/stale-catalog.ts'
import type { RowView } from '../items/page.ts'
import { namesBeyond } from '../items/select.ts'
import { type ReadSource, sourceOf } from '../items/source.ts'

/** Errors: ValidationException if the index is missing or cannot serve this read. */
export function selectedSource(table: TableRecord, indexName: string | undefined, consistent: boolean): ReadSource {
  if (indexName !== undefined) {
    const index = tableSchema(table).indexes.find(({ name }) => name === indexName)
    if (index === undefined) throw maybeStale(table.name, validation('The table does not have the specified index'))
    if (index.key.hash.length > 1 || index.key.range.length > 1) {
      throw validation(
        'PartiQL statements cannot be executed on tables with multi-attribute HASH keys or multi-attribute RANGE keys.',
      )
    }
    if (index.kind === 'GLOBAL' && consistent) {
      throw validation('Strongly consistent read is not supported on Global Secondary Indexes')
    }
  }
  return sourceOf(table, indexName, consistent, 'Scan')
}

/** Errors: ValidationException for a path into a key attribute, and then for the faults that the planner finds. */
export function planOf(source: ReadSource, select: Select): Plan {
  if (select.where !== undefined) checkStatementPaths(source.schema, conditionPaths(select.where))
  if (select.selected !== undefined)
    checkStatementPaths(
      source.schema,
      select.selected.map(({ path }) => path),
    )
  return planSelect(select, source.key)
}

/**
 * The filter sees the item if the selection makes a local index fetch it, and otherwise only the index's row.
 * @param project shapes the result, by default with each value under its last name
 */
export function viewOf(
  source: ReadSource,
  select: Select,
  { filter, keyed }: { filter: Condition | undefined; keyed?: boolean },
  consistent: boolean,
  project = select.selected && compileSelection(select.selected),
): RowView {
  const paths = select.selected?.map(({ path }) => path) ?? []
  const tested = filter ? conditionPaths(filter) : []
  if (keyed && source.carried && namesPartitionKeys(select.where, source.key)) checkProjected(source, tested)
  const fetch = needsItems(source, paths)
  return {
    source,
    consistent,
    fetch,
    show: showWith([...tested, ...paths], filter && compileCondition(filter), project),
  }
}

function checkProjected({ index, carried }: ReadSource, tested: Path[]): void {
  const lacking = namesBeyond(carried!, tested)
  if (lacking.length === 0) return
  throw invalidParameter(
    `Secondary index ${index!.name} does not project one or more filter attributes: [${lacking.join(', ')}]`,
  )
}

/** Tells whether unprojected attributes must be fetched from the table, which only local indexes allow. */
function needsItems({ index, carried }: ReadSource, paths: Path[]): boolean {
  const lacking = carried ? namesBeyond(carried, paths) : []
  if (lacking.length === 0) return false
  if (index!.kind === 'LOCAL') return true
  throw invalidParameter(`Global secondary index ${index!.name} does not project [${lacking.join(', ')}]`)
}
