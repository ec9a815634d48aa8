/** Writes items as plain JSON, for files that tests and benchmarks load. No number is rounded. */
import { exactNumber } from '../../server/data/item-files/scalars.ts'
import type { AttributeValue, Item } from '../../server/data/model/item.ts'

/** Sets become arrays, and binary values become base64. With an empty `indent`, the result is one line. */
export function toPlainJson(item: Item, indent = ''): string {
  return print({ M: item }, indent, indent && '\n')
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
