/** The byte limit of the holds on a table's logs. */

import { randomUUID } from 'node:crypto'
import test, { type ExecutionContext } from 'ava'
import { silent } from '../../../server/base/logger.ts'
import { untraced } from '../../../server/base/tracer.ts'
import { FollowerProgress, GRACE } from '../../../server/cluster/storage-node/peers/follower-progress.ts'
import { LogHolds, STUCK_MS } from '../../../server/cluster/storage-node/space/log-holds.ts'
import { noOtherNodes } from '../../../server/engine/replica/node-client.ts'
import { ARCHIVE } from '../../../server/engine/replica/reads/history.ts'
import { Replica } from '../../../server/engine/replica/replica.ts'
import { memoryEngine } from '../../../server/engine/store/engines/memory.ts'
import { EntrySizes } from '../../../server/ports/log/entry-sizes.ts'
import { LocalLogStore } from '../../../server/ports/log/local/local.ts'
import type { LogStore } from '../../../server/ports/log/log.ts'
import { MemoryLogStore } from '../../../server/ports/log/memory.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { ALL_HASHES, BY_PHASE, item, PLAIN, partitionSchema, put, S } from '../partition/fixtures.ts'
import { alone, endless, NotedIndexes } from '../replica/fakes.ts'

const LIMIT = 100_000

function world(t: ExecutionContext, logs: LogStore = new MemoryLogStore()) {
  const clock = new ManualClock()
  const shared = { clock, tracer: untraced, logger: silent, node: 'n', logs }
  const durables = new Map<string, number>()
  const standings = async (node: string, ids: string[]) =>
    new Map(ids.map(id => [id, { applied: 0, durable: durables.get(node) ?? 0 }]))
  const nodeClient = { ...noOtherNodes, standings }
  const followers = new FollowerProgress({ ...shared, nodeClient, logBytes: () => 0 }, GRACE)
  const holds = new LogHolds({ ...shared, followers })
  const led: { tableId: string; replica: Replica }[] = []
  async function partition(tableId: string, archived = false) {
    const id = randomUUID()
    const deps = { ...shared, engine: memoryEngine, indexes: new NotedIndexes(), peers: alone }
    const replica = await Replica.open(id, ':memory:', deps, { followers: () => followers.durable(id) })
    t.teardown(() => replica.close('done'))
    const leader = await replica.lead(endless, error => t.fail(error.message))
    await leader.adopt({ ...partitionSchema(PLAIN), ...(archived && { archived }) })
    led.push({ tableId, replica })
    const write = (bytes: number) => leader.write(put(item(randomUUID(), 1, { v: S('v'.repeat(bytes)) })))
    return { id, indexes: deps.indexes, leader, replica, write, kept: () => leader.log.bytesAfter!(0) }
  }
  /** Returns the tables that may not grow. */
  async function round(afterMs = 0) {
    await clock.advance(afterMs)
    await followers.ask()
    for (const { replica } of led) await replica.checkpoint()
    const current = led.map(({ tableId, replica }) => ({ tableId, leader: replica.leader!, ...replica.progress }))
    const over = holds.enforce(current, LIMIT)
    for (const { replica } of led) await replica.trim()
    return Object.fromEntries(over)
  }
  return { partition, round, followers, durables }
}

test('a stuck archive is given up for the table that is over the limit, and for no other', async t => {
  const { partition, round } = world(t)
  const [a, b, small] = [await partition('hog', true), await partition('hog', true), await partition('small', true)]
  for (const each of [a, b, small]) await each.write(60_000)
  t.deepEqual(await round(), { hog: 'the archive for point-in-time recovery' })
  t.deepEqual(await round(STUCK_MS), {})
  t.deepEqual([a.kept(), b.kept(), small.kept() > 60_000], [0, 0, true])
})

test('a backup is urgent in all partitions of a table while their logs exceed a quarter of the limit', async t => {
  const { partition, round } = world(t)
  const all = [await partition('hog'), await partition('hog'), await partition('small')]
  const urgent = () => round().then(() => all.map(({ leader }) => leader.history.isUrgent))
  const { leader, write } = all[0]!
  leader.history.retain('backup')
  await write(LIMIT / 5)
  t.deepEqual(await urgent(), [false, false, false])
  await write(LIMIT / 5)
  t.deepEqual(await urgent(), [true, true, false])
  leader.history.release('backup')
  await round()
  t.deepEqual(await urgent(), [false, false, false])
})

test('a slow archive slows its table and loses nothing', async t => {
  const { partition, round } = world(t)
  const { leader, write } = await partition('hog', true)
  for (let i = 0; i < 3; i++) {
    const position = leader.history.retain(ARCHIVE)
    await write(2 * LIMIT)
    t.truthy((await round(STUCK_MS)).hog)
    t.is((await leader.history.entries(position, 1))[0]!.position, position + 1)
  }
})

test('an index that is down stops the growth of its table, and is never given up', async t => {
  const { partition, round } = world(t)
  const { leader, indexes, write } = await partition('hog')
  indexes.away = true
  const routes = { [BY_PHASE.id]: [{ id: 'index', ...ALL_HASHES }] }
  await leader.adopt(partitionSchema({ ...PLAIN, indexes: [BY_PHASE] }, routes, { version: 2 }))
  await write(2 * LIMIT)
  for (const ms of [0, STUCK_MS]) t.deepEqual(await round(ms), { hog: 'a global index or a split' })
  indexes.away = false
  t.deepEqual(await round(1000), {})
})

test('renewing a revoked hold does not bring it back', async t => {
  const { partition, round } = world(t)
  const { leader, write, kept } = await partition('hog')
  const start = leader.history.retain('backup')
  await write(2 * LIMIT)
  t.deepEqual([await round(), await round(STUCK_MS)], [{ hog: 'a backup' }, {}])
  leader.history.retain('backup', start)
  await write(2 * LIMIT)
  t.deepEqual([await round(), kept()], [{}, 0])
})

test('a follower that answers without advancing is given up, but never the furthest one', async t => {
  const { partition, round, followers, durables } = world(t)
  const { id, replica, write, kept } = await partition('hog')
  followers.watch(id, ['n', 'a', 'b'], () => replica.progress.applied)
  durables.set('a', 1)
  await write(2 * LIMIT)
  t.deepEqual(await round(), { hog: 'the replica on b' })
  t.deepEqual(await round(STUCK_MS), { hog: 'the replica on a' })
  t.true(kept() > 2 * LIMIT)
  durables.set('a', replica.progress.applied)
  t.deepEqual([await round(), kept()], [{}, 0])
})

test('a stuck hold on the local log answers for the segments that it keeps', async t => {
  const logs = await LocalLogStore.open(await tempFolder(t), silent)
  t.teardown(() => logs.close())
  const { partition, round } = world(t, logs)
  const [quiet, busy] = [await partition('quiet', true), await partition('busy')]
  await busy.write(2 * LIMIT)
  t.deepEqual([await round(), quiet.kept() > 0], [{}, true])
  t.deepEqual([await round(STUCK_MS), quiet.kept()], [{}, 0])
})

test('entries from before the start of the process count with the average size', t => {
  const sizes = new EntrySizes()
  sizes.set(11, 10)
  sizes.set(12, 30)
  t.deepEqual(
    [0, 10, 11, 12].map(position => sizes.after(position)),
    [240, 40, 30, 0],
  )
})
