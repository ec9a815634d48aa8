/**
 * Sorts the members of sets, as DynamoDB returns them: numbers by value, and strings and binaries by their bytes.
 *
 * Writes store sets sorted. Stored items, backups and the items of other regions may have unsorted ones, so
 * answers are checked too. The check works on the JSON text, because reads do not parse items.
 */
import { compareBinaries, compareStrings } from './compare.ts'
import { compareNumbers } from './number.ts'

type Order = (a: string, b: string) => number

const BACKSLASH = 0x5c
const COMMA = 0x2c
const QUOTE = 0x22
const S = 0x53

/**
 * Returns `json` with all sets sorted. It must have no whitespace between tokens, and its values must be validated.
 *
 * In such a text, `{"SS":["` always opens a set: within a string its quotes would be escaped, and an attribute that is
 * named SS is followed by an object.
 */
export function withSortedSets(json: string): string {
  let result = ''
  let copied = 0
  for (let open = json.indexOf('['); open >= 0; open = json.indexOf('[', open + 1)) {
    const order = orderAt(json, open)
    if (order === undefined) continue
    const { close, isSorted } = scanSet(json, open, order)
    if (!isSorted) {
      const members: string[] = JSON.parse(json.slice(open, close + 1))
      result += json.slice(copied, open) + JSON.stringify(members.sort(order))
      copied = close + 1
    }
    open = close
  }
  return copied === 0 ? json : result + json.slice(copied)
}

/** Returns false if `withSortedSets` would leave this UTF-8 text as it is, because no list begins with a string. */
export function mayHaveSets(json: Buffer): boolean {
  return json.includes('["')
}

/** Returns the order of the set whose bracket is at `open`, or undefined if the bracket opens no set. */
function orderAt(json: string, open: number): Order | undefined {
  if (json.charCodeAt(open - 3) !== S || json.charCodeAt(open + 1) !== QUOTE) return undefined
  if (json.startsWith('{"SS":', open - 6)) return compareStrings
  if (json.startsWith('{"NS":', open - 6)) return compareNumbers
  return json.startsWith('{"BS":', open - 6) ? compareBinaries : undefined
}

/** `close` is the position of the set's closing bracket. */
function scanSet(json: string, open: number, order: Order): { close: number; isSorted: boolean } {
  let isSorted = true
  let previous: string | undefined
  let at = open
  do {
    const start = at + 1
    let hasEscapes = false
    for (at = start + 1; at < json.length && json.charCodeAt(at) !== QUOTE; at++) {
      if (json.charCodeAt(at) !== BACKSLASH) continue
      hasEscapes = true
      at++
    }
    const member: string = hasEscapes ? JSON.parse(json.slice(start, at + 1)) : json.slice(start + 1, at)
    isSorted &&= previous === undefined || order(previous, member) < 0
    previous = member
  } while (json.charCodeAt(++at) === COMMA)
  return { close: at, isSorted }
}
