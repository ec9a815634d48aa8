/** A migration ends the bypasses that version 0.3 has left, on real NATS servers. */
import { randomUUID } from 'node:crypto'
import test, { type ExecutionContext } from 'ava'
import type { NatsCluster } from '../../../scripts/cluster/nats.ts'
import { until, waitFor } from '../../../scripts/harness/wait.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { partitionKey } from '../../../server/cluster/state/records.ts'
import { migrateCluster } from '../../../server/migrations/list.ts'
import { JetStream } from '../../../server/ports/log/jetstream/connection.ts'
import { JetStreamLogStore } from '../../../server/ports/log/jetstream/jetstream.ts'
import type { PartitionLog } from '../../../server/ports/log/log.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { startNats, type TestCluster } from '../../helpers/cluster.ts'
import { releasedLogStore } from '../../helpers/released-log.ts'

const Released = await releasedLogStore()
let cluster: TestCluster<NatsCluster>

const textsOf = async (log: PartitionLog) => (await log.read(0, 1e9)).map(({ bytes }) => Buffer.from(bytes).toString())

/** The log is in the stream of zone-3. Its leader is in zone-1, and has bypassed that stream with three entries. */
const bypassed = (t: ExecutionContext) => waitFor('a stream is bypassed', () => tryToBypass(t))

/** Returns undefined if NATS has replaced the stream's leader so soon that no bypass was needed. */
async function tryToBypass(t: ExecutionContext) {
  const prefix = randomUUID()
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const openIn = async (zone: number, Store = JetStreamLogStore) => {
    const bypass = { metadata, zone: `zone-${zone}`, uuid: randomUUID }
    const options = { servers: [cluster.urls[zone - 1]!], prefix, replicas: 3, clock: systemClock, bypass }
    const store = await Store.open({ ...options, zone: bypass.zone, zoneFor: async () => 'zone-3' })
    t.teardown(() => store.close())
    return { store, log: await store.open('log', 0) }
  }
  const observer = await JetStream.connect({ servers: [cluster.urls[1]!] })
  t.teardown(() => observer.close())
  const [leader, follower] = [await openIn(1, Released), await openIn(3)]
  for (const zone of [1, 3]) {
    const members = () => observer.leadership(`${prefix}-log-r3-0-zone-${zone}`).members()
    t.true(await until(async () => (await members().catch(() => undefined))?.leader === `nats-${zone}`))
  }
  await follower.store.close()

  await leader.log.append(Buffer.from('1'), 0)
  await cluster.servers[2]!.kill()
  for (const position of [2, 3, 4]) await leader.log.append(Buffer.from(String(position)), position - 1)
  const isBypassed = async () => (await metadata.get('log-claims/log'))?.value.includes('bypass') === true
  if (!(await isBypassed())) {
    await leader.store.close()
    await cluster.servers[2]!.start()
    return undefined
  }
  const spareIsEmpty = async () => (await observer.subjects(`${prefix}-log-r3-0-zone-1`)).length === 1
  const loseBypass = () => observer.purge(`${prefix}-log-r3-0-zone-1`, { subject: `${prefix}.log.r3-0-zone-1.-log` })
  const record = { key: partitionKey('log'), value: JSON.stringify({ id: 'log', replicas: [] }) }
  await metadata.commit({ guards: [], puts: [record] })
  const nats = { servers: [cluster.urls[1]!], prefix, replicas: 3 }
  const migrate = () => migrateCluster({ metadata, logger: silent, storage: { nats } })
  const halted = async () => JSON.parse((await metadata.get(record.key))!.value).halted
  return { ...leader, migrate, halted, openIn, loseBypass, isBypassed, spareIsEmpty }
}

test.before(async () => {
  cluster = await startNats()
})
test.afterEach.always(() => cluster.servers[2]!.start())
test.after.always(() => cluster?.remove())

test.serial('a partition is halted if NATS has lost the entries of its bypass', async t => {
  const { migrate, halted, loseBypass, store } = await bypassed(t)
  await store.close()
  await loseBypass()
  await migrate()
  t.regex(await halted(), /version 0\.3 acknowledged/)
})

test.serial('two nodes that start together copy a bypass to its log once, and purge it', async t => {
  const { migrate, halted, openIn, isBypassed, spareIsEmpty, store } = await bypassed(t)
  await store.close()
  await Promise.all([migrate(), migrate()])
  const { log } = await openIn(2)
  await log.append(Buffer.from('new'), log.end())
  t.deepEqual(await textsOf(log), ['1', '2', '3', '4', 'new'])
  t.deepEqual([await isBypassed(), await halted()], [false, undefined])
  t.true(await until(spareIsEmpty))
})
