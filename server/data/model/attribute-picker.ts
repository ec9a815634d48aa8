/** Parses only some attributes of a stored item. Its JSON comes from `JSON.stringify`, so a name has one spelling. */
import type { Item } from './item.ts'
import { parseJson } from './json.ts'

const [QUOTE, BACKSLASH, OPEN, CLOSE] = [0x22, 0x5c, 0x7b, 0x7d]
/** With more names, comparing each of them costs more than parsing the whole item. */
const MAX_NAMES = 16
/** Up to this length, a loop finds the end of a string sooner than a call into the runtime. */
const SHORT = 48

/** Returns a function whose result has at least the named attributes, as far as the item has them. */
export function attributePicker(names: Iterable<string>): (json: Buffer) => Item {
  const wanted = Array.from(new Set(names), name => Buffer.from(JSON.stringify(name)))
  if (wanted.length > MAX_NAMES) return json => parseJson<Item>(json.toString())
  return json => {
    let members = ''
    let missing = wanted.length
    // A member is followed by a comma or by the item's closing brace.
    for (let at = 1; missing > 0 && json[at] === QUOTE; ) {
      const end = endOfMember(json, at)
      if (wanted.some(name => startsWith(json, at, name))) {
        members += `${members && ','}${json.toString('utf8', at, end)}`
        missing -= 1
      }
      at = end + 1
    }
    return members === '' ? {} : parseJson<Item>(`{${members}}`)
  }
}

/** A name includes its quotes, so it is never the beginning of another one. */
function startsWith(json: Buffer, at: number, name: Buffer): boolean {
  for (let i = 1; i < name.length; i++) if (json[at + i] !== name[i]) return false
  return true
}

/** Every attribute value is an object, so a member ends where its braces are balanced. */
function endOfMember(json: Buffer, start: number): number {
  let depth = 0
  for (let at = start; at < json.length; at++) {
    const byte = json[at]
    if (byte === QUOTE) at = endOfString(json, at)
    else if (byte === OPEN) depth += 1
    else if (byte === CLOSE && --depth === 0) return at + 1
  }
  throw new SyntaxError('a stored item ends within an attribute')
}

/** Returns the position of the closing quote. */
function endOfString(json: Buffer, start: number): number {
  let at = start + 1
  while (at < json.length) {
    for (const limit = Math.min(json.length, at + SHORT); at < limit; at += json[at] === BACKSLASH ? 2 : 1)
      if (json[at] === QUOTE) return at
    const quote = json.indexOf(QUOTE, at)
    if (quote < 0) break
    let first = quote
    while (first > at && json[first - 1] === BACKSLASH) first -= 1
    if ((quote - first) % 2 === 0) return quote
    at = quote + 1
  }
  return json.length
}
