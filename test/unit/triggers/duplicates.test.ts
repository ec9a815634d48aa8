import test from 'ava'
import { keepAliveClock as clock } from '../../../server/base/clock.ts'
import { systemRandom as random } from '../../../server/base/random.ts'
import { DEFAULT_ACCOUNT } from '../../../server/data/model/account.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { type TriggerRecord, type TriggerSettings, triggerNameKey } from '../../../server/services/triggers/records.ts'
import { TriggerCache } from '../../../server/services/triggers/trigger-cache.ts'
import { ClusterTriggers } from '../../../server/services/triggers/triggers.ts'

test('a duplicate is refused although a recovery has not restored the key of its name', async t => {
  const metadata = new LocalMetadata(':memory:', random)
  const realm = { account: DEFAULT_ACCOUNT, region: 'us-east-1' }
  const known = new TriggerCache(metadata, realm)
  await known.start()
  const triggers = new ClusterTriggers({ metadata, known, realm, clock, random })
  const trigger = {
    table: 'orders',
    label: 'one',
    functionName: 'ship',
    enabled: true,
    settings: {} as TriggerSettings,
  }
  const { id } = (await triggers.create(trigger)) as TriggerRecord
  await metadata.commit({ guards: [], deletes: [triggerNameKey(realm, trigger)] })
  t.deepEqual(await triggers.create(trigger), { existing: id })
  t.like(await triggers.create({ ...trigger, functionName: 'bill' }), { state: 'Creating' })
})
