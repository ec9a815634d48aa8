import test from 'ava'
import { keepAliveClock as clock } from '../../../server/base/clock.ts'
import { systemRandom as random } from '../../../server/base/random.ts'
import { DEFAULT_ACCOUNT } from '../../../server/data/model/account.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { type TriggerRecord, type TriggerSettings, triggerNameKey } from '../../../server/services/triggers/records.ts'
import { TriggerCache } from '../../../server/services/triggers/trigger-cache.ts'
import { ClusterTriggers } from '../../../server/services/triggers/triggers.ts'

async function start() {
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
  return { metadata, realm, triggers, trigger }
}

test('a duplicate is refused although a recovery has not restored the key of its name', async t => {
  const { metadata, realm, triggers, trigger } = await start()
  const { id } = (await triggers.create(trigger)) as TriggerRecord
  await metadata.commit({ guards: [], deletes: [triggerNameKey(realm, trigger)] })
  t.deepEqual(await triggers.create(trigger), { existing: id })
  t.like(await triggers.create({ ...trigger, functionName: 'bill' }), { state: 'Creating' })
})

test('no key names a URL, and concurrent claims to one URL still create one trigger', async t => {
  const { metadata, triggers, trigger } = await start()
  const create = (path: string) => triggers.create({ ...trigger, functionName: `https://host/${path}` })
  const [one, two, again] = (await Promise.all(['one', 'two', 'one'].map(create))) as TriggerRecord[]
  t.deepEqual<unknown, unknown>(again, { existing: one!.id })
  const rename = (functionName: string) => triggers.change(two!.id, current => ({ ...current, functionName }))
  t.deepEqual(await rename('https://HOST/one'), { existing: one!.id })
  t.like(await rename('https://host/three'), { id: two!.id })
  t.deepEqual(await create('three'), { existing: two!.id })
  t.like(await create('two'), { state: 'Creating' })
  t.false((await metadata.list('')).some(({ key }) => key.includes('host')))
})
