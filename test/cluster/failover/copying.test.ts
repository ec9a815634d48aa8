/** A node that has lost its disk copies its replicas from other nodes. */
import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { Nodes } from '../../helpers/nodes.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { request } from './clients.ts'

/** The timeout is generous, because the machine may be busy. */
const PATIENCE_MS = 30_000
const GRACE_MS = 200

/** Holds back the last chunk of each copy until `release`. */
function holdCopies({ nodeClient }: Nodes) {
  const { copyStore } = nodeClient
  const { promise, resolve: release } = Promise.withResolvers<void>()
  const copies = { begun: 0, held: 0, release }
  nodeClient.copyStore = async function* (node, partition, request) {
    copies.begun += 1
    copies.held += request?.held?.length ?? 0
    yield* copyStore(node, partition, request)
    await promise
  }
  return copies
}

/** Writes until the earlier entries are trimmed. */
async function trimmed(nodes: Nodes, table: TableRecord): Promise<void> {
  const { id } = table.partitions[0]!
  const log = await nodes.logs.open(id, 0)
  const end = log.end()
  await write(nodes, table)
  await until(() => {
    for (const { host } of nodes.running.values()) for (const replica of host.replicas()) void replica.checkpoint()
    nodes.leading(id)!.host.replica(id)!.trim()
    return log.start() > end + 1
  }, PATIENCE_MS)
}

async function write(nodes: Nodes, table: TableRecord): Promise<void> {
  for (let i = 0; i < 20; i++) await request(nodes, table, `k${i}`, { kind: 'put', value: 'v' })
}

/** Leaves the node `lost` without its files, after the log has been trimmed. */
async function given(t: ExecutionContext) {
  const root = await tempFolder(t)
  const folder = (node: string) => {
    mkdirSync(join(root, node), { recursive: true })
    return join(root, node)
  }
  const grace = { ms: GRACE_MS, bytes: 1e9, roundMs: 20 }
  const nodes = await Nodes.start(t, { folder, partitionsPerTable: 1, grace })
  const table = await nodes.table('T')
  const { id } = table.partitions[0]!
  const lost = [...nodes.running.keys()].find(name => name !== nodes.leading(id)!.name)!
  await nodes.kill(lost)
  rmSync(join(root, lost), { recursive: true })
  await trimmed(nodes, table)
  const isThere = () => {
    const { applied } = nodes.leading(id)!.host.replica(id)!.progress
    return nodes.node(lost).host.replica(id)?.progress.applied === applied
  }
  return { nodes, table, lost, isThere, copies: holdCopies(nodes) }
}

test.serial('a node can start and stop before its copies finish, and then continues them', async t => {
  const { nodes, lost, isThere, copies } = await given(t)
  const { host } = await nodes.run(lost)
  await until(() => host.report()[0]?.isCopyAdvancing)
  t.false(host.isReady)
  await nodes.stop(lost)
  copies.release()
  const again = await nodes.run(lost)
  await until(() => again.host.isReady)
  await until(isThere)
  t.is(copies.begun, 2)
  t.true(copies.held > 0)
})

test.serial('the log is kept for a running copy, however long it takes', async t => {
  const { nodes, table, lost, isThere, copies } = await given(t)
  await nodes.run(lost)
  await until(() => copies.begun === 1)
  for (const end = Date.now() + 3 * GRACE_MS; Date.now() < end; ) {
    await write(nodes, table)
    for (const { host } of nodes.running.values()) for (const replica of host.replicas()) await replica.checkpoint()
  }
  copies.release()
  await until(isThere)
  t.is(copies.begun, 1)
})
