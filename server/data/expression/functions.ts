/** The functions of the expression language and where each is allowed. */
import { miscountText } from '../model/error-texts.ts'
import { type Draft, noteFault } from './draft.ts'
import type { SetSyntax } from './syntax.ts'

type Signature = {
  operands: number
  /** A function is a condition, an operand of a comparison, or part of a SET value. */
  use: 'condition' | 'operand' | 'update'
}

const FUNCTIONS = new Map<string, Signature>([
  ['attribute_exists', { operands: 1, use: 'condition' }],
  ['attribute_not_exists', { operands: 1, use: 'condition' }],
  ['attribute_type', { operands: 2, use: 'condition' }],
  ['begins_with', { operands: 2, use: 'condition' }],
  ['contains', { operands: 2, use: 'condition' }],
  ['size', { operands: 1, use: 'operand' }],
  ['if_not_exists', { operands: 2, use: 'update' }],
  ['list_append', { operands: 2, use: 'update' }],
])

/** Notes a function that does not exist or belongs to the other kind of expression. */
export function checkFunctionName(draft: Draft, name: string, kind: 'condition' | 'update'): void {
  const signature = FUNCTIONS.get(name)
  if (signature === undefined) noteFault(draft, 'function', `Invalid function name; function: ${name}`)
  else if ((signature.use === 'update') !== (kind === 'update')) {
    const article = kind === 'update' ? 'an' : 'a'
    noteFault(draft, 'function', `The function is not allowed in ${article} ${kind} expression; function: ${name}`)
  }
}

/** Records a condition function used as an operand, or `size` used as a condition. */
export function checkFunctionUse(draft: Draft, name: string, use: 'condition' | 'operand'): void {
  if (FUNCTIONS.get(name)?.use !== use) noteMisuse(draft, name)
}

/** Records a sum or difference that is an operand, and a `list_append` that is an operand of a function. */
export function checkNesting(draft: Draft, operator: string, operands: SetSyntax[]): void {
  for (const operand of operands) {
    if (operand.kind === 'arithmetic') noteMisuse(draft, operand.sign)
    else if (operand.kind === 'call' && operand.name === 'list_append' && FUNCTIONS.has(operator)) {
      noteMisuse(draft, operand.name)
    }
  }
}

function noteMisuse(draft: Draft, name: string): void {
  noteFault(draft, 'misuse', `The function is not allowed to be used this way in an expression; function: ${name}`)
}

export function checkOperandCount(draft: Draft, name: string, count: number): void {
  if (count !== FUNCTIONS.get(name)?.operands) noteFault(draft, 'count', miscountText(name, count))
}
