/**
 * Finds the keys to which the top-level terms of a WHERE clause limit a read. This spares a scan for many statements
 * whose branches are not looked up one by one, such as `pk = 1 AND sk > 2 AND sk < 5`. It refuses nothing.
 */
import type { Condition, KeyConditionTerm } from '../expression/bound.ts'
import type { AttributeValue } from '../model/item.ts'
import type { KeyAttribute, KeySchema } from '../model/schema.ts'
import { ascending } from './branches.ts'
import { choiceOf, conjunction, conjuncts, distinct, keyBranches, takeTerm } from './conjuncts.ts'

/** A statement that names more combinations of partition key and sort key filters the sort key instead of seeking it. */
export const MAX_SEEKS = 100

/** The tests of the sort key ascend. Without any, the whole partition is read. */
export type Partition = { hash: AttributeValue; ranges: KeyConditionTerm[] }

/** The partitions are in written order. `filter` is the part of the clause that their keys do not cover. */
export type Reads = { partitions: Partition[]; filter: Condition | undefined }

/** Returns undefined if the clause does not list its partition keys. */
export function narrowedReads(where: Condition | undefined, key: KeySchema): Reads | undefined {
  const rest = conjuncts(where)
  const hashes = takeHashValues(rest, key.hash[0]!)
  if (hashes === undefined) return undefined
  const ranges = key.range[0] ? takeRanges(rest, key.range[0], MAX_SEEKS / hashes.length) : []
  // An empty value or one of another type is no key, so it matches nothing.
  const partitions = hashes.filter(value => value[key.hash[0]!.type]).map(hash => ({ hash, ranges }))
  return { partitions, filter: conjunction(rest) }
}

function takeHashValues(rest: Condition[], attribute: KeyAttribute): AttributeValue[] | undefined {
  const choices = rest.map(term => choiceOf(term, attribute.name))
  const fewest = Math.min(...choices.map(choice => choice?.values.length ?? Number.POSITIVE_INFINITY))
  const at = choices.findIndex(choice => choice?.values.length === fewest)
  const choice = choices[at]
  if (choice?.exact) rest.splice(at, 1)
  return choice && distinct(choice.values)
}

/** Prefers the narrowest kind of test, and removes the term that it uses from `rest`. */
function takeRanges(rest: Condition[], { name, type }: KeyAttribute, maxSeeks: number): KeyConditionTerm[] {
  const isRange = (term: KeyConditionTerm) => term.values.every(value => value[type])
  const isKey = (term: KeyConditionTerm) => term.operator === '=' && isRange(term)
  for (const accepts of [isKey, isRange]) {
    const term = takeTerm(rest, name, accepts)
    const terms = term ? [term] : takeAlternatives(rest, name, maxSeeks, accepts)
    if (terms) return terms
  }
  return []
}

/** Removes the OR or IN with the fewest alternatives that can all be looked up, and returns these in ascending order. */
function takeAlternatives(
  rest: Condition[],
  attribute: string,
  maxSeeks: number,
  accepts: (term: KeyConditionTerm) => boolean,
): KeyConditionTerm[] | undefined {
  const [fewest] = rest
    .map((term, at) => ({ at, terms: keyBranches(term, attribute) ?? [] }))
    .filter(({ terms }) => terms.length > 0 && terms.length <= maxSeeks && terms.every(accepts))
    .sort((a, b) => a.terms.length - b.terms.length)
  const terms = fewest && ascending(fewest.terms)
  if (terms) rest.splice(fewest!.at, 1)
  return terms
}
