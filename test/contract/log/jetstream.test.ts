import { randomBytes, randomUUID } from 'node:crypto'
import test, { type ExecutionContext } from 'ava'
import type { NatsCluster } from '../../../scripts/cluster/nats.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { poll } from '../../../server/base/retry.ts'
import { JetStream } from '../../../server/ports/log/jetstream/connection.ts'
import { type JetStreamLogOptions, JetStreamLogStore } from '../../../server/ports/log/jetstream/jetstream.ts'
import { LogLost, LogUnavailable } from '../../../server/ports/log/log.ts'
import { startNats, type TestCluster } from '../../helpers/cluster.ts'
import { onClusters } from '../../helpers/on-clusters.ts'
import { logContract } from './contract.ts'

let cluster: TestCluster<NatsCluster>

type Options = Pick<JetStreamLogOptions, 'prefix' | 'made' | 'roundTripMs'> & { servers?: string[] }

async function open(t: ExecutionContext, options: Options): Promise<JetStreamLogStore> {
  const settings = { servers: cluster.urls, replicas: 3, clock: systemClock }
  const store = await JetStreamLogStore.open({ ...settings, ...options })
  t.teardown(() => store.close())
  return store
}

onClusters(() => {
  test.before(async () => {
    cluster = await startNats()
  })
  test.after.always(() => cluster?.remove())

  logContract(async t => {
    const prefix = randomUUID()
    let store = await open(t, { prefix })
    const restart = async () => {
      await store.close()
      store = await open(t, { prefix })
      return store
    }
    return { store, restart, other: () => open(t, { prefix }) }
  })

  test('a stream created concurrently by another process is not reported as lost', async t => {
    const prefix = randomUUID()
    const [partition, other] = [randomUUID(), await open(t, { prefix })]
    const made = async (partition: string) => {
      await other.open(partition, 0)
      return true
    }
    const store = await open(t, { prefix, made })
    t.is((await store.open(partition, 0)).end(), 0)
  })

  test('between distant sites, the leader of a stream follows the process that appends', async t => {
    const [prefix, partition] = [randomUUID(), randomUUID()]
    const observer = await JetStream.connect({ servers: cluster.urls })
    t.teardown(() => observer.close())
    const leader = async () =>
      (
        await observer
          .leadership(`${prefix}-${partition}`)
          .members()
          .catch(() => {})
      )?.leader
    for (const [i, url] of cluster.urls.entries()) {
      const log = await (await open(t, { prefix, servers: [url], roundTripMs: 10 })).open(partition, 0)
      const hasMoved = await poll(systemClock, { pauseMs: 100, limitMs: 60_000 }, async () => {
        await log.append(Buffer.from(randomUUID()), log.end())
        return (await leader()) === cluster.servers[i]!.name
      })
      t.true(hasMoved, url)
    }
  })

  test('a lost stream is not recreated', async t => {
    const store = await open(t, { prefix: randomUUID(), made: async () => true })
    await t.throwsAsync(store.open(randomUUID(), 7), { instanceOf: LogLost, message: /gone/ })
  })

  test('large entries are stored, compressed, or refused immediately', async t => {
    const [prefix, partition] = [randomUUID(), randomUUID()]
    const log = await (await open(t, { prefix })).open(partition, 0)
    const items = randomBytes(4_000_000)
    const large = [Buffer.alloc(8_000_000, 'x'), Buffer.concat(Array(6).fill(items))]
    for (const [i, bytes] of large.entries()) await log.append(bytes, i)
    const other = await (await open(t, { prefix })).open(partition, 0)
    for (const [i, bytes] of large.entries()) t.true(bytes.equals((await other.read(i, 1))[0]!.bytes))
    await t.throwsAsync(log.append(randomBytes(20_000_000), 2), { instanceOf: LogUnavailable, message: /max_payload/ })
    await log.refresh()
    await log.append(Buffer.from('2'), 2)
  })
})
