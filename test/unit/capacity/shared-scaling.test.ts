/** The auto scaling settings that the regions of a global table share. */
import test from 'ava'
import { systemClock } from '../../../server/base/clock.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { DEFAULT_ACCOUNT } from '../../../server/data/model/account.ts'
import { settingOf, withSettings } from '../../../server/data/model/replication-group.ts'
import type { GlobalTable } from '../../../server/data/model/table.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { TargetStore } from '../../../server/services/autoscaling/store.ts'
import type { RunDeps } from '../../../server/services/global-tables/run/deps.ts'
import { shareScaling } from '../../../server/services/global-tables/run/share-scaling.ts'
import { table } from '../cluster/fixtures.ts'

test('a setting that was just adopted does not overrule the next change', async t => {
  const setting = { max: 9, min: 5, policy: { TargetValue: 70, name: 'policy' } }
  const group = withSettings({ self: 'a', members: {}, settings: {} }, [['writeScaling', setting]], 1)
  let record: GlobalTable = { ...table({ billingMode: 'PROVISIONED' }), group }
  const realm = { account: DEFAULT_ACCOUNT, region: 'east' }
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const change: RunDeps['change'] = async next => void (record = next(record) as GlobalTable)
  const deps = { metadata, realm, clock: systemClock, random: systemRandom, table: () => record, change }
  const [seen, store] = [{}, new TargetStore(metadata, realm)]
  await shareScaling(deps as unknown as RunDeps, seen)
  t.like(await store.targets(), [{ min: 5, max: 9 }])

  record = { ...record, group: withSettings(record.group, [['writeScaling', null]], 2) }
  await shareScaling(deps as unknown as RunDeps, seen)
  t.is(settingOf(record.group, 'writeScaling'), undefined)
  t.deepEqual(await store.targets(), [])
})
