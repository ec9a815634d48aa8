/** A node that can reach everything but the logs. */
import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { parsePartition, partitionKey } from '../../../server/cluster/state/records.ts'
import { NotLeading } from '../../../server/engine/replica/errors.ts'
import { Nodes, type StorageNode } from '../../helpers/nodes.ts'
import { item, put } from '../../unit/partition/fixtures.ts'
import { request } from './clients.ts'

/** This is many times the rebalancer's delay for returning a leadership. */
const LONG_MS = 3000
/** This is several times as long as detecting a silent log and electing another leader. */
const SOON_MS = 4000
const KEYS = Array.from({ length: 20 }, (_, i) => `k${i}`)

test.serial('a node without logs loses its leaderships and does not get them back', async t => {
  const nodes = await Nodes.start(t, { partitionsPerTable: 3, keeping: { repairAfterMs: 600_000 } })
  const { partitions, ...table } = await nodes.table('T')
  const leadsAny = () => partitions.some(({ id }) => nodes.leading(id)?.name === 'n0')
  const areLed = () => partitions.every(({ id }) => nodes.leader(id))
  const write = (value: string) =>
    Promise.all(KEYS.map(key => request(nodes, { ...table, partitions }, key, { kind: 'put', value })))
  await until(() => leadsAny() && areLed())
  nodes.node('n0').fate.hasLogs = false
  await write('lost').catch(() => {})
  await until(() => !leadsAny() && areLed())
  await write('kept')
  const end = Date.now() + LONG_MS
  await until(() => leadsAny() || Date.now() > end)
  t.false(leadsAny())
  nodes.node('n0').fate.hasLogs = true
  await until(() => leadsAny() && areLed())
  await write('back')
})

test.serial('a node that becomes leader as its log falls silent steps down', async t => {
  const nodes = await Nodes.start(t, { partitionsPerTable: 1 })
  const table = await nodes.table('T')
  const { id } = table.partitions[0]!
  await until(() => [...nodes.running.values()].every(({ host }) => host.replica(id)?.progress.applied))
  const old = nodes.leading(id)!
  const target = [...nodes.running.values()].find(node => node !== old)!
  target.fate.hasLogs = false
  const entry = (await nodes.metadata.get(partitionKey(id)))!
  const wished = { ...parsePartition(entry.value), lead: { node: target.name, since: 1 } }
  await nodes.metadata.commit({ guards: [], puts: [{ key: entry.key, value: JSON.stringify(wished) }] })
  await until(() => nodes.leading(id) === target)
  await until(() => nodes.leader(id) !== undefined, SOON_MS)
  t.not(nodes.leading(id), target)
  await request(nodes, table, 'a', { kind: 'put', value: 'v' })
})

test.serial('its replicas are read only while the partition has no leader', async t => {
  const nodes = await Nodes.start(t, { partitionsPerTable: 1 })
  const table = await nodes.table('T')
  const { id } = table.partitions[0]!
  await request(nodes, table, 'a', { kind: 'put', value: 'old' })
  const others = [...nodes.running.values()]
  const [deaf] = others.splice(
    others.findIndex(node => node !== nodes.leading(id)),
    1,
  ) as [StorageNode]
  const read = async () => JSON.parse((await nodes.reader(deaf.name, id).get(put(item('a', 1)).key))!.json).v.S
  const { applied } = nodes.leading(id)!.host.replica(id)!.progress
  await until(() => deaf.host.replica(id)?.progress.applied === applied)
  t.is(await read(), 'old')
  deaf.fate.hasLogs = false
  await request(nodes, table, 'a', { kind: 'put', value: 'new' })
  await until(() => deaf.host.replica(id)!.isStale)
  await t.throwsAsync(read(), { instanceOf: NotLeading, message: /is not following its log/ })
  for (const { name } of others) await nodes.kill(name)
  await until(() => nodes.leader(id) === undefined)
  t.is(await read(), 'old')
  deaf.fate.hasLogs = true
  await until(() => nodes.leader(id) !== undefined)
  t.is(await read(), 'new')
})
