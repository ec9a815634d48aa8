/** Checks the filters of an event source mapping request. */
import { parsePattern } from '../filter/pattern.ts'
import { refusalOf } from '../filter/refusal.ts'
import { InvalidPattern } from '../filter/syntax.ts'
import { invalidValue } from './errors.ts'
import type { SettingsInput } from './shape.ts'

const MAX_FILTERS = 10
const INVALID = 'Invalid filter pattern definition.'

/**
 * Returns the patterns. Those that the trigger already has are not checked again, because tools send all settings to
 * change one. Errors: InvalidParameterValueException.
 */
export function filtersOf({ Filters = [] }: NonNullable<SettingsInput['FilterCriteria']>, stored: string[]): string[] {
  if (Filters.length > MAX_FILTERS) throw invalidValue(`Filters must not be more than ${MAX_FILTERS}.`)
  const patterns = Filters.map(({ Pattern = '{}' }) => Pattern)
  for (const pattern of patterns) if (!stored.includes(pattern)) checkPattern(pattern)
  return patterns
}

/** A syntax error has exactly Lambda's message. The refusals that only Tavola makes add their reason. */
function checkPattern(pattern: string): void {
  try {
    const refusal = refusalOf(parsePattern(pattern))
    if (refusal !== undefined) throw invalidValue(`${INVALID} ${refusal}`)
  } catch (error) {
    throw error instanceof InvalidPattern ? invalidValue(INVALID) : error
  }
}
