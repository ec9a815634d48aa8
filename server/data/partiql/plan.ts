/** The third stage: plans the reads of a statement as key lookups and a remaining filter. */
import type { RangeCondition } from '../codec/range.ts'
import type { Condition } from '../expression/bound.ts'
import { compareScalars } from '../model/compare.ts'
import { type DynamoError, validation } from '../model/errors.ts'
import { type AttributeValue, type Item, setOwn } from '../model/item.ts'
import { type KeySchema, keyAttributes } from '../model/schema.ts'
import type { Select } from './bind.ts'
import { ascending, type Branch, branchesOf, byPartitionKey, testsKey } from './branches.ts'
import { choiceOf, conjunction, conjuncts, takeTerm } from './conjuncts.ts'
import { MAX_SEEKS, narrowedReads, type Reads } from './narrowing.ts'
import type { OrderTerm } from './syntax.ts'

const MAX_HASH_VALUES = 50
const CLAUSE = 'WHERE clause when using ORDER BY clause.'

/** The key condition of one Query. */
export type Lookup = { hash: AttributeValue[]; range: RangeCondition[] }

export type QueryPlan = {
  kind: 'query'
  /** The lookups run one after another or, if `merged`, together in sort key order. */
  lookups: Lookup[]
  merged: boolean
  reverse: boolean
  filter: Condition | undefined
  /** Whether DynamoDB reads by key too. Some checks apply only then. */
  keyed: boolean
  /** Whether each lookup names one item of the table. */
  wholeKeys: boolean
  /** The error of the branches that have no lookup. It follows the items of the others. */
  refusal?: DynamoError
}

export type Plan = { kind: 'scan'; filter: Condition | undefined } | QueryPlan

type Query = Pick<Select, 'target' | 'where' | 'order'>

/**
 * Plans a SELECT on a table or index whose key has one partition key attribute and at most one sort key attribute.
 * Errors: ValidationException.
 */
export function planSelect({ target, where, order }: Query, key: KeySchema): Plan {
  checkOrder(order, where, key)
  const found = branchesOf(where, key)
  const { branches, refusal } = found.kind === 'keyed' ? found : { branches: [], refusal: undefined }
  const isSought = branches.length > 0 && branches.length <= MAX_SEEKS
  // Only reads by branch can leave one out.
  if (refusal && !isSought) throw refusal
  const reads = isSought ? branchReads(branches, where!, key) : narrowedReads(where, key)
  if (reads === undefined || reads.partitions.length > MAX_HASH_VALUES) {
    if (reads && found.kind !== 'scan') throw validation('Too many decomposed read operations for a given query.')
    if (order.length > 0) throw validation(`Must have at least one non-optional hash key condition in ${CLAUSE}`)
    return { kind: 'scan', filter: where }
  }
  const isWholeKey = ({ range }: Branch) =>
    target.index === undefined && (key.range.length === 0 || range?.operator === '=')
  if (branches.some(isWholeKey)) reads.partitions.sort((a, b) => compareScalars(a.hash, b.hash)!)
  // With ORDER BY, the items of a partition key descend unless it names the sort key.
  const reverse = rangeOrder(order, key)?.descending ?? order.length > 0
  const wholeKeys = isSought && branches.every(isWholeKey)
  return { ...ordered(reads, order, key, reverse), keyed: found.kind !== 'scan', wholeKeys, refusal }
}

function branchReads(branches: Branch[], where: Condition, key: KeySchema): Reads {
  const partitions = byPartitionKey(branches).map(sharing => ({
    hash: sharing[0]!.hash,
    ranges: ascending(sharing.flatMap(({ range }) => range ?? []))!,
  }))
  const names = keyAttributes(key).map(({ name }) => name)
  const isCovered = (term: Condition): boolean =>
    'terms' in term ? term.terms.every(isCovered) : testsKey(term, names)
  return { partitions, filter: conjunction(conjuncts(where).filter(term => !isCovered(term))) }
}

function rangeOrder(order: OrderTerm[], key: KeySchema): OrderTerm | undefined {
  return order.find(({ attribute }) => attribute !== key.hash[0]!.name)
}

function ordered({ partitions, filter }: Reads, order: OrderTerm[], key: KeySchema, reverse: boolean) {
  const hashOrder = order.find(({ attribute }) => attribute === key.hash[0]!.name)
  if (hashOrder) partitions.sort((a, b) => compareScalars(a.hash, b.hash)! * (hashOrder.descending ? -1 : 1))
  const lookups = partitions.flatMap(({ hash, ranges }): Lookup[] => {
    if (ranges.length === 0) return [{ hash: [hash], range: [] }]
    return (reverse ? ranges.toReversed() : ranges).map(range => ({ hash: [hash], range: [range] }))
  })
  const merged = partitions.length > 1 && order.length > 0 && order[0] !== hashOrder
  return { kind: 'query' as const, lookups, filter, merged, reverse }
}

/** ORDER BY requires a WHERE clause and accepts only key attributes. */
function checkOrder(order: OrderTerm[], where: Condition | undefined, key: KeySchema): void {
  if (order.length === 0) return
  if (where === undefined) throw validation('Must have WHERE clause in the statement when using ORDER BY clause.')
  const names = keyAttributes(key).map(({ name }) => name)
  for (const { attribute } of order) {
    if (names.includes(attribute)) continue
    throw validation(`Attribute ${attribute} in ORDER BY clause must be part of the primary key`)
  }
}

/** Tells whether an equality or IN outside every OR names the partition keys. */
export function namesPartitionKeys(where: Condition | undefined, { hash }: KeySchema): boolean {
  return conjuncts(where).some(term => term.kind !== 'or' && choiceOf(term, hash[0]!.name))
}

export type ItemPlan = { key: Item; rest: Condition | undefined }

/**
 * Splits a WHERE clause into equalities on the whole key and the remaining condition. Returns undefined if a key
 * attribute has no equality. The caller checks the key's types.
 */
export function planItem(where: Condition | undefined, key: KeySchema): ItemPlan | undefined {
  const rest = conjuncts(where)
  const item: Item = {}
  for (const { name } of keyAttributes(key)) {
    const value = takeTerm(rest, name, ({ operator }) => operator === '=')?.values[0] ?? takeOnlyChoice(rest, name)
    if (value === undefined) return undefined
    setOwn(item, name, value)
  }
  return { key: item, rest: conjunction(rest) }
}

/** An IN with one value counts as an equality. */
function takeOnlyChoice(rest: Condition[], attribute: string): AttributeValue | undefined {
  const at = rest.findIndex(term => term.kind === 'in' && choiceOf(term, attribute)?.values.length === 1)
  return at < 0 ? undefined : choiceOf(rest.splice(at, 1)[0]!, attribute)!.values[0]
}
