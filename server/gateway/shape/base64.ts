/** Validates and normalizes base64. Canonical input is checked without decoding it. */
import { service } from '../../data/model/errors.ts'

const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/'
const WELL_FORMED = /^[A-Za-z0-9+/]*={0,2}$/
/** DynamoDB tolerates `-` and `=` as digits only in a last group that is padded. */
const LENIENT_GROUP = /^[A-Za-z0-9+/=-]{2}[A-Za-z0-9+/=]=$/
const DIGITS = /^[A-Za-z0-9+/]*$/

/** Returns the canonical base64 of a blob. Padding may be missing. Errors: SerializationException. */
export function normalizeBase64(text: string): string {
  const rest = text.length % 4
  const padded = rest === 0 ? text : text + '='.repeat(4 - rest)
  if (WELL_FORMED.test(padded) && !hasStrayBits(padded)) return padded
  checkPadded(text)
  if (hasStrayBits(text)) throw refused('Invalid last non-pad Base64 character dectected')
  const head = text.slice(0, -4)
  const last = text.slice(-4)
  if (!DIGITS.test(head) || !LENIENT_GROUP.test(last)) throw refused('')
  return head + decodeWithDashes(last.slice(0, 2).replaceAll('=', '-') + last.slice(2)).toString('base64')
}

/** Requires whole groups of four characters. Errors: SerializationException. */
export function checkPadded(text: string): void {
  if (text.length === 1) throw refused('Buffer is too short for base64 encoding')
  if (text.length % 4 === 0) return
  throw refused(`Base64 encoded length is expected a multiple of 4 bytes but found: ${text.length}`)
}

/**
 * DynamoDB does not read `-` as URL-safe base64. It decodes it as the digit -1, which sets its own six bits and all
 * earlier bits of the byte in which it begins: `Q-Q=` is stored as `//Q=`.
 */
function decodeWithDashes(text: string): Buffer {
  const bytes = Buffer.from(text, 'base64')
  for (let i = 0; i < text.length; i++) {
    if (text[i] !== '-') continue
    const end = (i + 1) * 6
    for (let bit = (i * 6) & ~7; bit < end; bit += 8) bytes[bit >> 3]! |= 0xff00 >> Math.min(8, end - bit)
  }
  return bytes
}

/** Returns the decoded length of canonical base64. */
export function decodedLength(text: string): number {
  return (text.length / 4) * 3 - padding(text)
}

function padding(text: string): number {
  if (text.endsWith('==')) return 2
  return text.endsWith('=') ? 1 : 0
}

/** Whether the last character carries bits beyond the last whole byte. */
function hasStrayBits(text: string): boolean {
  const pads = padding(text)
  if (pads === 0) return false
  const last = ALPHABET.indexOf(text[text.length - 1 - pads]!)
  return (last & (pads === 1 ? 0b11 : 0b1111)) !== 0
}

function refused(message: string) {
  return service('SerializationException', message)
}
