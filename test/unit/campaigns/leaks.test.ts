/** The judge of the trouble campaign, with made-up levels. */
import test from 'ava'
import { randomOf } from '../../../scripts/harness/random.ts'
import { judgeLevels, MIN_SAMPLES } from '../../campaigns/trouble/leaks.ts'

const MEMORY = 'storage memory, MiB'

/** Samples a level every three minutes. */
function holds(level: (minute: number, step: number) => number, name = MEMORY, length = MIN_SAMPLES): boolean {
  const samples = Array.from({ length }, (_, i) => ({ minute: 3 * i, levels: { [name]: level(3 * i, i) } }))
  return judgeLevels(samples).every(({ holds }) => holds)
}

/** Returns how many of 200 series pass, each with its own noise of up to `noise` in both directions. */
function passing(noise: number, level: (minute: number, step: number) => number): number {
  return Array.from({ length: 200 }, (_, seed) => randomOf(seed, 0)).filter(random =>
    holds((minute, step) => level(minute, step) + noise * (2 * random.next() - 1)),
  ).length
}

test('a steady leak fails, however large the process is', t => {
  for (const base of [50, 200, 4000]) t.false(holds(minute => base + 0.6 * minute))
  t.false(holds(minute => 100 + minute / 2, 'storage, descriptors'))
  t.false(holds((_, step) => 10 + step, 'nats, consumers'))
})

test('a leak fails behind noise, a warm-up, a dip, and steps that each need their own memory', t => {
  t.is(
    passing(5, minute => 200 + 2 * minute),
    0,
  )
  t.is(
    passing(15, minute => 200 + 4 * minute),
    0,
  )
  t.false(holds(minute => 300 - 100 * Math.exp(-minute / 3) + minute))
  t.false(holds((minute, step) => 200 + 2 * minute - (step === 8 ? 60 : 0)))
  t.false(holds((minute, step) => 200 + 2 * minute + [0, 5, 15, 5][step % 4]!))
})

test('a warm-up, a spike, one step upward and growth within the limit pass', t => {
  t.true(holds(() => 200))
  t.true(holds(minute => 330 - 150 * Math.exp(-minute / 4)))
  t.true(holds(minute => Math.min(100 + 20 * minute, 330)))
  t.true(holds((_, step) => (step === MIN_SAMPLES - 1 ? 500 : 200)))
  t.true(holds((_, step) => (step < 11 ? 200 : 240)))
  t.true(holds((_, step) => 200 + [0, 20, 60, 10][step % 4]!))
  t.true(holds(minute => 200 + minute / 2))
})

test('noise passes, and even heavy noise rarely fails', t => {
  t.is(
    passing(5, () => 200),
    200,
  )
  t.true(passing(30, () => 200) >= 190)
})

test('what cannot be judged fails', t => {
  t.false(holds(() => 200, MEMORY, MIN_SAMPLES - 1))
  t.false(holds((_, step) => (step === 9 ? Number.NaN : 200)))
  t.false(holds(() => 200, 'storage, threads'))
})
