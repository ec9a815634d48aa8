/** Runs up to 100 single-item statements atomically, either all reads or all writes and checks. */

import type { TransactAction, TransactToken } from '../../../cluster/state/database.ts'
import { itemReadUnits, noUnits } from '../../../data/capacity/units.ts'
import { rowKey } from '../../../data/codec/key.ts'
import { conditionPaths } from '../../../data/expression/paths.ts'
import { checkStatementPaths, tableSchema } from '../../../data/expression/table-schema.ts'
import { canceledFor } from '../../../data/model/cancellation.ts'
import { DynamoError, validation } from '../../../data/model/errors.ts'
import { sizeOf } from '../../../data/model/size.ts'
import { type BoundStatement, bindStatement, type Exists, type Select, type Write } from '../../../data/partiql/bind.ts'
import { syntaxError } from '../../../data/partiql/parser.ts'
import { planItem } from '../../../data/partiql/plan.ts'
import { type Call, type JsonText, operation } from '../../../gateway/operation.ts'
import { returnConsumedCapacity, returnValuesOnConditionCheckFailure } from '../../../gateway/shape/common.ts'
import { type Infer, list, required, string, structure } from '../../../gateway/shape/shape.ts'
import { spliceList, spliceObject } from '../items/splice.ts'
import { statementWork } from '../items/work.ts'
import { findForData } from '../tables/find.ts'
import { checkAction, checkBytes, checkDistinct, MAX_ACTIONS } from '../transactions/check.ts'
import { fingerprint } from '../transactions/fingerprint.ts'
import { readAll, writeAll } from '../transactions/perform.ts'
import { transactCapacity } from '../transactions/report.ts'
import { checkTables, withDuplicateItems } from './cancellation.ts'
import { parameters, statement } from './common.ts'
import { transactStatements } from './permissions.ts'
import { pointReadOf, viewedItem } from './point.ts'
import { existingItem, writeOf } from './write.ts'

const KEY_MISSING = 'Select statements within ExecuteTransaction must specify the primary key in the where clause.'

const entryShape = structure(
  {
    Statement: statement,
    Parameters: parameters,
    ReturnValuesOnConditionCheckFailure: returnValuesOnConditionCheckFailure,
  },
  { name: 'ParameterizedStatement' },
)
type Entry = Infer<typeof entryShape>

const shape = structure({
  ReturnConsumedCapacity: returnConsumedCapacity,
  TransactStatements: required(list(entryShape, { min: 1, max: MAX_ACTIONS })),
  ClientRequestToken: string({ min: 1, max: 36 }),
})
type Input = Infer<typeof shape>

export const executeTransaction = operation({
  name: 'ExecuteTransaction',
  kind: 'batch-write',
  input: shape,
  work: input => ({ ...statementWork(input.TransactStatements, 'read'), isTransaction: true }),
  permissions: transactStatements,
  async handle(input, call) {
    const bounds = input.TransactStatements.map(bindEntry)
    for (const [i, bound] of bounds.entries()) checkStatement(bound, i)
    const reads = bounds.filter(bound => bound.kind === 'select')
    if (reads.length > 0 && reads.length < bounds.length) {
      throw validation('ExecuteTransaction API does not support both read and write operations in the same request.')
    }
    checkBytes(input.TransactStatements.reduce((sum, entry) => sum + entrySize(entry), 0))
    checkRefusals(call, bounds.length)
    checkTables(call, bounds)
    return reads.length > 0 ? answerReads(call, reads, input) : answerWrites(call, bounds as (Write | Exists)[], input)
  },
})

/** A syntax error names the statement that has it. */
function bindEntry({ Statement, Parameters }: Entry, number: number): BoundStatement {
  try {
    return bindStatement(Statement, Parameters)
  } catch (error) {
    throw error instanceof DynamoError && syntaxError(Statement) ? invalidStatement(number, error.message) : error
  }
}

function checkStatement(bound: BoundStatement, number: number): void {
  if ('returning' in bound && bound.returning !== undefined) {
    throw invalidStatement(number, 'RETURNING clause is not supported in ExecuteTransaction.')
  }
  if (bound.target.index !== undefined)
    throw invalidStatement(number, 'Reads on indices are not supported within transactions.')
}

/** Cancels the transaction if the caller lacks the permission for a statement. */
function checkRefusals({ refusals: denials }: Call, count: number): void {
  if (!denials) return
  const reasons = [...denials].map(
    ([i, { message }]) => [i as number, { Code: 'AccessDenied', Message: message }] as const,
  )
  throw canceledFor(count, new Map(reasons))
}

function invalidStatement(number: number, text: string): Error {
  return validation(`Validation failed in TransactStatements[${number}]: ${text}`)
}

function entrySize({ Statement, Parameters = [] }: Entry): number {
  return Parameters.reduce((sum, value) => sum + sizeOf(value), Buffer.byteLength(Statement))
}

async function answerReads(call: Call, selects: Select[], input: Input): Promise<JsonText> {
  const count = selects.length
  const reads = selects.map((select, i) => {
    const read = checkAction(i, count, () => pointReadOf(call, select, true))
    if (read === undefined) throw invalidStatement(i, KEY_MISSING)
    return read
  })
  checkDistinct(reads)
  const images = await readAll(
    call,
    reads.map(({ table, key }) => ({ table, key })),
  )
  const actionUnits = images.map((image, i) => {
    const units = { ...noUnits(), table: itemReadUnits(reads[i]!.table, image, true) }
    return { given: selects[i]!.target.table, table: reads[i]!.table, units }
  })
  return answer(
    reads.map(({ view }, i) => viewedItem(view, images[i])),
    transactCapacity(call, input.ReturnConsumedCapacity, actionUnits, 'Read'),
  )
}

async function answerWrites(call: Call, bounds: (Write | Exists)[], input: Input): Promise<JsonText> {
  const actions = bounds.map((bound, i) =>
    checkAction(i, bounds.length, () => actionOf(call, bound, input.TransactStatements[i]!)),
  )
  checkDistinct(actions.map(({ table, command }) => ({ table, key: command.key })))
  const { outcomes, replayed } = await writeAll(call, actions, tokenOf(input)).catch(error => {
    throw withDuplicateItems(error, bounds)
  })
  const actionUnits = outcomes.map(({ units }, i) => ({
    given: bounds[i]!.target.table,
    table: actions[i]!.table,
    units,
  }))
  return answer([], transactCapacity(call, input.ReturnConsumedCapacity, actionUnits, replayed ? 'Read' : 'Write'))
}

function actionOf(call: Call, bound: Write | Exists, entry: Entry): TransactAction {
  const returnOnFailure = entry.ReturnValuesOnConditionCheckFailure === 'ALL_OLD'
  return bound.kind === 'exists' ? checkOf(call, bound, returnOnFailure) : writeOf(call, bound, returnOnFailure)
}

/** Converts EXISTS to a condition check. */
function checkOf(call: Call, { target, where }: Exists, returnOnFailure: boolean): TransactAction {
  const table = findForData(call, target.table)
  const schema = tableSchema(table)
  const { key, condition } = existingItem(schema, where)
  checkStatementPaths(schema, conditionPaths(condition))
  if (planItem(where, schema.key)?.rest === undefined) {
    throw validation('EXISTS must have a condition besides the primary key in the where clause.')
  }
  return { table, command: { kind: 'check', key: rowKey(schema.key, key), keyItem: key, condition, returnOnFailure } }
}

function tokenOf({
  ClientRequestToken,
  TransactStatements,
  ReturnConsumedCapacity = 'NONE',
}: Input): TransactToken | undefined {
  if (ClientRequestToken === undefined) return undefined
  return { token: ClientRequestToken, request: fingerprint(TransactStatements), options: ReturnConsumedCapacity }
}

function answer(items: (string | undefined)[], capacity: string | undefined): JsonText {
  return spliceObject({
    Responses: spliceList(items.map(item => spliceObject({ Item: item }).text)),
    ConsumedCapacity: capacity,
  })
}
