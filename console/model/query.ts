/** A search is what the query builder holds. This file turns it into a request. */
import { checkedItem, type Path, ValueError } from './item-check.ts'
import { meaningsOf } from './paths.ts'
import { indexesOf, keySchemaOf, keyType } from './schema.ts'
import { isSelect, selectionOf } from './statement.ts'
import type { ApiRequest, Item, Table, Value, ValueType } from './types.ts'
import { KEY_TYPES, scalar } from './values.ts'

export const MODES = ['Scan', 'Query', 'PartiQL'] as const
export const PAGE_SIZES = [100, 1000, 10_000]
export const FILTER_TYPES = { ...KEY_TYPES, BOOL: 'Boolean', NULL: 'Null' }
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

const NEGATIONS = ['<>', 'attribute_not_exists']

export type Comparison = { operator: string; value: string; upper: string }
export type Filter = Comparison & { name: string; type: ValueType }

export type Search = {
  mode: (typeof MODES)[number]
  /** The name of an index, or '' for the table. */
  index: string
  /** The conditions of a Query, in the order of the key's attributes. A sort key without a value has no condition. */
  keys: Comparison[]
  filters: Filter[]
  isDescending: boolean
  statement: string
  pageSize: number
}

export const EQUALS: Comparison = { operator: '=', value: '', upper: '' }

export function defaultSearch({ TableName }: Table): Search {
  const statement = `SELECT * FROM "${TableName}"`
  return { mode: 'Scan', index: '', keys: [], filters: [], isDescending: false, statement, pageSize: PAGE_SIZES[0]! }
}

export function operandCount(operator: string, type?: ValueType): number {
  if (operator.endsWith('exists') || type === 'NULL') return 0
  return operator === 'BETWEEN' ? 2 : 1
}

export function lacksLowerBound({ operator, value, upper }: Comparison): boolean {
  return operator === 'BETWEEN' && value === '' && upper !== ''
}

export function mayWrite({ mode, statement }: Search): boolean {
  return mode === 'PartiQL' && !isSelect(statement)
}

/** Returns the key conditions in use. Their names are attribute names, not paths. */
export function keyConditions(table: Table, { mode, index, keys }: Search): Filter[] {
  if (mode !== 'Query') return []
  return keySchemaOf(table, index).flatMap(({ AttributeName: name, KeyType }, i) => {
    const condition = { ...(keys[i] ?? EQUALS), name, type: keyType(table, name) }
    if (KeyType === 'HASH') return { ...condition, operator: '=' }
    return condition.value || lacksLowerBound(condition) ? condition : []
  })
}

/** Describes the rows of a search. The result is undefined if they may not be items of this table. */
export function originOf(table: Table, search: Search): { index: string; hasWholeItems: boolean } | undefined {
  const selection =
    search.mode === 'PartiQL'
      ? selectionOf(search.statement)
      : { table: table.TableName, index: search.index, isComplete: true }
  if (selection?.table !== table.TableName) return undefined
  const { index = '', isComplete } = selection
  const projection = indexesOf(table).find(({ IndexName }) => IndexName === index)?.Projection.ProjectionType
  return { index, hasWholeItems: isComplete && (projection ?? 'ALL') === 'ALL' }
}

/** Errors: a value does not have its type. The message names the attribute. */
export function typedValue(name: string, type: ValueType, text: string): Value {
  try {
    return checkedItem({ [name]: scalar(type, text) })[name]!
  } catch (error) {
    throw error instanceof ValueError ? error : new ValueError([name], (error as Error).message)
  }
}

export function buildQuery(table: Table, search: Search): ApiRequest {
  const { mode, index, filters } = search
  const common = { Limit: search.pageSize, ReturnConsumedCapacity: 'TOTAL' }
  if (mode === 'PartiQL') return { operation: 'ExecuteStatement', input: { Statement: search.statement, ...common } }
  const keys = keyConditions(table, search)
  const open = keys.find(lacksLowerBound)
  if (open) throw new ValueError([open.name], 'Enter the lower bound, or choose the condition ≤.')
  const expressions = new Expressions()
  const isGlobal = table.GlobalSecondaryIndexes?.some(({ IndexName }) => IndexName === index)
  const input = {
    TableName: table.TableName,
    IndexName: index || undefined,
    KeyConditionExpression: expressions.all(keys, name => [[name]]),
    FilterExpression: expressions.all(filters, meaningsOf),
    ExpressionAttributeNames: expressions.names,
    ExpressionAttributeValues: expressions.values,
    ScanIndexForward: mode === 'Query' && search.isDescending ? false : undefined,
    ConsistentRead: isGlobal ? undefined : true,
    ...common,
  }
  return { operation: mode, input }
}

/** Names and values always become placeholders, so no input can change the meaning of an expression. */
class Expressions {
  names: Record<string, string> | undefined
  values: Item | undefined

  all(conditions: Filter[], pathsOf: (name: string) => Path[]): string | undefined {
    return conditions.map(condition => this.#text(condition, pathsOf(condition.name))).join(' AND ') || undefined
  }

  /** A condition holds if it does for one of the paths. A negated condition must hold for all of them. */
  #text({ name, type, operator, value, upper }: Filter, paths: Path[]): string {
    const values = [value, upper]
      .slice(0, operandCount(operator))
      .map(text => addPlaceholder((this.values ??= {}), ':v', typedValue(name, type, text)))
    const texts = paths.map(path =>
      /^[a-z]/.test(operator)
        ? `${operator}(${[this.#subject(path), ...values].join(', ')})`
        : `${this.#subject(path)} ${operator} ${values.join(' AND ')}`,
    )
    return texts.length === 1 ? texts[0]! : `(${texts.join(NEGATIONS.includes(operator) ? ' AND ' : ' OR ')})`
  }

  #subject(path: Path): string {
    const steps = path.map(step =>
      typeof step === 'number' ? `[${step}]` : `.${addPlaceholder((this.names ??= {}), '#n', step)}`,
    )
    return steps.join('').slice(1)
  }
}

function addPlaceholder<T>(known: Record<string, T>, prefix: string, content: T): string {
  const placeholder = prefix + Object.keys(known).length
  known[placeholder] = content
  return placeholder
}
