/** A short crash campaign; `npm run campaign -- crash` is the long one. */
import test from 'ava'
import { runCampaign } from './crash/campaign.ts'

test('what was acknowledged survives kill -9, whole, and the indexes with it', async t => {
  const seed = 3
  t.log(`seed ${seed}`)
  t.true((await runCampaign({ rounds: 4, seed, report: line => t.log(line) })) > 0)
})
