/** Converts plain JSON, such as `{"id": "a", "price": 1.5}`, to attribute values. No number is rounded. */
import { type AttributeValue, type Item, setOwn } from '../model/item.ts'
import { isJsonObject, type Json, JsonNumber } from './json-parser.ts'
import { exactNumber } from './scalars.ts'

/** With `onBuffer`, the buffers of Node.js become binary values, and it is told of each. Errors: BadValue. */
export function plainValue(json: Json, onBuffer?: () => void): AttributeValue {
  if (typeof json === 'string') return { S: json }
  if (typeof json === 'boolean') return { BOOL: json }
  if (json === null) return { NULL: true }
  if (json instanceof JsonNumber) return { N: exactNumber(json.text) }
  if (Array.isArray(json)) return { L: json.map(element => plainValue(element, onBuffer)) }
  const B = onBuffer && bufferIn(json)
  if (B !== undefined) {
    onBuffer!()
    return { B }
  }
  const map: Item = {}
  for (const name in json) setOwn(map, name, plainValue(json[name]!, onBuffer))
  return { M: map }
}

/** Returns base64 if the value is a buffer as `JSON.stringify` writes it, with its type and a list of bytes. */
export function bufferIn(json: Json): string | undefined {
  if (!isJsonObject(json) || json.type !== 'Buffer' || !Array.isArray(json.data) || Object.keys(json).length > 2)
    return undefined
  const bytes = json.data.map(byte =>
    byte instanceof JsonNumber && /^\d+(\.0+)?$/.test(byte.text) ? Number(byte.text) : 256,
  )
  return bytes.every(byte => byte < 256) ? btoa(bytes.map(byte => String.fromCharCode(byte)).join('')) : undefined
}
