/** The times that the console's reverts print and read. */
import test from 'ava'
import { parseZonedTime, zonedTime } from '../../console/model/zoned-time.ts'

process.env.TZ = 'America/New_York'

const read = (text: string) => new Date(Math.round(parseZonedTime('From', text) * 1000)).toISOString()

test('a time is local unless it has a zone, and a printed one is read without loss', t => {
  for (const text of ['2027-01-08 09:02', '2027-01-08T14:02:00Z', '2027-01-08 14:02 utc', '2027-01-08 19:32:00 +0530'])
    t.is(read(text), '2027-01-08T14:02:00.000Z', text)
  t.is(read('2027-07-08 10:02:03,25'), '2027-07-08T14:02:03.250Z')
  t.is(zonedTime(1799416920.001), '2027-01-08 09:02:00.001 -05:00')
  t.is(parseZonedTime('From', zonedTime(1799416920.001)), 1799416920.001)
})

test('a time with two meanings or none is refused', t => {
  const message =
    'From: The clocks showed this time twice. Enter 2026-11-01 01:30:00 -04:00 or 2026-11-01 01:30:00 -05:00.'
  t.throws(() => read('2026-11-01 01:30'), { message })
  t.throws(() => read('2027-03-14 02:30'), { message: /skipped this time/ })
  for (const text of ['', '14:02', '2027-01-08', '2027-02-30 14:02', '2027-01-08 25:00', '2027-01-08 14:02 IST'])
    t.throws(() => read(text), { message: /^From: Enter a time such as/ }, text)
})
