/** A short fuzz campaign; `npm run campaign -- fuzz` is the long one. */

import test from 'ava'
import { OPERATIONS as ROWS } from '../../scripts/docs/operations.ts'
import { commitSeed } from '../../scripts/harness/commit-seed.ts'
import { OPERATIONS } from '../campaigns/fuzz/requests.ts'
import { runSession } from '../campaigns/fuzz/session.ts'

test('malformed requests get valid API responses and do not corrupt data', async t => {
  const seed = commitSeed()
  t.log(`seed ${seed}`)
  // Other test files keep the machine busy.
  const { tally, items } = await runSession({
    seed,
    requests: 3000,
    patience: 90_000,
    progress: line => t.log(line),
  })
  t.true(tally.mutated > 2000)
  t.true(items > 0)
})

test('every working operation has a generator', t => {
  const missing = ROWS.filter(({ name, state }) => state === 'works' && !Object.hasOwn(OPERATIONS, name))
  t.deepEqual(missing, [])
})
