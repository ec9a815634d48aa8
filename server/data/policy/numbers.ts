/** Keeps the unquoted numbers of policies exact. A double has 15 reliable digits, and a partition key has up to 38. */
import { parseJson } from '../model/json.ts'
import { normalizeNumber } from '../model/number.ts'

const RELIABLE_DIGITS = 15

/** Parses the text of a policy. A number that a double would alter becomes a string. Errors: SyntaxError. */
export function parsePolicyJson(text: string): unknown {
  try {
    return parseJson(text, (_, value, context?: { source?: string }) =>
      typeof value === 'number' ? exactNumber(context!.source!, value) : value,
    )
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    // A reviver recurses. A text that is too deep for it is still JSON, and the caller reports its wrong shape.
    return parseJson(text)
  }
}

/** `value` is the double that a parser made of `text`. Conditions compare the result as text. */
export function exactNumber(text: string, value: number): string | number {
  if (String(value) === text) return value
  const normalized = normalizedOrUndefined(text)
  // Partition keys are compared in normalized form, which has no exponent.
  if (normalized === undefined) return text
  return normalized === String(value) ? value : normalized
}

/** Tells whether several numbers that people might write would give this double. */
export function mayBeRounded(value: number): boolean {
  if (Number.isInteger(value)) return !Number.isSafeInteger(value)
  return Number(value.toPrecision(RELIABLE_DIGITS)) !== value
}

function normalizedOrUndefined(text: string): string | undefined {
  try {
    return normalizeNumber(text)
  } catch {
    return undefined
  }
}
