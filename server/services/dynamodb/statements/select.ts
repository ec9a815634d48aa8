/** Runs a SELECT as a GetItem, one or more Queries, or a Scan, depending on the WHERE clause. */

import { itemReadUnits, noUnits } from '../../../data/capacity/units.ts'
import { rowKey } from '../../../data/codec/key.ts'
import { hashRange, queryRange } from '../../../data/codec/range.ts'
import { getOwn, type Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import { keyAttributes } from '../../../data/model/schema.ts'
import type { Select } from '../../../data/partiql/bind.ts'
import { checkOrder, type ItemPlan, planItem, planSelect } from '../../../data/partiql/plan.ts'
import type { Image } from '../../../engine/partition/command.ts'
import type { Call } from '../../../gateway/operation.ts'
import { JsonText } from '../../../gateway/operation.ts'
import { type CapacityReport, consumedCapacity } from '../items/consumed.ts'
import { keyText, type RowView, viewedTexts } from '../items/page.ts'
import { type ReadSource, sourceKey } from '../items/source.ts'
import { spliceList, spliceObject } from '../items/splice.ts'
import { findForData } from '../tables/find.ts'
import { walkMerged } from './merge.ts'
import { selectedSource, viewOf } from './source.ts'
import { decodeToken, encodeToken, type Place, type StatementInput } from './token.ts'
import { endsRange, keyPart, type Walked, walk } from './walk.ts'

export type SelectInput = StatementInput & {
  ConsistentRead?: boolean
  NextToken?: string
  Limit?: number
  ReturnConsumedCapacity?: CapacityReport
}

export async function answerSelect(call: Call, select: Select, input: SelectInput): Promise<JsonText> {
  const consistent = input.ConsistentRead === true
  const after = input.NextToken === undefined ? undefined : decodeToken(input, input.NextToken)
  const table = findForData(call, select.target.table)
  const source = selectedSource(table, select.target.index, consistent)
  const item = after === undefined ? wantedItem(source, select) : undefined
  const { texts, last, bytes, units } =
    item === undefined
      ? await walkPlan(call, source, select, consistent, input.Limit, after)
      : await readItem(call, viewOf(source, select, item.rest, consistent), rowKey(source.key, item.key))
  call.meter.consumedRead(table, units)
  call.meter.returned(table, texts.length)
  const answer = spliceObject({
    Items: spliceList(texts),
    NextToken: last && JSON.stringify(encodeToken(input, placeOf(source, last))),
    LastEvaluatedKey: last && keyText(source, last),
    ConsumedCapacity: consumedCapacity(input.ReturnConsumedCapacity, select.target.table, table, units),
  })
  return new JsonText(answer.text, bytes)
}

/** Returns the plan for a GetItem if the statement names a whole key. The query planner reports invalid keys. */
function wantedItem({ index, key }: ReadSource, { where, order }: Select): ItemPlan | undefined {
  if (index !== undefined) return undefined
  checkOrder(order, where, key)
  const item = planItem(where, key)
  return item !== undefined && keyAttributes(key).every(({ name, type }) => getOwn(item.key, name)?.[type])
    ? item
    : undefined
}

function placeOf(source: ReadSource, row: Image): Place {
  const item = parseJson<Item>(row.json)
  return { key: sourceKey(source, item), stem: rowKey(source.key, item).length }
}

async function readItem(call: Call, view: RowView, key: Buffer): Promise<Walked> {
  const image = await call.database.items.get(view.source.table, key, view.consistent)
  const units = { ...noUnits(), table: itemReadUnits(view.source.table, image, view.consistent) }
  return {
    texts: image === undefined ? [] : viewedTexts([image], view),
    last: undefined,
    bytes: image?.size ?? 0,
    units,
  }
}

async function walkPlan(
  call: Call,
  source: ReadSource,
  select: Select,
  consistent: boolean,
  limit: number | undefined,
  after: Place | undefined,
): Promise<Walked> {
  const plan = planSelect(select, source.key)
  const view = viewOf(source, select, plan.filter, consistent)
  if (plan.kind === 'scan') {
    return walk(call.database, view, { ranges: [hashRange(0, 2 ** 32)], reverse: false, limit, after })
  }
  const { lookups, reverse, merged } = plan
  const ranges = lookups.map(({ hash, range }) => queryRange(hash, range, source.key))
  const refusals = call.refusals && lookups.map(({ hash }) => call.refusals!.get(keyPart(hash[0]!)))
  // A merge reads all keys at once, so it cannot stop before one of them.
  if (merged && refusals?.some(Boolean)) throw refusals.find(Boolean)
  const page = { ranges, reverse, limit, after, refusals }
  const starts = merged && lookups.map(({ hash }) => queryRange(hash, [], source.key).from)
  const walked = await (starts ? walkMerged(call.database, view, page, starts) : walk(call.database, view, page))
  const isComplete = walked.last && endsRange(placeOf(source, walked.last).key, ranges.at(-1)!, reverse)
  return isComplete ? { ...walked, last: undefined } : walked
}
