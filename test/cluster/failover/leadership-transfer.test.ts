/** Leadership transfers pass the key directly to the target and redirect callers. */

import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { type LeaderRecord, parsePartition, partitionKey } from '../../../server/cluster/state/records.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { NotLeading } from '../../../server/engine/replica/errors.ts'
import { LEADERS } from '../../../server/ports/metadata/keys.ts'
import { Nodes, type StorageNode } from '../../helpers/nodes.ts'
import { request } from './clients.ts'

/** Records the successive holders of each leader key. */
async function holders(nodes: Nodes): Promise<Map<string, (string | undefined)[]>> {
  const held = new Map<string, (string | undefined)[]>()
  await nodes.metadata.watch(LEADERS, changes => {
    for (const { key, entry } of changes) {
      const id = key.slice(LEADERS.length)
      const node = entry && (JSON.parse(entry.value) as LeaderRecord).node
      const all = held.get(id) ?? []
      if (all.at(-1) !== node || all.length === 0) held.set(id, [...all, node])
    }
  })
  return held
}

/** Waits until every node leads or follows all partitions. */
async function allHold(nodes: Nodes, table: TableRecord): Promise<void> {
  const hold = (id: string) => [...nodes.running.values()].every(({ host }) => host.replica(id)?.progress.applied)
  await until(() => ids(table).every(hold))
}

function ids({ partitions }: TableRecord): string[] {
  return partitions.map(({ id }) => id)
}

test.serial('the key passes to the target without ever being free', async t => {
  const nodes = await Nodes.start(t, { partitionsPerTable: 6 })
  const table = await nodes.table('T')
  await allHold(nodes, table)
  const held = await holders(nodes)
  const { name } = nodes.leading(table.partitions[0]!.id)!
  const led = ids(table).filter(id => nodes.leading(id)!.name === name)
  const { host } = nodes.node(name)
  await host.leave()
  for (const id of led) {
    t.is(held.get(id)!.length, 2, `${held.get(id)}`)
    t.false(held.get(id)!.includes(undefined))
    t.is(await host.successor(id), held.get(id)!.at(-1))
    t.truthy(nodes.leader(id), 'it leads by the time that is told')
  }
  await nodes.stop(name)
  for (let i = 0; i < 20; i++) await request(nodes, table, `k${i}`, { kind: 'put', value: 'v' })
})

test.serial('without a target the key is released for a normal election', async t => {
  const nodes = await Nodes.start(t, { partitionsPerTable: 1 })
  const table = await nodes.table('T')
  const { id } = table.partitions[0]!
  const old = nodes.leading(id)!
  // All others are leaving as well, and one of them comes back.
  const others = [...nodes.running.values()].filter(node => node !== old)
  for (const { host } of others) await host.leave()
  await nodes.stop(old.name)
  t.is(nodes.leading(id), undefined)
  await nodes.stop(others[0]!.name)
  await nodes.run(others[0]!.name)
  await until(() => nodes.leader(id) !== undefined)
  await request(nodes, table, 'a', { kind: 'put', value: 'v' })
  t.pass()
})

test.serial('a replica takes over only from the current epoch and only with all of its entries', async t => {
  const nodes = await Nodes.start(t, { partitionsPerTable: 1 })
  const table = await nodes.table('T')
  const { id } = table.partitions[0]!
  await allHold(nodes, table)
  await request(nodes, table, 'a', { kind: 'put', value: 'v' })
  const old = nodes.leading(id)!
  const other = [...nodes.running.values()].find(node => node !== old)!
  const { epoch } = old.host.leader(id)!
  const { applied } = old.host.replica(id)!.transferState()
  await t.throwsAsync(other.host.succeed(id, { epoch: epoch - 1, applied }), { message: /changed during the transfer/ })
  t.is(other.host.leader(id), undefined)
  const more = { position: applied.position + 5, chain: 'another' }
  await t.throwsAsync(other.host.succeed(id, { epoch, applied: more }), { message: /lost entries/ })
  await until(() => nodes.leader(id) !== undefined)
  t.deepEqual(await request(nodes, table, 'a', { kind: 'get' }), { kind: 'value', value: 'v' })
})

test.serial('a stopping node gets no leadership, even as the preferred leader', async t => {
  const nodes = await Nodes.start(t, { partitionsPerTable: 1 })
  const table = await nodes.table('T')
  const { id } = table.partitions[0]!
  await allHold(nodes, table)
  const old = nodes.leading(id)!
  const [leaving, staying] = [...nodes.running.values()].filter(node => node !== old) as [StorageNode, StorageNode]
  await leaving.host.leave()
  t.throws(() => leaving.host.expect(id), { instanceOf: NotLeading })
  // The node was chosen before it began to stop.
  const held = await holders(nodes)
  const entry = (await nodes.metadata.get(partitionKey(id)))!
  const wished = { ...parsePartition(entry.value), lead: { node: leaving.name, since: 1 } }
  await nodes.metadata.commit({ guards: [], puts: [{ key: entry.key, value: JSON.stringify(wished) }] })
  await until(() => old.host.leader(id) !== undefined)
  await request(nodes, table, 'a', { kind: 'put', value: 'v' })
  await old.host.leave()
  t.deepEqual(held.get(id), [old.name, staying.name])
  t.is(await old.host.successor(id), staying.name)
})

test.serial('requests wait at the target of a transfer for a limited time', async t => {
  const nodes = await Nodes.start(t, { partitionsPerTable: 1 })
  const table = await nodes.table('T')
  const { id } = table.partitions[0]!
  await allHold(nodes, table)
  const old = nodes.leading(id)!
  const target = [...nodes.running.values()].find(node => node !== old)!
  t.throws(() => old.host.expect(id), { instanceOf: NotLeading })
  target.host.expect(id)
  const { epoch } = old.host.leader(id)!
  const { applied, entries } = old.host.replica(id)!.transferState()
  const arrival = target.host.arrival(id)
  t.truthy(arrival)
  await target.host.succeed(id, { epoch, applied, entries })
  await arrival
  t.truthy(target.host.leader(id))
  t.is(target.host.arrival(id), undefined)
  target.host.replica(id)!.stepDown('the test says so')
  target.host.expect(id)
  await t.throwsAsync(target.host.succeed(id, { epoch: epoch - 1, applied }))
  t.is(target.host.arrival(id), undefined)
})

test.serial('a transfer that arrives after an election does not fence the elected leader', async t => {
  const nodes = await Nodes.start(t, { partitionsPerTable: 1 })
  const table = await nodes.table('T')
  await allHold(nodes, table)
  const { id } = table.partitions[0]!
  const old = nodes.leading(id)!
  const late = { epoch: nodes.leader(id)!.epoch, ...old.host.replica(id)!.transferState() }
  await nodes.stop(old.name)
  await request(nodes, table, 'a', { kind: 'put', value: 'v' })
  const [elected, leader] = [nodes.leading(id)!, nodes.leader(id)!]
  const { host } = [...nodes.running.values()].find(node => node !== elected)!
  await until(() => host.replica(id)!.progress.applied === elected.host.replica(id)!.progress.applied)
  await t.throwsAsync(host.succeed(id, late), { message: 'the leader key changed during the transfer' })
  await request(nodes, table, 'b', { kind: 'put', value: 'v' })
  t.is(nodes.leader(id)?.epoch, leader.epoch)
})

test.serial('a stopping node does not lead the partitions that are created meanwhile', async t => {
  const nodes = await Nodes.start(t, { partitionsPerTable: 6 })
  const [stopping] = nodes.running.values()
  await stopping!.host.leave()
  const table = await nodes.table('T')
  for (const id of ids(table)) t.not(nodes.leading(id)!.name, stopping!.name)
})
