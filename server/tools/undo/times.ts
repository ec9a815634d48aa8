/** Reads a time as people type or paste it. The parser would guess at a text with several meanings, which is refused. */
import { casual } from 'chrono-node/en'
import { FatalError } from '../../base/fatal-error.ts'

const MAX_LENGTH = 100
const EXAMPLES = 'such as "2027-01-08 14:02 UTC", 2027-01-08T15:02:00+01:00 or "20 minutes ago"'
const SHARED_ZONE_NAMES = /\b(AMT|AST|BST|CDT|CST|GST|IST|SST)\b/i

/** Returns epoch milliseconds, which are not after `now`. `option` names the text in messages. Errors: FatalError. */
export function parsePastTime(option: string, text: string, now: number): number {
  const refusal = (problem: string) => new FatalError(`${option} "${text.slice(0, MAX_LENGTH)}" ${problem}.`)
  const time = timeOf(text.trim(), now, refusal)
  if (time > now) throw refusal(`means ${showTime(time)}, which lies in the future; it is now ${showTime(now)}`)
  return time
}

export function showTime(time: number): string {
  return new Date(time).toISOString().replace('.000', '')
}

function timeOf(given: string, now: number, refusal: (problem: string) => Error): number {
  if (/^\d{10}(\.\d+)?$/.test(given)) return Math.round(Number(given) * 1000)
  if (/^\d{13}$/.test(given)) return Number(given)
  // Logs may have a decimal comma, and the parser knows Z only in the full form of ISO 8601.
  const text = given.replace(/(:\d\d),(\d+)/, '$1.$2').replace(/^((?:.* )?[\d:.]+)Z$/i, '$1 UTC')
  const [found] = text.length > MAX_LENGTH ? [] : casual.parse(text, new Date(now))
  if (found?.text !== text || found.end) throw refusal(`is not understood. Give a time ${EXAMPLES}`)
  if (found.tags().has('result/relativeDate') && / ago$/i.test(text)) return found.date().getTime()
  if (found.tags().has('parser/SlashDateFormatParser'))
    throw refusal('is ambiguous, because countries order day and month differently. Write the date as YYYY-MM-DD')
  if (!found.start.isCertain('hour'))
    throw refusal(`is ambiguous, because it has no time of day. Give a time ${EXAMPLES}`)
  // The command often runs in a pod, whose zone is not the user's.
  if (!found.start.isCertain('timezoneOffset'))
    throw refusal('is ambiguous, because it has no time zone. Add UTC, or an offset such as +01:00')
  if (SHARED_ZONE_NAMES.test(text))
    throw refusal('is ambiguous, because several time zones have this name. Give an offset such as +01:00')
  // Words such as "yesterday" refer to the calendar of the given zone, and not to that of this machine.
  const timezone = found.start.get('timezoneOffset')!
  return casual.parseDate(text, { instant: new Date(now), timezone })!.getTime()
}
