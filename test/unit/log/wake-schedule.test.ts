import test from 'ava'
import { noticeOf } from '../../../server/ports/log/jetstream/notices.ts'
import { WakeSchedule } from '../../../server/ports/log/jetstream/wake-schedule.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'

/** `woken` has the last position at each wake-up. */
function given() {
  const clock = new ManualClock()
  const woken: number[] = []
  let position = 0
  const schedule = new WakeSchedule(clock, () => woken.push(position))
  const send = async (count: number, gapMs: number, size = 100) => {
    for (let i = 0; i < count; i++) {
      schedule.noticed([noticeOf(++position, position, Buffer.alloc(size))])
      await clock.advance(gapMs)
    }
  }
  return { clock, schedule, woken, send }
}

test('rare entries wake the follower at once', async t => {
  const { woken, send } = given()
  await send(3, 300)
  t.deepEqual(woken, [1, 2, 3])
})

test('frequent entries wake it once in 500 ms, and the last ones are not forgotten', async t => {
  const { clock, woken, send } = given()
  await send(13, 100)
  t.deepEqual(woken, [1, 6, 11])
  await clock.advance(500)
  t.deepEqual(woken, [1, 6, 11, 13])
})

test('many or large entries end the delay', async t => {
  const { woken, send } = given()
  await send(17, 0)
  await send(2, 0, 16 * 1024)
  await send(1, 0, 100 * 1024)
  t.deepEqual(woken, [1, 17, 19, 20])
})

test('a request ends the delay, and prevents others for a second', async t => {
  const { clock, schedule, woken, send } = given()
  await send(3, 10)
  t.deepEqual([schedule.hurry(), schedule.hurry(), woken], [true, false, [1, 3]])
  await send(2, 10)
  t.deepEqual(woken, [1, 3, 4, 5])
  await clock.advance(1000)
  await send(3, 10)
  t.deepEqual(woken, [1, 3, 4, 5, 6])
})
