/** A short campaign of streams and times to live; `npm run campaign -- streams` is the long one. */
import test from 'ava'
import { runStreamCampaign } from './streams/campaign.ts'

test('a stream contains every change once and reproduces the table, across kill -9', async t => {
  const { changes, expired } = await runStreamCampaign({ rounds: 2, seed: 1, report: line => t.log(line) })
  t.true(changes > 0 && expired > 0)
})
