/** Refuses new policies with values that would be evaluated as other values. Stored policies stay in force. */
import { isCalendarDay } from './calendar.ts'
import { PolicyError, quote } from './context.ts'
import { mayBeRounded } from './numbers.ts'
import { documentOf, testsOf } from './outline.ts'

/** `source` is a valid policy, as JSON text or as a parsed document. Errors: PolicyError. */
export function checkExactValues(source: unknown): void {
  for (const { operator, key, values } of documentOf(source).Statement.flatMap(testsOf)) {
    for (const value of values) {
      // The digits of a text are known. Those of a parsed document have already passed through a double.
      if (typeof source !== 'string' && typeof value === 'number' && mayBeRounded(value))
        throw new PolicyError(`A number for ${quote(key)} has too many digits to stay exact. Put it in quotes`)
      const day = operator.includes('Date') && /^(\d{4})-(\d\d)-(\d\d)/.exec(String(value))
      if (day && !isCalendarDay(Number(day[1]), Number(day[2]), Number(day[3])))
        throw new PolicyError(`The date ${quote(day[0])} for ${quote(key)} does not exist`)
    }
  }
}
