/** This version takes a log over from version 0.3 in the middle of a bypass, on real NATS servers. */
import { randomUUID } from 'node:crypto'
import test, { type ExecutionContext } from 'ava'
import type { NatsCluster } from '../../../../scripts/cluster/nats.ts'
import { until, waitFor } from '../../../../scripts/harness/wait.ts'
import { systemClock } from '../../../../server/base/clock.ts'
import { systemRandom } from '../../../../server/base/random.ts'
import { JetStream } from '../../../../server/ports/log/jetstream/connection.ts'
import { JetStreamLogStore } from '../../../../server/ports/log/jetstream/jetstream.ts'
import { LogLost, type PartitionLog, PositionConflict } from '../../../../server/ports/log/log.ts'
import { LOG_CLAIMS } from '../../../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../../../server/ports/metadata/local/local.ts'
import { startNats, type TestCluster } from '../../../helpers/cluster.ts'
import { releasedLogStore } from '../../../helpers/released-log.ts'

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
    const store = await Store.open({ ...options, zone: bypass.zone, claims: metadata, zoneFor: async () => 'zone-3' })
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
  const isBypassed = async () => (await metadata.get(`${LOG_CLAIMS}log`))?.value.includes('bypass') === true
  if (!(await isBypassed())) {
    await leader.store.close()
    await cluster.servers[2]!.start()
    return undefined
  }
  const spareIsEmpty = async () => (await observer.subjects(`${prefix}-log-r3-0-zone-1`)).length === 1
  const loseBypass = () => observer.purge(`${prefix}-log-r3-0-zone-1`, { subject: `${prefix}.log.r3-0-zone-1.-log` })
  return { ...leader, openIn, loseBypass, isBypassed, spareIsEmpty }
}

test.before(async () => {
  cluster = await startNats()
})
test.afterEach.always(() => cluster.servers[2]!.start())
test.after.always(() => cluster?.remove())

test.serial('nothing is appended if NATS has lost the entries of a bypass', async t => {
  const { openIn, isBypassed, loseBypass, store } = await bypassed(t)
  await store.close()
  await loseBypass()
  const { log } = await openIn(2)
  await t.throwsAsync(log.append(Buffer.from('new'), log.end()), { instanceOf: LogLost, message: /version 0\.3/ })
  await log.refresh()
  t.false((await textsOf(log)).includes('new'))
  t.true(await isBypassed())
})

test.serial('the next leader copies the bypass of a dead one before it appends', async t => {
  const { openIn, isBypassed, spareIsEmpty, store } = await bypassed(t)
  await store.close()
  const { log } = await openIn(2)
  await t.throwsAsync(log.append(Buffer.from('new'), log.end()), { instanceOf: PositionConflict })
  await log.refresh()
  await log.append(Buffer.from('new'), log.end())
  t.deepEqual(await textsOf(log), ['1', '2', '3', '4', 'new'])
  t.false(await isBypassed())
  t.true(await until(spareIsEmpty))
})
