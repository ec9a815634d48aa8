/** The names and values of one request, and which of them its expressions have used. */
import { inExpressionValue, refusals } from '../model/error-texts.ts'
import { type DynamoError, validation } from '../model/errors.ts'
import { type AttributeValue, getOwn } from '../model/item.ts'
import { utf8Size } from '../model/size.ts'
import { validateContents, validateValue } from '../model/value.ts'
import type { Path } from './bound.ts'
import { type Label, refusal } from './draft.ts'
import type { Parsed, PathSyntax, ValueSyntax } from './syntax.ts'

type Names = Record<string, string>
type Values = Record<string, AttributeValue>

/** `count` is the total number of names and values. */
export type Scope = { names: Names; values: Values; count: number; used: Set<string> }

const NAME_KEY = /^#\w+$/
const VALUE_KEY = /^:\w+$/
const MAX_KEY_BYTES = 255
const MAX_NAME_BYTES = 65_535
/** The limit for the total size of names, values and their placeholders. */
const MAX_BYTES = 2 * 1024 * 1024

/** Validates both maps and normalizes numbers. */
export function openScope(names: Names | undefined, values: Values | undefined): Scope {
  const nameBytes = names === undefined ? 0 : checkNames(names)
  if (nameBytes > MAX_BYTES) throw refusals.placeholdersTooLarge('ExpressionAttributeNames')
  const valueBytes = values === undefined ? 0 : checkValues(values)
  if (nameBytes + valueBytes > MAX_BYTES) throw refusals.placeholdersTooLarge('ExpressionAttributeValues')
  const count = Object.keys(names ?? {}).length + Object.keys(values ?? {}).length
  return { names: names ?? {}, values: values ?? {}, count, used: new Set() }
}

/** Refuses invalid numbers and sets ahead of all other faults of the values, including an excess of nesting. */
export function checkValueContents(values: Values = {}): void {
  for (const key in values) checkValue(key, values[key]!, validateContents)
}

/** @returns bytes of placeholders and names */
function checkNames(names: Names): number {
  const keys = Object.keys(names)
  checkKeys('ExpressionAttributeNames', keys, NAME_KEY)
  let size = 0
  for (const key of keys) {
    const bytes = utf8Size(names[key]!)
    if (bytes === 0) throw invalidName('Empty attribute name', key)
    if (bytes > MAX_NAME_BYTES) throw invalidName('Attribute name is too large, must be less than 65536 bytes', key)
    size += key.length + bytes
  }
  return size
}

function invalidName(text: string, key: string): DynamoError {
  return validation(`ExpressionAttributeNames contains invalid value: ${text} for key ${key}`)
}

/** @returns bytes of placeholders and values */
function checkValues(values: Values): number {
  const keys = Object.keys(values)
  checkKeys('ExpressionAttributeValues', keys, VALUE_KEY)
  let size = 0
  for (const key of keys) size += key.length + checkValue(key, values[key]!, validateValue)
  return size
}

function checkKeys(map: string, keys: string[], pattern: RegExp): void {
  if (keys.length === 0) throw validation(`${map} must not be empty`)
  const invalid = (text: string) => validation(`${map} contains invalid key: ${text}`)
  for (const key of keys) {
    const size = utf8Size(key)
    if (size > MAX_KEY_BYTES) {
      throw invalid(`The expression attribute map contains a key that is too long; size of key: ${size}`)
    }
    if (!pattern.test(key)) throw invalid(`Syntax error; key: "${key}"`)
  }
}

function checkValue(key: string, value: AttributeValue, validate: (value: AttributeValue) => number): number {
  try {
    return validate(value)
  } catch (error) {
    throw inExpressionValue(error, key)
  }
}

/** Refuses undefined placeholders and marks the others as used. */
export function checkReferences(scope: Scope, label: Label | undefined, { references }: Parsed<unknown>): void {
  for (const reference of references) checkReference(scope, label, reference)
}

/** Works like `checkReferences`, but checks all names before all values. */
export function checkReferencesNamesFirst(
  scope: Scope,
  label: Label | undefined,
  { references }: Parsed<unknown>,
): void {
  for (const reference of references) if (reference.startsWith('#')) checkReference(scope, label, reference)
  for (const reference of references) if (reference.startsWith(':')) checkReference(scope, label, reference)
}

export function checkReference(scope: Scope, label: Label | undefined, reference: string): void {
  const isName = reference.startsWith('#')
  if (!Object.hasOwn(isName ? scope.names : scope.values, reference)) {
    const what = isName ? 'name used in the document path' : 'value used in expression'
    throw refusal(
      label,
      `An expression attribute ${what} is not defined; attribute ${isName ? 'name' : 'value'}: ${reference}`,
    )
  }
  scope.used.add(reference)
}

/** Refuses names and values that no expression has used. */
export function checkUnused(scope: Scope): void {
  const { names, values, count, used } = scope
  if (used.size === count) return
  for (const [map, keys] of [
    ['ExpressionAttributeNames', Object.keys(names)],
    ['ExpressionAttributeValues', Object.keys(values)],
  ] as const) {
    const unused = keys.filter(key => !used.has(key))
    if (unused.length === 0) continue
    throw validation(`Value provided in ${map} unused in expressions: keys: {${unused.join(', ')}}`)
  }
}

/** Resolves the `#names` of a path whose references have been checked. */
export function resolvePath(scope: Scope, path: PathSyntax): Path {
  if (path.literal) return path.elements
  return path.elements.map(element =>
    typeof element === 'string' && element.startsWith('#') ? scope.names[element]! : element,
  )
}

/** Resolves a `:value` whose reference has been checked. */
export function resolveValue(scope: Scope, value: ValueSyntax): AttributeValue {
  return getOwn(scope.values, value.name)!
}
