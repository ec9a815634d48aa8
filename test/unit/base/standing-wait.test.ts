import test from 'ava'
import { StandingWait } from '../../../server/base/load/standing-wait.ts'

test('only a delay of all operations is a wait, until it has become usual', t => {
  const wait = new StandingWait()
  let now = 0
  const after = (ms: number, ...durations: number[]) => {
    for (const end = now + ms; now < end; now += 10) for (const duration of durations) wait.note(now - duration, now)
    return wait.msAt(now)
  }
  t.deepEqual(
    [after(500, 30), after(500, 30, 5000), after(500, 100, 120), after(500), after(60_000, 100)],
    [0, 0, 38, 0, 0],
  )
})
