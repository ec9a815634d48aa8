/** Plans a SELECT of one item by its whole key, as batches and transactions require. */
import { rowKey } from '../../../data/codec/key.ts'
import { tableSchema } from '../../../data/expression/table-schema.ts'
import type { Item } from '../../../data/model/item.ts'
import { validateKeyItem } from '../../../data/model/key.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { Select } from '../../../data/partiql/bind.ts'
import { planItem } from '../../../data/partiql/plan.ts'
import type { Image } from '../../../engine/partition/command.ts'
import type { Call } from '../../../gateway/operation.ts'
import { type RowView, viewedTexts } from '../items/page.ts'
import { findForData } from '../tables/find.ts'
import { planOf, selectedSource, viewOf } from './source.ts'

export type PointRead = { table: TableRecord; key: Buffer; view: RowView }

/**
 * Returns undefined unless the statement names one item of the table by its whole key.
 * Errors: ResourceNotFoundException, ValidationException.
 */
export function pointReadOf(
  call: Call,
  select: Select,
  consistent: boolean,
  project?: (item: Item) => Item,
): PointRead | undefined {
  const table = findForData(call, select.target.table)
  const schema = tableSchema(table)
  // The faults that ExecuteStatement would report come before the lack of a whole key.
  const source = selectedSource(table, select.target.index, consistent)
  planOf(source, select)
  const item = source.index === undefined ? planItem(select.where, schema.key) : undefined
  if (item === undefined) return undefined
  validateKeyItem(schema.key, item.key)
  const view = viewOf(source, select, { filter: item.rest }, consistent, project)
  return { table, key: rowKey(schema.key, item.key), view }
}

/** Returns the projected item, or undefined if it is missing or does not match the filter. */
export function viewedItem(view: RowView, image: Image | undefined): string | undefined {
  return image && viewedTexts([image], view)[0]
}
