/** Resolves the placeholders of a parsed condition and checks its operands. */

import { compareScalars } from '../model/compare.ts'
import { type AttributeType, type AttributeValue, typeOf } from '../model/item.ts'
import type { Condition, Operand, Path } from './bound.ts'
import { type Label, refusal } from './draft.ts'
import { ORDERED, printValue, repeatedOperand, SEARCHABLE, SIZED, wrongType } from './operand-types.ts'
import { samePath } from './paths.ts'
import { checkOperandCounts, resolvePath, resolveValue, type Scope } from './scope.ts'
import type { CallSyntax, ConditionSyntax, OperandSyntax, Parsed } from './syntax.ts'

type Binding = { scope: Scope; label: Label | undefined }

/** Throws the first fault from the left. An operator's own faults follow those within its operands. */
export function bindCondition(scope: Scope, label: Label | undefined, parsed: Parsed<ConditionSyntax>): Condition {
  checkOperandCounts(scope, label, parsed)
  return bind({ scope, label }, parsed.root)
}

function bind(binding: Binding, syntax: ConditionSyntax): Condition {
  switch (syntax.kind) {
    case 'and':
    case 'or':
      return { kind: syntax.kind, terms: syntax.terms.map(term => bind(binding, term)) }
    case 'not':
      return { kind: 'not', term: bind(binding, syntax.term) }
    case 'compare':
      return bindComparison(binding, syntax)
    case 'between':
      return bindBetween(binding, syntax)
    case 'in': {
      const operand = bindOperand(binding, syntax.operand)
      const choices = syntax.choices.map(choice => bindOperand(binding, choice))
      checkDistinct(binding, 'IN', operand, ...choices)
      return { kind: 'in', operand, choices }
    }
    case 'call':
      return bindCall(binding, syntax)
  }
}

function bindComparison(binding: Binding, syntax: ConditionSyntax & { kind: 'compare' }): Condition {
  const { comparator } = syntax
  const left = bindOperand(binding, syntax.left)
  const right = bindOperand(binding, syntax.right)
  checkDistinct(binding, comparator, left, right)
  if (comparator !== '=' && comparator !== '<>') checkTypes(binding, comparator, ORDERED, left, right)
  return { kind: 'compare', comparator, left, right }
}

function bindBetween(binding: Binding, syntax: ConditionSyntax & { kind: 'between' }): Condition {
  const operand = bindOperand(binding, syntax.operand)
  const low = bindOperand(binding, syntax.low)
  const high = bindOperand(binding, syntax.high)
  checkDistinct(binding, 'BETWEEN', operand, low, high)
  checkTypes(binding, 'BETWEEN', ORDERED, operand, low, high)
  if ('value' in low && 'value' in high) checkBounds(binding, low.value, high.value)
  return { kind: 'between', operand, low, high }
}

function checkBounds(binding: Binding, low: AttributeValue, high: AttributeValue): void {
  const bounds = () => `lower bound operand: ${printValue(low)}, upper bound operand: ${printValue(high)}`
  if (typeOf(low) !== typeOf(high)) {
    throw refusal(binding.label, `The BETWEEN operator requires same data type for lower and upper bounds; ${bounds()}`)
  } else if (compareScalars(low, high)! > 0) {
    throw refusal(
      binding.label,
      `The BETWEEN operator requires upper bound to be greater than or equal to lower bound; ${bounds()}`,
    )
  }
}

/** Binds a call whose function name and operand count the parser has already checked. */
function bindCall(binding: Binding, { name, operands }: CallSyntax): Condition {
  const operand = bindOperand(binding, operands[0]!)
  if (name === 'attribute_exists') return { kind: 'exists', path: requirePath(binding, name, operand) }
  if (name === 'attribute_not_exists') return { kind: 'notExists', path: requirePath(binding, name, operand) }
  const second = bindOperand(binding, operands[1]!)
  checkDistinct(binding, name, operand, second)
  if (name === 'attribute_type') return { kind: 'type', operand, type: requireType(binding, second) }
  if (name === 'begins_with') {
    checkTypes(binding, name, ['S', 'B'], operand, second)
    return { kind: 'beginsWith', operand, prefix: second }
  }
  checkTypes(binding, name, SEARCHABLE, operand)
  return { kind: 'contains', operand, needle: second }
}

function bindOperand(binding: Binding, syntax: OperandSyntax): Operand {
  if (syntax.kind === 'path') return { path: resolvePath(binding.scope, binding.label, syntax) }
  if (syntax.kind === 'value') return { value: resolveValue(binding.scope, binding.label, syntax) }
  const operand = bindOperand(binding, syntax.operands[0]!)
  checkTypes(binding, 'size', SIZED, operand)
  return { size: operand }
}

function checkDistinct({ label }: Binding, operator: string, first: Operand, ...rest: Operand[]): void {
  if (!('path' in first)) return
  const { path } = first
  if (rest.some(operand => 'path' in operand && samePath(operand.path, path))) {
    throw refusal(label, repeatedOperand(operator, path))
  }
}

function checkTypes(binding: Binding, operator: string, allowed: AttributeType[], ...operands: Operand[]): void {
  for (const operand of operands) {
    const type = constantType(operand)
    if (type !== undefined && !allowed.includes(type)) throw refusal(binding.label, wrongType(operator, type))
  }
}

/** Returns an operand's type if it does not depend on the item. */
function constantType(operand: Operand): AttributeType | undefined {
  if ('value' in operand) return typeOf(operand.value)
  return 'size' in operand ? 'N' : undefined
}

function requirePath(binding: Binding, name: string, operand: Operand): Path {
  if ('path' in operand) return operand.path
  throw refusal(binding.label, `Operator or function requires a document path; operator or function: ${name}`)
}

const TYPE_NAMES = ['S', 'SS', 'N', 'NS', 'B', 'BS', 'BOOL', 'NULL', 'L', 'M']
/** The errors of PartiQL list the types in another order. */
const STATEMENT_TYPE_NAMES = ['N', 'BS', 'L', 'B', 'NULL', 'M', 'S', 'SS', 'NS', 'BOOL']

function requireType({ label }: Binding, operand: Operand): AttributeType {
  if (!('value' in operand) || operand.value.S === undefined) {
    throw refusal(label, wrongType('attribute_type', constantType(operand) ?? '{NS,SS,L,BS,N,M,B,BOOL,NULL,S}'))
  }
  const name = operand.value.S
  if (TYPE_NAMES.includes(name)) return name as AttributeType
  const valid = label === undefined ? STATEMENT_TYPE_NAMES : TYPE_NAMES
  throw refusal(label, `Invalid attribute type name found; type: ${name}, valid types: {${valid.join(',')}}`)
}
