/** Pure functions for the `at`, `rate` and `cron` schedules of scheduled actions. */
import { Cron, CronDate } from 'croner'
import { validation } from '../../data/model/errors.ts'
import type { ScalableTarget, ScalingActivity, Schedule, ScheduledAction } from './records.ts'

type Times = { after(time: number): number | undefined; atOrBefore(time: number): number | undefined }

type Cycle = [first: number, last: number, names?: string]

const CYCLES: Cycle[] = [
  [0, 59],
  [0, 23],
  [1, 31],
  [1, 12, 'JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC'],
  [1, 7, 'SUN MON TUE WED THU FRI SAT'],
]
const UNIT_MS: Record<string, number> = { minute: 60_000, hour: 3_600_000, day: 86_400_000 }
const SYNTAX =
  "Schedule expressions must have the following syntax: rate(<number>\\s?(minutes?|hours?|days?)), cron(<cron_expression>) or at(yyyy-MM-dd'T'HH:mm:ss)."

/** Returns the first run after `time`, if there is one. Errors: ValidationException. */
export function nextRun(schedule: Schedule, time: number): number | undefined {
  const { start = 0, end = Number.POSITIVE_INFINITY } = schedule
  const next = timesOf(schedule).after(Math.max(time, start - 1))
  return next !== undefined && next <= end ? next : undefined
}

export function isDue({ nextRun }: ScheduledAction, now: number): boolean {
  return nextRun !== undefined && nextRun <= now
}

/** Runs the due actions. After an outage each runs once, in the order of the latest times that they missed. */
export function runDueActions(
  target: ScalableTarget,
  now: number,
  log: (activity: Omit<ScalingActivity, 'id'>) => void,
): ScalableTarget {
  const due = target.actions.filter(action => isDue(action, now) && !target.suspended.ScheduledScalingSuspended)
  const timed = due.map(action => ({
    action,
    at: timesOf(action).atOrBefore(Math.min(now, action.end ?? now)) ?? action.nextRun!,
  }))
  let { min, max } = target
  for (const { action } of timed.sort((a, b) => a.at - b.at)) {
    const isValid = (action.min ?? min) <= (action.max ?? max)
    if (isValid) [min, max] = [action.min ?? min, action.max ?? max]
    log(activityOf(action, isValid, now))
  }
  const actions = target.actions.map(action =>
    isDue(action, now) ? { ...action, nextRun: nextRun(action, now) } : action,
  )
  return { ...target, min, max, actions }
}

function activityOf({ name, min, max }: ScheduledAction, isValid: boolean, at: number): Omit<ScalingActivity, 'id'> {
  const change = [min && `min capacity to ${min}`, max && `max capacity to ${max}`].filter(Boolean).join(' and ')
  return {
    at,
    description: `Setting ${change}`,
    cause: `scheduled action name ${name} was triggered`,
    status: isValid ? 'Successful' : 'Failed',
    message: isValid
      ? `Successfully set ${change}`
      : `Failed to set ${change}. Reason: Maximum capacity cannot be less than minimum capacity`,
  }
}

function timesOf({ expression, timeZone = 'UTC', start, createdAt }: Schedule): Times {
  checkTimeZone(timeZone)
  const [, count, unit] = /^rate\(([1-9]\d{0,8})\s?(minute|hour|day)s?\)$/.exec(expression) ?? []
  if (unit) return everyInterval(start ?? createdAt, Number(count) * UNIT_MS[unit]!)
  const [, date] = /^at\((\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)\)$/.exec(expression) ?? []
  if (date) return once(date, timeZone)
  const [, pattern] = /^cron\((.*)\)$/.exec(expression) ?? []
  if (pattern) return cron(pattern.trim().split(/\s+/), timeZone)
  throw invalid(SYNTAX)
}

function everyInterval(first: number, intervalMs: number): Times {
  const atOrBefore = (time: number) => first + Math.floor((time - first) / intervalMs) * intervalMs
  return { atOrBefore, after: time => Math.max(first, atOrBefore(time) + intervalMs) }
}

function once(date: string, timeZone: string): Times {
  if (!new Date(`${date}Z`).toJSON()?.startsWith(date)) throw invalid(SYNTAX)
  const at = new CronDate(date, timeZone).getTime()
  return { atOrBefore: () => at, after: time => (at > time ? at : undefined) }
}

/** The fields are minute, hour, day, month, weekday (Sunday is 1) and an optional year. */
function cron(fields: string[], timezone: string): Times {
  const [minute, hour, day, month, weekday, year = '*'] = fields
  if (fields.length < 5 || fields.length > 6) throw invalid('Invalid CRON expression: it must have six fields')
  if ((day === '?') === (weekday === '?'))
    throw invalid("Invalid CRON expression: exactly one of day-of-month and day-of-week must be '?'")
  if (
    year.match(/(?<![/\d])\d+/g)?.some(digits => Number(digits) < 1970 || Number(digits) > 2199) ||
    /\*.*,|,.*\*/.test(year)
  )
    throw invalid('Invalid CRON expression: years must be from 1970 to 2199')
  const cyclic = [minute, hour, day, month, weekday === 'L' ? '7' : weekday].map((field, i) =>
    unwrapped(field!, CYCLES[i]!),
  )
  const pattern = ['0', ...cyclic, year].join(' ').replace('?', '*')
  if (/[^\w ,*/#-]/.test(pattern)) throw invalid('Invalid CRON expression: it contains illegal characters')
  try {
    const times = new Cron(pattern, { timezone, alternativeWeekdays: true, sloppyRanges: true, paused: true })
    return {
      after: time => found(() => times.nextRuns(2, new Date(time)).find(run => run.getTime() > time)),
      atOrBefore: time => found(() => times.previousRuns(2, new Date(time + 1000)).find(run => run.getTime() <= time)),
    }
  } catch (error) {
    throw invalid(`Invalid CRON expression: ${(error as Error).message.replace('CronPattern: ', '')}`)
  }
}

/** Splits ranges that wrap around, such as `22-2` or `SAT-SUN`, because croner refuses them. */
function unwrapped(field: string, [first, last, names = '']: Cycle): string {
  return field
    .replaceAll(/[a-z]{3}/gi, name => `${names.split(' ').indexOf(name.toUpperCase()) + 1 || name}`)
    .replaceAll(/\b(\d\d?)-(\d\d?)(?=,|$)/g, (range, from, to) =>
      Number(from) > Number(to) ? `${from}-${last},${first}-${to}` : range,
    )
}

/** croner can throw while it searches for a date that does not exist, such as 30 February. */
function found(search: () => Date | undefined): number | undefined {
  try {
    return search()?.getTime()
  } catch {
    return undefined
  }
}

function checkTimeZone(timeZone: string): void {
  try {
    Intl.DateTimeFormat('en', { timeZone })
  } catch {
    throw validation(`Invalid schedule timezone: ${timeZone}`)
  }
}

function invalid(details: string): Error {
  return validation(`Invalid schedule expression. Details: ${details}`)
}
