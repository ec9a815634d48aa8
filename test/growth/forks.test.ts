/** Splits that clone their parents, on nodes that may die at any step. */
import { mkdirSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { until } from '../../scripts/harness/wait.ts'
import { systemRandom } from '../../server/base/random.ts'
import { beginResharding } from '../../server/cluster/controller/resharding/resharding.ts'
import { LARGE_BYTES, RANK_MS } from '../../server/cluster/storage-node/opening/stagger.ts'
import { hashOfRow } from '../../server/data/codec/key.ts'
import type { TableRecord } from '../../server/data/model/table.ts'
import { QUICK_ITEMS } from '../../server/engine/replica/forks/recount.ts'
import { Clients, rowsOf } from '../cluster/failover/clients.ts'
import { Nodes } from '../helpers/nodes.ts'
import { tempFolder } from '../helpers/temp.ts'
import { globalIndex } from '../unit/cluster/fixtures.ts'
import { item, put, S } from '../unit/partition/fixtures.ts'

const PATIENCE_MS = 120_000
const FILLERS = 200

function started(t: ExecutionContext, folder: string): Promise<Nodes> {
  return Nodes.start(t, { folder: name => mkdirSync(join(folder, name), { recursive: true }) ?? join(folder, name) })
}

async function filled(t: ExecutionContext) {
  const folder = await tempFolder(t)
  const nodes = await started(t, folder)
  const index = { keySchema: [{ AttributeName: 'owner', KeyType: 'HASH' as const }], partitions: [] }
  const table = await nodes.table('T', [globalIndex('byOwner', { ...index, status: 'CREATING' })])
  const filler = (i: number) => put(item(`filler ${i}`, i, { owner: S(`o${i % 7}`), v: S('x'.repeat(i)) }))
  await Promise.all(Array.from({ length: FILLERS }, (_, i) => nodes.router.write(table, filler(i))))
  return { nodes, folder, table, current: () => nodes.catalog.find('T')! }
}

type ForkOptions = { of?: 'table' | 'index'; count?: number; forkMs?: number }

/** Begins to halve the `count` widest partitions. */
async function fork(
  nodes: Nodes,
  { of = 'table', count = 1, forkMs = 60_000 }: ForkOptions = {},
): Promise<TableRecord> {
  return nodes.catalog.change('T', (table, now) => {
    const index = of === 'index' ? table.globalIndexes[0] : undefined
    const parents = (index ?? table).partitions.toSorted((a, b) => b.to - b.from - (a.to - a.from)).slice(0, count)
    const cuts = parents.map(({ from, to }) => (from + to) / 2)
    return beginResharding(table, { parents, cuts, index: index?.id, forkMs }, systemRandom.uuid, now)!
  })
}

async function verify(t: ExecutionContext, nodes: Nodes, clients: Clients): Promise<void> {
  await clients.verify(t)
  const table = nodes.catalog.find('T')!
  const rows = await rowsOf(nodes, table, false)
  t.is(rows.filter(({ p }) => p!.S!.startsWith('filler')).length, FILLERS)
  const counted = () => table.partitions.reduce((sum, { id }) => sum + (nodes.leader(id)?.statistics().items ?? 0), 0)
  await until(() => counted() === rows.length, PATIENCE_MS)
}

test.serial('several partitions of a table and of its index fork at once, and no request fails', async t => {
  const { nodes, folder, table, current } = await filled(t)
  const clients = new Clients(t, nodes, table, 1)
  for (const part of ['table', 'index', 'table'] as const) {
    await clients.progress()
    await fork(nodes, { of: part, count: 2 })
    await until(() => !current().resharding, PATIENCE_MS)
  }
  t.deepEqual([current().partitions.length, current().globalIndexes[0]!.partitions.length], [6, 4])
  t.true(new Set(current().partitions.map(({ id }) => nodes.leading(id)!.name)).size > 1, 'the leaders are spread')
  await verify(t, nodes, clients)
  t.deepEqual(clients.errors, [])
  for (const name of nodes.running.keys())
    await until(async () => (await readdir(join(folder, name))).every(name => !name.includes('.clone')))
})

test.serial('the children of a large partition open in turn, take over with estimates, and count later', async t => {
  const nodes = await started(t, await tempFolder(t))
  const table = await nodes.table('T')
  const current = () => nodes.catalog.find('T')!
  const [parent] = table.partitions
  const v = S('x'.repeat(Math.ceil(LARGE_BYTES / (2 * QUICK_ITEMS))))
  const own = Array.from({ length: 4.5 * QUICK_ITEMS }, (_, i) => put(item(`large ${i}`, i, { v }))).filter(
    ({ key }) => hashOfRow(key) < parent!.to,
  )
  for (let at = 0; at < own.length; at += 500)
    await Promise.all(own.slice(at, at + 500).map(write => nodes.router.write(table, write)))

  const clients = new Clients(t, nodes, table, 4)
  const begin = performance.now()
  const { children } = (await fork(nodes)).resharding!
  await until(() => current().resharding?.phase !== 'making' && current().resharding?.phase !== 'filling', PATIENCE_MS)
  // Two children have six turns. A slow machine only lengthens this time.
  t.true(performance.now() - begin > 5 * RANK_MS)
  t.true(children.every(({ id }) => nodes.leader(id)!.statistics().isEstimated))
  await until(() => !current().resharding, PATIENCE_MS)
  await clients.verify(t)
  t.deepEqual(clients.errors, [])
  const rows = await rowsOf(nodes, current(), false)
  t.is(rows.filter(({ p }) => p!.S!.startsWith('large')).length, own.length)
  const totals = () => current().partitions.map(({ id }) => nodes.leader(id)!.statistics())
  await until(() => totals().every(({ isEstimated, hasForeignRows }) => !isEstimated && !hasForeignRows), PATIENCE_MS)
  t.is(
    totals().reduce((sum, { items }) => sum + items, 0),
    rows.length,
  )
})

for (const victim of ['leader', 'follower'] as const)
  test.serial(`the parent's ${victim} may die at every step of a fork`, async t => {
    const { nodes, table, current } = await filled(t)
    const clients = new Clients(t, nodes, table, 2)
    const hasStore = (id: string) => [...nodes.running.values()].some(({ host }) => host.replica(id))
    const steps: ((child: string) => boolean)[] = [
      () => true,
      hasStore,
      () => current().resharding?.phase !== 'making',
      () => !['making', 'filling'].includes(current().resharding?.phase ?? ''),
      () => !current().resharding,
    ]
    for (const hasReached of steps) {
      const before = current().partitions.length
      const { parents, children } = (await fork(nodes)).resharding!
      const leader = nodes.leading(parents[0]!)?.name
      await until(() => hasReached(children[0]!.id), PATIENCE_MS)
      const name = [...nodes.running.keys()].find(name => (name === leader) === (victim === 'leader'))!
      await nodes.kill(name)
      await until(() => !current().resharding, PATIENCE_MS)
      t.is(current().partitions.length, before + 1)
      const { host } = await nodes.run(name)
      await until(() => current().partitions.every(({ id }) => host.replica(id) && nodes.leader(id)), PATIENCE_MS)
    }
    await verify(t, nodes, clients)
  })

test.serial('a fork is given up if most replicas get no store, and the table and its index go on', async t => {
  const { nodes, table, current } = await filled(t)
  const [, ...others] = [...nodes.running.keys()]
  for (const name of others) await nodes.stop(name)
  const clients = new Clients(t, nodes, table, 3)
  for (const part of ['table', 'index'] as const) {
    await clients.progress()
    const { parents, children } = (await fork(nodes, { of: part, forkMs: 1500 })).resharding!
    await until(() => !current().resharding && children.every(({ id }) => !nodes.leader(id)), PATIENCE_MS)
    // The parent no longer keeps its log for the children.
    await until(() => nodes.leader(parents[0]!)!.schemaVersion === current().schemaVersion, PATIENCE_MS)
  }
  t.deepEqual([current().partitions.length, current().globalIndexes[0]!.partitions.length], [2, 2])
  await verify(t, nodes, clients)
  t.deepEqual(clients.errors, [])
})
