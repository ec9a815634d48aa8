/** The operand types that operators and functions accept. */
import { type AttributeType, type AttributeValue, typeOf } from '../model/item.ts'

export const ORDERED: AttributeType[] = ['S', 'N', 'B']
export const SIZED: AttributeType[] = ['S', 'B', 'SS', 'NS', 'BS', 'L', 'M']
export const SEARCHABLE: AttributeType[] = ['S', 'B', 'SS', 'NS', 'BS', 'L']
export const SETS: AttributeType[] = ['SS', 'NS', 'BS']
export const ADDABLE: AttributeType[] = ['N', ...SETS]

/** Returns the message for a wrong operand type. */
export function wrongType(operator: string, type: string): string {
  return `Incorrect operand type for operator or function; operator or function: ${operator}, operand type: ${type}`
}

const LONG_NAMES: Partial<Record<AttributeType, string>> = {
  S: 'STRING',
  N: 'NUMBER',
  B: 'BINARY',
  BOOL: 'BOOLEAN',
  L: 'LIST',
  M: 'MAP',
}

/** Returns the message for a wrong operand of ADD or DELETE. DynamoDB names the type set of ADD for both. */
export function wrongActionType(action: 'ADD' | 'DELETE', value: AttributeValue): string {
  const type = typeOf(value)
  return `Incorrect operand type for operator or function; operator: ${action}, operand type: ${LONG_NAMES[type] ?? type}, typeSet: ALLOWED_FOR_ADD_OPERAND`
}

/** Formats a constant for error messages: `AttributeValue: {N:1}`. */
export function printValue(value: AttributeValue): string {
  const type = typeOf(value)
  return `AttributeValue: {${type}:${value[type]}}`
}
