/** The names and values of one request, and which of them its expressions have used. */
import { inExpressionValue, refusals } from '../model/error-texts.ts'
import { validation } from '../model/errors.ts'
import { type AttributeValue, getOwn } from '../model/item.ts'
import { utf8Size } from '../model/size.ts'
import { MAX_NAME_SIZE, validateContents, validateValue } from '../model/value.ts'
import type { Path } from './bound.ts'
import { type Label, refusal } from './draft.ts'
import { isReservedWord } from './reserved.ts'
import type { Parsed, PathSyntax, ValueSyntax } from './syntax.ts'

type Names = Record<string, string>
type Values = Record<string, AttributeValue>

/** `count` is the total number of names and values. `valueBytes` is the size of all values, if it was measured. */
export type Scope = { names: Names; values: Values; count: number; valueBytes?: number; used: Set<string> }

const NAME_KEY = /^#\w+$/
const VALUE_KEY = /^:\w+$/
const MAX_KEY_BYTES = 255
/** The limit for the total size of names, values and their placeholders. */
const MAX_BYTES = 2 * 1024 * 1024

/** Validates both maps and normalizes numbers. */
export function openScope(names: Names | undefined, values: Values | undefined): Scope {
  const nameBytes = names === undefined ? 0 : checkNames(names)
  if (nameBytes > MAX_BYTES) throw refusals.placeholdersTooLarge('ExpressionAttributeNames')
  const valueBytes = values === undefined ? 0 : checkValues(values)
  if (nameBytes + valueBytes > MAX_BYTES) throw refusals.placeholdersTooLarge('ExpressionAttributeValues')
  const count = Object.keys(names ?? {}).length + Object.keys(values ?? {}).length
  return { names: names ?? {}, values: values ?? {}, count, valueBytes, used: new Set() }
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
    if (bytes === 0) {
      throw validation(`ExpressionAttributeNames contains invalid value: Empty attribute name for key ${key}`)
    }
    if (bytes > MAX_NAME_SIZE) throw refusals.longName(MAX_NAME_SIZE, key)
    size += key.length + bytes
  }
  return size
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

/** Refuses a wrong number of operands. An undefined placeholder anywhere in the expression is reported first. */
export function checkOperandCounts(scope: Scope, label: Label | undefined, parsed: Parsed<unknown>): void {
  if (parsed.miscount === undefined) return
  for (const name of parsed.references) {
    if (name.startsWith('#')) resolveName(scope, label, name)
    else resolveValue(scope, label, { kind: 'value', name })
  }
  throw refusal(label, parsed.miscount)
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

/** Resolves the `#names` of a path and marks them as used. It refuses undefined ones, and reserved words. */
export function resolvePath(scope: Scope, label: Label | undefined, path: PathSyntax): Path {
  if (path.literal) return path.elements
  return path.elements.map(element => {
    if (typeof element === 'number') return element
    if (element.startsWith('#')) return resolveName(scope, label, element)
    if (!isReservedWord(element)) return element
    throw refusal(label, `Attribute name is a reserved keyword; reserved keyword: ${element}`)
  })
}

function resolveName(scope: Scope, label: Label | undefined, reference: string): string {
  const name = getOwn(scope.names, reference)
  if (name === undefined) {
    const text = 'An expression attribute name used in the document path is not defined'
    throw refusal(label, `${text}; attribute name: ${reference}`)
  }
  scope.used.add(reference)
  return name
}

/** Resolves a `:value` and marks it as used. It refuses an undefined one. */
export function resolveValue(scope: Scope, label: Label | undefined, { name }: ValueSyntax): AttributeValue {
  const value = getOwn(scope.values, name)
  if (value === undefined) {
    throw refusal(label, `An expression attribute value used in expression is not defined; attribute value: ${name}`)
  }
  scope.used.add(name)
  return value
}
