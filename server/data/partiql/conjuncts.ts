/** Finds the constraints that the terms of a WHERE clause put on one key attribute. */
import type { Condition, KeyConditionTerm, Operand } from '../expression/bound.ts'
import { MIRRORED } from '../expression/key-condition.ts'
import type { AttributeValue } from '../model/item.ts'

/** Splits a condition at its top-level ANDs. */
export function conjuncts(where: Condition | undefined): Condition[] {
  if (where === undefined) return []
  return where.kind === 'and' ? where.terms.flatMap(conjuncts) : [where]
}

/** Joins terms with AND. Returns undefined for an empty list. */
export function conjunction(terms: Condition[]): Condition | undefined {
  return terms.length > 1 ? { kind: 'and', terms } : terms[0]
}

/** Converts a term to a key condition on the attribute, or returns undefined if a Query cannot look it up. */
export function keyTerm(condition: Condition, attribute: string): KeyConditionTerm | undefined {
  switch (condition.kind) {
    case 'compare': {
      const { comparator, left, right } = condition
      if (comparator === '<>') return undefined
      if (isAttribute(left, attribute)) return termOf(attribute, comparator, [right])
      return isAttribute(right, attribute) ? termOf(attribute, MIRRORED[comparator], [left]) : undefined
    }
    case 'between': {
      const { operand, low, high } = condition
      return isAttribute(operand, attribute) ? termOf(attribute, 'BETWEEN', [low, high]) : undefined
    }
    case 'beginsWith': {
      const { operand, prefix } = condition
      return isAttribute(operand, attribute) ? termOf(attribute, 'begins_with', [prefix]) : undefined
    }
    default:
      return undefined
  }
}

/** Removes the first term that is an accepted key condition on the attribute, and returns that condition. */
export function takeTerm(
  rest: Condition[],
  attribute: string,
  accepts: (term: KeyConditionTerm) => boolean,
): KeyConditionTerm | undefined {
  for (const [i, condition] of rest.entries()) {
    const term = keyTerm(condition, attribute)
    if (term === undefined || !accepts(term)) continue
    rest.splice(i, 1)
    return term
  }
  return undefined
}

export function isAttribute(operand: Operand, attribute: string | undefined): boolean {
  return 'path' in operand && operand.path.length === 1 && operand.path[0] === attribute
}

function termOf(
  attribute: string,
  operator: KeyConditionTerm['operator'],
  operands: Operand[],
): KeyConditionTerm | undefined {
  const values = constantsOf(operands)
  return values && { attribute, operator, values }
}

/** Returns the operands' values if all of them are constants. */
function constantsOf(operands: Operand[]): AttributeValue[] | undefined {
  const values = operands.flatMap(operand => ('value' in operand ? [operand.value] : []))
  return values.length === operands.length ? values : undefined
}

/**
 * Returns the alternatives of an OR or IN as key conditions, or undefined unless all are lookups of the attribute. A
 * value that is repeated within one IN counts once.
 */
export function keyBranches(condition: Condition, attribute: string): KeyConditionTerm[] | undefined {
  if (condition.kind === 'or') {
    const branches = condition.terms.map(term => keyBranches(term, attribute))
    return branches.every(branch => branch !== undefined) ? branches.flat() : undefined
  }
  const term = keyTerm(condition, attribute)
  if (term !== undefined) return [term]
  const choice = condition.kind === 'in' ? choiceOf(condition, attribute) : undefined
  return choice && distinct(choice.values).map(value => equality(attribute, value))
}

function equality(attribute: string, value: AttributeValue): KeyConditionTerm {
  return { attribute, operator: '=', values: [value] }
}

export function distinct(values: AttributeValue[]): AttributeValue[] {
  return [...new Map(values.map(value => [JSON.stringify(value), value])).values()]
}

/** The values that a condition allows. It is `exact` if the condition requires nothing else. */
export type Choice = { values: AttributeValue[]; exact: boolean }

/** Returns the values that the condition allows for the attribute, or undefined if it does not list them. */
export function choiceOf(condition: Condition, attribute: string): Choice | undefined {
  switch (condition.kind) {
    case 'compare': {
      const term = keyTerm(condition, attribute)
      return term?.operator === '=' ? { values: term.values, exact: true } : undefined
    }
    case 'in': {
      if (!isAttribute(condition.operand, attribute)) return undefined
      const values = constantsOf(condition.choices)
      return values && { values, exact: true }
    }
    case 'or': {
      const choices = condition.terms.map(term => choiceOf(term, attribute))
      if (!choices.every(choice => choice !== undefined)) return undefined
      return { values: choices.flatMap(({ values }) => values), exact: choices.every(({ exact }) => exact) }
    }
    case 'and': {
      const choices = condition.terms.flatMap(term => choiceOf(term, attribute) ?? [])
      const fewest = choices.sort((a, b) => a.values.length - b.values.length)[0]
      return fewest && { values: fewest.values, exact: false }
    }
    default:
      return undefined
  }
}
