/** Splits a WHERE clause into key lookups and a remaining filter. */
import { queryRange, type RangeCondition } from '../codec/range.ts'
import type { Condition, KeyConditionTerm } from '../expression/bound.ts'
import { resolveKeyCondition } from '../expression/key-condition.ts'
import { conditionPaths } from '../expression/paths.ts'
import { compareScalars } from '../model/compare.ts'
import { validation } from '../model/errors.ts'
import { type AttributeValue, type Item, setOwn } from '../model/item.ts'
import { type KeyAttribute, type KeySchema, keyAttributes } from '../model/schema.ts'
import type { Select } from './bind.ts'
import { choiceOf, conjunction, conjuncts, distinct, equality, keyBranches, keyTerm } from './conjuncts.ts'
import type { OrderTerm } from './syntax.ts'

const MAX_HASH_VALUES = 50
/** A statement that names more combinations of partition key and sort key filters the sort key instead of seeking it. */
const MAX_SEEKS = 100
const OVERLAPPING = 'Overlapping conditions with range keys are not supported in where clause'

/** The key condition of one Query. */
export type Lookup = { hash: AttributeValue[]; range: RangeCondition[] }

export type Plan =
  | { kind: 'scan'; filter: Condition | undefined }
  | {
      kind: 'query'
      /** The lookups run one after another or, if `merged`, together in sort key order. */
      lookups: Lookup[]
      merged: boolean
      reverse: boolean
      filter: Condition | undefined
    }

/**
 * Plans a SELECT on a table or index whose key has one partition key attribute and at most one sort key attribute.
 * Keys that are named by an equality, an IN, or an OR of these are looked up instead of scanned, and so are the
 * sort key ranges of an OR.
 * Errors: ValidationException.
 */
export function planSelect({ where, order }: Pick<Select, 'where' | 'order'>, key: KeySchema): Plan {
  checkOrder(order, where, key)
  checkBranches(where, key)
  const rest = conjuncts(where)
  const { name, type } = key.hash[0]!
  const named = takeHashValues(rest, key.hash[0]!)
  if (named === undefined) {
    if (order.length > 0) throw validation(`Must have at least one non-optional hash key condition in ${CLAUSE}`)
    return { kind: 'scan', filter: where }
  }
  // DynamoDB refuses a partition key of the wrong type, except beside a closed range, where it matches nothing.
  const isClosed = keyAttributes(key).some(attribute => hasClosedRange(rest, attribute))
  const hashes = isClosed ? named.filter(value => value[type] !== undefined) : named
  const hashOrder = order.find(({ attribute }) => attribute === name)
  const rangeOrder = order.find(({ attribute }) => attribute !== name)
  const reverse = rangeOrder?.descending === true
  const ranges = key.range[0] ? takeRanges(rest, key.range[0], MAX_SEEKS / named.length) : [[]]
  if (reverse) ranges.reverse()
  const lookups = hashes.flatMap(hash =>
    ranges.map(range => resolveKeyCondition([equality(name, hash), ...range], key)),
  )
  if (hashOrder) lookups.sort((a, b) => compareScalars(a.hash[0]!, b.hash[0]!)! * (hashOrder.descending ? -1 : 1))
  const merged = hashes.length > 1 && rangeOrder !== undefined && rangeOrder === order[0]
  return { kind: 'query', lookups, filter: conjunction(rest), merged, reverse }
}

/**
 * Refuses an OR in which one branch reads all items of a partition key and another looks up sort keys of it. DynamoDB
 * makes such branches separate reads, unless one of them needs a scan.
 * Errors: ValidationException.
 */
export function checkBranches(where: Condition | undefined, { hash, range }: KeySchema): void {
  const sortKey = range[0]?.name
  if (where?.kind !== 'or' || sortKey === undefined) return
  const whole = new Set<string>()
  const partial = new Set<string>()
  for (const branch of where.terms) {
    const terms = conjuncts(branch)
    const equal = takeTerm(terms, hash[0]!.name, ['='])
    const bounds = terms.filter(term => conditionPaths(term).some(path => path[0] === sortKey))
    if (equal === undefined || bounds.some(term => keyTerm(term, sortKey) === undefined)) return
    const keys = bounds.length === 0 ? whole : partial
    keys.add(JSON.stringify(equal.values))
  }
  if ([...whole].some(key => partial.has(key))) throw validation(OVERLAPPING)
}

/** Tells whether a term outside any mixed OR names the partition keys. */
export function namesPartitionKeys(where: Condition | undefined, { hash }: KeySchema): boolean {
  return conjuncts(where).some(term => choiceOf(term, hash[0]!.name)?.exact)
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
    const value = takeTerm(rest, name, ['='])?.values[0] ?? takeOnlyChoice(rest, name)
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

function takeHashValues(rest: Condition[], attribute: KeyAttribute): AttributeValue[] | undefined {
  const choices = rest.map(term => choiceOf(term, attribute.name))
  const fewest = Math.min(...choices.map(choice => choice?.values.length ?? Number.POSITIVE_INFINITY))
  const at = choices.findIndex(choice => choice?.values.length === fewest)
  const choice = choices[at]
  if (choice === undefined) return undefined
  const values = distinct(choice.values)
  if (values.length > MAX_HASH_VALUES) throw validation('Too many decomposed read operations for a given query.')
  if (!choice.exact) return values
  const [term] = rest.splice(at, 1)
  if (keyBranches(term!, attribute.name)!.length > values.length) throw validation(OVERLAPPING)
  return values
}

/** Returns the sort key condition of each lookup, in ascending order, and removes the terms it used from `rest`. */
function takeRanges(rest: Condition[], attribute: KeyAttribute, maxSeeks: number): KeyConditionTerm[][] {
  const { name } = attribute
  const equal = takeTerm(rest, name, ['='])
  if (equal) return [[equal]]
  const keys = takeBranches(rest, attribute, maxSeeks, ({ operator }) => operator === '=')
  if (keys) return keys
  const term = takeTerm(rest, name)
  return term ? [[term]] : (takeBranches(rest, attribute, maxSeeks) ?? [[]])
}

/** Removes the OR or IN with the fewest alternatives that can all be looked up, and returns these in ascending order. */
function takeBranches(
  rest: Condition[],
  { name, type }: KeyAttribute,
  maxSeeks: number,
  accepts: (term: KeyConditionTerm) => boolean = () => true,
): KeyConditionTerm[][] | undefined {
  // An empty value or one of another type is no key. As a filter, it matches nothing.
  const isLookup = (term: KeyConditionTerm) => accepts(term) && term.values.every(value => value[type])
  const [fewest] = rest
    .map((term, at) => ({ at, branches: keyBranches(term, name) ?? [] }))
    .filter(({ branches }) => branches.length > 0 && branches.length <= maxSeeks && branches.every(isLookup))
    .sort((a, b) => a.branches.length - b.branches.length)
  if (fewest === undefined) return undefined
  rest.splice(fewest.at, 1)
  const sorted = fewest.branches
    .map(term => ({ term, ...queryRange([], [term]) }))
    .sort((a, b) => a.from.compare(b.from))
  if (sorted.some(({ from }, i) => i > 0 && from.compare(sorted[i - 1]!.to) < 0)) throw validation(OVERLAPPING)
  return sorted.map(({ term }) => [term])
}

/** Tells whether the terms limit the attribute from below and from above. */
function hasClosedRange(terms: Condition[], { name }: KeyAttribute): boolean {
  const operators = terms.map(term => keyTerm(term, name)?.operator)
  const has = (...wanted: string[]) => operators.some(operator => operator !== undefined && wanted.includes(operator))
  return has('>', '>=', 'BETWEEN') && has('<', '<=', 'BETWEEN')
}

function takeTerm(rest: Condition[], attribute: string, operators?: string[]): KeyConditionTerm | undefined {
  for (let i = 0; i < rest.length; i++) {
    const term = keyTerm(rest[i]!, attribute)
    if (term === undefined || operators?.includes(term.operator) === false) continue
    rest.splice(i, 1)
    return term
  }
  return undefined
}

const CLAUSE = 'WHERE clause when using ORDER BY clause.'

/** ORDER BY accepts only key attributes and requires a WHERE clause. Errors: ValidationException. */
export function checkOrder(order: OrderTerm[], where: Condition | undefined, key: KeySchema): void {
  if (order.length === 0) return
  const names = keyAttributes(key).map(({ name }) => name)
  for (const { attribute } of order) {
    if (names.includes(attribute)) continue
    throw validation(`Attribute ${attribute} in ORDER BY clause must be part of the primary key`)
  }
  if (where === undefined) throw validation('Must have WHERE clause in the statement when using ORDER BY clause.')
}
