/** Eventually consistent reads pass through the router and the directory, while one node of three is slow. */
import test, { type ExecutionContext } from 'ava'
import { systemRandom } from '../../../server/base/random.ts'
import { ItemRouter } from '../../../server/cluster/router/item-router.ts'
import type { RpcCaller } from '../../../server/cluster/rpc/client.ts'
import { PartitionDirectory } from '../../../server/cluster/rpc/directory.ts'
import { AVOID_MS, REMEMBER_MS } from '../../../server/cluster/rpc/outrun-nodes.ts'
import { nodeKey, partitionKey } from '../../../server/cluster/state/records.ts'
import { NotLeading } from '../../../server/engine/replica/errors.ts'
import { LEADERS } from '../../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { cut, table } from '../cluster/fixtures.ts'

const NODES = ['a', 'b', 'c']
const KEY = Buffer.alloc(5)
/** A read has been hedged after this time. */
const HEDGED_MS = 300

type Fault = { ms?: number; error?: Error }

/** Each node is a zone. The server is in `a`, and every answer is the name of its node. */
async function cluster(t: ExecutionContext, leader: string, faults: Record<string, Fault>) {
  const clock = new ManualClock()
  const record = table({ partitions: cut(1) })
  const { id } = record.partitions[0]!
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const put = (key: string, value: object) =>
    metadata.commit({ guards: [], puts: [{ key, value: JSON.stringify(value) }] })
  for (const node of NODES) await put(nodeKey(node), { node, zone: node, address: node })
  await put(partitionKey(id), { id, table: record.id, replicas: NODES })
  await put(LEADERS + id, { node: leader, epoch: 1 })
  const asked: string[] = []
  const ask = async (node: string, { name }: { name: string }) => {
    asked.push(node)
    const { ms, error } = faults[node] ?? {}
    if (ms) await new Promise<void>(resolve => clock.after(ms, resolve))
    if (error) throw error
    const image = { json: node, size: 1 }
    if (name.endsWith('range')) return { rows: [{ key: KEY, image }], bytes: 1 }
    return name.endsWith('getMany') ? [image, image] : image
  }
  const client = { isSlow: () => false, ask } as RpcCaller
  const directory = new PartitionDirectory({ metadata, client, clock, zone: 'a', here: { leader: () => undefined } })
  await directory.start()
  t.teardown(() => directory.stop())
  const router = new ItemRouter({ find: () => record }, directory, clock, 0)
  const get = (consistent = false) => router.get(record, KEY, consistent).then(image => image!.json)
  /** Returns the outcome after `ms`, and the nodes that were called. */
  const run = async (start: () => Promise<unknown> = get, ms = HEDGED_MS) => {
    let outcome: unknown = 'pending'
    asked.length = 0
    start().then(
      answer => (outcome = answer),
      error => (outcome = error),
    )
    await clock.advance(ms)
    return [outcome, asked.join('')]
  }
  return { clock, router, record, get, run }
}

for (const [role, leader] of [
  ['leader', 'a'],
  ['follower', 'b'],
] as const) {
  test(`a healthy ${role} in the zone gets the only call`, async t => {
    const { run } = await cluster(t, leader, {})
    t.deepEqual(await run(), ['a', 'a'])
  })

  test(`a slow ${role} in the zone is avoided after its second loss, until it is well`, async t => {
    const faults = { a: { ms: 1000 } }
    const { run, clock } = await cluster(t, leader, faults)
    t.deepEqual([await run(), await run(), await run()].flat(), ['b', 'ab', 'b', 'ab', 'b', 'b'])
    await clock.advance(AVOID_MS)
    t.deepEqual([await run(), await run()].flat(), ['b', 'ab', 'b', 'b'])
    faults.a.ms = 0
    await clock.advance(AVOID_MS)
    t.deepEqual(await run(), ['a', 'a'])
  })

  test(`a ${role} is not avoided for one pause, or for rare ones`, async t => {
    const faults = { a: { ms: 0 } }
    const { run, get, clock } = await cluster(t, leader, faults)
    for (let pause = 0; pause < 3; pause++) {
      faults.a.ms = 1000
      t.deepEqual(await run(() => Promise.all([get(), get()])), [['b', 'b'], 'aabb'])
      faults.a.ms = 0
      t.deepEqual(await run(), ['a', 'a'])
      await clock.advance(REMEMBER_MS)
    }
  })

  test(`a ${role} is not avoided if all nodes are slow`, async t => {
    const { run, get } = await cluster(t, leader, { a: { ms: 1000 }, b: { ms: 1000 }, c: { ms: 1000 } })
    for (let read = 0; read < 4; read++) t.deepEqual(await run(get, 1500), ['a', 'ab'])
  })

  test(`a page comes from another replica than a slow ${role}`, async t => {
    const { run, router, record } = await cluster(t, leader, { a: { ms: 1000 } })
    const all = { from: Buffer.alloc(0), to: Buffer.from([255]), maxBytes: 1000 }
    const [page] = await run(() => router.range(record, undefined, all, false))
    t.like(page, { rows: [{ image: { json: 'b' } }] })
  })
}

test('a consistent read waits for a leader that is avoided', async t => {
  const { run, get } = await cluster(t, 'a', { a: { ms: 1000 } })
  t.deepEqual([await run(), await run(), await run()].at(-1), ['b', 'b'])
  t.deepEqual(await run(() => get(true), 1000), ['a', 'a'])
})

test('the reads of a batch still share one call while the leader is avoided', async t => {
  const { run, get, router } = await cluster(t, 'a', { a: { ms: 1000 } })
  const batch = () => Promise.all(router.together(() => [get(), get()]))
  t.deepEqual([await run(batch), await run(batch), await run(batch)].at(-1), [['b', 'b'], 'b'])
})

test('followers answer for a leader that refuses connections', async t => {
  const { run } = await cluster(t, 'a', { a: { error: new NotLeading('it cannot be reached') } })
  t.deepEqual(
    [await run(), await run(), await run()].map(([answer]) => answer),
    ['b', 'b', 'b'],
  )
})

test('a follower that refuses does not fail a read that waits for the leader', async t => {
  const stale = { error: new NotLeading('the replica is not following its log') }
  const one = await cluster(t, 'a', { a: { ms: 1000 }, b: stale })
  t.deepEqual(await one.run(), ['c', 'abc'])
  const both = await cluster(t, 'a', { a: { ms: 1000 }, b: stale, c: stale })
  t.deepEqual(await both.run(both.get, 1000), ['a', 'abc'])
})

test('the error of the leader is final', async t => {
  const error = new Error('the request is throttled')
  const { run } = await cluster(t, 'a', { a: { error } })
  t.deepEqual(await run(), [error, 'a'])
})
