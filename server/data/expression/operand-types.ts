/** The operand types that operators and functions accept. */
import { type AttributeType, type AttributeValue, typeOf } from '../model/item.ts'
import type { Path } from './bound.ts'
import { printPath } from './paths.ts'

export const ORDERED: AttributeType[] = ['S', 'N', 'B']
export const SIZED: AttributeType[] = ['S', 'B', 'SS', 'NS', 'BS', 'L', 'M']
export const SEARCHABLE: AttributeType[] = ['S', 'B', 'SS', 'NS', 'BS', 'L']
export const SETS: AttributeType[] = ['SS', 'NS', 'BS']
export const ADDABLE: AttributeType[] = ['N', ...SETS]

/** Returns the message for a wrong operand type. */
export function wrongType(operator: string, type: string): string {
  return `Incorrect operand type for operator or function; operator or function: ${operator}, operand type: ${type}`
}

/** Returns the message for a first operand that is the same path as another. */
export function repeatedOperand(operator: string, path: Path): string {
  return (
    'The first operand must be distinct from the remaining operands for this operator or function; ' +
    `operator: ${operator}, first operand: ${printPath(path)}`
  )
}

const LONG_NAMES: Partial<Record<AttributeType, string>> = {
  S: 'STRING',
  N: 'NUMBER',
  B: 'BINARY',
  BOOL: 'BOOLEAN',
  L: 'LIST',
  M: 'MAP',
}

/** Returns the message for a wrong operand of ADD or DELETE. For a string or a number, both name the type set of ADD. */
export function wrongActionType(action: 'ADD' | 'DELETE', value: AttributeValue): string {
  const type = typeOf(value)
  const set = type === 'S' || type === 'N' ? 'ADD' : action
  const name = set === 'DELETE' && type === 'B' ? 'Binary' : (LONG_NAMES[type] ?? type)
  return `Incorrect operand type for operator or function; operator: ${action}, operand type: ${name}, typeSet: ALLOWED_FOR_${set}_OPERAND`
}

/** Formats a constant for error messages: `AttributeValue: {N:1}`. */
export function printValue(value: AttributeValue): string {
  const type = typeOf(value)
  return `AttributeValue: {${type}:${value[type]}}`
}
