import test from 'ava'
import { sleep } from '../../../server/base/clock.ts'
import { MAX_TURN_MS, turnClock } from '../../helpers/turn-clock.ts'

const DEADLINE_MS = 5 * MAX_TURN_MS

test('a deadline outlasts a stall that is longer than itself, and then passes', async t => {
  const began = turnClock.monotonic()
  let hasPassed = false
  const deadline = sleep(turnClock, DEADLINE_MS).then(() => (hasPassed = true))
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2 * DEADLINE_MS)
  await new Promise(resolve => setTimeout(resolve, 1))
  t.false(hasPassed)
  await deadline
  t.true(turnClock.monotonic() - began >= DEADLINE_MS)
})
