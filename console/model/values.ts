/** Reads, compares and prints attribute values without converting their numbers. */
import type { Item, Value, ValueType } from './types.ts'

export const KEY_TYPES = { S: 'String', N: 'Number', B: 'Binary' }
export const TYPE_NAMES: Record<ValueType, string> = {
  ...KEY_TYPES,
  BOOL: 'Boolean',
  NULL: 'Null',
  M: 'Map',
  L: 'List',
  SS: 'String set',
  NS: 'Number set',
  BS: 'Binary set',
}

/** These characters have no width or reverse the text around them. Joiners are left out, because emoji need them. */
const INVISIBLE = /[\u007f-\u009f\u00ad\u200b\u200e\u200f\u2028-\u202e\u2060-\u2069\ufeff]/g

const MIN_VECTOR_LENGTH = 16
export const MAX_DIMENSIONS = 4096

export function typeOf(value: Value): ValueType {
  return Object.keys(value)[0] as ValueType
}

/** Attributes can have names such as `constructor`, so inherited properties must not count. */
export function attribute(item: Item, name: string): Value | undefined {
  return Object.hasOwn(item, name) ? item[name] : undefined
}

/** Numbers and binary values are checked later, by `checkedItem`. */
export function scalar(type: ValueType, text: string): Value {
  if (type === 'NULL') return { NULL: true }
  if (type !== 'BOOL') return { [type]: type === 'S' ? text : text.trim() }
  if (text !== 'true' && text !== 'false') throw new Error('A Boolean must be true or false.')
  return { BOOL: text === 'true' }
}

/** Returns the members of a set as values, or undefined for any other type. */
export function setMembers(value: Value): Value[] | undefined {
  return value.SS?.map(S => ({ S })) ?? value.NS?.map(N => ({ N })) ?? value.BS?.map(B => ({ B }))
}

/** Prints a value so that its type is evident. The order within maps and sets does not affect the result. */
export function literal(value: Value): string {
  const members = setMembers(value)
  if (value.NS) return `<<${value.NS.toSorted(compareNumbers).join(', ')}>>`
  if (members) return `<<${members.map(literal).sort().join(', ')}>>`
  if (value.L) return `[${value.L.map(literal).join(', ')}]`
  if (value.M) {
    const entries = Object.entries(value.M).map(([name, member]) => `${quoted(name)}: ${literal(member)}`)
    return `{${entries.sort().join(', ')}}`
  }
  if (value.B !== undefined) return `base64(${value.B})`
  return value.S === undefined ? (value.N ?? String(value.BOOL ?? null)) : quoted(value.S)
}

/** Prints a string without quotes, unless it could be taken for another type or a part of it would be invisible. */
export function cellText(value: Value): string {
  const { S = '' } = value
  const isUnclear =
    /^(-?[\d.]*|true|false|null)$|^[\s"[{]|^<<|^base64\(|\s$|\p{Cc}/u.test(S) || S.search(INVISIBLE) >= 0
  return isUnclear ? literal(value) : S
}

/** Numbers that differ only beyond the precision of a double are ordered as text. */
function compareNumbers(a: string, b: string): number {
  return Number(a) - Number(b) || (a < b ? -1 : 1)
}

function quoted(text: string): string {
  return JSON.stringify(text).replace(INVISIBLE, found => `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

export function keyText(key: Item): string {
  return Object.values(key)
    .map(value => value.S ?? literal(value))
    .join(' · ')
}

/** Two values in normal form have the same signature exactly if they are equal. */
export function signature(value: Value | undefined): string | undefined {
  return value && typeOf(value) + literal(value)
}

export function changedNames(before: Item, after: Item): string[] {
  return columnsOf([before, after]).filter(
    name => signature(attribute(before, name)) !== signature(attribute(after, name)),
  )
}

/** Returns the names of all attributes in alphabetical order, after those in `first`. */
export function columnsOf(items: Item[], first: string[] = []): string[] {
  const names = new Set(items.flatMap(item => Object.keys(item)))
  return [...new Set([...first.filter(name => names.has(name)), ...[...names].sort()])]
}

/** A long list of numbers would hide the attributes after it, so the editor shows it last. */
export function isVector({ L = [] }: Value): boolean {
  return L.length >= MIN_VECTOR_LENGTH && L.length <= MAX_DIMENSIONS && L.every(element => element.N !== undefined)
}

/** Works like `columnsOf`, but puts vectors last. */
export function editingOrder(item: Item, first?: string[]): string[] {
  return columnsOf([item], first).sort((a, b) => +isVector(item[a]!) - +isVector(item[b]!))
}
