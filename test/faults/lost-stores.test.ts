import test from 'ava'
import { passCampaign } from './campaign.ts'

test('no acknowledged write is lost with all data of etcd, or with all data of NATS', async t => {
  const report = await passCampaign(t, 'disasters', '--only=etcd,nats')
  t.is(report.match(/ [1-9]\d* acknowledged writes .* compared, 0 lost/g)?.length, 2)
})
