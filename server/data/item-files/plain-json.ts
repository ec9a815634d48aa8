/** Converts plain JSON, such as `{"id": "a", "price": 1.5}`, to attribute values. No number is rounded. */
import { type AttributeValue, type Item, setOwn } from '../model/item.ts'
import { type Json, JsonNumber } from './json-parser.ts'
import { exactNumber } from './scalars.ts'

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
