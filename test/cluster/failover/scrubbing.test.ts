/** The scrubber finds and rebuilds replicas whose rows differ. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { NO_SCRUBBING } from '../../../server/cluster/storage-node/scrub/scrubber.ts'
import { rowKey } from '../../../server/data/codec/key.ts'
import { hashRange } from '../../../server/data/codec/range.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { SCHEMA } from '../../../server/engine/partition/apply.ts'
import type { PartitionSchema } from '../../../server/engine/partition/schema.ts'
import { NotLeading } from '../../../server/engine/replica/errors.ts'
import type { Store } from '../../../server/engine/store/store.ts'
import { Nodes, type NodesOptions } from '../../helpers/nodes.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { globalIndex } from '../../unit/cluster/fixtures.ts'
import { Clients, request } from './clients.ts'

const byOwner = globalIndex('byOwner', {
  keySchema: [{ AttributeName: 'owner', KeyType: 'HASH' }],
  partitions: [],
  status: 'CREATING',
})
const ALL = { ...hashRange(0, 2 ** 32), maxBytes: 1e9 }
const SCRUBBING = { rate: 1e12, intervalMs: 0, retryMs: 50 }

async function onDisk(t: ExecutionContext, options: NodesOptions = {}) {
  const root = await tempFolder(t)
  const folder = (node: string) => {
    mkdirSync(join(root, node), { recursive: true })
    return join(root, node)
  }
  const nodes = await Nodes.start(t, { folder, partitionsPerTable: 1, scrubbing: SCRUBBING, ...options })
  return { nodes, path: (node: string, id: string) => join(root, node, id) }
}

async function filled(nodes: Nodes, count: number): Promise<TableRecord> {
  const table = await nodes.table('T')
  for (let i = 0; i < count; i++) await request(nodes, table, `k${i}`, { kind: 'put', value: `v${i}` })
  return table
}

/** Gives a row another value with a valid checksum, as a faulty apply would. Only a comparison can find that. */
async function diverge(nodes: Nodes, node: string, id: string): Promise<void> {
  await until(() => imagesOn(nodes, node, id)?.length === 30)
  const change = ({ reader, writer, keyspace, tables }: Store) => {
    const stored = keyspace.range(tables.items().spanOf({}))
    const row = reader.page(undefined, ALL, stored).rows.find(({ json }) => json.includes('"v7"'))!
    const key = rowKey(reader.document<PartitionSchema>(SCHEMA)!.table.key, JSON.parse(row.json))
    writer.put(key, { ...row, json: row.json.replace('"v7"', '"w7"') }, row.size)
  }
  await nodes
    .node(node)
    .host.replica(id)!
    .maintain(async store => () => change(store))
}

/** Changes a value in a replica's table files, without their checksums. It is suspended, so no cache has them. */
async function damage(nodes: Nodes, node: string, id: string): Promise<void> {
  const replica = nodes.node(node).host.replica(id)!
  await until(async () => {
    replica.suspension.unusedMs(0)
    await replica.suspend()
    if (!replica.suspension.isSuspended) return false
    const folder = join(nodes.options.folder!(node), id, 'rows')
    for (const name of readdirSync(folder).filter(name => name.endsWith('.sst'))) {
      const bytes = readFileSync(join(folder, name))
      for (let at = bytes.indexOf('"v7"'); at >= 0; at = bytes.indexOf('"v7"', at)) bytes.write('"w7"', at)
      writeFileSync(join(folder, name), bytes)
    }
    return true
  })
}

function imagesOn(nodes: Nodes, node: string, id: string): string[] | undefined {
  const replica = nodes.running.get(node)?.host.replica(id)
  try {
    const page = replica?.range(ALL)
    return page instanceof Promise ? undefined : page?.rows.map(({ json }) => json)
  } catch (error) {
    if (error instanceof NotLeading) return undefined
    throw error
  }
}

const rounds = (nodes: Nodes) => [...nodes.running.values()].reduce((sum, { host }) => sum + host.scrubber.rounds, 0)
const differences = (nodes: Nodes) =>
  [...nodes.running.values()].reduce((sum, { host }) => sum + host.scrubber.differences, 0)

/** Every node has the row as it was written, and serves it. */
async function allRight(nodes: Nodes, id: string, count: number): Promise<void> {
  const isRight = (node: string) => {
    const images = imagesOn(nodes, node, id)
    return images?.length === count && images.some(image => image.includes('"v7"'))
  }
  await until(() => [...nodes.running.keys()].every(isRight))
}

test.serial('a follower that differs is rebuilt from its leader, and its file is kept', async t => {
  const { nodes, path } = await onDisk(t)
  const { partitions } = await filled(nodes, 30)
  const { id } = partitions[0]!
  await until(() => rounds(nodes) > 1)
  t.is(differences(nodes), 0)
  const leader = nodes.leading(id)!.name
  const wrong = [...nodes.running.keys()].find(name => name !== leader)!
  await diverge(nodes, wrong, id)
  await until(() => existsSync(`${path(wrong, id)}.stopped`))
  await allRight(nodes, id, 30)
  t.is(nodes.leading(id)!.name, leader)
  t.is(differences(nodes), 1)
  t.deepEqual(
    [...nodes.running.values()].flatMap(({ host }) => host.stopped()),
    [],
  )
})

test.serial('a leader that differs transfers leadership and is rebuilt', async t => {
  const { nodes, path } = await onDisk(t)
  const table = await filled(nodes, 30)
  const { id } = table.partitions[0]!
  const wrong = nodes.leading(id)!.name
  await diverge(nodes, wrong, id)
  await until(() => existsSync(`${path(wrong, id)}.stopped`))
  await allRight(nodes, id, 30)
  t.not(nodes.leading(id)!.name, wrong)
  t.deepEqual(await request(nodes, table, 'k7', { kind: 'get' }), { kind: 'value', value: 'v7' })
})

test.serial('the scrubber finds an unreadable follower, which is rebuilt', async t => {
  const { nodes, path } = await onDisk(t, { scrubbing: { ...SCRUBBING, intervalMs: 200 } })
  const { partitions } = await filled(nodes, 200)
  const { id } = partitions[0]!
  const leader = nodes.leading(id)!.name
  const wrong = [...nodes.running.keys()].find(name => name !== leader)!
  await allRight(nodes, id, 200)
  await damage(nodes, wrong, id)
  await until(() => existsSync(`${path(wrong, id)}.stopped`))
  await allRight(nodes, id, 200)
  t.deepEqual(
    [...nodes.running.values()].flatMap(({ host }) => host.stopped()),
    [],
  )
})

test.serial('a changed byte is never served, and is repaired even without a majority (INV-F1)', async t => {
  const { nodes, path } = await onDisk(t, { nodes: 2, scrubbing: NO_SCRUBBING })
  const table = await filled(nodes, 30)
  const { id } = table.partitions[0]!
  await allRight(nodes, id, 30)
  const wrong = nodes.leading(id)!.name
  await damage(nodes, wrong, id)
  t.deepEqual(await request(nodes, table, 'k7', { kind: 'get' }), { kind: 'value', value: 'v7' })
  await until(() => existsSync(`${path(wrong, id)}.stopped`))
  await allRight(nodes, id, 30)
})

test.serial('a partition stops if its two replicas differ', async t => {
  const { nodes, path } = await onDisk(t, { nodes: 2 })
  const { partitions } = await filled(nodes, 30)
  const { id } = partitions[0]!
  await diverge(nodes, 'n1', id)
  await until(() => [...nodes.running.values()].every(({ host }) => host.stopped().length === 1))
  await until(() => nodes.leading(id) === undefined)
  const [stopped] = nodes.node('n0').host.stopped()
  t.regex(stopped!.reason, /differ, and there is no majority/)
  t.like(nodes.node('n1').host.report()[0], { state: 'stopped' })
  t.false(existsSync(`${path('n0', id)}.stopped`) || existsSync(`${path('n1', id)}.stopped`))
})

test.serial('two differing replicas wait for a third that is down', async t => {
  const { nodes, path } = await onDisk(t)
  const table = await filled(nodes, 30)
  const { id } = table.partitions[0]!
  const leader = nodes.leading(id)!.name
  const [wrong, away] = [...nodes.running.keys()].filter(name => name !== leader) as [string, string]
  await nodes.stop(away)
  await diverge(nodes, wrong, id)
  const report = () =>
    nodes
      .leading(id)
      ?.host.report()
      .find(({ partition }) => partition === id)
  await until(() => report()?.doubt !== undefined)
  t.regex(report()!.doubt!, /differ, and there is no majority/)
  t.deepEqual(await request(nodes, table, 'k7', { kind: 'get' }), { kind: 'value', value: 'v7' })
  await nodes.run(away)
  await until(() => existsSync(`${path(wrong, id)}.stopped`))
  await allRight(nodes, id, 30)
  await until(() => report()?.doubt === undefined)
  t.pass()
})

test.serial('concurrent writes cause no false mismatches', async t => {
  const { nodes } = await onDisk(t)
  const table = await nodes.table('T', [byOwner])
  const clients = new Clients(t, nodes, table, 11)
  await until(() => rounds(nodes) >= 20 && clients.count > 500)
  t.log(`${rounds(nodes)} rounds beside ${clients.count} requests`)
  t.is(differences(nodes), 0)
  await clients.verify(t)
})
