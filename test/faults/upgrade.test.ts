import test from 'ava'
import { passCampaign } from './campaign.ts'

const STEPS = ['all storage nodes to this build', 'server-2 to this build', 'one storage node back, and again']

test('a rolling upgrade from the last release and its rollback fail no request, while partitions split', async t => {
  const report = await passCampaign(t, 'upgrade', '--short')
  for (const step of STEPS)
    t.regex(report, new RegExp(`^${step}, during [1-9]\\d* splits and merges: [1-9]\\d+ requests, 0 failed`, 'm'))
})
