/** Turns the fields of the query builder into a request. */
import { keySchemaOf, keyType } from './schema.ts'
import type { ApiRequest, FormValues, Item, Table, ValueType } from './types.ts'
import { scalar } from './values.ts'

export const PAGE_SIZE = 25
export const KEY_OPERATORS = {
  '=': '=',
  '<': '<',
  '<=': '≤',
  '>': '>',
  '>=': '≥',
  BETWEEN: 'between',
  begins_with: 'begins with',
}
export const FILTER_OPERATORS = {
  ...KEY_OPERATORS,
  '<>': '≠',
  contains: 'contains',
  attribute_exists: 'exists',
  attribute_not_exists: 'does not exist',
}

export type QueryMode = 'Scan' | 'Query' | 'PartiQL'
type Condition = { name: string; type: ValueType; operator: string; operands: string[] }

export function operandCount(operator = '='): number {
  if (operator.endsWith('exists')) return 0
  return operator === 'BETWEEN' ? 2 : 1
}

/** Returns the prefixes of a form's repeated rows, such as `filter3` for the field `filter3.name`. */
export function rowsOf(values: FormValues, kind: string): string[] {
  return Object.keys(values).flatMap(field => new RegExp(`^(${kind}\\d+)\\.name$`).exec(field)?.[1] ?? [])
}

export function buildQuery(table: Table, mode: QueryMode, values: FormValues): ApiRequest {
  const common = { Limit: Number(values.limit ?? PAGE_SIZE), ReturnConsumedCapacity: 'TOTAL' }
  if (mode === 'PartiQL') return { operation: 'ExecuteStatement', input: { Statement: values.statement, ...common } }
  const expressions = new Expressions()
  const isGlobal = table.GlobalSecondaryIndexes?.some(index => index.IndexName === values.index)
  const filters = rowsOf(values, 'filter').map(row =>
    conditionOf(values, row, values[`${row}.name`]!, values[`${row}.type`] as ValueType),
  )
  const input = {
    TableName: table.TableName,
    IndexName: values.index || undefined,
    KeyConditionExpression: mode === 'Query' ? expressions.all(keyConditions(table, values)) : undefined,
    FilterExpression: expressions.all(filters),
    ExpressionAttributeNames: expressions.names,
    ExpressionAttributeValues: expressions.values,
    ScanIndexForward: mode === 'Query' && values.descending ? false : undefined,
    ConsistentRead: isGlobal ? undefined : true,
    ...common,
  }
  return { operation: mode, input }
}

export function isSelect(statement: string): boolean {
  return /^select\b/i.test(withoutLeadingComments(statement))
}

function withoutLeadingComments(statement: string): string {
  return statement.replace(/^(\s|--[^\n]*|\/\*[\s\S]*?\*\/)*/, '')
}

/** Returns the table that a SELECT reads, or undefined if that is not certain. */
export function selectedTable(statement: string): string | undefined {
  const [, quoted, plain] =
    /^select\s+(?:\*|[\w\s,]+?)\s+from\s+(?:"([^"]+)"|(\w+))/i.exec(withoutLeadingComments(statement)) ?? []
  return quoted ?? plain
}

function keyConditions(table: Table, values: FormValues): Condition[] {
  return keySchemaOf(table, values.index).flatMap(({ AttributeName: name, KeyType }, i) =>
    KeyType === 'HASH' || values[`key${i}.value`] ? conditionOf(values, `key${i}`, name, keyType(table, name)) : [],
  )
}

function conditionOf(values: FormValues, row: string, name: string, type: ValueType): Condition {
  const operator = values[`${row}.operator`] ?? '='
  const operands = [values[`${row}.value`] ?? '', values[`${row}.upper`] ?? ''].slice(0, operandCount(operator))
  return { name, type, operator, operands }
}

/** Names and values always become placeholders, so no input can change the meaning of an expression. */
class Expressions {
  names: Record<string, string> | undefined
  values: Item | undefined

  all(conditions: Condition[]): string | undefined {
    return conditions.map(condition => this.#text(condition)).join(' AND ') || undefined
  }

  #text({ name, type, operator, operands }: Condition): string {
    const subject = addPlaceholder((this.names ??= {}), '#n', name)
    const values = operands.map(text => addPlaceholder((this.values ??= {}), ':v', scalar(type, text)))
    const isFunction = /^[a-z]/.test(operator)
    return isFunction
      ? `${operator}(${[subject, ...values].join(', ')})`
      : `${subject} ${operator} ${values.join(' AND ')}`
  }
}

function addPlaceholder<T>(known: Record<string, T>, prefix: string, content: T): string {
  const placeholder = prefix + Object.keys(known).length
  known[placeholder] = content
  return placeholder
}
