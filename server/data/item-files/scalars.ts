/** Converts texts to numbers, binary values and Booleans. All functions throw BadValue. */
import { normalizeNumber } from '../model/number.ts'
import { BadValue, quoted } from './options.ts'

const BOOLEANS = new Map([
  ...['true', 'yes', '1'].map(word => [word, true] as const),
  ...['false', 'no', '0'].map(word => [word, false] as const),
])

/** Returns the number in DynamoDB's normal form. It is never rounded. */
export function exactNumber(text: string): string {
  try {
    return normalizeNumber(text)
  } catch {
    if (!/^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i.test(text)) throw new BadValue(`${quoted(text)} is not a number.`)
    throw new BadValue(`${quoted(text)} does not fit a number, which has up to 38 digits, from 1E-130 to below 1E+126.`)
  }
}

/** Such a text is an identifier, like a postal code or a phone number, and a number would lose its first character. */
export function hasLeadingZero(text: string): boolean {
  return /^(\+|-?0\d)/.test(text)
}

/** Returns canonical base64. Line breaks and missing padding are accepted. */
export function base64(text: string): string {
  try {
    return btoa(atob(text))
  } catch {
    throw new BadValue(`${quoted(text)} is not base64.`)
  }
}

export function boolean(text: string): boolean {
  const value = BOOLEANS.get(text.trim().toLowerCase())
  if (value === undefined) throw new BadValue(`${quoted(text)} is neither true nor false.`)
  return value
}
