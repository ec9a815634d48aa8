/** Generates SELECT statements with the equivalent GetItem, Query or Scan requests. */

import type { Random } from '../../../scripts/harness/random.ts'
import type { AttributeValue, Item } from '../../../server/data/model/item.ts'
import {
  ANY_TERMS,
  anyCondition,
  type Condition,
  inExpression,
  inStatement,
  type Operand,
  type Terms,
} from './conditions.ts'
import type { Attribute, Index, TablePair } from './table-pairs.ts'
import {
  expressionPath,
  type Path,
  type Placeholders,
  placeholderMembers,
  placeholders,
  statementName,
  statementPath,
  type Writer,
  word,
  writer,
} from './text.ts'
import { anyPath, anyValue, keyValue } from './values.ts'

/** How the WHERE clause names partition keys; `none` leaves it to a scan. */
export type Shape = 'none' | 'equal' | 'in' | 'or'

export type Order = { attribute: string; descending: boolean }

export type SelectPair = {
  statement: { Statement: string; Parameters: AttributeValue[] | undefined }
  index: Index | undefined
  shape: Shape
  /** The equivalent requests are one Query per partition key, or one Scan. */
  requests: { operation: 'Query' | 'Scan'; request: object }[]
  /** The statement matches at most one item of the table, so its Query cannot be continued. */
  alone: boolean
  /** The item's key, if the statement names it by equalities. */
  key: Item | undefined
  /** The attributes of the condition. */
  tested: string[]
  /** The condition does not mention the partition key, so the plan must be a scan. */
  scanned: boolean
  /** The statement names several items of the table by their whole keys. */
  wholeKeys: boolean
  paths: Path[] | undefined
  order: Order[]
}

export function anySelect(random: Random, tables: TablePair): SelectPair {
  const index = random.chance(0.4) && tables.indexes.length > 0 ? random.pick(tables.indexes) : undefined
  const shape = random.pick(['none', 'equal', 'equal', 'in', 'or'] as const)
  return shape === 'none' ? scanPair(random, tables, index) : queryPair(random, tables, index, shape)
}

/** Generates any condition, also on key attributes. A Scan provides the expected result. */
function scanPair(random: Random, tables: TablePair, index: Index | undefined): SelectPair {
  const keys = [...tables.key, ...(index?.key ?? [])]
  const terms = termsWith(keys, index)
  const condition = random.weighted<() => Condition | undefined>([
    [8, () => anyCondition(random, terms)],
    [2, () => branches(random, (index ?? tables).key[0]!, terms)],
    [4, () => keyedBranches(random, (index ?? tables).key)],
    [1, () => undefined],
  ])()
  const w = writer(random)
  const paths = selection(random, tables, index)
  const text = selectText(w, tables, index, paths)
  const Statement = text + (condition ? ` ${word(w, 'WHERE')} ${inStatement(w, condition)}` : '')
  const p = placeholders()
  const request = {
    TableName: tables.native,
    IndexName: index?.name,
    FilterExpression: condition && inExpression(p, condition),
    ProjectionExpression: projectionOf(p, paths),
    ...placeholderMembers(p),
  }
  return {
    statement: { Statement, Parameters: w.parameters.length > 0 ? structuredClone(w.parameters) : undefined },
    index,
    shape: 'none',
    requests: [{ operation: 'Scan', request }],
    key: undefined,
    alone: false,
    tested: condition ? namesIn(condition) : [],
    scanned: !condition || !namesIn(condition).includes((index ?? tables).key[0]!.name),
    wholeKeys: false,
    paths,
    order: [],
  }
}

/** Generates an OR whose branches each have their own partition key and test of the sort key. */
function keyedBranches(random: Random, [hash, range]: Attribute[]): Condition {
  const branch = (): Condition => {
    const equal = hashCondition(random, hash!, [keyValue(random, hash!.type)], 'equal')
    return range && random.chance(0.8) ? { kind: 'and', terms: [equal, rangeOf(random, range)] } : equal
  }
  return { kind: 'or', terms: random.some(2, 3, branch) }
}

/** `(pk = 'a' AND ...) OR (pk = 'b' AND ...)`, sometimes beside another condition. */
function branches(random: Random, { name, type }: Attribute, terms: Terms): Condition {
  const branch = (): Condition => {
    const value = keyValue(random, type)
    const equal: Condition = { kind: 'compare', operator: '=', left: { path: [name] }, right: { value } }
    return random.chance(0.2) ? equal : { kind: 'and', terms: [equal, anyCondition(random, terms)] }
  }
  const any: Condition = { kind: 'or', terms: random.some(2, 3, branch) }
  return random.chance(0.5) ? any : { kind: 'and', terms: [any, anyCondition(random, terms)] }
}

/** Generates paths of all kinds. Key attributes are compared with values of their own type. */
function termsWith(keys: Attribute[], index: Index | undefined): Terms {
  return {
    path: random => (random.chance(0.5) ? [random.pick(keys).name] : carriedPath(random, index)),
    value(random, path) {
      const key = keys.find(({ name }) => name === path?.[0])
      return key ? keyValue(random, key.type) : anyValue(random)
    },
  }
}

/** Returns a path that the index usually projects. */
function carriedPath(random: Random, index: Index | undefined): Path {
  if (index?.carried === undefined || random.chance(0.05)) return anyPath(random)
  return [random.pick([...index.carried, ...index.key.map(({ name }) => name)])]
}

function selection(random: Random, tables: TablePair, index: Index | undefined): Path[] | undefined {
  if (random.chance(0.5)) return undefined
  // The keys are selected too, so that the order can be checked.
  const keys = [...new Set([...tables.key, ...(index?.key ?? [])].map(({ name }) => name))]
  const paths = random.some(0, 3, () => (random.chance(0.7) ? carriedPath(random, index) : anyPath(random)))
  // Two paths with the same name in the result are refused.
  const named = new Map(paths.map(path => [JSON.stringify(path.slice(path.lastIndexOf(lastName(path)))), path]))
  return [...keys.map((name): Path => [name]), ...[...named.values()].filter(path => !keys.includes(lastName(path)))]
}

/** Projects whole attributes. The comparison extracts nested paths. */
function projectionOf(p: Placeholders, paths: Path[] | undefined): string | undefined {
  if (paths === undefined) return undefined
  const names = new Set(paths.map(([name]) => name))
  return [...names].map(name => expressionPath(p, [name])).join(', ')
}

function lastName(path: Path): string {
  return path.findLast(step => typeof step === 'string')!
}

function selectText(w: Writer, tables: TablePair, index: Index | undefined, paths?: Path[]): string {
  const list = paths ? paths.map(path => statementPath(w, path)).join(', ') : '*'
  const source = statementName(w, tables.spoken) + (index ? `.${statementName(w, index.name)}` : '')
  return `${word(w, 'SELECT')} ${list} ${word(w, 'FROM')} ${source}`
}

/** A condition on the partition key, perhaps one on the sort key, perhaps one on the rest. */
function queryPair(random: Random, tables: TablePair, index: Index | undefined, shape: Shape): SelectPair {
  const [hash, range] = (index ?? tables).key as [Attribute, Attribute?]
  const rangeCondition = range && random.chance(0.7) ? rangeOf(random, range) : undefined
  const values = hashValues(random, hash, shape)
  const keys = (index ?? tables).key.map(({ name }) => name)
  const others: Terms = { ...ANY_TERMS, path: r => notOf(keys, () => carriedPath(r, index)) }
  const filter = random.chance(0.4) ? anyCondition(random, others) : undefined
  const terms = [hashCondition(random, hash, values, shape), rangeCondition, filter].filter(term => term !== undefined)
  if (random.chance(0.5)) terms.reverse()
  const order = random.chance(0.5) ? orderOf(random, (index ?? tables).key) : []

  const w = writer(random)
  const paths = selection(random, tables, index)
  const where = inStatement(w, terms.length === 1 ? terms[0]! : { kind: 'and', terms })
  const by = order.map(({ attribute, descending }) => statementName(w, attribute) + (descending ? ' DESC' : ''))
  const Statement =
    `${selectText(w, tables, index, paths)} ${word(w, 'WHERE')} ${where}` +
    (by.length > 0 ? ` ${word(w, 'ORDER BY')} ${by.join(', ')}` : '')
  const reverse = order.find(({ attribute }) => attribute === range?.name)?.descending ?? order.length > 0
  const pinned = !range || (rangeCondition?.kind === 'compare' && rangeCondition.operator === '=')
  const wholeKeys = !index && pinned && values.length > 1
  const isSorted = wholeKeys && values.every(value => value[hash.type])
  const requests = (isSorted ? values.toSorted(compareKeys) : values).map(value => {
    const p = placeholders()
    const equal: Condition = { kind: 'compare', operator: '=', left: { path: [hash.name] }, right: { value } }
    const key: Condition = rangeCondition ? { kind: 'and', terms: [equal, rangeCondition] } : equal
    const request = {
      TableName: tables.native,
      IndexName: index?.name,
      KeyConditionExpression: inExpression(p, key),
      FilterExpression: filter && inExpression(p, filter),
      ProjectionExpression: projectionOf(p, paths),
      ScanIndexForward: reverse ? false : undefined,
      ...placeholderMembers(p),
    }
    return { operation: 'Query' as const, request }
  })
  const alone = !index && pinned && values.length === 1
  const key = alone && shape !== 'in' ? keyOf(hash, values[0]!, rangeCondition) : undefined
  const Parameters = w.parameters.length > 0 ? structuredClone(w.parameters) : undefined
  return {
    statement: { Statement, Parameters },
    index,
    shape,
    requests,
    key,
    alone,
    tested: [],
    scanned: false,
    wholeKeys,
    paths,
    order,
  }
}

function keyOf(hash: Attribute, value: AttributeValue, range: Condition | undefined): Item {
  const key: Item = { [hash.name]: value }
  if (range?.kind !== 'compare') return key
  const [path, constant] = 'path' in range.left ? [range.left, range.right] : [range.right, range.left]
  if ('path' in path && 'value' in constant) key[path.path[0]] = constant.value
  return key
}

function hashValues(random: Random, hash: Attribute, shape: Shape): AttributeValue[] {
  const one = () => (random.chance(0.02) ? anyValue(random) : keyValue(random, hash.type))
  const values = random.some(1, shape === 'equal' ? 1 : 4, one)
  return [...new Map(values.map(value => [JSON.stringify(value), value])).values()]
}

function hashCondition(random: Random, { name }: Attribute, values: AttributeValue[], shape: Shape): Condition {
  const equalities = values.map((value): Condition => {
    const sides = [{ path: [name] as Path }, { value }] as const
    const [left, right] = random.chance(0.8) ? sides : [sides[1], sides[0]]
    return { kind: 'compare', operator: '=', left, right }
  })
  if (shape !== 'in') return equalities.length === 1 ? equalities[0]! : { kind: 'or', terms: equalities }
  return { kind: 'in', operand: { path: [name] }, choices: values.map(value => ({ value })), not: false }
}

function rangeOf(random: Random, { name, type }: Attribute): Condition {
  const path = { path: [name] as Path }
  const right = () => ({ value: keyValue(random, type) })
  const value = () => (random.chance(0.97) ? right() : { value: keyValue(random, random.pick(['S', 'N', 'B'])) })
  return random.weighted<() => Condition>([
    [3, () => ({ kind: 'compare', operator: '=', left: path, right: value() })],
    [3, () => ({ kind: 'compare', operator: random.pick(['<', '<=', '>', '>=']), left: path, right: value() })],
    [1, () => ({ kind: 'compare', operator: random.pick(['<', '>=']), left: value(), right: path })],
    [2, () => between(path, [right(), right()])],
    [type === 'N' ? 0 : 2, () => ({ kind: 'call', name: 'begins_with', operands: [path, right()] })],
  ])()
}

function between(operand: Operand, bounds: { value: AttributeValue }[]): Condition {
  const [low, high] = bounds.sort((a, b) => compareKeys(a.value, b.value))
  return { kind: 'between', operand, low: low!, high: high!, not: false }
}

/** The order of two key values of one type. */
export function compareKeys(a: AttributeValue, b: AttributeValue): number {
  if (a.N !== undefined) return Number(a.N) - Number(b.N)
  const bytes = ({ S, B }: AttributeValue) => (S === undefined ? Buffer.from(B!, 'base64') : Buffer.from(S))
  return Buffer.compare(bytes(a), bytes(b))
}

/** The attributes that a condition mentions. */
function namesIn(condition: Condition): string[] {
  const names: string[] = []
  JSON.stringify(condition, (name, value) => {
    if ((name === 'path' || name === 'size') && Array.isArray(value)) names.push(value[0])
    return name === 'value' ? undefined : value
  })
  return names
}

function notOf(names: string[], make: () => Path): Path {
  for (let i = 0; i < 20; i++) {
    const path = make()
    if (!names.includes(path[0])) return path
  }
  return ['a']
}

function orderOf(random: Random, key: Attribute[]): Order[] {
  const names = key.map(({ name }) => name)
  const chosen = random.pick([names, [...names].reverse(), [names.at(-1)!], [names[0]!]])
  return chosen.map(attribute => ({ attribute, descending: random.chance(0.5) }))
}
