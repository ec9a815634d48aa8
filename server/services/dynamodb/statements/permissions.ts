/** The permissions of PartiQL statements. Keys come from the planner that also executes them. */

import { conditionPaths, updatePaths } from '../../../data/expression/paths.ts'
import { DynamoError } from '../../../data/model/errors.ts'
import { type AttributeValue, getOwn } from '../../../data/model/item.ts'
import { type KeySchema, keyAttributes } from '../../../data/model/schema.ts'
import { type BoundStatement, bindStatement } from '../../../data/partiql/bind.ts'
import { planItem, planSelect } from '../../../data/partiql/plan.ts'
import { statementOf } from '../../../data/partiql/statement.ts'
import type { Permission } from '../../../gateway/access/permission.ts'
import type { Resources } from '../../../gateway/permissions/resources.ts'
import { effectiveReturnValues, effectiveSelect, ItemKeys, type ItemUse } from '../items/condition-keys.ts'
import { bindEntry } from './batch-entry.ts'
import { keyPart } from './walk.ts'

type StatementInput = {
  Statement: string
  Parameters?: AttributeValue[]
  ReturnValuesOnConditionCheckFailure?: string
}

const ACTIONS = {
  select: 'dynamodb:PartiQLSelect',
  exists: 'dynamodb:PartiQLSelect',
  insert: 'dynamodb:PartiQLInsert',
  update: 'dynamodb:PartiQLUpdate',
  delete: 'dynamodb:PartiQLDelete',
}

/** A statement that does not parse needs no permission, because its handler can only report the syntax error. */
export function singleStatement(input: StatementInput, resources: Resources): Permission[] {
  return permissionsOf(input, resources, undefined)
}

/** An invalid entry of a batch fails on its own before it reaches a table, so it needs no permission. */
export function batchStatements({ Statements }: { Statements: StatementInput[] }, resources: Resources): Permission[] {
  return Statements.flatMap((entry, part) =>
    bindEntry(entry) instanceof DynamoError ? [] : permissionsOf(entry, resources, 'BatchExecuteStatement', part),
  )
}

export function transactStatements(
  { TransactStatements }: { TransactStatements: StatementInput[] },
  resources: Resources,
): Permission[] {
  return TransactStatements.flatMap((entry, part) => permissionsOf(entry, resources, 'ExecuteTransaction', part))
}

/** Each partition key of a SELECT needs its own permission, or one allowed key would admit the others. */
function permissionsOf(
  input: StatementInput,
  resources: Resources,
  enclosingOperation: string | undefined,
  part?: number,
): Permission[] {
  const parsed = unlessInvalid(() => statementOf(input.Statement))
  if (!parsed) return []
  const { kind, target } = parsed.action
  const table = resources.table(target.table)
  const resource = kind === 'select' && target.index !== undefined ? resources.table(target.table, target.index) : table
  let use: ItemUse | undefined
  const analyze = () => (use ??= useOf(input, resource.key, table.key, enclosingOperation))
  const whole = { action: ACTIONS[kind], resource, keys: new ItemKeys(resource, analyze), part }
  const hash = resource.key?.hash[0]?.name
  const values = kind === 'select' && hash !== undefined ? unlessInvalid(() => analyze().keyValues(hash)) : undefined
  if (!values || values.length < 2) return [whole]
  return values.map((value, i) => {
    const keyValues = (name: string) => (name === hash ? [value] : analyze().keyValues(name))
    const keys = new ItemKeys(resource, () => ({ ...analyze(), keyValues }))
    // The first key is that of a point read or of the first query. Without it, the statement can do nothing.
    return { ...whole, keys, part: part ?? (i === 0 ? undefined : keyPart(value)) }
  })
}

/** `key` is the key of the table or index that the statement addresses. */
function useOf(
  input: StatementInput,
  key: KeySchema | undefined,
  tableKey: KeySchema | undefined,
  enclosingOperation: string | undefined,
): ItemUse {
  const statement = bindStatement(input.Statement, input.Parameters)
  const onFailure = input.ReturnValuesOnConditionCheckFailure
  const keyValues = (name: string) => (key ? keyValuesOf(statement, key, name) : [])
  let names: string[] | undefined
  const use = {
    keyValues,
    attributes: () => (names ??= attributeNames(statement, [key, tableKey])),
    enclosingOperation,
  }
  if (statement.kind === 'select' || statement.kind === 'exists') {
    const hasProjection = statement.kind === 'select' ? statement.selected !== undefined : onFailure !== 'ALL_OLD'
    // Batches and transactions cannot scan, and DynamoDB gives their statements no such key.
    const isFullTableScan = enclosingOperation ? undefined : !key || keyValues(key.hash[0]!.name).length === 0
    return { ...use, select: effectiveSelect(hasProjection, statement.target.index), isFullTableScan }
  }
  const returning = statement.kind === 'insert' ? undefined : statement.returning
  const onSuccess = returning && `${returning.of === 'ALL' ? 'ALL' : 'UPDATED'}_${returning.state}`
  return { ...use, returnValues: effectiveReturnValues(onSuccess, onFailure) }
}

/** A SELECT runs as a point read or as queries. Contradictory conditions can give different keys, so both count. */
function keyValuesOf(statement: BoundStatement, key: KeySchema, name: string): AttributeValue[] {
  const item = statement.kind === 'insert' ? statement.item : planItem(statement.where, key)?.key
  const plan = statement.kind === 'select' ? unlessInvalid(() => planSelect(statement, key)) : undefined
  const position = key.hash.findIndex(attribute => attribute.name === name)
  const queried = plan?.kind === 'query' ? plan.lookups.map(({ hash }) => hash[position]) : []
  return [...new Set([item && getOwn(item, name), ...queried])].filter(value => value !== undefined)
}

/** As in DynamoDB, the key attributes count even if the statement does not name them. */
function attributeNames(statement: BoundStatement, keys: (KeySchema | undefined)[]): string[] {
  if (statement.kind === 'insert') return Object.keys(statement.item)
  const paths = statement.where ? conditionPaths(statement.where) : []
  if (statement.kind === 'update') paths.push(...updatePaths(statement.update))
  if (statement.kind === 'select')
    paths.push(...(statement.selected ?? []).map(({ path }) => path), ...statement.order.map(term => [term.attribute]))
  const keyNames = keys.flatMap(key => (key ? keyAttributes(key) : [])).map(({ name }) => name)
  return [...new Set([...keyNames, ...paths.map(path => path[0] as string)])]
}

function unlessInvalid<T>(work: () => T): T | undefined {
  try {
    return work()
  } catch (error) {
    if (error instanceof DynamoError) return undefined
    throw error
  }
}
