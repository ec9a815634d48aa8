/** The partition keys of a table with a salt. No new table gets one, because `hidden.ts` protects the keys better. */
import { createHmac } from 'node:crypto'
import type { AttributeValue } from '../model/item.ts'
import type { KeyAttribute } from '../model/schema.ts'

/** Returns the value to encode in a row's key: its salted digest if the attribute has a salt, or the value itself. */
export function storedKeyValue(attribute: KeyAttribute | undefined, value: AttributeValue): AttributeValue {
  if (attribute?.salt === undefined) return value
  // UTF-8 would give all lone surrogates the same bytes.
  const bytes = value.S === undefined ? Buffer.from(value.B!, 'base64') : Buffer.from(value.S, 'utf16le')
  return { S: createHmac('sha256', attribute.salt).update(bytes).digest('base64url') }
}
