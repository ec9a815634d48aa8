/** Runs a statement and its equivalent requests and compares the results. */

import type { Random } from '../../../scripts/harness/random.ts'
import type { Item } from '../../../server/data/model/item.ts'
import {
  answerOf,
  canonical,
  comparable,
  Difference,
  expectEqual,
  inStatementWords,
  type Json,
  type Outcome,
  type Refusal,
  type Send,
  sorted,
} from './client.ts'
import { compareKeys, type SelectPair } from './selects.ts'
import type { TablePair } from './table-pairs.ts'
import type { Path } from './text.ts'
import type { WritePair } from './writes.ts'

/** A Scan has no branches, so it never has these faults. */
const OF_BRANCHES =
  /^Overlapping conditions|^Filter Expression can only|^Key attribute's data type|does not project one or more filter/
const UNPROJECTED = /does not project one or more filter attributes/
const REPORT = { ReturnConsumedCapacity: 'INDEXES' }

/** The outcome of a pair is `done` or an error code. */
export type Verdict = string

/** Errors: Difference. */
export async function checkWrite(send: Send, random: Random, pair: WritePair): Promise<Verdict> {
  const more = { ...REPORT, ReturnValuesOnConditionCheckFailure: random.pick(['ALL_OLD', 'NONE']) }
  const native = await send(pair.operation, { ...pair.request, ...more })
  const spoken = await send('ExecuteStatement', { ...pair.statement, ...more })
  const expected = writtenAs(pair, native)
  expectEqual('refusal', comparable(spoken.error), comparable(expected.error))
  if (expected.error !== undefined) return expected.error.code
  expectEqual('items', canonical(spoken.answer.Items), canonical(expected.items))
  expectEqual('capacity', capacityOf(spoken.answer), capacityOf(native.answer))
  return 'done'
}

/** Derives the statement's expected outcome from that of the equivalent request. */
export function writtenAs({ operation }: WritePair, native: Outcome): { items?: Json[]; error?: Refusal } {
  const { answer, error } = native
  if (!error) return { items: answer.Attributes ? [answer.Attributes] : [] }
  if (operation === 'PutItem' && error.code === 'ConditionalCheckFailedException') {
    return {
      error: { code: 'DuplicateItemException', message: 'Duplicate primary key exists in table', item: undefined },
    }
  }
  return { error: inStatementWords(error) }
}

function capacityOf({ ConsumedCapacity: { TableName, ...units } }: Json): Json {
  return units
}

/** Errors: Difference. */
export async function checkSelect(send: Send, random: Random, tables: TablePair, pair: SelectPair): Promise<Verdict> {
  const Limit = random.chance(0.5) ? random.between(1, 4) : undefined
  const consistent = random.chance(0.3) && pair.index?.kind !== 'GLOBAL' ? { ConsistentRead: true } : {}
  const natives = []
  for (const { operation, request } of pair.requests) {
    const pages = await readPages(
      send,
      operation,
      { ...request, ...consistent, ...REPORT },
      singly(pair) ? Limit : undefined,
    )
    natives.push(pages)
  }
  const spoken = await readPages(send, 'ExecuteStatement', { ...pair.statement, ...consistent, ...REPORT }, Limit)
  for (const { LastEvaluatedKey, NextToken, Items } of spoken.pages) {
    if (pair.shape === 'none' && !pair.scanned) break
    const hasKey = pair.wholeKeys ? Items.length === Limit : NextToken !== undefined
    expectEqual('presence of LastEvaluatedKey', LastEvaluatedKey !== undefined, hasKey)
  }
  if (pair.shape === 'none' && !pair.scanned && OF_BRANCHES.test(spoken.error?.message ?? '')) return 'branches refused'
  const refusal = natives.find(({ error }) => error)?.error
  // Unlike a Query, a statement whose partition keys stand within an OR may filter on unprojected attributes.
  if (pair.shape === 'or' && !spoken.error && UNPROJECTED.test(refusal?.message ?? '')) return 'unprojected'
  if (refusal !== undefined) {
    expectEqual('refusal', spoken.error?.code, refusal.code)
    return refusal.code
  }
  if (filtersOnRows(pair) && !spoken.error) return 'unprojected'
  expectEqual('refusal', spoken.error, undefined)
  const rows = natives.flatMap(({ pages }) => pages.flatMap(({ Items }) => Items))
  const expected = ordered(rows, pair).map(row => project(pair.paths, row))
  const actual = spoken.pages.flatMap(({ Items }) => Items)
  if (pair.shape !== 'none' || pair.scanned) expectEqual('items', canonical(actual), canonical(expected))
  else expectEqual('items in any order', sorted(actual), sorted(expected))
  comparePages(
    pair,
    spoken.pages,
    natives.map(({ pages }) => pages),
    Limit,
  )
  if (pair.key !== undefined) await compareWithGet(send, tables, pair.key, consistent, spoken.pages)
  return rows.length > 0 ? `found in ${pair.index?.kind ?? 'table'}` : 'nothing'
}

/** Tells whether the statement's pages correspond to those of a single request. */
function singly({ requests, alone }: SelectPair): boolean {
  return requests.length === 1 && !alone
}

type Pages = { pages: Json[]; error: Refusal | undefined }

async function readPages(send: Send, operation: string, request: object, Limit: number | undefined): Promise<Pages> {
  const pages: Json[] = []
  let position = {}
  do {
    const { answer, error } = await send(operation, { ...request, ...position, Limit })
    if (error) return { pages, error }
    pages.push(answer)
    const { LastEvaluatedKey, NextToken } = answer
    if (operation === 'ExecuteStatement') position = { NextToken }
    else position = { ExclusiveStartKey: LastEvaluatedKey }
    if (Limit !== undefined && answer.Items.length > Limit) throw new Difference('more items than the limit')
  } while (Object.values(position)[0] !== undefined)
  return { pages, error: undefined }
}

/** A local index that fetches nothing treats unprojected attributes as missing, which no Scan request can express. */
function filtersOnRows({ index, tested, paths = [] }: SelectPair): boolean {
  if (index?.kind !== 'LOCAL' || index.carried === undefined) return false
  const carried = new Set(['pk', 'sk', ...index.carried, ...index.key.map(({ name }) => name)])
  return tested.some(name => !carried.has(name)) && paths.every(([name]) => carried.has(name))
}

function ordered(rows: Item[], { order }: SelectPair): Item[] {
  if (order.length === 0) return rows
  return [...rows].sort((a, b) => {
    for (const { attribute, descending } of order) {
      const difference = compareKeys(a[attribute]!, b[attribute]!)
      if (difference !== 0) return descending ? -difference : difference
    }
    return 0
  })
}

/** The values at the paths, by last name and what follows it. */
function project(paths: Path[] | undefined, item: Item): Item {
  if (paths === undefined) return item
  const result: Item = {}
  for (const path of paths) {
    let value: Json = item[path[0]]
    for (const step of path.slice(1)) value = typeof step === 'number' ? value?.L?.[step] : value?.M?.[step]
    const name = path.reduce<string>((text, step) => (typeof step === 'number' ? `${text}[${step}]` : step), '')
    if (value !== undefined) result[name] = value
  }
  return result
}

/** Compares page by page if one request is equivalent, and otherwise the total capacity. */
function comparePages(pair: SelectPair, spoken: Json[], natives: Json[][], Limit: number | undefined): void {
  if (pair.shape === 'none' && !pair.scanned) return
  if (singly(pair)) {
    const shown = ({ Items, LastEvaluatedKey, ...page }: Json) => [Items.length, LastEvaluatedKey, capacityOf(page)]
    const expected = natives[0]!.map(shown)
    // A statement ends at an inclusive bound, where a Query needs one more page, which is empty.
    if (pair.shape !== 'none' && !pair.index && expected.length === spoken.length + 1 && expected.at(-1)![0] === 0) {
      expected.pop()
      expected.at(-1)![1] = undefined
    }
    expectEqual('pages', spoken.map(shown), expected)
  } else if (Limit === undefined) {
    const units = (pages: Json[]) => pages.reduce((sum, page) => sum + page.ConsumedCapacity.CapacityUnits, 0)
    expectEqual('capacity', units(spoken), units(natives.flat()))
  }
}

async function compareWithGet(
  send: Send,
  { native }: TablePair,
  Key: Item,
  consistent: object,
  pages: Json[],
): Promise<void> {
  const answer = await answerOf(send, 'GetItem', { TableName: native, Key, ...consistent, ...REPORT })
  expectEqual('pages of an item', pages.length, 1)
  expectEqual('capacity of an item', capacityOf(pages[0]), capacityOf(answer))
}
