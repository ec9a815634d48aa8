/**
 * Checks the JSON types of attribute values. This is on the hot path of every write, so it does not use generic shapes.
 * `data/model/value.ts` validates the contents afterwards.
 */

import { refusals } from '../../data/model/error-texts.ts'
import { DynamoError, validation } from '../../data/model/errors.ts'
import { setOwn } from '../../data/model/item.ts'
import { JSON_NULL, MAX_DECODED_DEPTH, refusedValue } from '../../data/model/value.ts'
import { checkPadded, normalizeBase64 } from './base64.ts'
import { booleanOf, type JsonObject, refusedScalar, serialization, unexpectedArray } from './scalar.ts'

export const tooDeep = refusals.tooDeep

/** Checks a map of attribute values in place. A null becomes `JSON_NULL`, which validation refuses. */
export function convertItem(item: unknown, depth = 1): void {
  if (typeof item !== 'object') throw serialization('Unexpected field type')
  if (Array.isArray(item)) throw unexpectedArray()
  const values = item as JsonObject
  for (const name in values) {
    const value = values[name]
    if (value === null) setOwn(values, name, JSON_NULL)
    else convertElement(value, depth)
  }
}

/** Works like `convertItem`, but refuses URL-safe base64. The API alters it, as DynamoDB does; an import must not. */
export function convertImportedItem(item: unknown): void {
  forEachBlob(membersOf(item), blob => {
    if (/[-_]/.test(blob)) throw serialization('A binary value contains - or _. Use standard base64, with + and /.')
    if (/=[^=]/.test(blob)) throw serialization('A binary value contains = before its end. Use standard base64.')
  })
  convertItem(item)
}

/**
 * Checks a parameter of a statement, whose binaries must have their padding. A null in a set fails only that statement
 * of a batch, so its error is left to validation.
 */
export function convertParameter(value: unknown): unknown {
  forEachBlob([value], checkPadded)
  try {
    convertAttributeValue(value)
    return value
  } catch (error) {
    if (error instanceof DynamoError && error.code === 'ValidationException') return refusedValue(error)
    throw error
  }
}

/** Visits the binaries in attribute values whose JSON types have not been checked yet. It empties `pending`. */
function forEachBlob(pending: unknown[], visit: (blob: string) => void): void {
  while (pending.length > 0) {
    const { B, BS, M, L } = (pending.pop() ?? {}) as JsonObject
    if (typeof B === 'string') visit(B)
    for (const blob of membersOf(BS)) if (typeof blob === 'string') visit(blob)
    for (const value of membersOf(M)) pending.push(value)
    for (const value of membersOf(L)) pending.push(value)
  }
}

function membersOf(value: unknown): unknown[] {
  return typeof value === 'object' && value !== null ? Object.values(value) : []
}

/** Checks one attribute value that is a structure's member, in place. */
export function convertAttributeValue(value: unknown): void {
  if (typeof value !== 'object') throw serialization('Unexpected field type')
  convertElement(value, 1)
}

/** Checks a value inside a map or list. */
function convertElement(value: unknown, depth: number): void {
  if (typeof value !== 'object') throw serialization('Unexpected value type in payload')
  if (Array.isArray(value)) throw unexpectedArray()
  const members = value as JsonObject
  for (const type in members) {
    const member = members[type]
    // Excess depth is cut off here and refused by validation, so that errors keep the order of the request.
    if (member === null || depth > MAX_DECODED_DEPTH) delete members[type]
    else convertMember(members, type, member, depth)
  }
}

function convertMember(members: JsonObject, type: string, member: unknown, depth: number): void {
  switch (type) {
    case 'S':
    case 'N':
      if (typeof member !== 'string') throw refusedScalar(member, 'String')
      break
    case 'B':
      members.B = convertBlob(member)
      break
    case 'BOOL':
    case 'NULL':
      members[type] = booleanOf(member)
      break
    case 'M':
      convertItem(member, depth + 1)
      break
    case 'L':
      convertList(member, depth + 1)
      break
    case 'SS':
    case 'NS':
    case 'BS':
      convertSet(type, member)
      break
    default:
      delete members[type]
  }
}

function convertList(list: unknown, depth: number): void {
  const values = arrayOf(list)
  for (let i = 0; i < values.length; i++) {
    if (values[i] === null) values[i] = JSON_NULL
    else convertElement(values[i], depth)
  }
}

function convertSet(type: 'SS' | 'NS' | 'BS', set: unknown): void {
  const elements = arrayOf(set)
  for (let i = 0; i < elements.length; i++) {
    const element = elements[i]
    if (element === null) throw validation(NULL_IN_SET[type])
    if (type === 'BS') elements[i] = convertBlob(element)
    else if (typeof element !== 'string') throw refusedScalar(element, 'String')
  }
}

export function convertBlob(value: unknown): string {
  if (Array.isArray(value)) throw unexpectedArray()
  if (typeof value === 'object') throw refusedScalar(value, 'String')
  if (typeof value !== 'string') throw serialization('only base-64-encoded strings are convertible to bytes')
  return normalizeBase64(value)
}

function arrayOf(value: unknown): unknown[] {
  if (Array.isArray(value)) return value
  if (typeof value === 'object') throw serialization('Start of structure or map found where not expected')
  throw serialization('Unexpected field type')
}

const NULL_IN_SET = {
  SS: 'One or more parameter values were invalid: An string set may not have a null string as a member',
  NS: 'One or more parameter values were invalid: An number set  may not have a null string as a member',
  BS: 'One or more parameter values were invalid: Binary sets may not contain null or empty values',
}
