/**
 * Multiplies a WHERE clause out into branches, as DynamoDB does. An IN on a key attribute makes one branch for each
 * value, and an OR splits if it tests a key attribute. For example, `pk IN [1, 2] AND (sk < 3 OR sk > 7)` has four.
 */
import { queryRange } from '../codec/range.ts'
import type { Condition, KeyConditionTerm, Operand } from '../expression/bound.ts'
import { conditionPaths } from '../expression/paths.ts'
import { compareScalars } from '../model/compare.ts'
import { type DynamoError, validation } from '../model/errors.ts'
import { type AttributeValue, typeOf } from '../model/item.ts'
import { keySizeProblem } from '../model/key.ts'
import type { KeyAttribute, KeySchema } from '../model/schema.ts'
import { isAttribute, keyTerm } from './conjuncts.ts'

/** Branches multiply, so only the first ones are examined. */
const MAX_BRANCHES = 1000

/** A test of a key attribute. `term` is undefined if it compares the key with something other than values. */
type Test = { condition: Condition; term: KeyConditionTerm | undefined; id?: number }

/** The tests that a branch has of each key attribute, or `scan` if a Query could not take them. */
type Tests = { hash?: Test; range?: Test } | 'scan'

/** `ids` numbers the distinct tests, so that large values are compared only once. */
type Expansion = { hash: string; range: string | undefined; ids: Map<string, number> }

/** A branch with one partition key, and at most one test of the sort key. */
export type Branch = { hash: AttributeValue; range: KeyConditionTerm | undefined }

/**
 * A statement is a `scan` if any branch is. It is `uncounted` if it has too many branches to tell. `refusal` is the error
 * of the branches that cannot be read, which are left out.
 */
export type Branches = { kind: 'keyed'; branches: Branch[]; refusal?: DynamoError } | { kind: 'scan' | 'uncounted' }

/** Errors: ValidationException for invalid key values, for branches that overlap, and if no branch can be read. */
export function branchesOf(where: Condition | undefined, key: KeySchema): Branches {
  if (where === undefined) return { kind: 'scan' }
  const [hashKey, rangeKey] = [key.hash[0]!, key.range[0]]
  const all = expand({ hash: hashKey.name, range: rangeKey?.name, ids: new Map() }, where)
  const found: (Branch & { filtersOnKey: boolean })[] = []
  for (const tests of all) {
    if (tests === 'scan' || tests.hash === undefined) return { kind: 'scan' }
    const [hash, range] = [tests.hash.term!.values[0]!, tests.range?.term]
    if (range) checkKeyTypes(rangeKey!, range.values)
    checkKeyTypes(hashKey, [hash])
    found.push({ hash, range, filtersOnKey: tests.range !== undefined && range === undefined })
  }
  if (all.length > MAX_BRANCHES) return { kind: 'uncounted' }
  const branches: Branch[] = []
  let last: { hash: AttributeValue; refusal: DynamoError } | undefined
  for (const { filtersOnKey, ...branch } of found) {
    const refusal = filtersOnKey ? keyFilterError(rangeKey!) : sizeError(branch, key)
    if (!refusal) branches.push(branch)
    // DynamoDB names the last of them in key order.
    else if (!last || compareScalars(branch.hash, last.hash)! >= 0) last = { hash: branch.hash, refusal }
  }
  if (branches.length === 0) throw last!.refusal
  checkOverlaps(branches)
  return { kind: 'keyed', branches, refusal: last?.refusal }
}

function expand(expansion: Expansion, condition: Condition): Tests[] {
  if (!testsKey(condition, [expansion.hash, expansion.range])) return [{}]
  switch (condition.kind) {
    case 'or':
      return condition.terms.flatMap(term => expand(expansion, term)).slice(0, MAX_BRANCHES + 1)
    case 'and':
      return condition.terms.map(term => expand(expansion, term)).reduce((a, b) => product(expansion, a, b))
    case 'in': {
      const { operand: left, choices } = condition
      if (!isAttribute(left, expansion.hash) && !isAttribute(left, expansion.range)) return ['scan']
      return choices.map(right => testsOf(expansion, { kind: 'compare', comparator: '=', left, right }))
    }
    default:
      return [testsOf(expansion, condition)]
  }
}

/** Tells whether the condition mentions one of these attributes. */
export function testsKey(condition: Condition, names: (string | undefined)[]): boolean {
  return conditionPaths(condition).some(([name]) => names.includes(name as string))
}

function testsOf({ hash, range }: Expansion, condition: Condition): Tests {
  const term = keyTerm(condition, hash)
  if (term?.operator === '=') return { hash: { condition, term } }
  if (testsKey(condition, [hash]) || !lookedUp(condition).some(operand => isAttribute(operand, range))) return 'scan'
  return { range: { condition, term: keyTerm(condition, range!) } }
}

/** Returns the operands that could be the sort key, if a Query has this kind of test. */
function lookedUp(condition: Condition): Operand[] {
  if (condition.kind === 'compare') return condition.comparator === '<>' ? [] : [condition.left, condition.right]
  return condition.kind === 'between' || condition.kind === 'beginsWith' ? [condition.operand] : []
}

function product(expansion: Expansion, left: Tests[], right: Tests[]): Tests[] {
  const all: Tests[] = []
  for (const a of left) {
    for (const b of right) if (all.push(both(expansion, a, b)) > MAX_BRANCHES) return all
  }
  return all
}

/** A test that is repeated exactly counts once. */
function both(expansion: Expansion, a: Tests, b: Tests): Tests {
  if (a === 'scan' || b === 'scan') return 'scan'
  const differ = (one?: Test, other?: Test) => one && other && idOf(expansion, one) !== idOf(expansion, other)
  if (differ(a.hash, b.hash) || differ(a.range, b.range)) return 'scan'
  return { hash: a.hash ?? b.hash, range: a.range ?? b.range }
}

function idOf({ ids }: Expansion, test: Test): number {
  if (test.id !== undefined) return test.id
  const text = JSON.stringify(test.term ?? test.condition)
  test.id = ids.get(text) ?? ids.size
  ids.set(text, test.id)
  return test.id
}

/** Errors: ValidationException unless the values have the type of the key attribute. */
export function checkKeyTypes({ name, type }: KeyAttribute, values: AttributeValue[]): void {
  if (values.every(value => typeOf(value) === type)) return
  throw validation(`Key attribute's data type should match its data type in table's schema: Key ${name}`)
}

function keyFilterError({ name }: KeyAttribute): DynamoError {
  return validation(`Filter Expression can only contain non-primary key attributes: Primary key attribute: ${name}`)
}

/** Returns the error for a value that is longer than a key. Errors: ValidationException for an empty one. */
function sizeError({ hash, range }: Branch, key: KeySchema): DynamoError | undefined {
  const ofHash = keySizeProblem({ hash: key.hash, range: [] }, { [key.hash[0]!.name]: hash })
  const ofRange = range?.values.map(value =>
    keySizeProblem({ hash: [], range: key.range }, { [range.attribute]: value }),
  )
  return ofHash ?? ofRange?.find(Boolean)
}

function checkOverlaps(branches: Branch[]): void {
  if (branches.length === 1) return
  for (const sharing of byPartitionKey(branches)) {
    if (sharing.length === 1) continue
    if (sharing.every(({ range }) => range) && ascending(sharing.map(({ range }) => range!))) continue
    throw validation('Overlapping conditions with range keys are not supported in where clause')
  }
}

/** Groups the branches by partition key, in the order in which the keys are written. */
export function byPartitionKey(branches: Branch[]): Branch[][] {
  return [...Map.groupBy(branches, ({ hash }) => hash.S ?? hash.N ?? hash.B).values()]
}

/** Sorts tests of the sort key by their ranges. Returns undefined if two ranges overlap. */
export function ascending(terms: KeyConditionTerm[]): KeyConditionTerm[] | undefined {
  if (terms.length === 1) return terms
  const sorted = terms.map(term => ({ term, ...queryRange([], [term]) })).sort((a, b) => a.from.compare(b.from))
  const overlaps = sorted.some(({ from }, i) => i > 0 && from.compare(sorted[i - 1]!.to) < 0)
  return overlaps ? undefined : sorted.map(({ term }) => term)
}
