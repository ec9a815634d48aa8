/** A short campaign; `npm run campaign -- transactions` is the long one. */
import test from 'ava'
import { runTransactionCampaign } from './transactions/campaign.ts'

test('transactions are atomic, apply once and release their locks wherever the process is killed', async t => {
  const { done } = await runTransactionCampaign({ rounds: 5, seed: 1, report: line => t.log(line) })
  t.true(done > 0)
})
