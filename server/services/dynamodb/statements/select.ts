/** Runs a SELECT as a GetItem, one or more Queries, or a Scan, depending on the WHERE clause. */

import { isDeepStrictEqual } from 'node:util'
import { itemReadUnits, noUnits } from '../../../data/capacity/units.ts'
import { rowKey } from '../../../data/codec/key.ts'
import { hashRange, queryRange } from '../../../data/codec/range.ts'
import type { Condition } from '../../../data/expression/bound.ts'
import { compareScalars } from '../../../data/model/compare.ts'
import { getOwn, type Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import { keyAttributes } from '../../../data/model/schema.ts'
import type { Select } from '../../../data/partiql/bind.ts'
import { type ItemPlan, type Lookup, type Plan, planItem, type QueryPlan } from '../../../data/partiql/plan.ts'
import type { Image } from '../../../engine/partition/command.ts'
import type { Call } from '../../../gateway/operation.ts'
import { JsonText } from '../../../gateway/operation.ts'
import { type CapacityReport, consumedCapacity } from '../items/consumed.ts'
import { keyText, type RowView, viewedTexts } from '../items/page.ts'
import { type ReadSource, sourceKey } from '../items/source.ts'
import { spliceList, spliceObject } from '../items/splice.ts'
import { findForData } from '../tables/find.ts'
import { walkMerged } from './merge.ts'
import { planOf, selectedSource, viewOf } from './source.ts'
import { decodeToken, encodeToken, PAST_THE_END, type Place, type StatementInput } from './token.ts'
import { endsRange, keyPart, type Paged, type Walk, type Walked, walk } from './walk.ts'
import { readWholeKeys } from './whole-keys.ts'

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
  const plan = planOf(source, select)
  const item = after === undefined ? wantedItem(source, select) : undefined
  const viewWith = (filter: Condition | undefined) => viewOf(source, select, { ...plan, filter }, consistent)
  const { texts, scanned, last, next, bytes, units } =
    item === undefined
      ? await readPage(call, plan, source, viewWith, { limit: input.Limit, after })
      : await readItem(call, viewWith(item.rest), rowKey(source.key, item.key))
  call.meter.consumedRead(table, units)
  call.meter.returned(table, texts.length, scanned)
  const answer = spliceObject({
    Items: spliceList(texts),
    NextToken: next && JSON.stringify(encodeToken(input, next)),
    LastEvaluatedKey: last && keyText(source, last),
    ConsumedCapacity: consumedCapacity(input.ReturnConsumedCapacity, select.target.table, table, units),
  })
  return new JsonText(answer.text, bytes)
}

/** Returns the plan for a GetItem if the statement names a whole key. */
function wantedItem({ index, key }: ReadSource, { where }: Select): ItemPlan | undefined {
  if (index !== undefined) return undefined
  const item = planItem(where, key)
  return item !== undefined && keyAttributes(key).every(({ name, type }) => getOwn(item.key, name)?.[type])
    ? item
    : undefined
}

function placeOf(source: ReadSource, row: Image): Place {
  const item = parseJson<Item>(row.json)
  return { key: sourceKey(source, item), stem: rowKey(source.key, item).length }
}

async function readItem(call: Call, view: RowView, key: Buffer): Promise<Paged> {
  const image = await call.database.items.get(view.source.table, key, view.consistent)
  const units = { ...noUnits(), table: itemReadUnits(view.source.table, image, view.consistent) }
  return {
    texts: image === undefined ? [] : viewedTexts([image], view),
    scanned: image === undefined ? 0 : 1,
    last: undefined,
    next: undefined,
    bytes: image?.size ?? 0,
    units,
  }
}

type Position = Pick<Walk, 'limit' | 'after'>

/** Refused branches fail the request after the last page. */
async function readPage(
  call: Call,
  plan: Plan,
  source: ReadSource,
  viewWith: (filter: Condition | undefined) => RowView,
  position: Position,
): Promise<Paged> {
  if (plan.kind === 'scan') {
    const everything = { ranges: [hashRange(0, 2 ** 32)], reverse: false, ...position }
    return continued(source, await walk(call.database, viewWith(plan.filter), everything))
  }
  if (plan.refusal && position.after?.stem === PAST_THE_END.stem) throw plan.refusal
  const page = await readLookups(call, viewWith(plan.filter), plan, position)
  return plan.refusal ? { ...page, next: page.next ?? PAST_THE_END } : page
}

async function readLookups(call: Call, view: RowView, plan: QueryPlan, position: Position): Promise<Paged> {
  const { source } = view
  const { reverse, merged, wholeKeys } = plan
  const lookups = merged && wholeKeys ? bySortKey(plan) : plan.lookups
  const ranges = lookups.map(({ hash, range }) => queryRange(hash, range, source.key))
  const refusals = call.refusals && lookups.map(({ hash }) => call.refusals!.get(keyPart(hash[0]!)))
  // A merge reads all keys at once, so it cannot stop before one of them.
  if (merged && refusals?.some(Boolean)) throw refusals.find(Boolean)
  const page = { ranges, reverse, ...position, refusals }
  if (wholeKeys) return readWholeKeys(call.database, view, page)
  const starts = merged && lookups.map(({ hash }) => queryRange(hash, [], source.key).from)
  const walked = await (starts ? walkMerged(call.database, view, page, starts) : walk(call.database, view, page))
  const isComplete =
    walked.last && endsAlike(plan) && endsRange(placeOf(source, walked.last).key, ranges.at(-1)!, reverse)
  return continued(source, isComplete ? { ...walked, last: undefined } : walked)
}

/** The last range of a merge ends it only if the last ranges of all partition keys are the same. */
function endsAlike({ lookups, merged }: QueryPlan): boolean {
  if (!merged) return true
  const lastRanges = new Map(lookups.map(({ hash, range }) => [keyPart(hash[0]!), range]))
  return lastRanges.values().every(range => isDeepStrictEqual(range, lookups.at(-1)!.range))
}

function bySortKey({ lookups, reverse }: QueryPlan): Lookup[] {
  const sortKey = ({ range }: Lookup) => range[0]!.values[0]!
  return lookups.toSorted((a, b) => compareScalars(sortKey(a), sortKey(b))! * (reverse ? -1 : 1))
}

function continued(source: ReadSource, walked: Walked): Paged {
  return { ...walked, next: walked.last && placeOf(source, walked.last) }
}
