/**
 * Attribute values and items are represented as parsed wire JSON in every layer, so that an item is parsed and
 * serialized at most once.
 *
 * Users choose attribute names, and `__proto__`, `constructor` and `toString` are valid ones. Never access an item with
 * `item[name]`; use `getOwn` and `setOwn`.
 */

export type AttributeValue = {
  S?: string
  /** Validation normalizes this decimal text: `1.50` becomes `1.5`. */
  N?: string
  /** Standard base64 with padding. */
  B?: string
  BOOL?: boolean
  NULL?: boolean
  SS?: string[]
  NS?: string[]
  BS?: string[]
  L?: AttributeValue[]
  M?: Item
}

export type AttributeType = 'S' | 'N' | 'B' | 'BOOL' | 'NULL' | 'SS' | 'NS' | 'BS' | 'L' | 'M'

/** The types a key attribute may have. */
export type ScalarType = 'S' | 'N' | 'B'

export type Item = { [name: string]: AttributeValue }

/** Returns the type of a validated value. */
export function typeOf(value: AttributeValue): AttributeType {
  for (const type in value) return type as AttributeType
  throw new Error('an attribute value without a type passed validation')
}

/** Reads a member with a user-chosen name, ignoring inherited members. */
export function getOwn<T>(object: { [name: string]: T }, name: string): T | undefined {
  return Object.hasOwn(object, name) ? object[name] : undefined
}

/** Writes a member with a user-chosen name, including `__proto__`. */
export function setOwn<T>(object: { [name: string]: T }, name: string, value: T): void {
  if (name === '__proto__') {
    Object.defineProperty(object, name, { value, writable: true, enumerable: true, configurable: true })
  } else object[name] = value
}
