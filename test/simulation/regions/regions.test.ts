/** A few seconds of the simulation of regions; `npm run simulate -- --regions` is the long one. */
import test from 'ava'
import { possibleValues, type Write } from './model.ts'
import { runRegions } from './run.ts'
import { drawRegions } from './script.ts'

test.serial('three regions converge, and the same seed is the same run', async t => {
  const script = drawRegions(11)
  const { failures, hash } = await runRegions(script)
  t.deepEqual(failures, [], 'npm run simulate -- --regions --seed 11')
  t.is((await runRegions(script)).hash, hash)
})

test('the model prefers the later clock, unless the other write has seen its version', t => {
  const write = (region: number, value: string, start: number, clock: number, replaced: string | null): Write => {
    const times = { start, end: start + 1, by: start + 1, earliest: clock, latest: clock + 1 }
    return { region, key: 'k', value, replaced, isCertain: true, ...times }
  }
  const fast = write(0, 'fast', 0, 5000, null)
  t.deepEqual([...possibleValues([fast, write(1, 'slow', 100, 100, null)])], ['fast'])
  t.deepEqual([...possibleValues([fast, write(1, 'slow', 100, 100, 'fast')])], ['slow'])
  t.deepEqual([...possibleValues([{ ...fast, isCertain: false }, write(1, 'slow', 100, 100, null)])], ['fast', 'slow'])
})
