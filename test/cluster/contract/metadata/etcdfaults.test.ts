/** Metadata while etcd members are killed, frozen and compacted. */
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import type { EtcdCluster } from '../../../../scripts/cluster/etcd.ts'
import { routeOf, startDelayProxy } from '../../../../scripts/harness/delay-proxy.ts'
import { until, waitFor, waitForSuccess } from '../../../../scripts/harness/wait.ts'
import { systemClock } from '../../../../server/base/clock.ts'
import { EtcdClient, EtcdUnavailable } from '../../../../server/ports/etcd/client.ts'
import { EtcdMetadata } from '../../../../server/ports/metadata/etcd/etcd.ts'
import { MetadataUnavailable } from '../../../../server/ports/metadata/metadata.ts'
import { startEtcd, type TestCluster } from '../../../helpers/cluster.ts'

const LEASE_MS = 5000

let cluster: TestCluster<EtcdCluster>

function connect(t: ExecutionContext, prefix: string, clock = systemClock, more = {}): EtcdMetadata {
  const options = { endpoints: cluster.urls, prefix, leaseSeconds: LEASE_MS / 1000, clock, ...more }
  const metadata = new EtcdMetadata(options)
  t.teardown(() => metadata.close())
  return metadata
}

/** Puts a value, however often that takes. */
async function put(metadata: EtcdMetadata, key: string, value: string): Promise<void> {
  const commit = async () => void (await metadata.commit({ guards: [], puts: [{ key, value }] }))
  const retries = (error: unknown) => error instanceof MetadataUnavailable
  await waitForSuccess(`${key} is written`, commit, { limitMs: 20_000, pauseMs: 0, retries })
}

/** What a watch has told, by key. */
async function watched(metadata: EtcdMetadata): Promise<Map<string, string>> {
  const state = new Map<string, string>()
  await metadata.watch('', changes => {
    for (const { key, entry } of changes) {
      if (entry) state.set(key, entry.value)
      else state.delete(key)
    }
  })
  return state
}

/** A clock whose timers can be held back, as by a blocked event loop. */
function pausableClock() {
  let held: (() => void)[] | undefined
  return {
    ...systemClock,
    after(ms: number, task: () => void) {
      let isCancelled = false
      const run = () => isCancelled || task()
      systemClock.after(ms, () => (held ? held.push(run) : run()))
      return () => (isCancelled = true)
    },
    pause: () => (held = []),
    resume() {
      const due = held!
      held = undefined
      for (const run of due) run()
    },
  }
}

/** Makes etcd forget all revisions up to now. */
async function compact(): Promise<void> {
  const ask = (path: string, body: object) =>
    fetch(`${cluster.urls[0]}/v3/kv/${path}`, { method: 'POST', body: JSON.stringify(body) })
  const { header } = (await (await ask('range', { key: 'AA==' })).json()) as { header: { revision: string } }
  await ask('compaction', { revision: header.revision, physical: true })
}

test.before(async () => {
  cluster = await startEtcd()
})
test.after.always(() => cluster?.remove())

test.serial('watches and leases outlive each member, and see last states over compaction', async t => {
  const prefix = `/${randomUUID()}/`
  const [writer, reader] = [connect(t, prefix), connect(t, prefix)]
  const [state, lease] = [await watched(reader), await reader.lease()]
  await reader.commit({ guards: [], puts: [{ key: 'leased', value: 'x', lease }] })
  await put(writer, 'deleted', 'x')
  for (const member of cluster.members) {
    await member.kill()
    await put(writer, 'key', `without ${member.name}`)
    await writer.commit({ guards: [], deletes: ['deleted'] }).catch(() => {})
    await member.start()
    await compact()
    t.true(await until(() => state.get('key') === `without ${member.name}` && !state.has('deleted')))
  }
  t.false(lease.lost.aborted)
  t.true(state.has('leased'))
})

test.serial('the client switches away from a frozen member', async t => {
  const prefix = `/${randomUUID()}/`
  const [writer, reader] = [connect(t, prefix), connect(t, prefix)]
  const [state, lease] = [await watched(reader), await reader.lease()]
  for (const [i, member] of cluster.members.entries()) {
    member.freeze()
    await put(writer, 'key', `${i}`)
    t.true(await until(() => state.get('key') === `${i}`))
    member.resume()
    await member.serves()
  }
  t.false(lease.lost.aborted)
})

test.serial('a lease outlives a late event loop, but not one that hangs', async t => {
  const prefix = `/${randomUUID()}/`
  const clock = pausableClock()
  const holder = connect(t, prefix, clock)
  const [state, lease] = [await watched(connect(t, prefix)), await holder.lease()]
  await holder.commit({ guards: [], puts: [{ key: 'leased', value: 'x', lease }] })
  t.true(await until(() => state.has('leased')))
  // The first pause starts the standby. It is running once the validity grows during a pause.
  const growsInPause = async () => {
    clock.pause()
    await sleep(500)
    const before = lease.validUntil()
    await sleep(2000)
    const hasGrown = lease.validUntil() > before
    clock.resume()
    lease.lost.throwIfAborted()
    await sleep(500)
    return hasGrown
  }
  await waitFor('the standby renews the lease', growsInPause)
  t.false(lease.lost.aborted)
  const pausedAt = performance.now()
  clock.pause()
  t.true(await until(() => !state.has('leased')))
  t.true(lease.validUntil() > pausedAt + LEASE_MS + 1000)
  t.true(lease.validUntil() < performance.now(), 'the holder sees the lease end before etcd does')
  clock.resume()
  t.true(await until(() => lease.lost.aborted))
})

test.serial('the lease of a storage process is renewed during a pause in its first second', async t => {
  const lease = await connect(t, `/${randomUUID()}/`, systemClock, { leads: true }).lease()
  const before = lease.validUntil()
  const blocker = new Int32Array(new SharedArrayBuffer(4))
  while (lease.validUntil() === before && performance.now() < before) Atomics.wait(blocker, 0, 0, 20)
  t.true(lease.validUntil() > before)
})

test.serial('an answer that comes late extends the lease from the time of its request', async t => {
  const route = routeOf(0)
  const proxy = await startDelayProxy({ target: { port: Number(new URL(cluster.urls[0]!).port) }, route })
  t.teardown(() => proxy.close())
  const lease = await connect(t, `/${randomUUID()}/`, systemClock, {
    endpoints: [`http://127.0.0.1:${proxy.port}`],
  }).lease()
  const delayMs = 1200
  route.back.carry = deliver => void setTimeout(deliver, delayMs)
  const delayedAt = performance.now()
  await until(() => lease.lost.aborted || lease.validUntil() > delayedAt + LEASE_MS + delayMs)
  t.false(lease.lost.aborted)
  t.true(lease.validUntil() < performance.now() + LEASE_MS - delayMs + 50)
})

test.serial('a client leaves a member after a failure, unless the member has answered a later request', async t => {
  const client = new EtcdClient({ endpoints: cluster.urls })
  t.teardown(() => client.close())
  const staysAfter = async (later: () => Promise<unknown>) => {
    const { member } = client
    const late = Promise.withResolvers()
    const failing = client.once(() => late.promise)
    await later()
    late.reject(new Error('deadline exceeded'))
    await t.throwsAsync(failing, { instanceOf: EtcdUnavailable })
    return client.member === member
  }
  t.true(await staysAfter(() => client.once(async () => {})))
  t.false(await staysAfter(async () => {}))
  t.false(await staysAfter(() => client.once(async () => {}, { provesHealth: false })))
})

test.serial('without etcd, a lease is lost in time, and nothing hangs', async t => {
  const prefix = `/${randomUUID()}/`
  const metadata = connect(t, prefix)
  const [state, lease] = [await watched(metadata), await metadata.lease()]
  await metadata.commit({ guards: [], puts: [{ key: 'leased', value: 'x', lease }] })
  let lostAt = 0
  lease.lost.addEventListener('abort', () => (lostAt = performance.now()))
  for (const member of cluster.members) member.freeze()
  const frozenAt = performance.now()
  // A signal takes a moment; what was on its way is answered yet.
  await sleep(100)
  const lastValid = lease.validUntil()
  const commit = metadata.commit({ guards: [], puts: [{ key: 'key', value: '1' }] })
  await Promise.all([metadata.get('key'), commit].map(lost => t.throwsAsync(lost, { instanceOf: MetadataUnavailable })))
  t.true(lostAt > 0 && lostAt - frozenAt < LEASE_MS + 200, `${lostAt - frozenAt}`)
  t.true(lostAt >= lastValid - 5)
  t.is(lease.validUntil(), 0)
  for (const member of cluster.members) member.resume()
  t.true(await until(() => !state.has('leased'), 15_000))
  await put(metadata, 'key', '2')
  t.true(await until(() => state.get('key') === '2'))
})
