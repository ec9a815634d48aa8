/** Compares batches of statements with the equivalent single requests. */

import type { Random } from '../../../scripts/harness/random.ts'
import type { Item } from '../../../server/data/model/item.ts'
import { type Verdict, writtenAs } from './check.ts'
import { canonical, expectEqual, type Json, OF_ITEM, type Send } from './client.ts'
import { inExpression, inStatement } from './conditions.ts'
import type { TablePair } from './table-pairs.ts'
import { placeholderMembers, placeholders, statementName, writer } from './text.ts'
import { anyWrite, type WritePair, wherePair } from './writes.ts'

/** Errors: Difference. */
export async function checkBatch(send: Send, random: Random, tables: TablePair): Promise<Verdict> {
  return random.chance(0.5) ? checkReads(send, random, tables) : checkWrites(send, random, tables)
}

async function checkWrites(send: Send, random: Random, tables: TablePair): Promise<Verdict> {
  const pairs = random.some(1, 6, () => anyWrite(random, tables))
  const distinct = [...new Map(pairs.map(pair => [keyText(pair.key, tables), pair])).values()]
  const Statements = distinct.map(({ statement }) => ({
    ...statement,
    ReturnValuesOnConditionCheckFailure: random.pick(['ALL_OLD', 'NONE']),
  }))
  const spoken = await send('BatchExecuteStatement', { Statements })
  const expected: Json[] = []
  for (const [i, pair] of distinct.entries()) {
    expected.push(await entryOf(send, tables, pair, Statements[i]!))
  }
  expectEqual(
    'batch',
    canonical(spoken.error ?? spoken.answer.Responses.map(comparableEntry)),
    canonical(expected.map(comparableEntry)),
  )
  return 'done'
}

function keyText(item: Item, { key }: TablePair): string {
  return JSON.stringify(key.map(({ name }) => item[name]))
}

async function entryOf(send: Send, { spoken }: TablePair, pair: WritePair, options: object): Promise<Json> {
  const { ReturnValuesOnConditionCheckFailure } = options as { ReturnValuesOnConditionCheckFailure: string }
  const native = await send(pair.operation, { ...pair.request, ReturnValuesOnConditionCheckFailure })
  const { items, error } = writtenAs(pair, native)
  if (!error) return { TableName: spoken, ...(items!.length > 0 ? { Item: items![0] } : {}) }
  const Code = error.code === 'ValidationException' ? 'ValidationError' : error.code.replace('Exception', '')
  return { TableName: spoken, Error: { Code, Message: error.message, ...(error.item ? { Item: error.item } : {}) } }
}

/** Reduces a fault of the statement itself to its code. See `comparable`. */
function comparableEntry(entry: Json): Json {
  return entry.Error?.Code === 'ValidationError' && !OF_ITEM.test(entry.Error.Message) ? entry.Error.Code : entry
}

/** Reads items by key, with optional conditions. */
async function checkReads(send: Send, random: Random, tables: TablePair): Promise<Verdict> {
  const wheres = random.some(1, 6, () => wherePair(random, tables))
  const distinct = [...new Map(wheres.map(where => [keyText(where.key, tables), where])).values()]
  const Statements = distinct.map(({ terms }) => {
    const w = writer(random)
    const Statement = `SELECT * FROM ${statementName(w, tables.spoken)} WHERE ${inStatement(w, terms)}`
    return { Statement, Parameters: w.parameters.length > 0 ? structuredClone(w.parameters) : undefined }
  })
  const spoken = await send('BatchExecuteStatement', { Statements })
  expectEqual('refusal', spoken.error, undefined)
  for (const [i, { key, condition }] of distinct.entries()) {
    const entry = spoken.answer.Responses[i]
    const got = await send('GetItem', { TableName: tables.native, Key: key })
    const p = placeholders()
    const FilterExpression = condition && inExpression(p, condition)
    const matching = await send('Scan', { TableName: tables.native, FilterExpression, ...placeholderMembers(p) })
    if (got.error || matching.error) expectEqual('entry', entry.Error?.Code, 'ValidationError')
    else {
      const item = matching.answer.Items.find((other: Item) => keyText(other, tables) === keyText(key, tables))
      expectEqual('entry', canonical(entry), canonical({ TableName: tables.spoken, ...(item ? { Item: item } : {}) }))
    }
  }
  return 'found'
}
