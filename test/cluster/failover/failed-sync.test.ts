/** A storage node whose disk reports a failed sync. */
import { cpSync, mkdirSync, readdirSync, renameSync, rmSync, statSync, truncateSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import type * as Binding from '@harperfast/rocksdb-js'
import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { watchAssignments } from '../../../server/cluster/storage-node/hosting/assignments.ts'
import { RocksEngine } from '../../../server/engine/store/engines/rocksdb/rocksdb.ts'
import { SyncFailed } from '../../../server/engine/store/failure.ts'
import { Store } from '../../../server/engine/store/store.ts'
import { partitionsFolder } from '../../../server/main/adapters/data-folder.ts'
import type { RecoveryAgent } from '../../../server/main/storage/recovery-agent.ts'
import { connect, makeTable } from '../../api/api.ts'
import { makeCluster } from '../../helpers/in-process-cluster.ts'
import { Nodes } from '../../helpers/nodes.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { request } from './clients.ts'

const VALUE = 'v'.repeat(30_000)

/** The engine loads the binding with `require`, which yields other classes than an import. */
const { RocksDatabase } = createRequire(import.meta.url)('@harperfast/rocksdb-js') as typeof Binding

/** RocksDB's threads may delete a file meanwhile, and the copy then begins again. */
function copyAtRest(from: string, to: string): void {
  const names = readdirSync(from)
  const hasChanged = () => readdirSync(from).join() !== names.join()
  try {
    cpSync(from, to, { recursive: true })
    if (!hasChanged()) return
  } catch (error) {
    if (!hasChanged()) throw error
  }
  rmSync(to, { recursive: true, force: true })
  copyAtRest(from, to)
}

/**
 * Makes the next sync fail, and lose the second half of its file. Closing the database then flushes its rows from memory.
 * The returned function undoes that, as if the flush had failed too.
 */
function failNextSync(): () => void {
  const { prototype } = RocksDatabase
  const { syncWal } = prototype
  let rows = ''
  prototype.syncWal = async function () {
    prototype.syncWal = syncWal
    rows = this.path
    const wal = join(rows, readdirSync(rows).findLast(name => name.endsWith('.log'))!)
    truncateSync(wal, Math.floor(statSync(wal).size / 2))
    copyAtRest(rows, `${rows}.unflushed`)
    throw new Error(`IO error: While fdatasync: ${wal}: Input/output error`)
  }
  return () => {
    rmSync(rows, { recursive: true })
    renameSync(`${rows}.unflushed`, rows)
  }
}

for (const count of [1, 3])
  for (const memory of ['kept', 'lost'])
    test.serial(`a failed sync loses no item if the rows in memory are ${memory} (${count} nodes)`, async t => {
      const root = await tempFolder(t)
      const folder = (node: string) => mkdirSync(join(root, node), { recursive: true }) ?? join(root, node)
      const nodes = await Nodes.start(t, { nodes: count, folder, partitionsPerTable: 1, ttl: 10_000 })
      t.teardown(async () => {
        for (const name of [...nodes.running.keys()]) await nodes.stop(name)
      })
      const table = await nodes.table('T')
      const { id } = table.partitions[0]!
      const { host } = nodes.leading(id)!
      for (let i = 0; i < 60; i++) await request(nodes, table, `k${i}`, { kind: 'put', value: VALUE })
      const failed = host.replica(id)!
      const putBack = failNextSync()
      await t.throwsAsync(failed.checkpoint(), { code: 'EIO' })
      t.is(failed.progress.durable, 0)
      if (memory === 'lost') {
        putBack()
        await t.throwsAsync(failed.checkpoint(), { message: /could not be synced/ })
        t.is(failed.progress.durable, 0)
        await until(() => ![undefined, failed].includes(host.replica(id)) && nodes.leader(id) !== undefined)
      }
      await request(nodes, table, 'k0', { kind: 'put', value: VALUE })
      await host.replica(id)!.checkpoint()
      const { rows } = await host.replica(id)!.range({ from: Buffer.of(0), to: Buffer.alloc(5, 255), maxBytes: 1e9 })
      t.is(rows.filter(({ json }) => json.includes(VALUE)).length, 60)
      t.deepEqual(host.stopped(), [])
    })

for (const fault of ['no fault', 'a failed sync at its end', 'a failed sync that has undone entries'])
  test.serial(`a node records an orderly stop only if its files have all entries: ${fault}`, async t => {
    const dataDir = await tempFolder(t)
    const folder = await partitionsFolder(dataDir)
    const cluster = makeCluster()
    t.teardown(() => cluster.close().catch(() => {}))
    let isOrderly = false
    const agent = {
      copy: { stop() {}, watchPartitions: (listener: () => void) => watchAssignments(cluster.metadata, listener) },
      opening: async () => {},
      closed: async () => void (isOrderly = true),
      methodFor: () => undefined,
    } as unknown as RecoveryAgent
    const engine = new RocksEngine()
    const node = await cluster.storage('n0', {}, { engine, folder, agent })
    const { db, docs } = connect((await cluster.server({ replicas: 1 })).endpoint)
    const TableName = await makeTable(db, { key: 'pk:S' })
    await docs.put({ TableName, Item: { pk: 'a' } })
    if (fault === 'a failed sync at its end') failNextSync()
    if (fault === 'a failed sync that has undone entries') {
      const { commit } = Store.prototype
      t.teardown(() => void (Store.prototype.commit = commit))
      engine.open = () => Promise.reject(new Error('the node stops before it has opened the files again'))
      Store.prototype.commit = async function () {
        Store.prototype.commit = commit
        throw this.keyspace.failed(new SyncFailed(this.path, new Error('EIO')))
      }
      await docs.put({ TableName, Item: { pk: 'b' } }).catch(() => {})
      await until(() => Store.prototype.commit === commit)
    }
    await node.close().catch(() => {})
    t.is(isOrderly, fault === 'no fault')
  })
