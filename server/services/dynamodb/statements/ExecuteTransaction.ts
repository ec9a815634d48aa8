/** Runs up to 100 single-item statements atomically, either all reads or all writes and checks. */

import type { TransactAction, TransactToken } from '../../../cluster/state/database.ts'
import { itemReadUnits, noUnits } from '../../../data/capacity/units.ts'
import { rowKey } from '../../../data/codec/key.ts'
import { compileProjection } from '../../../data/expression/projection.ts'
import { tableSchema } from '../../../data/expression/table-schema.ts'
import { checkCollisions } from '../../../data/expression/update-binder.ts'
import { canceledFor } from '../../../data/model/cancellation.ts'
import { DynamoError, validation } from '../../../data/model/errors.ts'
import { validateItemKey, validateKeyItem } from '../../../data/model/key.ts'
import { sizeOf } from '../../../data/model/size.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import {
  type BoundStatement,
  bindStatement,
  checkParameters,
  type Exists,
  type Select,
  type Write,
} from '../../../data/partiql/bind.ts'
import { planItem } from '../../../data/partiql/plan.ts'
import { type Call, type JsonText, operation } from '../../../gateway/operation.ts'
import { returnConsumedCapacity, returnValuesOnConditionCheckFailure } from '../../../gateway/shape/common.ts'
import { type Infer, list, required, string, structure } from '../../../gateway/shape/shape.ts'
import { spliceList, spliceObject } from '../items/splice.ts'
import { statementWork } from '../items/work.ts'
import { checkBytes, checkDistinct, MAX_ACTIONS } from '../transactions/check.ts'
import { fingerprint } from '../transactions/fingerprint.ts'
import { readAll, writeAll } from '../transactions/perform.ts'
import { transactCapacity } from '../transactions/report.ts'
import { planAll, withDuplicateItems } from './cancellation.ts'
import { parameters, statement } from './common.ts'
import { transactStatements } from './permissions.ts'
import { type PointRead, pointReadOf, viewedItem } from './point.ts'
import { itemOf, writeOf } from './write.ts'

const KEY_MISSING = 'Select statements within ExecuteTransaction must specify the primary key in the where clause.'
const INCOMPLETE_EXISTS = 'EXISTS() must contain a single item read with additional condition'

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
    const reads = bounds.filter(bound => bound.kind === 'select')
    if (reads.length > 0 && reads.length < bounds.length) {
      throw validation('ExecuteTransaction API does not support both read and write operations in the same request.')
    }
    checkBytes(input.TransactStatements.reduce((sum, entry) => sum + entrySize(entry), 0))
    checkRefusals(call, bounds.length)
    return reads.length > 0 ? answerReads(call, reads, input) : answerWrites(call, bounds as (Write | Exists)[], input)
  },
})

/** An error names its statement, unless that is blank or the fault is within a parameter. */
function bindEntry({ Statement, Parameters }: Entry, number: number): BoundStatement {
  if (Statement.trim() === '') throw validation('ExecuteTransaction can not have empty statement.')
  try {
    return bindStatement(Statement, Parameters)
  } catch (error) {
    if (!(error instanceof DynamoError)) throw error
    checkParameters(Parameters)
    throw invalidStatement(number, error.message)
  }
}

function checkStatement(bound: BoundStatement, table: TableRecord, number: number): void {
  const problem = problemOf(bound, table)
  if (problem !== undefined) throw invalidStatement(number, problem)
}

/** Tells why a transaction cannot have this statement. */
function problemOf(bound: BoundStatement, table: TableRecord): string | undefined {
  if (bound.kind !== 'select' && bound.kind !== 'exists') {
    return 'returning' in bound && bound.returning
      ? 'RETURNING clause is not supported in ExecuteTransaction.'
      : undefined
  }
  const isRead = bound.kind === 'select'
  if (bound.target.index !== undefined) {
    return isRead
      ? 'Reads on indices are not supported within transactions.'
      : 'Operations on indices are not supported in transactions'
  }
  const item = planItem(bound.where, tableSchema(table).key)
  if (isRead) return item ? undefined : KEY_MISSING
  return item?.rest ? undefined : INCOMPLETE_EXISTS
}

/** A transaction reports an invalid key in the words of the item operations. */
function checkKey(bound: BoundStatement, table: TableRecord): void {
  const { key } = tableSchema(table)
  if (bound.kind === 'insert') validateItemKey(key, bound.item)
  else validateKeyItem(key, planItem(bound.where, key)?.key ?? {})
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
  const reads = planAll(call, selects, { check: checkStatement, plan: (select, table) => readOf(call, select, table) })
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

/** Unlike the other operations, a transaction keeps the nesting of the selected paths, as a ProjectionExpression does. */
function readOf(call: Call, select: Select, table: TableRecord): PointRead {
  checkKey(select, table)
  const paths = select.selected?.map(({ path }) => path)
  if (paths) checkCollisions(undefined, paths)
  return pointReadOf(call, select, true, paths && compileProjection(paths))!
}

async function answerWrites(call: Call, bounds: (Write | Exists)[], input: Input): Promise<JsonText> {
  const actions = planAll(call, bounds, {
    check: checkStatement,
    plan: (bound, table, i) => actionOf(call, bound, table, input.TransactStatements[i]!),
  })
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

function actionOf(call: Call, bound: Write | Exists, table: TableRecord, entry: Entry): TransactAction {
  checkKey(bound, table)
  if (bound.kind === 'exists') return checkOf(table, bound)
  return writeOf(call, bound, entry.ReturnValuesOnConditionCheckFailure === 'ALL_OLD')
}

/** Converts EXISTS to a check of the terms besides the key, which a missing item can pass. It never returns the item. */
function checkOf(table: TableRecord, { where }: Exists): TransactAction {
  const schema = tableSchema(table)
  const { key, rest } = itemOf(schema, where)
  return {
    table,
    command: { kind: 'check', key: rowKey(schema.key, key), keyItem: key, condition: rest!, returnOnFailure: false },
  }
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
