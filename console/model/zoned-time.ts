/** Prints and reads exact times with their zone. Times are seconds since the epoch. */

const MINUTE_MS = 60_000
const DAY_MS = 86_400_000
const TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?:(:\d\d)(?:[.,](\d{1,9}))?)? ?(Z|UTC|([+-])([01]\d):?([0-5]\d))?$/i

/** Returns the local time as `2026-01-31 14:05:09.250 +01:00`, which `parseZonedTime` reads without loss. */
export function zonedTime(seconds: number): string {
  const time = Math.round(seconds * 1000)
  const offset = offsetAt(time)
  const local = new Date(time + offset).toISOString().slice(0, -1).replace('T', ' ').replace('.000', '')
  return `${local} ${offset < 0 ? '-' : '+'}${new Date(Math.abs(offset)).toISOString().slice(11, 16)}`
}

/** A time without a zone is local. Errors: the text is no time, or has two meanings. The message begins with `label`. */
export function parseZonedTime(label: string, text: string): number {
  const refusal = (problem: string) => new Error(`${label}: ${problem}`)
  const [, day, minute, second = ':00', fraction = '', zone, sign, hours = 0, minutes = 0] = TIME.exec(text) ?? []
  const iso = `${day}T${minute}${second}.${fraction.padEnd(3, '0').slice(0, 3)}Z`
  const wall = Date.parse(iso)
  // Browsers read 30 February as a day in March.
  if (Number.isNaN(wall) || new Date(wall).toISOString() !== iso)
    throw refusal('Enter a time such as 2027-01-08 14:02, 2027-01-08 14:02:30 UTC or 2027-01-08T15:02:30+01:00.')
  if (zone) return (wall - (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * MINUTE_MS) / 1000
  const offsets = new Set([offsetAt(wall - DAY_MS), offsetAt(wall + DAY_MS)])
  const meanings = [...offsets].filter(offset => offsetAt(wall - offset) === offset).map(each => (wall - each) / 1000)
  if (meanings.length === 0) throw refusal('The clocks skipped this time. Add UTC or an offset.')
  if (meanings.length > 1)
    throw refusal(`The clocks showed this time twice. Enter ${meanings.map(zonedTime).join(' or ')}.`)
  return meanings[0]!
}

/** Returns the milliseconds by which the local clock is ahead of UTC. */
function offsetAt(time: number): number {
  return -new Date(time).getTimezoneOffset() * MINUTE_MS
}
