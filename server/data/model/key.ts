/** Validates primary keys and index keys. Their values must already have passed `validateValue`. */

import { type DynamoError, invalidParameter, validation } from './errors.ts'
import { getOwn, type Item, setOwn, typeOf } from './item.ts'
import { type IndexSchema, type KeyAttribute, type KeySchema, keyAttributes } from './schema.ts'
import { sizeOf } from './size.ts'
import { vectorProblem } from './vector.ts'

/** These limits apply to the total bytes of all hash attributes and of all range attributes. */
const MAX_HASH_SIZE = 2048
const MAX_RANGE_SIZE = 1024

const HASH_TOO_LONG = `Size of hashkey has exceeded the maximum size limit of${MAX_HASH_SIZE} bytes`
const RANGE_TOO_LONG = `Aggregated size of all range keys has exceeded the size limit of ${MAX_RANGE_SIZE} bytes`

/** A fault in the key attributes of an item. */
type Flaw =
  | { kind: 'type'; attribute: KeyAttribute; actual: string }
  | { kind: 'empty'; attribute: KeyAttribute }
  | { kind: 'hashTooLong' | 'rangeTooLong'; attributes: KeyAttribute[]; size: number; limit: number }

/**
 * Checks a `Key` parameter: exactly the key attributes of the table, of the right types and sizes.
 * Errors: ValidationException.
 */
export function validateKeyItem(schema: KeySchema, key: Item): void {
  if (isPlainlyValid(schema, key) && Object.keys(key).length === schema.hash.length + schema.range.length) return
  const flaw = flawOf(schema, key)
  const complete = hasAll(schema, key) && Object.keys(key).length === schema.hash.length + schema.range.length
  if (!complete || flaw?.kind === 'type') throw validation('The provided key element does not match the schema')
  if (flaw !== undefined) throw primaryKeyError(flaw)
}

/**
 * Checks the primary key inside an item to be put.
 * Errors: ValidationException.
 */
export function validateItemKey(schema: KeySchema, item: Item): void {
  if (isPlainlyValid(schema, item)) return
  for (const { name } of keyAttributes(schema)) {
    if (!Object.hasOwn(item, name)) throw invalidParameter(`Missing the key ${name} in the item`)
  }
  const flaw = flawOf(schema, item)
  if (flaw !== undefined) throw primaryKeyError(flaw)
}

/** Returns the error for key values that are too long. Errors: ValidationException for their other faults. */
export function keySizeProblem(schema: KeySchema, key: Item): DynamoError | undefined {
  const flaw = isPlainlyValid(schema, key) ? undefined : flawOf(schema, key)
  if (flaw?.kind === 'type' || flaw?.kind === 'empty') throw primaryKeyError(flaw)
  return flaw && primaryKeyError(flaw)
}

/** Checks the total bytes of hash values and of range values that are compared with a key. Errors: ValidationException. */
export function checkKeySizes(hashBytes: number, rangeBytes: number): void {
  if (hashBytes > MAX_HASH_SIZE) throw invalidParameter(HASH_TOO_LONG)
  if (rangeBytes > MAX_RANGE_SIZE) throw invalidParameter(RANGE_TOO_LONG)
}

/** Extracts the key from an item that has all key attributes. */
export function keyOf(schema: KeySchema, item: Item): Item {
  const key: Item = {}
  for (const { name } of schema.hash) setOwn(key, name, getOwn(item, name)!)
  for (const { name } of schema.range) setOwn(key, name, getOwn(item, name)!)
  return key
}

/**
 * Returns the error for an invalid index key, inline filter or vector. A missing attribute only keeps the item out of the index.
 * @param origin the kind of write, which selects the message
 */
export function indexKeyProblem(index: IndexSchema, item: Item, origin: 'put' | 'update'): DynamoError | undefined {
  const flaw = indexFlaw(index, item)
  if (flaw === undefined) return index.vector && vectorProblem(index, item)
  if (index.vector) return putIndexError(index, flaw)
  return origin === 'put' ? putIndexError(index, flaw) : updateIndexError(flaw)
}

/** Returns true if every key attribute of the index is present and valid, and so is its vector. */
export function isIndexed(index: IndexSchema, item: Item): boolean {
  if (!hasAll(index.key, item) || indexFlaw(index, item) !== undefined) return false
  return !index.vector || (Object.hasOwn(item, index.vector.attribute) && !vectorProblem(index, item))
}

/** Returns the error for an empty index key value, and ignores other faults. */
export function emptyIndexKeyProblem(
  index: IndexSchema,
  item: Item,
  origin: 'put' | 'update',
): DynamoError | undefined {
  return flawOf(index.key, item)?.kind === 'empty' ? indexKeyProblem(index, item, origin) : undefined
}

/** Returns the error for an index key value of the wrong type, and ignores other faults. */
export function indexKeyTypeProblem(index: IndexSchema, item: Item): DynamoError | undefined {
  const flaw = indexFlaw(index, item)
  return flaw?.kind === 'type' ? putIndexError(index, flaw) : undefined
}

/** Returns the error for an index key value that a request states, if it has the wrong type or is too long. */
export function statedIndexKeyProblem(index: IndexSchema, item: Item): DynamoError | undefined {
  const flaw = indexFlaw(index, item)
  return flaw && flaw.kind !== 'empty' ? putIndexError(index, flaw) : undefined
}

/** Works like `indexKeyTypeProblem` for values that stand for the results of an update's sums and functions. */
export function computedIndexKeyProblem(index: IndexSchema, results: Item): DynamoError | undefined {
  const flaw = indexFlaw(index, results)
  if (flaw?.kind !== 'type') return undefined
  return putIndexError(index, flaw.actual === 'N' ? { ...flaw, actual: '{N,HD,DOUBLE,FLOAT}' } : flaw)
}

/** Accepts the usual short key in one pass, without counting bytes. False means that the full check must decide. */
function isPlainlyValid(schema: KeySchema, item: Item): boolean {
  return areShort(schema.hash, item, MAX_HASH_SIZE) && areShort(schema.range, item, MAX_RANGE_SIZE)
}

function areShort(attributes: KeyAttribute[], item: Item, maxSize: number): boolean {
  let length = 0
  for (const { name, type } of attributes) {
    const scalar = getOwn(item, name)?.[type]
    if (!scalar) return false
    length += scalar.length
  }
  // A UTF-16 code unit takes at most three bytes.
  return length * 3 <= maxSize
}

function hasAll(schema: KeySchema, item: Item): boolean {
  for (const { name } of schema.hash) if (!Object.hasOwn(item, name)) return false
  for (const { name } of schema.range) if (!Object.hasOwn(item, name)) return false
  return true
}

/** Unlike a key, an inline filter may be empty or long. */
function indexFlaw({ key, vector }: IndexSchema, item: Item): Flaw | undefined {
  const flaw = flawOf(key, item)
  if (flaw || !vector) return flaw
  const filterFlaw = flawOf({ hash: vector.filters, range: [] }, item)
  return filterFlaw?.kind === 'type' ? filterFlaw : undefined
}

/** Finds the first fault in the key attributes present. It checks types, then empty values, then sizes. */
function flawOf(schema: KeySchema, item: Item): Flaw | undefined {
  let empty: KeyAttribute | undefined
  for (const attribute of keyAttributes(schema)) {
    const value = getOwn(item, attribute.name)
    if (value === undefined) continue
    const scalar = value[attribute.type]
    if (scalar === undefined) return { kind: 'type', attribute, actual: typeOf(value) }
    if (scalar === '') empty ??= attribute
  }
  if (empty !== undefined) return { kind: 'empty', attribute: empty }
  return (
    excessOf('hashTooLong', schema.hash, item, MAX_HASH_SIZE) ??
    excessOf('rangeTooLong', schema.range, item, MAX_RANGE_SIZE)
  )
}

function excessOf(
  kind: 'hashTooLong' | 'rangeTooLong',
  attributes: KeyAttribute[],
  item: Item,
  limit: number,
): Flaw | undefined {
  let size = 0
  for (const { name } of attributes) {
    const value = getOwn(item, name)
    if (value !== undefined) size += sizeOf(value)
  }
  return size > limit ? { kind, attributes, size, limit } : undefined
}

function primaryKeyError(flaw: Flaw): DynamoError {
  switch (flaw.kind) {
    case 'type': {
      const { name, type } = flaw.attribute
      return invalidParameter(`Type mismatch for key ${name} expected: ${type} actual: ${flaw.actual}`)
    }
    case 'empty':
      return notValid(`${emptyText(flaw.attribute)} Key: ${flaw.attribute.name}`)
    case 'hashTooLong':
      return invalidParameter(HASH_TOO_LONG)
    case 'rangeTooLong':
      return invalidParameter(RANGE_TOO_LONG)
  }
}

function putIndexError(index: IndexSchema, flaw: Flaw): DynamoError {
  switch (flaw.kind) {
    case 'type': {
      const { name, type } = flaw.attribute
      return invalidParameter(
        `Type mismatch for Index Key ${name} Expected: ${type} Actual: ${flaw.actual} IndexName: ${index.name}`,
      )
    }
    case 'empty':
      return notValid(
        `A value specified for a secondary index key is not supported. ${emptyText(flaw.attribute)} ` +
          `IndexName: ${index.name}, IndexKey: ${flaw.attribute.name}`,
      )
    case 'hashTooLong':
    case 'rangeTooLong':
      return invalidParameter(
        `Size limit exceeded for Index Key ${flaw.attributes.map(({ name }) => name).join(', ')} ` +
          `Actual Size: ${flaw.size} bytes Max Size: ${flaw.limit} bytes IndexName: ${index.name}`,
      )
  }
}

function updateIndexError(flaw: Flaw): DynamoError {
  const attempt = 'The update expression attempted to update'
  switch (flaw.kind) {
    case 'type':
      return validation(`${attempt} the secondary index key to unsupported type`)
    case 'empty':
      return notValid(`${attempt} a secondary index key to a value that is not supported. ${emptyText(flaw.attribute)}`)
    case 'hashTooLong':
    case 'rangeTooLong':
      return invalidParameter(`${attempt} the secondary index key beyond allowed size limits`)
  }
}

function notValid(message: string): DynamoError {
  return validation(`One or more parameter values are not valid. ${message}`)
}

/** Only strings and binaries can be empty. */
function emptyText({ type }: KeyAttribute): string {
  const kind = type === 'B' ? 'binary' : 'string'
  return `The AttributeValue for a key attribute cannot contain an empty ${kind} value.`
}
