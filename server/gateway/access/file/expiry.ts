/** Reads `expiresAt`. `Date.parse` guesses at any text, so it only gets spellings that have one meaning. */

import { Unquoted } from '../../../base/files/yaml.ts'
import { isCalendarDay } from '../../../data/policy/calendar.ts'

const MONTHS = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec']

const YEAR = String.raw`(?<year>19[7-9]\d|[2-9]\d{3})`
const MONTH = String.raw`(?<month>\d\d?)`
const DAY = String.raw`(?<day>\d\d?)`
const MONTH_NAME = String.raw`(?<month>(?:${MONTHS.join('|')})[a-z]*)\.?`
const WEEKDAY = '(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?'
const OFFSET = String.raw`[+-]\d\d(?::?\d\d)?`
const ZONE = String.raw`(?:z|(?:utc?|gmt)(?:${OFFSET})?|${OFFSET}(?: utc)?|[ecmp][sd]t)(?: \([\w ]+\))?`
const TIME = String.raw`(?:(?:t|,? )\d\d?:\d\d(?::\d\d(?:\.\d+)?)?(?: [ap]m)?(?: ?${ZONE})?|z| utc| gmt)?`

const YEAR_LAST = new RegExp(`^${MONTH}[-/.]${DAY}[-/.]${YEAR}${TIME}$`, 'i')
const FORMS = [
  `${YEAR}(?:-${MONTH})?`,
  `${YEAR}[-/.]${MONTH}[-/.]${DAY}${TIME}`,
  String.raw`${WEEKDAY}${DAY}\.?[ -]${MONTH_NAME},?[ -]${YEAR}${TIME}`,
  `${WEEKDAY}${MONTH_NAME} ${DAY},? ${YEAR}${TIME}`,
  `${WEEKDAY}${MONTH_NAME} ${DAY}${TIME} ${YEAR}`,
].map(form => new RegExp(`^${form}$`, 'i'))

/** Smaller numbers are more likely seconds, days or dates without dashes. */
const MIN_MILLISECONDS = 1e12
const MAX_MILLISECONDS = 8.64e15
const EXAMPLE = 'such as 2027-12-01 or 2027-12-01T18:00:00Z'

/** Returns epoch milliseconds. Errors: an Error that names the field. */
export function expiryOf(given: unknown): number {
  if (given instanceof Unquoted && isMilliseconds(given)) return given.value as number
  const text = typeof given === 'string' ? given.trim().replace(/\s+/g, ' ') : ''
  const yearLast = YEAR_LAST.exec(text)?.groups
  if (yearLast && Number(yearLast.day) <= 12 && Number(yearLast.day) !== Number(yearLast.month))
    throw new Error(`expiresAt could begin with the day or the month. Write an ISO 8601 time, ${EXAMPLE}`)
  const date = yearLast ?? FORMS.map(form => form.exec(text)?.groups).find(Boolean)
  const time = date ? Date.parse(text) : Number.NaN
  if (!date || Number.isNaN(time)) throw new Error(`expiresAt must be a time in ISO 8601 form, ${EXAMPLE}`)
  const { year, month = '1', day = '1' } = date
  if (!isCalendarDay(Number(year), Number(month) || MONTHS.indexOf(month.slice(0, 3).toLowerCase()) + 1, Number(day)))
    throw new Error('expiresAt names a day that its month does not have')
  return time
}

function isMilliseconds({ value }: Unquoted): boolean {
  if (value === 0 || value === Number.POSITIVE_INFINITY) return true
  return typeof value === 'number' && value >= MIN_MILLISECONDS && value <= MAX_MILLISECONDS
}
