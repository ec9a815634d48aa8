/** Checks parsed DynamoDB JSON, such as `{"id": {"S": "a"}}`, and brings numbers and base64 into their normal form. */
import { type AttributeValue, type Item, setOwn } from '../model/item.ts'
import { isJsonObject, type Json, JsonNumber, type JsonObject } from './json-parser.ts'
import { BadValue, quoted } from './options.ts'
import { base64, exactNumber } from './scalars.ts'

/** Errors: BadValue. */
export function typedItem(json: JsonObject): Item {
  const item: Item = {}
  for (const name in json) setOwn(item, name, typedValue(json[name]!, name))
  return item
}

function typedValue(json: Json, name: string): AttributeValue {
  const types = isJsonObject(json) ? Object.keys(json) : []
  if (types.length !== 1) throw malformed(name)
  const type = types[0]!
  const content = (json as JsonObject)[type]!
  if (type === 'S') return { S: scalar(type, content, name) }
  if (type === 'N') return { N: scalar(type, content, name) }
  if (type === 'B') return { B: scalar(type, content, name) }
  if (type === 'BOOL' && typeof content === 'boolean') return { BOOL: content }
  if (type === 'NULL' && content === true) return { NULL: true }
  if (type === 'M' && isJsonObject(content)) return { M: typedItem(content) }
  if (!Array.isArray(content)) throw malformed(name)
  if (type === 'L') return { L: content.map(element => typedValue(element, name)) }
  if (!/^[SNB]S$/.test(type)) throw malformed(name)
  return { [type]: content.map(member => scalar(type[0]!, member, name)) }
}

/** A number may lack its quotes. */
function scalar(type: string, content: Json, name: string): string {
  if (type === 'N' && content instanceof JsonNumber) return exactNumber(content.text)
  if (typeof content !== 'string') throw malformed(name)
  return type === 'S' ? content : type === 'N' ? exactNumber(content) : base64(content)
}

function malformed(name: string): BadValue {
  return new BadValue(
    `The key is in DynamoDB JSON, but ${quoted(name)} is not. Write values as {"S": "text"} or {"N": "42"}.`,
  )
}
