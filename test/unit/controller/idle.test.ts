/** The controller's work does not grow with the number of idle tables. */
import test, { type ExecutionContext } from 'ava'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { Rebalancer } from '../../../server/cluster/controller/rebalance/rebalancer.ts'
import { AutoSplit } from '../../../server/cluster/controller/resharding/autosplit.ts'
import { JobRunner, type Task } from '../../../server/cluster/jobs/job-runner.ts'
import type { Tables } from '../../../server/cluster/state/database.ts'
import type { LeaderHost, Leaders } from '../../../server/cluster/state/leaders.ts'
import type { LeaseKeeper } from '../../../server/cluster/state/lease-keeper.ts'
import { nodeKey, partitionKey } from '../../../server/cluster/state/records.ts'
import type { ReplicaReport } from '../../../server/cluster/state/reports/replica-reports.ts'
import { KnownPlaces, overNodes } from '../../../server/cluster/state/tables/placement.ts'
import { PARTITIONS } from '../../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { cut, table } from '../cluster/fixtures.ts'

const DESIRED = { pool: 'default', replicas: 1, partitions: 1 }

async function given(t: ExecutionContext, nodes: string[]) {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  t.teardown(() => metadata.close())
  const put = (key: string, value: object) =>
    metadata.commit({ guards: [], puts: [{ key, value: JSON.stringify(value) }] })
  for (const node of nodes) await put(nodeKey(node), { node, zone: node, pool: 'default' })
  return { metadata, put, clock: new ManualClock(), logger: silent, random: systemRandom }
}

/** `askedWithin` advances the clock, and returns the number of calls of `counted` meanwhile. */
function counter(clock: ManualClock) {
  let asked = 0
  return {
    counted<T>(answer: T): T {
      asked += 1
      return answer
    },
    async askedWithin(ms: number): Promise<number> {
      asked = 0
      await clock.advance(ms)
      return asked
    },
  }
}

test('tables in use are sampled in every round, and idle ones in turns', async t => {
  const deps = await given(t, ['a'])
  const records = Array.from({ length: 100 }, (_, i) => table({ name: `t${i}`, partitions: cut(1) }))
  const busy = records[50]!.partitions[0]!.id
  const sampled: string[] = []
  const statistics = { items: 0, bytes: 0, local: {}, heat: { requests: 0 } }
  const reporters = { report: async () => [] }
  const host: LeaderHost = { ends: () => ({ version: 1, time: 0, isComplete: true, ends: [[busy, 0, true]] }) }
  const find = (id: string) => sampled.push(id) && { statistics: () => statistics }
  const growth = new AutoSplit(
    {
      ...{ ...deps, reporters, placement: { desired: async () => DESIRED, place: async () => [] } },
      tables: { records: () => records } as unknown as Tables,
      leaders: { find, hostOf: () => host } as unknown as Leaders,
    },
    { splitBytes: 1e9, splitRate: 0 },
  )
  const round = () => growth.check().then(() => sampled.splice(0))
  const seen = new Set<string>()
  for (let i = 0; i < 7; i++) {
    const ids = await round()
    t.true(ids.includes(busy))
    t.is(ids.length, 17)
    for (const id of ids) seen.add(id)
  }
  t.is(seen.size, 100)
  host.ends = () => Promise.reject(new Error('an earlier version lacks this method'))
  t.is((await round()).length, 100)
})

test('the rebalancer stops asking for reports while all is well, until a record changes', async t => {
  const { put, ...deps } = await given(t, ['a'])
  await put(partitionKey('p'), { id: 'p', tableId: 't', replicas: ['a'] })
  const report: ReplicaReport = { partition: 'p', state: 'opening', applied: 0, end: 0, bytes: 0 }
  const { counted, askedWithin } = counter(deps.clock)
  const reporters = { report: async () => counted([report]) }
  const options = { placement: DESIRED, repairAfterMs: 60_000 }
  const rebalancer = new Rebalancer({ ...deps, reporters, leaseKeeper: {} as LeaseKeeper }, options)
  t.teardown(() => rebalancer.stop())
  await rebalancer.start()
  t.true((await askedWithin(30_000)) >= 6)
  report.state = 'leading'
  t.is(await askedWithin(60_000), 1)
  t.is(await askedWithin(60_000), 0)
  await deps.metadata.commit({ guards: [], deletes: [nodeKey('a')] })
  await put(nodeKey('b'), { node: 'b', zone: 'b', pool: 'default' })
  t.true((await askedWithin(30_000)) >= 6)
})

test('a source of jobs without tasks is asked rarely, until its records change', async t => {
  const { put, ...deps } = await given(t, [])
  const tasks: Task[] = []
  const { counted, askedWithin } = counter(deps.clock)
  const runner = new JobRunner(deps, 'backup', [{ watched: ['watched/'], tasks: async () => counted(tasks) }])
  await runner.start()
  t.teardown(() => runner.stop())
  await askedWithin(40_000)
  t.is(await askedWithin(60_000), 2)
  await put('watched/x', {})
  t.true((await askedWithin(10_000)) >= 5)
  tasks.push({ key: 'task', run: async () => {} })
  t.is(await askedWithin(60_000), 30)
})

test('new partitions are placed without listing the others, and count before the cache shows them', async t => {
  const { metadata, clock } = await given(t, ['a', 'b', 'c'])
  const list = metadata.list.bind(metadata)
  metadata.list = prefix => (prefix === PARTITIONS ? Promise.reject(new Error('it lists all')) : list(prefix))
  const cache = new Map([['old', ['a']]])
  const placement = overNodes(metadata, 1, 1, undefined, new KnownPlaces(cache, clock))
  const place = async (id: string) => (await placement.place(1, DESIRED, [id])).flat().join()
  t.deepEqual(await Promise.all([place('first'), place('failed')]), ['b', 'c'])
  cache.set('first', ['b'])
  await clock.advance(10_000)
  t.is(await place('third'), 'c')
})
