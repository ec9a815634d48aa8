/** A few seeds. `npm run suite -- simulation` runs others, which the commit chooses. */
import test from 'ava'
import { catchPlant } from './assertions.ts'
import { drawScript } from './draw.ts'
import { runSoon } from './run.ts'

test.serial('8 short seeds pass', async t => {
  for (let seed = 1000; seed < 1008; seed++) {
    const { failures } = await runSoon(drawScript(seed, { size: 'short' }))
    t.deepEqual(failures, [], `npm run simulate -- --seed ${seed} --short`)
  }
})

test.serial('a planted bug is caught', t => catchPlant(t, 'long', 'answer-before-durable'))
