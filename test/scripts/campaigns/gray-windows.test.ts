/** The fault campaign must notice every five seconds in which too few requests succeed in time. */
import test from 'ava'
import { describe, goodFromMs, isGood, type Sample, windowsOf, worstOf } from '../../campaigns/faults/gray/windows.ts'

const END = 30_000

/** Two servers get 50 requests per second each. `latency` decides those of the second. */
function windowsWith(latency: (startedAt: number) => number | undefined, limitMs?: number) {
  const samples = Array.from({ length: END / 20 }, (_, i) => i * 20).flatMap((startedAt): Sample[] => [
    { server: 'one', kind: 'puts', startedAt, succeededInMs: 5 },
    { server: 'two', kind: 'puts', startedAt, succeededInMs: latency(startedAt) },
  ])
  return windowsOf(samples, 0, END, limitMs)
}

test('a window is bad if more than 5 % of the requests through one server are late', t => {
  const lateUntil = (end: number) => windowsWith(at => (at >= 20_000 && at < end ? 401 : 400))
  t.true(lateUntil(20_240).every(isGood))
  t.is(goodFromMs(lateUntil(20_240)), 0)
  t.is(describe(worstOf(lateUntil(20_260))!), '94.8 % through two at 16 s (13 puts were late)')
  t.is(goodFromMs(lateUntil(20_260)), 21_000)
})

test('failed requests are bad without any limit of time', t => {
  const windows = windowsWith(at => (at >= 29_000 ? undefined : 9000), Number.POSITIVE_INFINITY)
  t.is(describe(worstOf(windows)!), '80.0 % through two at 25 s (50 puts failed)')
  t.is(goodFromMs(windows), undefined)
})
