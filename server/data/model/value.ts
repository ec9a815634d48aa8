/** Validates items and attribute values. */
import { besideJsonNull, refusals } from './error-texts.ts'
import { type AttributeType, type AttributeValue, type Item, setOwn } from './item.ts'
import { fractionSize, normalizeNumber, numberSize } from './number.ts'
import { base64Size, DOCUMENT_SIZE, ELEMENT_SIZE, sumSizes, utf8Size } from './size.ts'

/** The maximum size of an item in bytes, including attribute names. */
export const MAX_ITEM_SIZE = 409_600

/** The maximum nesting depth. The value of a top-level attribute is at depth 1. */
const MAX_DEPTH = 32
/** Decoding cuts off deeper values, which protects the stack. */
export const MAX_DECODED_DEPTH = 100
export const MAX_NAME_SIZE = 65_535

/** Decoding puts this marker in the place of a JSON null, so that validation can report it. */
export const JSON_NULL: AttributeValue = Object.freeze({})

const deferredFaults = new WeakMap<AttributeValue, Error>()

/** Returns a marker for a value that decoding has refused. Validation throws the `fault`. */
export function refusedValue(fault: Error): AttributeValue {
  const marker = Object.freeze({})
  deferredFaults.set(marker, fault)
  return marker
}

/**
 * Validates a whole item for any write path, including its size, and normalizes its numbers.
 * Errors: ValidationException.
 * @param checksSize false if the caller checks the size later, because other errors rank before it
 * @returns the item's size in bytes
 */
export function validateItemToWrite(item: Item, checksSize = true): number {
  let size: number
  try {
    size = validateItem(item)
  } catch (error) {
    throw errorForJsonNulls(item) ?? error
  }
  if (checksSize) checkItemSize(size, refusals.itemTooLarge)
  return size
}

/** Enforces the item size limit. Every write path calls this function; only the error differs. */
export function checkItemSize(size: number, refusal: () => Error): void {
  if (size > MAX_ITEM_SIZE) throw refusal()
}

/** Returns the error for an item that contains JSON nulls. DynamoDB reports any other invalid value first. */
function errorForJsonNulls(item: Item): unknown {
  const names: (string | undefined)[] = []
  replaceJsonNulls({ M: item }, undefined, names)
  if (names.length === 0) return undefined
  try {
    validateItem(item)
    return refusals.jsonNull(names[0])
  } catch (error) {
    return besideJsonNull(error)
  }
}

/** Replaces JSON nulls with a valid value and collects their names. List elements have no name. */
function replaceJsonNulls(
  value: AttributeValue,
  name: string | undefined,
  names: (string | undefined)[],
): AttributeValue {
  if (value === JSON_NULL) {
    names.push(name)
    return { NULL: true }
  }
  if (value.L) value.L = value.L.map(element => replaceJsonNulls(element, undefined, names))
  for (const key in value.M) setOwn(value.M, key, replaceJsonNulls(value.M[key]!, key, names))
  return value
}

/**
 * Validates the attributes of an item or key and normalizes numbers. It checks neither the size nor the key schema.
 * Errors: ValidationException for the first invalid attribute.
 * @returns the size in bytes, including names
 */
export function validateItem(item: Item): number {
  let size = 0
  // Parsed JSON has no inherited enumerable members, so `for in` is safe.
  for (const name in item) size += validateName(name) + validateValue(item[name]!)
  return size
}

/**
 * Validates a value and normalizes its numbers. The caller has already checked its JSON types.
 * Errors: ValidationException.
 * @param depth the nesting depth of the value, 1 at the top level
 * @returns the size in bytes
 */
export function validateValue(value: AttributeValue, depth = 1): number {
  if (depth > MAX_DEPTH) throw refusals.tooDeep()
  switch (soleType(value)) {
    case 'S':
      return utf8Size(value.S!)
    case 'N':
      return validateNumber(value)
    case 'B':
      return base64Size(value.B!)
    case 'BOOL':
      return 1
    case 'NULL':
      if (value.NULL !== true) throw refusals.falseNull()
      return 1
    case 'SS':
      return validateStringSet(value.SS!)
    case 'NS':
      return validateNumberSet(value.NS!)
    case 'BS':
      return validateBinarySet(value.BS!)
    case 'L':
      return validateList(value.L!, depth)
    case 'M':
      return validateMap(value.M!, depth)
  }
}

/** Works like `validateValue`, but allows all the nesting that decoding has kept. */
export function validateContents(value: AttributeValue): number {
  return validateValue(value, 1 + MAX_DEPTH - MAX_DECODED_DEPTH)
}

/** Returns the type of a value, and throws unless it has exactly one. */
function soleType(value: AttributeValue): AttributeType {
  let type: string | undefined
  for (const member in value) {
    if (type !== undefined) throw refusals.severalTypes()
    type = member
  }
  if (type !== undefined) return type as AttributeType
  throw deferredFaults.get(value) ?? (value === JSON_NULL ? refusals.jsonNull() : refusals.noType())
}

/** Validates an attribute name and returns its size. */
function validateName(name: string): number {
  const size = utf8Size(name)
  if (size === 0) throw refusals.emptyName()
  if (size > MAX_NAME_SIZE) throw refusals.longName(MAX_NAME_SIZE)
  return size
}

function validateNumber(value: AttributeValue): number {
  const text = normalizeNumber(value.N!)
  value.N = text
  return numberSize(text)
}

function validateStringSet(members: string[]): number {
  if (members.length === 0) throw refusals.emptyStringSet()
  if (hasDuplicates(members)) throw refusals.duplicateStrings(members)
  return sumSizes(members, utf8Size)
}

function validateNumberSet(members: string[]): number {
  if (members.length === 0) throw refusals.emptyNumberSet()
  for (let i = 0; i < members.length; i++) members[i] = normalizeNumber(members[i]!)
  if (hasDuplicates(members)) throw refusals.duplicateNumbers()
  return sumSizes(members, numberSize)
}

function validateBinarySet(members: string[]): number {
  if (members.length === 0) throw refusals.emptyBinarySet()
  // Request decoding makes base64 canonical, so equal bytes have equal texts.
  if (hasDuplicates(members)) throw refusals.duplicateBinaries(members)
  return sumSizes(members, base64Size)
}

function validateList(list: AttributeValue[], depth: number): number {
  let size = DOCUMENT_SIZE
  for (const element of list)
    size += ELEMENT_SIZE + (floatSize(element, depth + 1) || validateValue(element, depth + 1))
  return size
}

/** Measures the usual element of a vector, which is valid as it is. Returns 0 for any other value. */
function floatSize(value: AttributeValue, depth: number): number {
  for (const type in value) if (type !== 'N') return 0
  return value.N === undefined || depth > MAX_DEPTH ? 0 : fractionSize(value.N)
}

function validateMap(map: Item, depth: number): number {
  let size = DOCUMENT_SIZE
  for (const name in map) size += ELEMENT_SIZE + validateName(name) + validateValue(map[name]!, depth + 1)
  return size
}

function hasDuplicates(members: string[]): boolean {
  return members.length > 1 && new Set(members).size < members.length
}
