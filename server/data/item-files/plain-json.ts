/** Converts between items and plain JSON, such as `{"id": "a", "price": 1.5}`. No number is rounded. */
import { type AttributeValue, type Item, setOwn } from '../model/item.ts'
import { type Json, JsonNumber } from './json-parser.ts'
import { exactNumber } from './scalars.ts'

/** Sets become arrays, and binary values become base64. With an empty `indent`, the result is one line. */
export function toPlainJson(item: Item, indent = ''): string {
  return print({ M: item }, indent, indent && '\n')
}

/** Errors: BadValue. */
export function plainValue(json: Json): AttributeValue {
  if (typeof json === 'string') return { S: json }
  if (typeof json === 'boolean') return { BOOL: json }
  if (json === null) return { NULL: true }
  if (json instanceof JsonNumber) return { N: exactNumber(json.text) }
  if (Array.isArray(json)) return { L: json.map(plainValue) }
  const map: Item = {}
  for (const name in json) setOwn(map, name, plainValue(json[name]!))
  return { M: map }
}

/** `margin` is the line break and indentation of the value's own level. */
function print(value: AttributeValue, indent: string, margin: string): string {
  const inner = margin + indent
  const block = (open: string, parts: string[], close: string) =>
    parts.length === 0 ? open + close : open + inner + parts.join(`,${inner}`) + margin + close
  if (value.M) {
    const colon = indent ? ': ' : ':'
    const members = Object.entries(value.M).map(([name, v]) => JSON.stringify(name) + colon + print(v, indent, inner))
    return block('{', members, '}')
  }
  const elements =
    value.L?.map(element => print(element, indent, inner)) ??
    value.NS?.map(exactNumber) ??
    (value.SS ?? value.BS)?.map(member => JSON.stringify(member))
  if (elements) return block('[', elements, ']')
  return value.N === undefined ? JSON.stringify(value.S ?? value.B ?? value.BOOL ?? null) : exactNumber(value.N)
}
