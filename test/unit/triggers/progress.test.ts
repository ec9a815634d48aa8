import test from 'ava'
import { reportedResult } from '../../../server/services/triggers/progress.ts'

const part = (text: string, time: number, waitingSince?: number) => ({
  lanes: [{ from: '0', waitingSince }],
  result: { text, time },
})

test('later successes hide a failure only if its records no longer wait', t => {
  t.is(reportedResult([part('PROBLEM: status 500', 1, 0), part('OK', 2, 0)])?.text, 'PROBLEM: status 500')
  t.is(reportedResult([part('PROBLEM: status 500', 1), part('OK', 2, 0)])?.text, 'OK')
  t.is(reportedResult([part('OK', 1, 0), part('PROBLEM: status 500', 2)])?.text, 'PROBLEM: status 500')
  t.is(reportedResult([{ lanes: [{ from: '0' }] }]), undefined)
})
