/** The leaders of the streams leave a NATS server whose disk is slow, and no entry is lost meanwhile. */

import ava from 'ava'
import { commitSeed } from '../../../scripts/harness/commit-seed.ts'
import { inMacrotask } from './process.ts'
import { runSlowDisk } from './slow-disk.ts'

const FIRST = commitSeed()
const SEEDS = Number(process.env.TAVOLA_TEST_SLOW_DISK_SEEDS ?? 1)

const test = ava.serial

const run = (seed: number, isWatched?: boolean) => inMacrotask(seed, () => runSlowDisk(seed, isWatched))

test('appends are quick again within 15 s, and only the slow server is marked', async t => {
  const recoveries: number[] = []
  for (let seed = FIRST; seed < FIRST + SEEDS; seed++) {
    const { stepDowns, recoveryMs } = await run(seed)
    t.true(stepDowns > 0, `seed ${seed}`)
    recoveries.push(Math.round(recoveryMs))
  }
  t.log(`The last slow append ended after ${Math.min(...recoveries)} to ${Math.max(...recoveries)} ms.`)
})

test('a seed always has the same outcome', async t => {
  t.deepEqual(await run(1), await run(1))
})

test('the checks fail if nothing watches the servers', async t => {
  await t.throwsAsync(run(1, false), { message: /appends were quick/ })
})
