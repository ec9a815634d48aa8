/**
 * The double that stands for an attribute in a column: a number, the hash of a string or binary, or NaN if it is missing.
 *
 * Numbers have up to 38 digits, so several can share a double. The doubles keep their order, and two rules make most
 * comparisons exact nevertheless:
 * - A *short* number has at most 15 significant digits. Such numbers get different doubles, more than four steps apart.
 * - A longer number never gets the double of a short one, but the next one on its side.
 * Equal doubles therefore mean equal numbers, unless both numbers are long.
 */
import type { AttributeValue } from '../../data/model/item.ts'
import { compareNumbers, normalizeNumber } from '../../data/model/number.ts'

const SHORT_DIGITS = 15

const double = new Float64Array(1)
const bits = new BigInt64Array(double.buffer)

export function columnValue(value: AttributeValue | undefined): number {
  if (value === undefined) return Number.NaN
  return value.N === undefined ? textHash((value.S ?? value.B)!) : doubleOf(value.N)
}

/** Tells whether other values can have the same double. */
export function isAmbiguous({ N }: AttributeValue): boolean {
  return N !== undefined && isLong(N)
}

/** `number` is normalized, so it has no exponent. */
function isLong(number: string): boolean {
  return number.length > SHORT_DIGITS && number.replace(/\D/g, '').replace(/^0+|0+$/g, '').length > SHORT_DIGITS
}

function doubleOf(number: string): number {
  const nearest = Number(number)
  if (!isLong(number)) return nearest
  const short = Math.abs(nearest).toPrecision(SHORT_DIGITS)
  if (Number(short) !== Math.abs(nearest)) return nearest
  // The largest numbers round up to 1e126, which is no valid number.
  const isFurtherOut = Number(short) < 1e126 && compareNumbers(number.replace('-', ''), normalizeNumber(short)) > 0
  double[0] = nearest
  bits[0]! += isFurtherOut ? 1n : -1n
  return double[0]
}

/** Returns 52 bits, from two independent multiplicative hashes. */
function textHash(text: string): number {
  let [low, high] = [text.length, ~text.length]
  for (let i = 0; i < text.length; i++) {
    low = Math.imul(low ^ (low >>> 15) ^ text.charCodeAt(i), 0x85ebca6b)
    high = Math.imul(high ^ (high >>> 13) ^ text.charCodeAt(i), 0xc2b2ae35)
  }
  return (high >>> 12) * 2 ** 32 + (low >>> 0)
}
