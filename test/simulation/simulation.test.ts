/** A few seconds of the simulation; `npm run simulate` is the long one. */

import test from 'ava'
import { drawScript } from './draw.ts'
import { runSoon } from './run.ts'

test.serial('the same seed is the same run, event by event', async t => {
  const script = drawScript(7)
  const first = await runSoon(script)
  t.deepEqual(first.failures, [])
  t.true(first.events > 1000)
  t.is((await runSoon(script)).hash, first.hash)
  t.not((await runSoon({ ...script, seed: 8 })).hash, first.hash)
})

test.serial('searches stay correct during faults', async t => {
  let searches = 0
  for (const seed of [13, 26, 39, 52, 65, 91]) {
    const { failures, counts } = await runSoon(drawScript(seed, { size: 'short' }))
    t.deepEqual(failures, [], `npm run simulate -- --seed ${seed} --short`)
    searches += counts.get('search done') ?? 0
  }
  t.true(searches > 0)
})
