/** Encodes the values of columns as keys that have the same order. */
import { asBuffer } from '../../../ports/encryption/data-key.ts'
import type { Key } from '../engines/engine.ts'
import type { Value } from './definitions.ts'

const scratch = Buffer.alloc(8)

/** Only the last part may be bytes. Text before the last part must have no zero character. */
export function encodeKey(parts: readonly Value[]): Key {
  let key = ''
  for (const [at, part] of parts.entries()) {
    key += encodePart(part)
    if (typeof part === 'string' && at < parts.length - 1) key += '\0'
  }
  return key
}

function encodePart(part: Value): Key {
  if (typeof part === 'string') return Buffer.from(part).toString('latin1')
  if (part instanceof Uint8Array) return asBuffer(part).toString('latin1')
  if (typeof part === 'bigint') scratch.writeBigUInt64BE(part < 0n ? 0n : part)
  else writeNumber(part!)
  return scratch.toString('latin1')
}

/** Positive numbers follow negative ones, whose order is reversed. Adding 0 turns -0 into 0. */
function writeNumber(number: number): void {
  scratch.writeDoubleBE(number + 0)
  if (number >= 0) scratch[0]! ^= 0x80
  else for (let at = 0; at < 8; at++) scratch[at]! ^= 0xff
}

/** Returns the lowest key above all that begin with `prefix`, which must have a byte below 0xFF. */
export function endOf(prefix: Key): Key {
  let length = prefix.length
  while (prefix.charCodeAt(length - 1) === 0xff) length -= 1
  return prefix.slice(0, length - 1) + String.fromCharCode(prefix.charCodeAt(length - 1) + 1)
}
