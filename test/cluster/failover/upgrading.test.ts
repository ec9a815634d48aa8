/**
 * Nodes meet the stores and entries of other versions. ../../faults/upgrade.test.ts upgrades the processes of the last
 * release, and rolls them back.
 */
import { existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import { pack, unpack } from 'msgpackr'
import { until } from '../../../scripts/harness/wait.ts'
import { REPAIR_MS } from '../../../server/cluster/storage-node/hosting/partition-transitions.ts'
import { decodeEntry } from '../../../server/engine/partition/entry.ts'
import { FORMAT, FORMAT_SETTING } from '../../../server/engine/store/format.ts'
import { Store } from '../../../server/engine/store/store.ts'
import type { LogStore, PartitionLog, Position } from '../../../server/ports/log/log.ts'
import { Nodes } from '../../helpers/nodes.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { request } from './clients.ts'

const NAMES = ['n0', 'n1', 'n2']
/** No version has the flag 200. */
const UNKNOWN = FORMAT + 200

/** Three nodes, and a table with one partition. */
async function cluster(t: ExecutionContext) {
  const root = await tempFolder(t)
  const folder = (node: string) => {
    mkdirSync(join(root, node), { recursive: true })
    return join(root, node)
  }
  const nodes = await Nodes.start(t, { folder, partitionsPerTable: 1, ttl: 1000 })
  const table = await nodes.table('T')
  const { id } = table.partitions[0]!
  const put = (key: string) => request(nodes, table, key, { kind: 'put', value: key })
  const hasCaughtUp = (node: string) => {
    const applied = nodes.node(node).host.replica(id)?.progress.applied
    return applied !== undefined && applied === nodes.leading(id)?.host.replica(id)?.progress.applied
  }
  await put('first')
  await until(() => NAMES.every(hasCaughtUp))
  /** Checks that the replica of n2 stops, and stays so beside a leader from which it could be rebuilt. */
  async function staysStopped(reason: RegExp): Promise<void> {
    const { host } = await nodes.run('n2')
    await until(() => host.stopped().length === 1)
    await put('meanwhile')
    await sleep(REPAIR_MS + 500)
    t.regex(host.stopped()[0]?.reason ?? 'it runs', reason)
    t.false(existsSync(join(folder('n2'), `${id}.stopped`)))
  }
  async function setFormat(node: string, format: number): Promise<void> {
    const store = await Store.open(nodes.engine, join(folder(node), id), id)
    store.writer.transaction(() => store.tables.settings.set(FORMAT_SETTING, format))
    await store.close()
  }
  return { nodes, id, put, hasCaughtUp, staysStopped, setFormat }
}

/** Shows the entries after `end` with an unknown format number, as a newer leader would have written them. */
function withNewerEntries(logs: LogStore, end: Position): LogStore {
  const altered = (bytes: Uint8Array) => pack([UNKNOWN, ...unpack(bytes).slice(1)])
  const viewOf = (log: PartitionLog) =>
    replacing(log, {
      read: async (...args) =>
        (await log.read(...args)).map(each => (each.position > end ? { ...each, bytes: altered(each.bytes) } : each)),
    })
  return replacing(logs, { open: async (...args) => viewOf(await logs.open(...args)) })
}

function replacing<T extends object>(target: T, methods: Partial<T>): T {
  return new Proxy(target, {
    get(_, name) {
      const value = methods[name as keyof T] ?? target[name as keyof T]
      return typeof value === 'function' ? value.bind(target) : value
    },
  })
}

test.serial('a store with an unknown format stops its replica, and is not rebuilt', async t => {
  const { nodes, staysStopped, setFormat } = await cluster(t)
  await nodes.stop('n2')
  await setFormat('n2', UNKNOWN)
  await staysStopped(/^The store .* is of a newer Tavola \(format 207, .*Start the newer one/)
})

test.serial('an entry with an unknown format stops a replica until a version that knows it starts', async t => {
  const { nodes, id, put, hasCaughtUp, staysStopped } = await cluster(t)
  await nodes.stop('n2')
  const { logs } = nodes
  nodes.logs = withNewerEntries(logs, (await logs.open(id, 0)).end())
  await put('newer')
  await staysStopped(/^The log holds entries of a newer Tavola \(format 207, .*Start the newer one/)
  await nodes.stop('n2')
  nodes.logs = logs
  await nodes.run('n2')
  await until(() => hasCaughtUp('n2'))
  t.deepEqual(nodes.node('n2').host.stopped(), [])
})

test.serial('the stores of an older format open, and their leader raises it with one entry', async t => {
  const { nodes, id, put, hasCaughtUp, setFormat } = await cluster(t)
  for (const name of NAMES) await nodes.stop(name)
  for (const name of NAMES) await setFormat(name, 5)
  const log = await nodes.logs.open(id, 0)
  const end = log.end()
  for (const name of NAMES) await nodes.run(name)
  await put('later')
  await until(() => NAMES.every(hasCaughtUp))
  t.is(nodes.leader(id)!.format, FORMAT)
  const entries = (await log.read(end, 1e9)).map(({ bytes }) => decodeEntry(bytes))
  t.deepEqual(
    entries.flatMap(entry => (entry.kind === 'format' ? entry.format : [])),
    [FORMAT],
  )
})
