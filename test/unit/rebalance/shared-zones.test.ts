/** The status reports replicas that share a zone, and the controller repairs that when it can. */
import test, { type ExecutionContext } from 'ava'
import { waitFor } from '../../../scripts/harness/wait.ts'
import type { Quorum } from '../../../server/base/network/quorum.ts'
import type { ClusterStatus } from '../../../server/cluster/controller/cluster-status.ts'
import type { ClusterView } from '../../../server/cluster/controller/rebalance/cluster-view.ts'
import { sharedZoneProblems } from '../../../server/cluster/controller/shared-zones.ts'
import type { PlacementRecord } from '../../../server/cluster/state/records.ts'
import { makeTable } from '../../api/api.ts'
import { clientOf } from '../../helpers/clients.ts'
import { makeCluster } from '../../helpers/in-process-cluster.ts'
import { table } from '../cluster/fixtures.ts'

const ZONES = ['x', 'y', 'z']

/** Each letter of `zones` is a node in that zone. A capital one is down, and so is `?`, whose zone is unknown. */
function problemsOf(zones: string, logZones: string[], wish: Partial<PlacementRecord> = {}): string[] {
  const desired = { pool: 'default', replicas: 3, partitions: 1, ...wish }
  const nodes = Array.from(zones, (zone, i) => ({
    ...{ name: `n${i}`, pool: 'default', live: /[a-z]/.test(zone) },
    zone: zone === '?' ? undefined : zone.toLowerCase(),
  }))
  const record = { replicas: nodes.slice(0, desired.replicas).map(({ name }) => name) }
  const partition = { record, desired, name: 't/1', group: 't', table: table({ name: 't' }), healthy: new Set() }
  const view = { nodes: new Map(nodes.map(node => [node.name, node])), partitions: [partition] }
  return sharedZoneProblems(view as unknown as ClusterView, logZones).map(({ what, doing }) => `${what}; ${doing}`)
}

test('a partition that covers fewer zones than the installation is reported', t => {
  t.regex(problemsOf('xxy', ZONES)[0]!, /t\/1 is only in x and y, .* needs a running storage node .* in z; see "Rep/)
  t.regex(problemsOf('xxx', ZONES)[0]!, /only in x, so the loss of that zone would stop it; .* in y or z;/)
  t.regex(problemsOf('xxyz', [])[0]!, /the controller moves replicas/)
  t.is(problemsOf('xXy', ZONES).length, 1, 'a restart does not hide it')
  t.is(problemsOf('xx', ZONES, { replicas: 2 }).length, 1)
  t.regex(problemsOf('xxx', ZONES, { zones: ['x', 'z'] })[0]!, /free space in z;/)
})

test('choices and restarts raise no alarm', t => {
  t.deepEqual(problemsOf('xyz', ZONES), [])
  t.deepEqual(problemsOf('x', []), [], 'a single process')
  t.deepEqual(problemsOf('xxx', ['x']), [], 'one zone')
  t.deepEqual(problemsOf('xxy', ['x', 'y']), [], 'two zones')
  t.deepEqual(problemsOf('xxy', ['a', 'b']), [], 'other names in NATS')
  t.deepEqual(problemsOf('xxy', ZONES, { replicas: 1 }), [], 'one replica')
  t.deepEqual(problemsOf('xyz', ZONES, { replicas: 2 }), [], 'two replicas')
  t.deepEqual(problemsOf('xy', ZONES), [], 'a missing replica')
  t.deepEqual(problemsOf('xxy', ZONES, { zones: ['x', 'y'] }), [], 'a table that is limited to two zones')
  for (const restarting of ['xyZ', 'x??']) t.deepEqual(problemsOf(restarting, ZONES), [], restarting)
})

/** Starts two storage nodes in x and one in y, beside a NATS in three zones, and writes an item. */
async function withSharedZone(t: ExecutionContext) {
  const world = makeCluster()
  t.teardown(world.close)
  const nats: Quorum = { service: 'NATS', members: [], spare: 1, hasLeader: true, zones: ZONES }
  const logService = { quorum: async () => nats, close: () => {} }
  const start = (node: string, zone: string) => world.storage(node, { zone }, { logService })
  const [, second] = [await start('a', 'x'), await start('b', 'x'), await start('c', 'y')]
  const { endpoint } = await world.server({ partitions: 2 })
  const db = clientOf(endpoint)
  t.teardown(() => db.destroy())
  const TableName = await makeTable(db, { key: 'pk:S' })
  const Item = { pk: { S: 'kept' } }
  await db.putItem({ TableName, Item })
  const read = async () => (await (await fetch(`${endpoint}/admin/cluster`)).json()) as ClusterStatus
  const settled = (reasons: string) =>
    waitFor(`the risks are "${reasons}"`, read, ({ problems, moves, tables }) => {
      const risks = problems.filter(({ level }) => level !== 'note').map(({ reason }) => reason)
      return risks.join() === reasons && moves.length === 0 && tables[0]!.replicas.healthy === 3
    })
  const { diagnosis, problems } = await settled('ZonesShared')
  t.like(problems[0], { table: TableName })
  t.regex(diagnosis!.headline, /^Degraded/)
  t.regex(diagnosis!.tolerance!, /storage nodes 2, storage zones 1, NATS 1/)
  const isRepaired = async () => {
    const { nodes, diagnosis } = await settled('')
    t.is(nodes.find(({ zone }) => zone === 'z')!.healthy, 2)
    t.regex(diagnosis!.tolerance!, /storage nodes 2, NATS 1/)
    t.deepEqual((await db.getItem({ TableName, Key: Item, ConsistentRead: true })).Item, Item)
  }
  return { start, second, isRepaired }
}

test('replicas move to a new node in the missing zone', async t => {
  const { start, isRepaired } = await withSharedZone(t)
  await start('d', 'z')
  await isRepaired()
})

test('a node that returns empty in the missing zone gets its replicas again', async t => {
  const { start, second, isRepaired } = await withSharedZone(t)
  await second.close()
  await start('b', 'z')
  await isRepaired()
})
