import test from 'ava'
import { parsePastTime } from '../../../server/tools/undo/times.ts'

const NOW = Date.parse('2027-01-09T23:30:00Z')
const read = (text: string) => new Date(parsePastTime('--from', text, NOW)).toISOString()

test('times are read as people type and paste them', t => {
  const forms = {
    '2027-01-08T14:02:00.000Z': [
      ...['2027-01-08T14:02:00Z', ' 2027-01-08T14:02Z ', '2027-01-08 14:02Z', '2027-01-08 14:02 UTC'],
      ...['2027-01-08T15:02:00+01:00', '2027-01-08 09:02:00 -0500', '2027-01-08 14:02:00 +0000 UTC'],
      ...['2027-01-08 15:02 CET', '2027/01/08 2:02 pm utc', 'yesterday 14:02 UTC', '8 Jan 14:02 UTC'],
      ...['Fri, 08 Jan 2027 14:02:00 GMT', 'Fri Jan  8 14:02:00 UTC 2027', '1799416920', '1799416920000'],
    ],
    '2027-01-08T14:02:00.250Z': ['2027-01-08T14:02:00.250999Z', '2027-01-08 14:02:00,250 UTC', '1799416920.25'],
    '2027-01-09T22:00:00.000Z': [
      '90 minutes ago',
      '1h30m ago',
      '-90m',
      '22:00 UTC',
      '22:00Z',
      'yesterday 23:00 +01:00',
    ],
    '2027-01-09T23:10:00.000Z': ['00:10 +01:00', 'today 18:10 -0500'],
    '2027-01-07T23:30:00.000Z': ['2 days ago'],
    '2027-01-09T23:30:00.000Z': ['now'],
  }
  for (const [expected, texts] of Object.entries(forms)) for (const text of texts) t.is(read(text), expected, text)
})

test('a time with several meanings or none gets a message that names the cause', t => {
  const refusals = {
    'no time zone': ['14:02', '2027-01-08T14:02:00', 'yesterday 14:02'],
    'no time of day': ['2027-01-08', 'yesterday', 'last week'],
    'day and month': ['01/08/2027 14:02 UTC', '8.1.2027 14:02 UTC'],
    'several time zones': ['2027-01-08 14:02 CST', '14:02 IST'],
    'in the future': ['23:50 UTC', 'in 5 minutes', '2028-01-08T14:02:00Z'],
    'not understood': ['', '10m', '2027-02-30T10:00Z', '25:00 UTC', '14:02-14:09 UTC', '14:02 Mars', '9'.repeat(1e6)],
  }
  for (const [cause, texts] of Object.entries(refusals))
    for (const text of texts)
      t.throws(() => read(text), { message: new RegExp(`^--from ".*${cause}`) }, text.slice(0, 50))
})
