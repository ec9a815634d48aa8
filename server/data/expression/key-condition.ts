/** Validates key conditions and matches them against a key schema. */
import type { RangeCondition } from '../codec/range.ts'
import { type DynamoError, invalidParameter, validation } from '../model/errors.ts'
import type { AttributeValue } from '../model/item.ts'
import { checkKeySizes } from '../model/key.ts'
import type { KeyAttribute, KeySchema } from '../model/schema.ts'
import { sizeOf } from '../model/size.ts'
import type { Comparator, Condition, KeyConditionTerm, Operand, Path } from './bound.ts'
import { refusal } from './draft.ts'

/** The terms of a bound KeyConditionExpression, in the order of the text. */
export function keyConditionTerms(condition: Condition): KeyConditionTerm[] {
  const terms: KeyConditionTerm[] = []
  for (const part of conjuncts(condition)) {
    const term = keyConditionTerm(part)
    if (terms.some(other => other.attribute === term.attribute)) {
      throw invalid('KeyConditionExpressions must only contain one condition per key')
    }
    terms.push(term)
  }
  return terms
}

function conjuncts(condition: Condition): Condition[] {
  return condition.kind === 'and' ? condition.terms.flatMap(conjuncts) : [condition]
}

function keyConditionTerm(condition: Condition): KeyConditionTerm {
  switch (condition.kind) {
    case 'compare': {
      if (condition.comparator === '<>') throw invalidOperator()
      return comparisonTerm(condition.comparator, condition.left, condition.right)
    }
    case 'between': {
      const { operand, low, high } = condition
      return leadingTerm('BETWEEN', [operand, low, high])
    }
    case 'beginsWith':
      return leadingTerm('begins_with', [condition.operand, condition.prefix])
    default:
      throw invalidOperator()
  }
}

function invalid(text: string): DynamoError {
  return refusal('KeyConditionExpression', text)
}

function invalidOperator(): DynamoError {
  return invalid('Invalid operator used in KeyConditionExpression')
}

type Ordering = Exclude<Comparator, '<>'>
/** Maps each comparator to its equivalent with swapped operands. */
export const MIRRORED: Record<Ordering, Ordering> = { '=': '=', '<': '>', '<=': '>=', '>': '<', '>=': '<=' }

function comparisonTerm(comparator: Ordering, left: Operand, right: Operand): KeyConditionTerm {
  const attribute = keyAttribute(onlyPath([left, right]))
  const [operator, constant] = 'path' in left ? [comparator, right] : [MIRRORED[comparator], left]
  return { attribute, operator, values: constants([constant]) }
}

function leadingTerm(operator: 'BETWEEN' | 'begins_with', operands: Operand[]): KeyConditionTerm {
  const path = onlyPath(operands)
  if (!('path' in operands[0]!)) {
    throw invalidCondition(`${operator} operator must have the key attribute as its first operand`)
  }
  return { attribute: keyAttribute(path), operator, values: constants(operands.slice(1)) }
}

/** Returns the path among the operands, and throws unless there is exactly one. */
function onlyPath(operands: Operand[]): Path {
  if (operands.some(operand => 'size' in operand)) {
    throw invalid('KeyConditionExpressions cannot contain nested operations')
  }
  const paths = operands.filter(operand => 'path' in operand).map(({ path }) => path)
  if (paths.length > 1) throw invalidCondition('Multiple attribute names used in one condition')
  if (paths.length === 0) throw invalidCondition('No key attribute specified')
  return paths[0]!
}

function invalidCondition(text: string): DynamoError {
  return validation(`Invalid condition in KeyConditionExpression: ${text}`)
}

function keyAttribute(path: Path): string {
  if (path.length > 1) throw invalid('KeyConditionExpressions cannot have conditions on nested attributes')
  return path[0] as string
}

function constants(operands: Operand[]): AttributeValue[] {
  return operands.filter(operand => 'value' in operand).map(({ value }) => value)
}

export type ResolvedKeyCondition = { hash: AttributeValue[]; range: RangeCondition[] }

/**
 * Returns one value per hash attribute and the conditions on the leading range attributes, in schema order. All
 * conditions except the last must be equalities. It checks, in this order: the number of conditions, the types of the
 * hash values, the operator on a single hash attribute, attributes outside the key, and the rest.
 * Errors: ValidationException.
 */
export function resolveKeyCondition(terms: KeyConditionTerm[], key: KeySchema): ResolvedKeyCondition {
  const attributes = [...key.hash, ...key.range]
  if (terms.length === 0) throw validation('Conditions can be of length 1 or 2 only')
  if (terms.length > attributes.length) {
    throw validation(
      `The number of query conditions (${terms.length}) exceeds the number of key attributes defined in the schema ` +
        `(${attributes.length})`,
    )
  }
  const found = attributes.map(({ name }) => terms.find(term => term.attribute === name))
  for (let i = 0; i < key.hash.length; i++) checkTypes(attributes[i]!, found[i]?.values ?? [])
  if (key.hash.length === 1 && found[0] !== undefined && found[0].operator !== '=') throw notSupported()
  const used = found.filter(term => term !== undefined)
  if (used.length < terms.length) missing(attributes[found.indexOf(undefined)]!)
  if (key.hash.length > 1 || key.range.length > 1) checkEqualities(terms, key)
  else if (found[0] === undefined) missing(attributes[0]!)
  // The conditions are now known to cover the leading attributes without a gap.
  for (let i = 0; i < used.length; i++) checkConstants(attributes[i]!, used[i]!.values)
  return {
    hash: used.slice(0, key.hash.length).map(term => term.values[0]!),
    range: used.slice(key.hash.length).map(({ operator, values }) => ({ operator, values })),
  }
}

/** Applies the size limits of keys. BETWEEN counts its larger bound. Errors: ValidationException. */
export function checkKeyConditionSize({ hash, range }: ResolvedKeyCondition): void {
  let hashBytes = 0
  let rangeBytes = 0
  for (const value of hash) hashBytes += sizeOf(value)
  for (const { values } of range) rangeBytes += Math.max(sizeOf(values[0]!), values[1] ? sizeOf(values[1]) : 0)
  checkKeySizes(hashBytes, rangeBytes)
}

/** A multi-attribute key needs equalities on all hash attributes and on the range attributes before the last one used. */
function checkEqualities(terms: KeyConditionTerm[], key: KeySchema): void {
  const operatorOf = ({ name }: KeyAttribute) => terms.find(term => term.attribute === name)?.operator
  const check = (keyType: string, attributes: KeyAttribute[], reason = '') => {
    const lacking = attributes.filter(attribute => operatorOf(attribute) !== '=').map(({ name }) => name)
    if (lacking.length === 0) return
    throw validation(
      `${keyType} key attributes ${lacking.join(', ')} must have equality conditions specified in the query${reason}`,
    )
  }
  check('HASH', key.hash)
  const last = key.range.findLastIndex(attribute => operatorOf(attribute) !== undefined)
  if (last < 1) return
  check('RANGE', key.range.slice(0, last), ` because a condition is present on key attribute ${key.range[last]!.name}`)
}

function missing(attribute: KeyAttribute): never {
  throw validation(`Query condition missed key schema element: ${attribute.name}`)
}

function notSupported(): DynamoError {
  return validation('Query key condition not supported')
}

function checkTypes({ type }: KeyAttribute, values: AttributeValue[]): void {
  for (const value of values) {
    if (value[type] === undefined) throw invalidParameter('Condition parameter type does not match schema type')
  }
}

function checkConstants(attribute: KeyAttribute, values: AttributeValue[]): void {
  const { name, type } = attribute
  checkTypes(attribute, values)
  for (const value of values) {
    if (value[type] !== '') continue
    throw validation(
      'One or more parameter values are not valid. The AttributeValue for a key attribute cannot contain an empty ' +
        `${type === 'B' ? 'binary' : 'string'} value. Key: ${name}`,
    )
  }
}
