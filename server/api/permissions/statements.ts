/** The permissions of PartiQL statements. Keys come from the planner that also executes them. */
import type { Permission } from '../../access/permission.ts'
import { conditionPaths, updatePaths } from '../../expression/paths.ts'
import { DynamoError } from '../../model/errors.ts'
import { type AttributeValue, getOwn } from '../../model/item.ts'
import type { KeySchema } from '../../model/schema.ts'
import { type BoundStatement, bindStatement } from '../../partiql/bind.ts'
import { parseStatement } from '../../partiql/parser.ts'
import { planItem, planSelect } from '../../partiql/plan.ts'
import { bindEntry } from '../statement/batch-entry.ts'
import { effectiveReturnValues, effectiveSelect, ItemKeys, type ItemUse } from './item-keys.ts'
import type { Resources } from './resources.ts'

export type StatementInput = {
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
export function statements(inputs: StatementInput[], resources: Resources, enclosingOperation?: string): Permission[] {
  return inputs.flatMap(input => {
    const parsed = unlessInvalid(() => parseStatement(input.Statement))
    if (!parsed) return []
    const { kind, target } = parsed.action
    const resource = resources.table(target.table, kind === 'select' ? target.index : undefined)
    const keys = new ItemKeys(resource, () => ({ ...useOf(input, resource.key), enclosingOperation }))
    return { action: ACTIONS[kind], resource, keys }
  })
}

/** An invalid entry of a batch fails on its own before it reaches a table, so it needs no permission. */
export function batchStatements({ Statements }: { Statements: StatementInput[] }, resources: Resources): Permission[] {
  const valid = Statements.filter(entry => !(bindEntry(entry) instanceof DynamoError))
  return statements(valid, resources)
}

function useOf(input: StatementInput, key: KeySchema | undefined): ItemUse {
  const statement = bindStatement(input.Statement, input.Parameters)
  const onFailure = input.ReturnValuesOnConditionCheckFailure
  const keyValues = (name: string) => (key ? keyValuesOf(statement, key, name) : [])
  const use = { keyValues, attributes: () => attributeNames(statement) }
  if (statement.kind === 'select' || statement.kind === 'exists') {
    const hasProjection = statement.kind === 'select' ? statement.selected !== undefined : onFailure !== 'ALL_OLD'
    const isFullTableScan = !key || keyValues(key.hash[0]!.name).length === 0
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

function attributeNames(statement: BoundStatement): string[] {
  if (statement.kind === 'insert') return Object.keys(statement.item)
  const paths = statement.where ? conditionPaths(statement.where) : []
  if (statement.kind === 'update') paths.push(...updatePaths(statement.update))
  if (statement.kind === 'select')
    paths.push(...(statement.selected ?? []).map(({ path }) => path), ...statement.order.map(term => [term.attribute]))
  return [...new Set(paths.map(path => path[0] as string))]
}

function unlessInvalid<T>(work: () => T): T | undefined {
  try {
    return work()
  } catch (error) {
    if (error instanceof DynamoError) return undefined
    throw error
  }
}
