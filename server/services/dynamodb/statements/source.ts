/** Resolves the table or index of a SELECT. PartiQL's error texts differ from those of Query and Scan. */

import type { Condition, Path } from '../../../data/expression/bound.ts'
import { compileCondition } from '../../../data/expression/condition.ts'
import { conditionPaths } from '../../../data/expression/paths.ts'
import { checkStatementPaths, tableSchema } from '../../../data/expression/table-schema.ts'
import { showWith } from '../../../data/expression/view.ts'
import { invalidParameter, validation } from '../../../data/model/errors.ts'
import type { Item } from '../../../data/model/item.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { Select } from '../../../data/partiql/bind.ts'
import { namesPartitionKeys } from '../../../data/partiql/plan.ts'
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

/** @param filter the part of the WHERE clause that the key lookup does not cover */
export function viewOf(
  source: ReadSource,
  select: Select,
  filter: Condition | undefined,
  consistent: boolean,
): RowView {
  const paths = select.selected?.map(({ path }) => path)
  if (select.where !== undefined) checkStatementPaths(source.schema, conditionPaths(select.where))
  if (paths !== undefined) checkStatementPaths(source.schema, paths)
  const passes = filter && compileFilter(source, select, filter)
  const read = [...(filter ? conditionPaths(filter) : []), ...(paths ?? [])]
  const fetch = needsItems(source, paths ?? [])
  return {
    source,
    consistent,
    fetch,
    show: showWith(read, passes, select.selected && compileSelection(select.selected)),
  }
}

/** Without a key condition, a local index treats unprojected attributes as missing. Other reads refuse to filter on them. */
function compileFilter(
  { index, carried, key }: ReadSource,
  { where }: Select,
  filter: Condition,
): (item: Item) => boolean {
  const matches = compileCondition(filter)
  const lacking = carried ? namesBeyond(carried, conditionPaths(filter)) : []
  if (lacking.length === 0) return matches
  if (index!.kind === 'LOCAL' && !namesPartitionKeys(where, key)) {
    return item => matches(Object.fromEntries(Object.entries(item).filter(([name]) => carried!.has(name))))
  }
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
