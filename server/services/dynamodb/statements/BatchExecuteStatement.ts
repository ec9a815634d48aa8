/** Runs up to 25 single-item statements, either all reads or all writes. Each succeeds or fails independently. */

import { itemReadUnits, noUnits } from '../../../data/capacity/units.ts'
import { DynamoError, validation } from '../../../data/model/errors.ts'
import type { Item } from '../../../data/model/item.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { BoundStatement, Select, Write } from '../../../data/partiql/bind.ts'
import { type Call, operation } from '../../../gateway/operation.ts'
import { returnConsumedCapacity, returnValuesOnConditionCheckFailure } from '../../../gateway/shape/common.ts'
import { boolean, type Infer, list, required, structure } from '../../../gateway/shape/shape.ts'
import { retryOnStaleCatalog } from '../../../gateway/stale-catalog.ts'
import type { Access } from '../../../telemetry/errors.ts'
import { batchCapacity, DUPLICATE_KEYS, refusalOf } from '../items/batch.ts'
import { spliceList, spliceObject } from '../items/splice.ts'
import { statementWork } from '../items/work.ts'
import { bindEntry } from './batch-entry.ts'
import { type Consumption, MISPLACED_EXISTS, parameters, statement, unitsByTable } from './common.ts'
import { batchStatements } from './permissions.ts'
import { type PointRead, pointReadOf, viewedItem } from './point.ts'
import { isItemFault, performWrite, type TableWrite, writeOf } from './write.ts'

const KEY_MISSING = 'Select statements within BatchExecuteStatement must specify the primary key in the where clause.'

const entryShape = structure(
  {
    Statement: statement,
    Parameters: parameters,
    ConsistentRead: boolean(),
    ReturnValuesOnConditionCheckFailure: returnValuesOnConditionCheckFailure,
  },
  { name: 'BatchStatementRequest' },
)
type Entry = Infer<typeof entryShape>

/** The read or write of one entry. */
type Task = { given: string; bound: Select | Write } & ({ read: PointRead } | { write: TableWrite })

/** `text` is the entry's JSON in the response. */
type Answered = { text: string; isDone?: boolean; consumption?: Consumption }

/** The units of failed writes are listed under a name that no index has, so that they count only in the total. */
const FAILED_WRITES = ''

export const batchExecuteStatement = operation({
  name: 'BatchExecuteStatement',
  kind: 'batch-write',
  input: structure({
    ReturnConsumedCapacity: returnConsumedCapacity,
    Statements: required(list(entryShape, { min: 1, max: 25 })),
  }),
  work: input => statementWork(input.Statements, 'read'),
  permissions: batchStatements,
  async handle(input, call) {
    const bounds = input.Statements.map(bindEntry)
    const tasks = await Promise.all(
      bounds.map((bound, i) => call.refusals?.get(i) ?? foundTask(call, bound, input.Statements[i]!)),
    )
    checkMixing(tasks)
    checkDistinct(tasks)
    const answers = await Promise.all(tasks.map((task, i) => answerEntry(call, task, input.Statements[i]!, bounds[i]!)))
    const consumptions = answers.flatMap(({ consumption }) => consumption ?? [])
    const report = answers.some(({ isDone }) => isDone) ? input.ReturnConsumedCapacity : undefined
    return spliceObject({
      Responses: spliceList(answers.map(({ text }) => text)),
      ConsumedCapacity: batchCapacity(report, unitsByTable(consumptions)),
    })
  },
})

/** Returns an API error instead of throwing it, because entries fail independently. */
function asAnswer(error: unknown): DynamoError {
  if (error instanceof DynamoError) return error
  throw error
}

function foundTask(call: Call, bound: BoundStatement | DynamoError, entry: Entry): Promise<Task | DynamoError> {
  const work = () => (bound instanceof DynamoError ? bound : taskOf(call, bound, entry))
  return retryOnStaleCatalog(table => call.database.tables.refresh(table), work).catch(asAnswer)
}

/** A statement that is refused by itself is neither a read nor a write. */
function checkMixing(tasks: (Task | DynamoError)[]): void {
  const kinds = tasks.flatMap(task => (task instanceof DynamoError ? [] : 'read' in task))
  if (new Set(kinds).size < 2) return
  throw validation('Read and write requests together in the same batch is not supported.')
}

function taskOf(call: Call, bound: BoundStatement, entry: Entry): Task {
  if (bound.kind === 'exists') throw validation(MISPLACED_EXISTS)
  const given = bound.target.table
  if (bound.kind !== 'select') {
    const returnOnFailure = entry.ReturnValuesOnConditionCheckFailure === 'ALL_OLD'
    return { given, bound, write: writeOf(call, bound, returnOnFailure) }
  }
  const read = pointReadOf(call, bound, entry.ConsistentRead === true)
  if (read === undefined) throw validation(KEY_MISSING)
  return { given, bound, read }
}

function checkDistinct(tasks: (Task | DynamoError)[]): void {
  const keys = tasks.flatMap(task => (task instanceof DynamoError ? [] : keyOf(task)))
  if (new Set(keys).size < keys.length) throw validation(DUPLICATE_KEYS)
}

function keyOf(task: Task): string {
  const { table, key } = 'read' in task ? task.read : { table: task.write.table, key: task.write.command.key }
  return `${table.id} ${key.toString('latin1')}`
}

async function answerEntry(
  call: Call,
  task: Task | DynamoError,
  entry: Entry,
  bound: BoundStatement | DynamoError,
): Promise<Answered> {
  const table = bound instanceof DynamoError ? undefined : bound.target.table
  // An invalid statement names its table only if it has reached its item.
  if (task instanceof DynamoError)
    return { text: failure(task, task.code === 'ValidationException' && !isItemFault(task) ? undefined : table) }
  try {
    return { ...(await perform(call, task, entry.ConsistentRead === true)), isDone: true }
  } catch (error) {
    const refusal = refusalOf(error)
    call.meter.refusedPart(...refusedItem(task), refusal)
    if (refusal.status === 500) await call.explainFailure?.(refusal, error, call.meter.tables, call.meter.elapsedMs)
    return { text: failure(refusal, table), consumption: failedConsumption(task, refusal) }
  }
}

function failedConsumption(task: Task, { consumed }: DynamoError): Consumption | undefined {
  if (!('write' in task) || !consumed) return undefined
  return { given: task.given, table: task.write.table, units: { table: 0, indexes: { [FAILED_WRITES]: consumed } } }
}

function refusedItem(task: Task): [TableRecord, Access] {
  return 'read' in task ? [task.read.table, 'read'] : [task.write.table, 'write']
}

async function perform(call: Call, task: Task, consistent: boolean): Promise<Answered> {
  const { given } = task
  if ('write' in task) {
    const { table } = task.write
    const { attributes, units } = await performWrite(call, task.bound as Write, task.write)
    return { text: success(table.name, attributes), consumption: { given, table, units } }
  }
  const { table, key, view } = task.read
  const image = await call.database.items.get(table, key, consistent)
  const units = { ...noUnits(), table: itemReadUnits(table, image, consistent) }
  call.meter.consumedRead(table, units)
  return { text: success(table.name, viewedItem(view, image)), consumption: { given, table, units } }
}

function success(table: string, item: string | undefined): string {
  return spliceObject({ TableName: JSON.stringify(table), Item: item }).text
}

/** An entry's error code is the exception's name without `Exception`, except for these. */
const CODES: Record<string, string> = { ValidationException: 'ValidationError', ThrottlingException: 'ThrottlingError' }

function failure(error: DynamoError, table: string | undefined): string {
  const Code = CODES[error.code] ?? error.code.replace(/Exception$/, '')
  const Item = error.members?.Item as Item | undefined
  return JSON.stringify({
    TableName: Code === 'ResourceNotFound' ? undefined : table,
    Error: { Code, Message: error.message, Item },
  })
}
