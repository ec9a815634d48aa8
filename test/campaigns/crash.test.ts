/** The suite `processes` runs this with three processes. `../faults/crash.test.ts` runs all workloads with one. */
import test from 'ava'
import { commitSeed } from '../../scripts/harness/commit-seed.ts'
import { runCrashCampaign } from './crash/campaign.ts'

test('what was acknowledged survives kill -9, whole, and the indexes with it', async t => {
  const seed = commitSeed()
  t.log(`seed ${seed}`)
  const { items } = await runCrashCampaign({ rounds: 3, seed, only: ['items'], report: line => t.log(line) })
  t.true(items!['acknowledged writes']! > 0)
})
