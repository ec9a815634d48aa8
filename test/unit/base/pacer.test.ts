/** The pacer of copies, background work, triggers and the client tools. */
import test from 'ava'
import { Pacer } from '../../../server/base/load/pacer.ts'

function given(unitsPerSecond: number | (() => number)) {
  const clock = { time: 7000, monotonic: () => clock.time }
  return { clock, pacer: new Pacer(clock, unitsPerSecond) }
}

test('charges add up, and time pays for them', t => {
  const { clock, pacer } = given(100)
  t.deepEqual([pacer.waitMs, pacer.charge(50), pacer.charge(50)], [0, 500, 1000])
  clock.time += 400
  t.is(pacer.waitMs, 600)
  clock.time += 5000
  t.is(pacer.waitMs, 0)
})

test('unused time pays for a charge only up to the credit', t => {
  const { clock, pacer } = given(100)
  t.is(pacer.charge(50, 1000), 500, 'a new pacer has saved nothing')
  clock.time += 60_000
  t.is(pacer.charge(50), 500)
  clock.time += 60_000
  t.deepEqual([pacer.charge(50, 700), pacer.charge(50, 700)], [0, 300])
})

test('a refund shortens the wait', t => {
  const { pacer } = given(100)
  t.deepEqual([pacer.charge(50), pacer.charge(-30), pacer.charge(10)], [500, 200, 300])
})

test('a new rate applies to a wait that has begun', t => {
  let rate = 1
  const { pacer } = given(() => rate)
  t.is(pacer.charge(10), 10_000)
  rate = 100
  t.is(pacer.waitMs, 100)
  rate = Number.POSITIVE_INFINITY
  t.is(pacer.waitMs, 0)
})
