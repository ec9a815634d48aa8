/** The judge of the leak campaign, with made-up levels. */

import { readFileSync } from 'node:fs'
import test from 'ava'
import { randomOf } from '../../../scripts/harness/random.ts'
import { ADJUSTMENTS, LEAKS } from '../../campaigns/leaks/changes.ts'
import { judgeLevels, MIN_SAMPLES } from '../../campaigns/leaks/judge.ts'

const MEMORY = 'storage memory, MiB'
const LIMITS = { MiB: 32 / 60, descriptors: 20 / 60, consumers: 5 / 60, 'etcd memory, MiB': 2 }

/** Samples a level after every three units of work. */
function holds(level: (count: number, step: number) => number, name = MEMORY, length = MIN_SAMPLES): boolean {
  const samples = Array.from({ length }, (_, i) => ({ count: 3 * i, levels: { [name]: level(3 * i, i) } }))
  return judgeLevels(samples, LIMITS).every(({ holds }) => holds)
}

/** Returns how many of 200 series pass, each with its own noise of up to `noise` in both directions. */
function passing(noise: number, level: (count: number, step: number) => number): number {
  return Array.from({ length: 200 }, (_, seed) => randomOf(seed, 0)).filter(random =>
    holds((count, step) => level(count, step) + noise * (2 * random.next() - 1)),
  ).length
}

test('a steady leak fails, however large the process is', t => {
  for (const base of [50, 200, 4000]) t.false(holds(count => base + 0.6 * count))
  t.false(holds(count => 100 + count / 2, 'storage, descriptors'))
  t.false(holds((_, step) => 10 + step, 'nats, consumers'))
})

test('a leak fails behind noise, a warm-up, a dip, and steps that each need their own memory', t => {
  t.is(
    passing(5, count => 200 + 2 * count),
    0,
  )
  t.is(
    passing(15, count => 200 + 4 * count),
    0,
  )
  t.false(holds(count => 300 - 100 * Math.exp(-count / 3) + count))
  t.false(holds((count, step) => 200 + 2 * count - (step === 8 ? 60 : 0)))
  t.false(holds((count, step) => 200 + 2 * count + [0, 5, 15, 5][step % 4]!))
})

test('a warm-up, a spike, one step upward and growth within the limit pass', t => {
  t.true(holds(() => 200))
  t.true(holds(count => 330 - 150 * Math.exp(-count / 4)))
  t.true(holds(count => Math.min(100 + 20 * count, 330)))
  t.true(holds((_, step) => (step === MIN_SAMPLES - 1 ? 500 : 200)))
  t.true(holds((_, step) => (step < 11 ? 200 : 240)))
  t.true(holds((_, step) => 200 + [0, 20, 60, 10][step % 4]!))
  t.true(holds(count => 200 + count / 2))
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

test('the limit of a whole name replaces that of its kind', t => {
  t.true(holds(count => 2 * count, 'etcd memory, MiB'))
  t.false(holds(count => 3 * count, 'etcd memory, MiB'))
})

test('the changes of the campaign still apply to the sources', t => {
  for (const { file, from } of [ADJUSTMENTS, ...Object.values(LEAKS)].flat())
    t.is(readFileSync(new URL(`../../../${file}`, import.meta.url), 'utf8').split(from).length, 2, `${file}: ${from}`)
})
