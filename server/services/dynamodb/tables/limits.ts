/** Defines the quotas and the wording that LimitExceededException messages share. */

import type { UnitQuotas } from '../../../cluster/state/database.ts'
import { DEFAULT_ACCOUNT_UNITS, DEFAULT_TABLE_UNITS } from '../../../data/capacity/limits.ts'
import { type DynamoError, dynamo } from '../../../data/model/errors.ts'
import type { Call } from '../../../gateway/operation.ts'

export const SECOND = 1000
export const HOUR = 3600 * SECOND
export const DAY = 24 * HOUR

export const MORE = 'Refer to the Amazon DynamoDB Developer Guide for current limits and how to request higher limits.'

export function unitQuotas({ database }: Call): Required<UnitQuotas> {
  const { read, write, table = DEFAULT_TABLE_UNITS } = database.tables.unitQuotas?.() ?? {}
  return { read: read ?? DEFAULT_ACCOUNT_UNITS, write: write ?? DEFAULT_ACCOUNT_UNITS, table }
}

export function subscriberLimit(message: string): DynamoError {
  return dynamo('LimitExceededException', `Subscriber limit exceeded: ${message}`)
}

/** Returns the times at or after `start`. */
export function since(times: number[] | undefined, start: number): number[] {
  return (times ?? []).filter(time => time >= start)
}

/** Returns the last midnight in UTC. */
export function startOfDay(now: number): number {
  return now - (now % DAY)
}

const TIMESTAMP: Intl.DateTimeFormatOptions = {
  weekday: 'long',
  month: 'long',
  day: 'numeric',
  year: 'numeric',
  hour: 'numeric',
  minute: '2-digit',
  second: '2-digit',
  timeZone: 'UTC',
}

/** Formats a time as quota messages do: `Wednesday, July 25, 2018 1:50:17 AM UTC`. */
export function formatTime(time: number): string {
  // The formatter is created on demand, because it would add a tenth to the start time.
  const format = new Intl.DateTimeFormat('en-US', TIMESTAMP)
  const parts = new Map(format.formatToParts(time).map(part => [part.type, part.value]))
  const of = (type: Intl.DateTimeFormatPartTypes) => parts.get(type)
  return `${of('weekday')}, ${of('month')} ${of('day')}, ${of('year')} ${of('hour')}:${of('minute')}:${of('second')} ${of('dayPeriod')} UTC`
}
