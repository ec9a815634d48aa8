/** Tests the Kubernetes client: caches, leader election and patches. */
import test from 'ava'
import { Cache } from '../../../operator/kube/cache.ts'
import { KubeClient } from '../../../operator/kube/client.ts'
import { Election, microTime } from '../../../operator/kube/election.ts'
import { KubeError } from '../../../operator/kube/errors.ts'
import { keyOf, LEASES, PODS, pathOf, SERVICES } from '../../../operator/kube/kinds.ts'
import type { Lease, Service } from '../../../operator/kube/objects.ts'
import { silent } from '../../../server/base/logger.ts'
import { flushTasks, ManualClock } from '../../helpers/manual-clock.ts'
import { Scripted } from './scripted.ts'
import { connectionTo, type Transport } from './transport.ts'

function follow() {
  const [server, clock] = [new Scripted(), new ManualClock()]
  const cache = new Cache({ client: new KubeClient(connectionTo(server)), clock, logger: silent }, PODS, {
    resyncMs: 100_000,
  })
  const told: string[] = []
  cache.listen(key => told.push(key))
  const known = () =>
    cache
      .list()
      .map(({ metadata }) => `${metadata.name}@${metadata.resourceVersion}`)
      .sort()
  const there = () =>
    [...server.objects.values()].map(({ metadata }) => `${metadata.name}@${metadata.resourceVersion}`).sort()
  return { server, clock, cache, told, known, there }
}

test('a cache lists once and resumes an interrupted watch', async t => {
  const { server, clock, cache, told, known, there } = follow()
  server.set('a')
  await cache.start()
  t.deepEqual([known(), told], [['a@1'], ['n/a']])
  server.set('b')
  server.set('a')
  server.delete('b')
  await flushTasks()
  t.deepEqual(known(), ['a@3'])
  server.cut()
  server.set('c')
  await clock.advance(60_000)
  t.deepEqual(known(), there())
  t.is(server.lists, 1)
  t.true(server.watches >= 2)
  await cache.stop()
})

test('a cache lists again after its version expires and notices deletions', async t => {
  const { server, clock, cache, known, there } = follow()
  server.set('a')
  server.set('b')
  await cache.start()
  server.oldest = 100
  server.cut()
  await flushTasks()
  server.delete('a')
  server.set('c')
  await clock.advance(60_000)
  t.deepEqual(known(), there())
  t.is(server.lists >= 2, true)
  server.oldest = 0
  await cache.stop()
})

test('changes of other objects do not make a quiet cache list again', async t => {
  const { server, clock, cache } = follow()
  server.set('a')
  await cache.start()
  server.age()
  await flushTasks()
  server.cut()
  await clock.advance(60_000)
  t.deepEqual([server.lists, server.watches], [1, 2])
  await cache.stop()
})

test('a cache retries an unavailable server and resyncs periodically', async t => {
  const { server, clock, cache, told } = follow()
  server.set('a')
  server.next = new KubeError(0, 'NoAnswer', 'away')
  const started = cache.start()
  await clock.advance(5000)
  await started
  t.is(told.length, 1)
  await clock.advance(100_000)
  t.true(told.length > 1)
  await cache.stop()
})

test('the response of a write updates the cache unless it is stale', async t => {
  const { server, cache, known } = follow()
  const old = server.set('a')
  server.set('a')
  await cache.start()
  cache.put(old as never)
  t.deepEqual(known(), ['a@2'])
  cache.put({ ...old, metadata: { ...old.metadata, resourceVersion: '10' } } as never)
  t.deepEqual(known(), ['a@10'])
  await cache.stop()
})

test('a written object that is deleted while no watch runs leaves the cache', async t => {
  const { server, clock, cache, told, known } = follow()
  await cache.start()
  server.oldest = 100
  server.cut()
  await clock.advance(5000)
  cache.put(server.set('a') as never)
  server.delete('a')
  t.deepEqual(known(), ['a@1'])
  await clock.advance(60_000)
  t.deepEqual([known(), told], [[], ['n/a']])
  await cache.stop()
})

test('the late response of a write does not bring a deleted object back', async t => {
  const { server, cache, known } = follow()
  await cache.start()
  const written = server.set('a')
  server.delete('a')
  await flushTasks()
  cache.put(written as never)
  t.deepEqual(known(), [])
  await cache.stop()
})

test('a cache sees a change within seconds after many watches that ended without an event', async t => {
  const { server, clock, cache, known } = follow()
  server.hasBookmarks = false
  await cache.start()
  for (let i = 0; i < 8; i++) {
    await clock.advance(40_000)
    server.cut()
    await flushTasks()
  }
  server.set('a')
  await clock.advance(2000)
  t.deepEqual(known(), ['a@1'])
  await cache.stop()
})

test('a cache that is stopped while it lists starts no watch', async t => {
  const { server, clock, cache } = follow()
  await Promise.all([cache.start(), cache.stop()])
  await clock.advance(60_000)
  t.deepEqual([server.lists, server.watches], [1, 0])
})

test('namespaces are cached independently', async t => {
  const [a, b, clock] = [new Scripted('a'), new Scripted('b'), new ManualClock()]
  const serverOf = (path: string) => ({ a, b })[/namespaces\/(.)\//.exec(path)![1]!]!
  const transport: Transport = {
    send: request => serverOf(request.path).send(request),
    lines: (path, query, signal) => serverOf(path).lines(path, query, signal),
  }
  const deps = { client: new KubeClient(connectionTo(transport)), clock, logger: silent }
  const cache = new Cache(deps, PODS, { namespaces: ['a', 'b'] })
  const known = () => cache.list().map(keyOf).sort()
  a.set('one')
  b.set('one')
  await cache.start()
  t.deepEqual(known(), ['a/one', 'b/one'])
  a.oldest = 100
  a.cut()
  await flushTasks()
  a.delete('one')
  b.set('two')
  await clock.advance(60_000)
  t.deepEqual(known(), ['b/one', 'b/two'])
  a.oldest = 0
  await cache.stop()
})

test('a forbidden namespace does not block the others', async t => {
  const [there, clock] = [new Scripted('there'), new ManualClock()]
  const refusal = new KubeError(403, 'Forbidden', 'no rights')
  const transport: Transport = {
    send: async request => {
      if (request.path.includes('/namespaces/gone/')) throw refusal
      return there.send(request)
    },
    lines: (...asked) => there.lines(...asked),
  }
  const deps = { client: new KubeClient(connectionTo(transport)), clock, logger: silent }
  const cache = new Cache(deps, PODS, { namespaces: ['there', 'gone'] })
  there.set('one')
  let isStarted = false
  const started = cache.start().then(() => (isStarted = true))
  await clock.advance(20_000)
  t.false(isStarted, 'they may be just coming')
  await clock.advance(60_000)
  t.true(isStarted)
  t.deepEqual(cache.list().map(keyOf), ['there/one'])
  await cache.stop()
  await started
})

function candidate(server: Scripted, clock: ManualClock, identity: string, leaseSeconds = 15) {
  const state = { elected: false, lost: false }
  const election = new Election(
    { client: new KubeClient(connectionTo(server)), clock, logger: silent },
    { namespace: 'n', name: 'lease', identity, leaseSeconds },
    () => {
      state.elected = true
    },
    () => {
      state.lost = true
    },
  )
  election.start()
  return { state, election }
}

test('one candidate is elected, and the other takes over a released lease', async t => {
  const [server, clock] = [new Scripted(), new ManualClock()]
  const first = candidate(server, clock, 'first')
  await flushTasks()
  const second = candidate(server, clock, 'second')
  await clock.advance(60_000)
  t.deepEqual(
    [first.state, second.state],
    [
      { elected: true, lost: false },
      { elected: false, lost: false },
    ],
  )
  await first.election.stop()
  await clock.advance(8000)
  t.true(second.state.elected)
  const { spec } = server.objects.get('lease') as Lease
  t.like(spec, { holderIdentity: 'second', leaseTransitions: 1 })
  t.regex(spec!.renewTime!, /\.\d{6}Z$/)
  await second.election.stop()
})

test('a leader that cannot renew stops before another one starts', async t => {
  const [server, clock] = [new Scripted(), new ManualClock()]
  const cutOff = new Scripted()
  let isAway = false
  const transport = {
    send: (request: never) => (isAway ? Promise.reject(new KubeError(0, 'NoAnswer', 'away')) : server.send(request)),
    lines: cutOff.lines,
  }
  const first = candidate(transport as unknown as Scripted, clock, 'first')
  await flushTasks()
  t.true(first.state.elected)
  const second = candidate(server, clock, 'second')
  isAway = true
  for (let second_ = 0; second_ < 60; second_++) {
    await clock.advance(1000)
    if (second.state.elected) t.true(first.state.lost)
  }
  t.true(second.state.elected)
  await Promise.all([first.election.stop(), second.election.stop()])
})

test('only one candidate acquires an expired lease', async t => {
  const [server, clock] = [new Scripted(), new ManualClock()]
  server.set('lease', { spec: { holderIdentity: 'gone', leaseDurationSeconds: 1 } })
  const both = [candidate(server, clock, 'a'), candidate(server, clock, 'b')]
  await clock.advance(60_000)
  t.is(both.filter(({ state }) => state.elected).length, 1)
  for (const { election } of both) await election.stop()
})

test('an object that matches its manifest is not patched', async t => {
  const server = new Scripted()
  const client = new KubeClient(connectionTo(server))
  const manifest = {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 's', namespace: 'n' },
    spec: { clusterIP: 'None' },
  }
  server.set('s')
  await client.apply(SERVICES, manifest, undefined)
  const { body, query, contentType } = server.requests[0]! as never as {
    body: Service
    query: object
    contentType: string
  }
  t.is(contentType, 'application/apply-patch+yaml')
  t.like(query, { fieldManager: 'tavola-operator', force: 'true' })
  const actual = { ...body, spec: { ...body.spec, type: 'ClusterIP' } }
  t.is(await client.apply(SERVICES, manifest, actual), undefined)
  t.is(server.requests.length, 1)
  await client.apply(SERVICES, { ...manifest, metadata: { ...manifest.metadata, labels: { a: 'b' } } }, actual)
  t.is(server.requests.length, 2)
})

test('paths and times are Kubernetes’ own', t => {
  t.is(pathOf(PODS), '/api/v1/pods')
  t.is(pathOf(LEASES, 'n'), '/apis/coordination.k8s.io/v1/namespaces/n/leases')
  t.is(microTime(1_700_000_000_123), '2023-11-14T22:13:20.123000Z')
})
