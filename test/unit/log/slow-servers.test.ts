/** A NATS server that is much slower than its peers loses the leadership of the logs, and nothing else causes that. */

import type { ClusterInfo } from '@nats-io/jetstream'
import test from 'ava'
import { sleep } from '../../../server/base/clock.ts'
import { HOLD_MS } from '../../../server/base/load/outliers.ts'
import { type Logger, silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { type ImpairedDeps, ImpairedServers } from '../../../server/ports/log/jetstream/impaired/impaired-servers.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'

type Stream = { leader: string; last: number; first: number; syncedAt: Map<string, number[]> }

const SERVERS = ['a', 'b', 'c']
const TIMEOUT_MS = 2000

/**
 * Models three servers. A leader syncs a message, sends it to its followers, and acknowledges it when one has synced it.
 * The stream `idle` is probed, and each of the others is named after its first leader.
 */
class Model {
  readonly clock = new ManualClock()
  /** The time that each server takes for a sync. It is infinite while the server is down. */
  readonly syncMs = new Map(SERVERS.map(name => [name, 2]))
  readonly streams = new Map(['idle', ...SERVERS].map(name => [name, streamLedBy(name === 'idle' ? 'a' : name)]))
  readonly listeners = new Set<(data: Uint8Array) => void>()
  readonly stepDowns: string[] = []
  requests = 0
  /** This server has not answered a new leader yet. */
  unheard: string | undefined
  /** If it is set, this follower answers in place of a stream's leader. */
  answering: string | undefined

  get leaders(): string[] {
    return SERVERS.map(name => this.streams.get(name)!.leader)
  }

  members(name: string): ClusterInfo {
    const { leader, syncedAt } = this.streams.get(name)!
    const replicas = SERVERS.filter(server => server !== (this.answering ?? leader)).map(server => {
      const lag = syncedAt.get(server)!.filter(at => at > this.clock.monotonic()).length
      const isDown = this.syncMs.get(server) === Number.POSITIVE_INFINITY
      if (server === this.unheard) return { name: server, lag: 20, current: false, offline: false, active: 0 }
      return { name: server, lag, current: lag === 0, offline: false, active: isDown ? 4e9 : 1e8 }
    })
    return { leader, replicas }
  }

  /** Starts the watch of a process that appends to one stream. Each of its requests takes `lateMs` longer. */
  process(stream: string, { lateMs = 0, ...more }: { lateMs?: number; roundTripMs?: number; logger?: Logger } = {}) {
    const ask = async <T>(answer: () => T | Promise<T>): Promise<T> => {
      this.requests += 1
      const result = answer()
      if (lateMs > 0) await sleep(this.clock, lateMs)
      return result
    }
    let own: (data: Uint8Array) => void
    const nats: ImpairedDeps['nats'] = {
      ownServer: 'a',
      surveyRoutes: async () => [],
      moveTo: async () => {},
      publish: async ({ stream }) => ({ kind: 'stored', sequence: await ask(() => this.#store(stream)) }),
      purge: (stream, { before }) => ask(() => void (this.streams.get(stream)!.first = before!)),
      leadership: stream => ({
        members: () => ask(() => this.members(stream)),
        stepDown: placement => ask(() => this.#stepDown(stream, (placement as { preferred: string }).preferred)),
      }),
      notify: (_, data) => {
        this.requests += 1
        for (const listener of this.listeners) if (listener !== own) this.clock.after(1, () => listener(data))
      },
      listen: (subject, listener) => {
        if (subject !== 'test.waits') return () => {}
        this.listeners.add((own = listener))
        return () => this.listeners.delete(listener)
      },
    }
    const streams = {
      directory: { idleAddresses: () => [{ stream: 'idle', subject: 'idle' }] },
      streams: () => [stream],
    }
    const watch = new ImpairedServers({
      ...more,
      ...streams,
      nats,
      clock: this.clock,
      random: systemRandom,
      prefix: 'test',
    })
    watch.start()
    return watch
  }

  /** Lets time pass, and calls `each` at the start of every second. */
  async run(seconds: number, each: () => void = () => {}): Promise<void> {
    for (let i = 0; i < seconds; i++) {
      each()
      await this.clock.advance(1000)
    }
  }

  async #store(name: string): Promise<number> {
    const stream = this.streams.get(name)!
    const sentAt = this.clock.monotonic() + this.syncMs.get(stream.leader)!
    const followers = SERVERS.filter(server => server !== stream.leader)
    const times = followers.map(server => {
      const times = stream.syncedAt.get(server)!
      times.push(Math.max(sentAt, times.at(-1) ?? 0) + this.syncMs.get(server)!)
      return times.at(-1)!
    })
    await sleep(this.clock, Math.min(...times) - this.clock.monotonic())
    return ++stream.last
  }

  #stepDown(name: string, preferred: string): boolean {
    const stream = this.streams.get(name)!
    if (stream.leader === preferred) return false
    stream.leader = preferred
    this.stepDowns.push(name)
    return true
  }
}

function streamLedBy(leader: string): Stream {
  return { leader, first: 1, last: 0, syncedAt: new Map(SERVERS.map(name => [name, []])) }
}

/** Each of three processes appends to one stream once a second, for as long as that stream's leader takes. */
function cluster() {
  const model = new Model()
  const watches = SERVERS.map(stream => model.process(stream))
  const append = () => {
    for (const [i, leader] of model.leaders.entries())
      watches[i]!.noteAppend(SERVERS[i]!, model.syncMs.get(leader)!, true)
  }
  const run = (seconds: number) => model.run(seconds, append)
  return { model, watches, run, marks: () => watches.map(({ slow }) => slow.join()) }
}

test('an idle process sends nothing, and fast appends cause one request a second', async t => {
  const { model, run } = cluster()
  await model.run(60)
  t.is(model.requests, 0)
  await run(60)
  t.is(model.requests, 3 * 60)
})

for (const slow of ['a', 'b'])
  test(`a slow server loses its streams if it ${slow === 'a' ? 'leads' : 'follows'} the probed one`, async t => {
    const { model, run, marks } = cluster()
    model.syncMs.set(slow, 400)
    await run(7)
    t.deepEqual(marks(), [slow, slow, slow])
    t.false(model.leaders.includes(slow))
    t.deepEqual(model.stepDowns, slow === 'a' ? ['idle', 'a'] : ['b'])
  })

test('a very slow server is marked although it lacks some messages when the probes begin', async t => {
  for (const syncMs of [1500, 5000]) {
    const { model, run, marks } = cluster()
    model.syncMs.set('b', syncMs)
    model.streams.get('idle')!.syncedAt.set('b', [1000, 2000, 3000, 4000])
    await run(15)
    t.deepEqual(marks(), ['b', 'b', 'b'])
  }
})

test('a slow leader of the probed stream is marked before it answers its successor', async t => {
  const { model, run, marks } = cluster()
  model.syncMs.set('a', 1500)
  model.unheard = 'a'
  await run(7)
  t.deepEqual(marks(), ['a', 'a', 'a'])
})

test('the mark stays while the server is slow and for the hold, and then all requests end', async t => {
  const { model, run, marks } = cluster()
  model.syncMs.set('b', 400)
  await run(7)
  for (let i = 0; i < 30; i++) {
    await run(5)
    t.deepEqual(marks(), ['b', 'b', 'b'])
  }
  t.is(model.streams.get('idle')!.first, 100)
  model.syncMs.set('b', 2)
  await run(HOLD_MS.first / 1000 - 1)
  t.deepEqual(marks(), ['b', 'b', 'b'])
  await run(6)
  t.deepEqual(marks(), ['', '', ''])
  const { requests } = model
  await model.run(60)
  t.is(model.requests, requests)
})

test('a leader that returns to the marked server is moved again', async t => {
  const { model, run } = cluster()
  model.syncMs.set('b', 400)
  await run(20)
  model.streams.get('c')!.leader = 'b'
  await run(1)
  t.false(model.leaders.includes('b'))
})

test('one of many processes probes, and another continues when it ends', async t => {
  const model = new Model()
  const watches = Array.from({ length: 20 }, () => model.process('b'))
  model.syncMs.set('b', 400)
  for (const watch of watches) watch.noteAppend('b', 400, true)
  await model.run(10)
  // A probe and the pause after it take 900 ms.
  t.is(model.streams.get('idle')!.last, 11)
  t.deepEqual(model.stepDowns, ['b'])
  const newcomer = model.process('b')
  await model.run(5)
  for (const watch of watches) watch.stop()
  await model.run(60)
  t.deepEqual(newcomer.slow, ['b'])
})

test('nothing is marked if most servers are slow', async t => {
  for (const slow of [['b', 'c'], ['a', 'b'], SERVERS]) {
    const { model, run, marks } = cluster()
    for (const name of slow) model.syncMs.set(name, name === 'b' ? 400 : 300)
    await run(50)
    t.deepEqual(marks(), ['', '', ''])
    t.deepEqual(model.leaders, SERVERS)
    t.true(model.stepDowns.length <= SERVERS.length)
  }
})

test('nothing is marked if only one stream is busy, or the process itself is slow', async t => {
  for (const lateMs of [0, 900]) {
    const model = new Model()
    const watch = model.process('b', { lateMs })
    await model.run(30, () => watch.noteAppend('b', 1500, true))
    t.true(model.streams.get('idle')!.last > 3)
    t.deepEqual([watch.slow, model.leaders], [[], SERVERS])
  }
})

test('a server that is down, and then catches up, is not marked', async t => {
  const model = new Model()
  const watch = model.process('b')
  const append = () => {
    watch.noteAppend('b', TIMEOUT_MS, true)
    t.deepEqual(watch.slow, [])
  }
  model.syncMs.set('b', Number.POSITIVE_INFINITY)
  await model.run(15, append)
  const { syncedAt, last } = model.streams.get('idle')!
  t.true(last > 3)
  syncedAt.get('b')!.fill(model.clock.monotonic() + 10_000)
  model.syncMs.set('b', 2)
  await model.run(20, append)
})

test("a follower's view of the stream marks nothing", async t => {
  const { model, run, marks } = cluster()
  model.answering = 'c'
  model.syncMs.set('b', 400)
  await run(20)
  t.deepEqual(marks(), ['', '', ''])
})

test('between distant sites, only a wait beyond the round trips counts', async t => {
  const model = new Model()
  const watch = model.process('c', { roundTripMs: 150 })
  model.syncMs.set('b', 20).set('c', 300)
  await model.run(10, () => watch.noteAppend('c', 350, true))
  t.is(model.streams.get('idle')!.last, 0)
  await model.run(20, () => watch.noteAppend('c', TIMEOUT_MS, true))
  t.deepEqual(watch.slow, [])
  model.syncMs.set('c', 700)
  await model.run(10, () => watch.noteAppend('c', TIMEOUT_MS, true))
  t.deepEqual(watch.slow, ['c'])
})

test('a malformed message is logged and changes nothing', async t => {
  const model = new Model()
  let warnings = 0
  const watch = model.process('b', { logger: { ...silent, warn: () => void (warnings += 1) } })
  const texts = ['{', 'null', '{}', '{"id":"x","findings":[["idle",{"waits":[["a","long"]]}]]}']
  for (const text of texts) for (const listener of model.listeners) listener(Buffer.from(text))
  t.is(warnings, texts.length)
  model.syncMs.set('b', 400)
  await model.run(5, () => watch.noteAppend('b', 400, true))
  t.deepEqual(watch.slow, ['b'])
})
