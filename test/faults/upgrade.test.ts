import test from 'ava'
import { VERSION_0_3 } from '../../scripts/harness/builds.ts'
import { passCampaign } from './campaign.ts'

const STEPS = [
  'one storage node to this build, and back',
  'the last one to this build, and the migrations',
  'one back, too late',
  'server-2 to this build',
]

test('a rolling upgrade from the last release and its rollback fail no request', async t => {
  const report = await passCampaign(t, 'upgrade', `--from=${VERSION_0_3}`, '--short')
  for (const step of STEPS) t.regex(report, new RegExp(`^${step}: [1-9]\\d+ requests, 0 failed`, 'm'))
})
