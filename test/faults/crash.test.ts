/** Each workload chooses the moment of one kill. `npm run campaign -- crash` has more rounds. */
import test from 'ava'
import { passCampaign } from './campaign.ts'

/** These counts show that each workload has had something to check. */
const POSITIVE = {
  items: ['acknowledged writes'],
  transactions: ['requests'],
  streams: ['changes', 'expiries'],
  triggers: ['changes', 'deliveries'],
  copies: ['exact copies'],
  bulk: ['operations', 'kills during an operation'],
}

test('items, transactions, streams, triggers, copies and bulk puts survive the same kills', async t => {
  const report = await passCampaign(t, 'crash', `--rounds=${Object.keys(POSITIVE).length}`)
  for (const [workload, counts] of Object.entries(POSITIVE))
    for (const count of counts) t.regex(report, new RegExp(`^${workload}:.* [1-9]\\d* ${count}`, 'm'))
})
