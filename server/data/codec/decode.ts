/** Decodes keys that `order.ts` encoded. */
import { type AttributeValue, type Item, setOwn } from '../model/item.ts'
import { type KeyAttribute, type KeySchema, keyAttributes } from '../model/schema.ts'
import { HASH_SIZE } from './hash.ts'

const NEGATIVE = 1
const ZERO = 2
const EXPONENT_BIAS = 65

/** Returns the key attributes that a row key encodes. */
export function itemOfRow(table: KeySchema, key: Buffer): Item {
  return decodeAttributes(key, HASH_SIZE, keyAttributes(table))
}

/** Returns the end offset of the encoded value at `start`. */
export function endOfValue(key: Buffer, start: number, { type }: KeyAttribute): number {
  if (type === 'N') {
    const sign = key[start]!
    return sign === ZERO ? start + 1 : key.indexOf(sign === NEGATIVE ? 0xff : 0, start + 2) + 1
  }
  let end = key.indexOf(0, start)
  while (key[end + 1] === 0xff) end = key.indexOf(0, end + 2)
  return end + 2
}

/** Decodes consecutive attributes, beginning at `start`. */
export function decodeAttributes(key: Buffer, start: number, attributes: KeyAttribute[]): Item {
  const item: Item = {}
  let position = start
  for (const attribute of attributes) {
    const end = endOfValue(key, position, attribute)
    setOwn(item, attribute.name, decodeValue(key.subarray(position, end), attribute))
    position = end
  }
  return item
}

function decodeValue(bytes: Buffer, { type }: KeyAttribute): AttributeValue {
  if (type === 'N') return { N: decodeNumber(bytes) }
  const data = unescaped(bytes)
  return type === 'S' ? { S: data.toString() } : { B: data.toString('base64') }
}

/** Removes the terminator and turns 0x00 0xFF back into 0x00. */
function unescaped(bytes: Buffer): Buffer {
  const escaped = bytes.subarray(0, -2)
  if (!escaped.includes(0)) return escaped
  const data = Buffer.alloc(escaped.length)
  let length = 0
  for (let i = 0; i < escaped.length; i++) {
    data[length++] = escaped[i]!
    if (escaped[i] === 0) i++
  }
  return data.subarray(0, length)
}

function decodeNumber(bytes: Buffer): string {
  const sign = bytes[0]!
  if (sign === ZERO) return '0'
  const flip = sign === NEGATIVE ? 0xff : 0
  const exponent = (bytes[1]! ^ flip) - EXPONENT_BIAS
  let digits = ''
  for (let i = 2; i < bytes.length - 1; i++) {
    const pair = (bytes[i]! ^ flip) - 1
    digits += pair < 10 ? `0${pair}` : pair
  }
  return (sign === NEGATIVE ? '-' : '') + plain(digits, (exponent + 1) * 2)
}

/** Inserts the decimal point after `point` digits, padding with zeros if necessary. */
function plain(digits: string, point: number): string {
  const whole = point > 0 ? digits.slice(0, point).padEnd(point, '0') : '0'
  const fraction = point > 0 ? digits.slice(point) : '0'.repeat(-point) + digits
  const trimmed = fraction.replace(/0+$/, '')
  return (whole.replace(/^0+(?=\d)/, '') || '0') + (trimmed === '' ? '' : `.${trimmed}`)
}
