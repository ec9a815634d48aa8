/** JSON scalars and the texts of SerializationException. */
import { type DynamoError, service } from '../../data/model/errors.ts'

export type JsonObject = { [name: string]: unknown }
export type JavaType = 'String' | 'Boolean' | 'Integer' | 'Long' | 'Double' | 'Date'

export function serialization(message: string): DynamoError {
  return service('SerializationException', message)
}

/** DynamoDB gives no message for an array in the place of any other type. */
export function unexpectedArray(): DynamoError {
  return serialization('')
}

/** Builds the error for a value that cannot be converted to the Java type. */
export function refusedScalar(value: unknown, java: JavaType): DynamoError {
  if (Array.isArray(value)) return unexpectedArray()
  if (typeof value === 'object') return serialization('Start of structure or map found where not expected')
  return serialization(`${token(value)} cannot be converted to ${java}`)
}

function token(value: unknown): string {
  if (typeof value === 'string') return 'STRING_VALUE'
  if (typeof value === 'boolean') return value ? 'TRUE_VALUE' : 'FALSE_VALUE'
  return Number.isInteger(value) ? 'NUMBER_VALUE' : 'DECIMAL_VALUE'
}

/** Converts a boolean, which DynamoDB also accepts as a string. */
export function booleanOf(value: unknown): boolean {
  if (typeof value === 'boolean') return value
  if (typeof value !== 'string') throw refusedScalar(value, 'Boolean')
  if (/^(?:true|1|yes)$/i.test(value)) return true
  if (/^(?:false|0|no)$/i.test(value)) return false
  throw serialization('Unexpected token received from parser')
}

/** Converts a number like a Java cast, which truncates fractions and clamps to the range of the type. */
export function numberOf(value: unknown, java: 'Integer' | 'Long' | 'Double' | 'Date'): number {
  if (typeof value !== 'number') throw refusedScalar(value, java)
  if (java === 'Integer') return saturated(Math.trunc(value), -(2 ** 31), 2 ** 31 - 1)
  if (java === 'Long') return saturated(Math.trunc(value), -(2 ** 63), 2 ** 63)
  return saturated(value, -Number.MAX_VALUE, Number.MAX_VALUE)
}

/** Adding 0 turns -0 into 0. */
function saturated(value: number, min: number, max: number): number {
  return Math.min(Math.max(value, min), max) + 0
}
