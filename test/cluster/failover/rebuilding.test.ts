/** Trimmed logs, replicas that fall behind them, and logs that lose entries. */

import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import { until, waitForSuccess } from '../../../scripts/harness/wait.ts'
import { parsePartition, partitionKey } from '../../../server/cluster/state/records.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { NotLeading } from '../../../server/engine/replica/errors.ts'
import { Store } from '../../../server/engine/store/store.ts'
import { MemoryLogStore } from '../../../server/ports/log/memory.ts'
import { Nodes, type NodesOptions } from '../../helpers/nodes.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { Clients, request } from './clients.ts'

/** The timeout is generous, because the machine may be busy. */
const PATIENCE_MS = 30_000

async function onDisk(t: ExecutionContext, options: NodesOptions = {}) {
  const root = await tempFolder(t)
  const folder = (node: string) => {
    mkdirSync(join(root, node), { recursive: true })
    return join(root, node)
  }
  const nodes = await Nodes.start(t, { folder, partitionsPerTable: 1, ...options })
  const wipe = (node: string) => rmSync(join(root, node), { recursive: true })
  return { nodes, wipe, root }
}

async function checkpointAll(nodes: Nodes): Promise<void> {
  for (const { host } of nodes.running.values()) for (const replica of host.replicas()) await replica.checkpoint()
}

async function fill(nodes: Nodes, table: TableRecord, count: number, from = 0): Promise<void> {
  for (let i = from; i < from + count; i++) await request(nodes, table, `k${i}`, { kind: 'put', value: `v${i}` })
}

function followerOf(nodes: Nodes, partition: string): string {
  return [...nodes.running.keys()].find(name => name !== nodes.leading(partition)!.name)!
}

/** An open replica refuses reads until it follows its log. */
const WHILE_IDLE = { pauseMs: 10, retries: (error: unknown) => error instanceof NotLeading }

/** Waits until every replica has all rows. */
async function allHave(t: ExecutionContext, nodes: Nodes, { partitions }: TableRecord, count: number): Promise<void> {
  const { id } = partitions[0]!
  await until(() => nodes.leader(id) !== undefined)
  const range = { from: Buffer.of(0), to: Buffer.alloc(5, 255), maxBytes: 1e9 }
  for (const { host, name } of nodes.running.values()) {
    await until(() => host.replica(id) !== undefined)
    const rows = async () => (await host.replica(id)!.range(range)).rows.length
    await waitForSuccess(`${name} has ${count} rows`, async () => (await rows()) === count, WHILE_IDLE)
    t.is(await rows(), count, name)
  }
}

test.serial('a log is trimmed only up to the position that is durable on all replicas', async t => {
  const { nodes } = await onDisk(t, { grace: { ms: 60_000, bytes: 1e9, roundMs: 20 } })
  const table = await nodes.table('T')
  const { id } = table.partitions[0]!
  const log = await nodes.logs.open(id, 0)
  await fill(nodes, table, 20)
  await allHave(t, nodes, table, 20)
  t.is(log.start(), 1)
  await checkpointAll(nodes)
  await until(() => {
    nodes.leading(id)!.host.replica(id)!.trim()
    return log.start() > 20
  }, PATIENCE_MS)
  const before = log.start()
  await nodes.kill(followerOf(nodes, id))
  await fill(nodes, table, 20, 20)
  await checkpointAll(nodes)
  await sleep(100)
  await checkpointAll(nodes)
  t.is(log.start(), before, 'the one that is away may come back')
})

test.serial('a replica that was down too long or lost its disk copies a file', async t => {
  const { nodes, wipe } = await onDisk(t, { grace: { ms: 100, bytes: 1e9, roundMs: 20 } })
  const table = await nodes.table('T')
  const { id } = table.partitions[0]!
  const log = await nodes.logs.open(id, 0)
  await fill(nodes, table, 20)
  const away = followerOf(nodes, id)
  for (const losesDisk of [false, true]) {
    await nodes.kill(away)
    if (losesDisk) wipe(away)
    const end = log.end()
    await fill(nodes, table, 20, losesDisk ? 40 : 20)
    await until(() => nodes.leading(id)!.host.replica(id)!.lag === 0)
    await sleep(150)
    await checkpointAll(nodes)
    await until(() => {
      nodes.leading(id)!.host.replica(id)!.trim()
      return log.start() > end + 1
    }, PATIENCE_MS)
    await nodes.run(away)
    await allHave(t, nodes, table, losesDisk ? 60 : 40)
    await fill(nodes, table, 1, 0)
    t.deepEqual(nodes.node(away).host.stopped(), [])
  }
})

test.serial('a store is copied while clients write', async t => {
  const { nodes, wipe } = await onDisk(t, { grace: { ms: 50, bytes: 1e9, roundMs: 20 } })
  const table = await nodes.table('T')
  const { id } = table.partitions[0]!
  const clients = new Clients(t, nodes, table, 5)
  const away = followerOf(nodes, id)
  await nodes.kill(away)
  wipe(away)
  await sleep(300)
  const log = await nodes.logs.open(id, 0)
  await until(() => {
    void checkpointAll(nodes)
    return log.start() > 10
  }, PATIENCE_MS)
  await nodes.run(away)
  await until(() => nodes.node(away).host.replica(id) !== undefined)
  await sleep(200)
  await clients.verify(t)
  const { applied } = nodes.leading(id)!.host.replica(id)!.progress
  await until(() => nodes.node(away).host.replica(id)!.progress.applied === applied)
  t.pass()
})

/** The same log, without its last entries, or with others in their place. */
async function shortened(nodes: Nodes, partition: string, lost: number): Promise<MemoryLogStore> {
  const log = await nodes.logs.open(partition, 0)
  const logs = new MemoryLogStore()
  const shorter = await logs.open(partition, log.start() - 1)
  for (const { position, bytes } of await log.read(0, 1e9))
    if (position <= log.end() - lost) await shorter.append(bytes, position - 1)
  return logs
}

test.serial('a shortened log is repaired from the furthest replica', async t => {
  for (const lost of [1, 10]) {
    const { nodes } = await onDisk(t)
    const table = await nodes.table(`T${lost}`)
    const { id } = table.partitions[0]!
    await fill(nodes, table, 20)
    await allHave(t, nodes, table, 20)
    // The replica that would lead first has applied less than the others.
    await nodes.kill('n0')
    await fill(nodes, table, 20, 20)
    for (const name of ['n1', 'n2']) await nodes.kill(name)
    nodes.logs = await shortened(nodes, id, lost)
    // All leases expire, so no old leader key delays the first node.
    await sleep(500)
    for (const name of ['n0', 'n1', 'n2']) await nodes.run(name)
    await allHave(t, nodes, table, 40)
    await fill(nodes, table, 1, 40)
    await allHave(t, nodes, table, 41)
  }
})

const reportsOf = (nodes: Nodes, id: string) =>
  [...nodes.running.values()].flatMap(({ host }) => host.report().filter(({ partition }) => partition === id))

async function isHalted(t: ExecutionContext, nodes: Nodes, id: string): Promise<void> {
  await until(() => reportsOf(nodes, id).every(({ lacksLog }) => lacksLog))
  t.regex(parsePartition((await nodes.metadata.get(partitionKey(id)))!.value).halted!, /and the log disagree/)
  t.is(nodes.leader(id), undefined)
  for (const name of nodes.running.keys())
    await t.throwsAsync(async () => nodes.reader(name, id).get(Buffer.alloc(8)), { message: /halted/ })
}

test.serial('a shortened log is not continued while a replica is away or has crashed', async t => {
  let hasCrashed = true
  const { nodes } = await onDisk(t, { hasCrashed: node => node === 'n2' && hasCrashed })
  const table = await nodes.table('T')
  const { id } = table.partitions[0]!
  await fill(nodes, table, 20)
  await allHave(t, nodes, table, 20)
  for (const name of ['n0', 'n1']) await nodes.stop(name)
  await fill(nodes, table, 5, 20)
  await nodes.stop('n2')
  nodes.logs = await shortened(nodes, id, 15)
  const log = await nodes.logs.open(id, 0)
  const end = log.end()
  const allRefuse = (why: RegExp) =>
    until(() => reportsOf(nodes, id).every(({ refusesLog, reason }) => refusesLog && why.test(reason!)), PATIENCE_MS)
  for (const name of ['n0', 'n1']) await nodes.run(name)
  await allRefuse(/n2, which may have the last ones, does not answer/)
  await nodes.run('n2')
  await allRefuse(/n2 may have lost its last ones too/)
  t.is(log.end(), end)
  hasCrashed = false
  await allHave(t, nodes, table, 25)
})

test.serial('a log with different entries stops its partition and no other', async t => {
  const { nodes } = await onDisk(t)
  const [table, other] = [await nodes.table('T'), await nodes.table('Other')]
  const { id } = table.partitions[0]!
  await fill(nodes, table, 20)
  await allHave(t, nodes, table, 20)
  const names = [...nodes.running.keys()]
  for (const name of names) await nodes.kill(name)
  const logs = await shortened(nodes, id, 5)
  const changed = await logs.open(id, 0)
  const [entry] = await changed.read(changed.end() - 1, 1)
  await changed.append(entry!.bytes, changed.end())
  const kept = await nodes.logs.open(other.partitions[0]!.id, 0)
  const copy = await logs.open(other.partitions[0]!.id, 0)
  for (const { position, bytes } of await kept.read(0, 1e9)) await copy.append(bytes, position - 1)
  nodes.logs = logs
  for (const name of names) await nodes.run(name)
  await isHalted(t, nodes, id)
  await request(nodes, other, 'a', { kind: 'put', value: 'still' })
  t.deepEqual(await request(nodes, other, 'a', { kind: 'get' }), { kind: 'value', value: 'still' })
})

test.serial('no replica leads while a stopped one holds the only copy of some entries', async t => {
  const { nodes } = await onDisk(t)
  const table = await nodes.table('T')
  const { id } = table.partitions[0]!
  await fill(nodes, table, 20)
  await allHave(t, nodes, table, 20)
  const ahead = nodes.leading(id)!.name
  const others = [...nodes.running.keys()].filter(name => name !== ahead)
  for (const name of others) await nodes.kill(name)
  await fill(nodes, table, 10, 20)
  const { host } = nodes.node(ahead)
  await host.distrust(id, { table: 'item', position: 25, others, isDecided: true })
  t.is(host.stopped().length, 1)
  nodes.logs = await shortened(nodes, id, 5)
  await sleep(500)
  for (const name of others) await nodes.run(name)
  // This is longer than a newly opened replica waits for the others.
  await sleep(5000)
  t.is(nodes.leader(id), undefined)
})

test.serial('a stopped replica stays stopped after a temporary failure', async t => {
  const { nodes } = await onDisk(t)
  const table = await nodes.table('T')
  const { id } = table.partitions[0]!
  await fill(nodes, table, 5)
  await allHave(t, nodes, table, 5)
  const [name, ...others] = nodes.running.keys()
  for (const other of others) await nodes.kill(other)
  const { host } = nodes.node(name!)
  const replica = host.replica(id)!
  const finding = { table: 'item', position: 5, others, isDecided: true }
  await host.distrust(id, finding)
  const stopped = host.stopped()
  t.is(stopped.length, 1)
  replica.onDamage!(new Error('a temporary failure'))
  await sleep(100)
  t.deepEqual(host.stopped(), stopped)
  t.is(host.replica(id), undefined)
})

function fileOf(node: string, root: string, id: string): string {
  return join(root, node, id)
}

test.serial('a replica whose file is damaged is rebuilt from the leader, and its file is kept', async t => {
  const { nodes, root } = await onDisk(t)
  const table = await nodes.table('T')
  const { id } = table.partitions[0]!
  await fill(nodes, table, 40)
  await checkpointAll(nodes)
  for (const damaged of [/^checkpoint$/, /MANIFEST/, /\.sst$/]) {
    const away = followerOf(nodes, id)
    await nodes.kill(away)
    const path = fileOf(away, root, id)
    const name = readdirSync(path, { recursive: true, encoding: 'utf8' }).find(name => damaged.test(name))!
    const bytes = readFileSync(join(path, name))
    bytes.fill(0xaa, bytes.length >> 1)
    writeFileSync(join(path, name), bytes)
    await nodes.run(away)
    for (let i = 0; i < 5; i++) await request(nodes, table, `k${i}`, { kind: 'put', value: `v${i}` })
    await until(() => existsSync(`${path}.stopped`))
    await allHave(t, nodes, table, 40)
    t.deepEqual(nodes.node(away).host.stopped(), [])
    t.deepEqual(readFileSync(join(`${path}.stopped`, name)), bytes)
    rmSync(`${path}.stopped`, { recursive: true })
  }
})

test.serial('a replica with the only copy of lost entries halts the partition, and is left unchanged', async t => {
  const { nodes, wipe, root } = await onDisk(t)
  const table = await nodes.table('T')
  const { id } = table.partitions[0]!
  await fill(nodes, table, 20)
  await allHave(t, nodes, table, 20)
  const names = [...nodes.running.keys()]
  for (const name of names) await nodes.kill(name)
  nodes.logs = await shortened(nodes, id, 5)
  // All nodes but one return empty and continue from the shortened log.
  const [kept, ...others] = names as [string, ...string[]]
  for (const name of others) wipe(name)
  await sleep(500)
  for (const name of others) await nodes.run(name)
  await until(() => nodes.leader(id) !== undefined)
  for (let i = 0; i < 20; i++) await request(nodes, table, `other${i}`, { kind: 'put', value: 'v' })
  const path = fileOf(kept, root, id)
  await nodes.run(kept)
  await isHalted(t, nodes, id)
  await nodes.stop(kept)
  await nodes.stop(others[0]!)
  await nodes.run(others[0]!)
  await isHalted(t, nodes, id)
  t.false(existsSync(`${path}.stopped`))
  const rows = await Store.open(nodes.engine, path, id)
  t.is(rows.reader.state().items, 20)
  await rows.abandon()
})
