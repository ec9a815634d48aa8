/** Compares validated values. Values of different types are neither equal nor ordered. */
import type { AttributeValue, Item } from './item.ts'
import { typeOf } from './item.ts'
import { compareNumbers } from './number.ts'

/** Deep equality; the order of a set's members does not matter. */
export function equalValues(a: AttributeValue, b: AttributeValue): boolean {
  const type = typeOf(a)
  if (type !== typeOf(b)) return false
  switch (type) {
    case 'NULL':
      return true
    case 'L':
      return equalLists(a.L!, b.L!)
    case 'M':
      return equalMaps(a.M!, b.M!)
    case 'SS':
    case 'NS':
    case 'BS':
      return equalSets(a[type]!, b[type]!)
    default:
      return a[type] === b[type]
  }
}

/**
 * Orders numbers by value, strings by UTF-8 bytes and binaries by unsigned bytes. Returns undefined if the types differ
 * or have no order.
 */
export function compareScalars(a: AttributeValue, b: AttributeValue): number | undefined {
  if (a.S !== undefined) return b.S === undefined ? undefined : compareStrings(a.S, b.S)
  if (a.N !== undefined) return b.N === undefined ? undefined : compareNumbers(a.N, b.N)
  if (a.B !== undefined) return b.B === undefined ? undefined : compareBinaries(a.B, b.B)
  return undefined
}

/** Compares by code points, which gives UTF-8 byte order without encoding the strings. */
export function compareStrings(a: string, b: string): number {
  if (a === b) return 0
  const shorter = Math.min(a.length, b.length)
  let i = 0
  while (i < shorter && a.charCodeAt(i) === b.charCodeAt(i)) i++
  if (i === shorter) return a.length - b.length
  // The first difference may be inside a surrogate pair, which is one code point.
  const inPair = i > 0 && isHighSurrogate(a, i - 1) && (isLowSurrogate(a, i) || isLowSurrogate(b, i))
  const start = inPair ? i - 1 : i
  return a.codePointAt(start)! - b.codePointAt(start)!
}

export function isHighSurrogate(text: string, position: number): boolean {
  return (text.charCodeAt(position) & 0xfc00) === 0xd800
}

export function isLowSurrogate(text: string, position: number): boolean {
  return (text.charCodeAt(position) & 0xfc00) === 0xdc00
}

const BASE64 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/'
/** The value of each base64 digit by its character code. Padding has the value -1. */
const DIGITS = Int8Array.from({ length: 128 }, (_, code) => BASE64.indexOf(String.fromCharCode(code)))

/** Canonical base64 ends in zero bits, so the first digit that differs gives the order of the bytes. */
export function compareBinaries(a: string, b: string): number {
  if (a === b) return 0
  const shorter = Math.min(a.length, b.length)
  let i = 0
  while (i < shorter && a.charCodeAt(i) === b.charCodeAt(i)) i++
  return i === shorter ? a.length - b.length : DIGITS[a.charCodeAt(i)]! - DIGITS[b.charCodeAt(i)]!
}

function equalLists(a: AttributeValue[], b: AttributeValue[]): boolean {
  return a.length === b.length && a.every((element, i) => equalValues(element, b[i]!))
}

function equalMaps(a: Item, b: Item): boolean {
  const names = Object.keys(a)
  if (names.length !== memberCount(b)) return false
  return names.every(name => Object.hasOwn(b, name) && equalValues(a[name]!, b[name]!))
}

const counts = new WeakMap<Item, number>()

/** Caches the count, because counting a large constant again for every item of a page would take minutes. */
function memberCount(map: Item): number {
  let count = counts.get(map)
  if (count === undefined) counts.set(map, (count = Object.keys(map).length))
  return count
}

function equalSets(a: string[], b: string[]): boolean {
  if (a.length !== b.length) return false
  const members = new Set(b)
  return a.every(member => members.has(member))
}
