/** A node converts the files of version 0.3 before it opens its replicas. */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { FatalError } from '../../../server/base/fatal-error.ts'
import { systemFiles } from '../../../server/base/files/filesystem.ts'
import { silent } from '../../../server/base/logger.ts'
import { RocksEngine } from '../../../server/engine/store/engines/rocksdb/rocksdb.ts'
import { migrateFolder } from '../../../server/migrations/list.ts'
import { request } from '../../cluster/failover/clients.ts'
import { Nodes } from '../../helpers/nodes.ts'
import { releasedCode } from '../../helpers/released-stores.ts'
import { tempFolder } from '../../helpers/temp.ts'

const VALUE = 'a value from before the upgrade'

const released = await releasedCode('edcc1d84')
const engine = new RocksEngine()
test.after.always(() => Promise.all([released.remove(), engine.close()]))

/** Returns a cluster with a table, whose stopped node n0 has a SQLite file with the value in place of its store. */
async function cluster(t: ExecutionContext) {
  const root = await tempFolder(t)
  const folderOf = (node: string) => {
    mkdirSync(join(root, node), { recursive: true })
    return join(root, node)
  }
  const nodes = await Nodes.start(t, { folder: folderOf, partitionsPerTable: 1, ttl: 10_000 })
  const table = await nodes.table('T')
  const { id } = table.partitions[0]!
  const follows = () => /leading|following/.test(nodes.node('n0').host.report()[0]?.state ?? '')
  await until(follows)
  await request(nodes, table, 'old', { kind: 'put', value: VALUE })
  await nodes.stop('n0')
  const folder = folderOf('n0')
  const path = join(folder, id)
  rmSync(path, { recursive: true })
  const old = released.open(`${path}.db`, id)
  old.writer.transaction(() => {
    old.writer.put(Buffer.from('key'), { json: JSON.stringify(VALUE), size: 1 })
    old.writer.saveState({ position: 1, chain: 'chain', epoch: 1, items: 1, bytes: 1 })
  })
  old.close()
  return { nodes, id, folder, path, follows, migrate: () => migrateFolder({ folder, engine, logger: silent }) }
}

test.serial('without room, the start fails with the missing space and keeps the file', async t => {
  const { id, folder, path, migrate } = await cluster(t)
  const { space } = systemFiles
  t.teardown(() => void (systemFiles.space = space))
  systemFiles.space = async () => ({ size: 0, free: 1000 })
  await t.throwsAsync(migrate(), { instanceOf: FatalError, message: /needs \d+ more free bytes. The file is intact/ })
  t.deepEqual([existsSync(`${path}.db`), existsSync(path)], [true, false])
  systemFiles.space = space
  await migrate()
  t.deepEqual(readdirSync(folder), [id])
})

test.serial('a replica whose file is damaged is rebuilt from another node, and the file is kept', async t => {
  const { nodes, id, path, follows, migrate } = await cluster(t)
  const damaged = readFileSync(`${path}.db`, 'latin1').replaceAll(VALUE, VALUE.toUpperCase())
  writeFileSync(`${path}.db`, damaged, 'latin1')
  await migrate()
  await nodes.run('n0')
  await until(follows)
  const all = { from: Buffer.of(0), to: Buffer.alloc(5, 255), maxBytes: 1e9 }
  const { rows } = await nodes.node('n0').host.replica(id)!.range(all)
  t.true(rows.some(({ json }) => json.includes(VALUE)))
  t.is(readFileSync(join(`${path}.stopped`, 'partition.db'), 'latin1'), damaged)
})
