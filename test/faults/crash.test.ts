/** The commit picks three workloads, and each chooses the moment of one kill. `npm run campaign -- crash` has more rounds. */
import test from 'ava'
import { passCampaign } from './campaign.ts'

/** These counts show that each workload has had something to check. */
const POSITIVE = {
  items: ['acknowledged writes'],
  transactions: ['requests'],
  streams: ['changes', 'expiries'],
  triggers: ['changes', 'deliveries'],
  bulk: ['operations'],
}
/** These counts are certain only if their workload has chosen a moment. */
const IF_CHOSEN = { copies: 'exact copies', bulk: 'kills during an operation' }

test('items, transactions, streams, triggers, copies and bulk puts survive the same kills', async t => {
  const report = await passCampaign(t, 'crash', '--rounds=3')
  const isPositive = (workload: string, count: string) =>
    t.regex(report, new RegExp(`^${workload}:.* [1-9]\\d* ${count}`, 'm'))
  for (const [workload, counts] of Object.entries(POSITIVE)) for (const count of counts) isPositive(workload, count)
  for (const [workload, count] of Object.entries(IF_CHOSEN))
    if (report.includes(`at a moment of ${workload}`)) isPositive(workload, count)
})
