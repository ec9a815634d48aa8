/** Large restores and imports on three storage nodes with real files, which lack space, lose stores or change keys. */
import { createHash } from 'node:crypto'
import { mkdir, readdir, rm, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { TableCreationParameters } from '@aws-sdk/client-dynamodb'
import { marshall } from '@aws-sdk/util-dynamodb'
import test from 'ava'
import { eventually, until } from '../../scripts/harness/wait.ts'
import { listParallelJobs } from '../../server/cluster/state/parallel-jobs.ts'
import { RocksEngine } from '../../server/engine/store/engines/rocksdb/rocksdb.ts'
import { PARALLEL_JOBS, QUOTAS, TABLE_KEYS, TABLES } from '../../server/ports/metadata/keys.ts'
import { FolderObjectStore } from '../../server/ports/objects/folder.ts'
import { active, connect, fill, makeTable, type Plain, tableRequest } from '../api/api.ts'
import { backedUp, itemsOf, sorted } from '../api/backups.ts'
import { makeCluster } from '../helpers/in-process-cluster.ts'
import { makeTempFolder } from '../helpers/temp.ts'

const NODES = ['one', 'two', 'three']
const ITEMS: Plain[] = Array.from({ length: 60 }, (_, n) => ({
  pk: `p${n}`,
  text: createHash('shake256', { outputLength: 30_000 }).update(`${n}`).digest('base64'),
}))

const folder = await makeTempFolder()
const encryptionKeyFile = join(folder.path, 'key')
await writeFile(encryptionKeyFile, Buffer.alloc(32, 1).toString('base64'))
const world = makeCluster()
const { metadata } = world
for (const node of NODES) {
  await mkdir(join(folder.path, node))
  await world.storage(node, { encryptionKeyFile }, { engine: new RocksEngine(), folder: join(folder.path, node) })
}
const dataDir = join(folder.path, 'server')
const { db, docs } = connect((await world.server({ dataDir, encryptionKeyFile })).endpoint)

const source = await makeTable(db, { key: 'pk:S' })
await fill(docs, source, ITEMS)
const BackupArn = await backedUp(db, source)
await mkdir(join(dataDir, 'buckets', 'in'), { recursive: true })
await writeFile(
  join(dataDir, 'buckets', 'in', 'items'),
  ITEMS.map(item => JSON.stringify({ Item: marshall(item) })).join('\n'),
)

test.after.always(async () => {
  db.destroy()
  await world.close()
  await folder.remove()
})

async function storesOf(pattern: RegExp): Promise<string[]> {
  const pathsOn = async (node: string) =>
    (await readdir(join(folder.path, node))).map(name => join(folder.path, node, name))
  return (await Promise.all(NODES.map(pathsOn))).flat().filter(path => pattern.test(path))
}

async function imported(name: string) {
  const TableCreationParameters = tableRequest({ name, key: 'pk:S' }) as TableCreationParameters
  const request = { S3BucketSource: { S3Bucket: 'in' }, InputFormat: 'DYNAMODB_JSON' as const, TableCreationParameters }
  const { ImportArn } = (await db.importTable(request)).ImportTableDescription!
  const described = async () => (await db.describeImport({ ImportArn })).ImportTableDescription!
  await until(async () => (await described()).EndTime)
  return described()
}

/** Holds the reads or writes of row objects while `isHeld` says so, until the result is called. */
function hold(method: 'get' | 'put', isHeld: () => Promise<boolean> = async () => true) {
  const { get, put } = FolderObjectStore.prototype
  const [reached, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const pass = async (name: string) => {
    if (!name.includes('/rows-') || !(await isHeld())) return
    reached.resolve()
    await released.promise
  }
  if (method === 'put')
    FolderObjectStore.prototype.put = async function (name, bytes) {
      await pass(name)
      return put.call(this, name, bytes)
    }
  else
    FolderObjectStore.prototype.get = async function* (name) {
      await pass(name)
      yield* get.call(this, name)
    }
  return reached.promise.then(() => () => {
    Object.assign(FolderObjectStore.prototype, { get, put })
    released.resolve()
  })
}

test.serial('a restore begins again if its store is lost, and is on all replicas when the table is active', async t => {
  const holding = hold('get', async () => (await storesOf(/\.building$/)).length > 0)
  await db.restoreTableFromBackup({ TargetTableName: 'restored', BackupArn })
  const release = await holding
  for (const path of await storesOf(/\.building$/)) await rm(path, { recursive: true })
  release()
  await active(db, 'restored')
  const record = JSON.parse((await metadata.list(TABLES)).find(({ key }) => key.endsWith('/restored'))!.value)
  t.is((await storesOf(new RegExp(`${record.partitions[0].id}$`))).length, 3)
  t.true(record.matchedSource)
  t.deepEqual(await itemsOf(docs, 'restored'), sorted(ITEMS))
})

test.serial('without space, a restore waits and an import fails, before either has written anything', async t => {
  // Another job has been promised all free space.
  const key = `${PARALLEL_JOBS}other`
  const needs = Object.fromEntries(NODES.map(node => [node, 1e15]))
  const other = { attempt: 'other', id: 'other', kind: 'restore', table: 'other', since: 0, progress: 0, needs }
  await metadata.commit({ guards: [], puts: [{ key, value: JSON.stringify(other) }] })
  await db.restoreTableFromBackup({ TargetTableName: 'waiting', BackupArn })
  const { lacksSpace } = await until(async () => (await listParallelJobs(metadata)).find(job => job.lacksSpace))
  t.regex(lacksSpace!, /has 0.0 GB of disk left/)
  const { FailureCode, FailureMessage } = await imported('too-large')
  t.is(FailureCode, 'LimitExceededException')
  t.regex(FailureMessage!, /does not fit/)
  t.deepEqual(await storesOf(/\.buil/), [])
  await metadata.commit({ guards: [], deletes: [key] })
  await active(db, 'waiting')
  t.deepEqual(await itemsOf(docs, 'waiting'), sorted(ITEMS))
  t.false((await db.listTables({})).TableNames!.includes('too-large'))
})

test.serial('a large import counts a symbolic link as an error that names it', async t => {
  const link = join(dataDir, 'buckets', 'in', 'link')
  await symlink('items', link)
  t.teardown(() => rm(link))
  const done = await imported('linked')
  t.like(done, { ImportStatus: 'FAILED', ImportedItemCount: ITEMS.length, ErrorCount: 1 })
  t.regex(done.FailureMessage!, /^Cannot read link: It is a symbolic link/)
})

test.serial('a rotation is complete only when no frozen copy has the earlier key', async t => {
  const { TableId } = (await db.describeTable({ TableName: source })).Table!
  const keys = async () => JSON.parse((await metadata.get(TABLE_KEYS + TableId))!.value)
  const before = await keys()
  const holding = hold('put')
  const backingUp = backedUp(db, source, 'second')
  const release = await holding
  t.is((await storesOf(/\.frozen$/)).length, 2)
  await db.updateTable({ TableName: source, SSESpecification: { Enabled: true, SSEType: 'KMS' } })
  await until(async () =>
    (await metadata.list('problems/')).some(({ value }) => value.includes('waiting for its backup')),
  )
  t.false((await keys()).isComplete)
  release()
  await db.restoreTableFromBackup({ TargetTableName: 'rotated', BackupArn: await backingUp })
  await until(async () => (await keys()).isComplete)
  t.not((await keys()).keys.keyId, before.keys.keyId)
  await eventually(() => storesOf(/\.frozen$/), [])
  await active(db, 'rotated')
  t.deepEqual(await itemsOf(docs, 'rotated'), sorted(ITEMS))
})

test.serial(
  'an import that exceeds the quota of its account is written through the leaders, which can refuse items',
  async t => {
    const isBuilt = async (name: string) => {
      const record = JSON.parse((await metadata.list(TABLES)).find(({ key }) => key.endsWith(`/${name}`))!.value)
      return 'builtBy' in JSON.parse((await metadata.get(`partitions/${record.partitions[0].id}`))!.value)
    }
    const tables = (await db.listTables({})).TableNames!.length
    const { TableSizeBytes } = (await db.describeTable({ TableName: source })).Table!
    for (const name of ['within', 'beyond']) {
      // A new record makes the server measure the account again.
      const value = JSON.stringify({ bytes: Math.floor((tables + 1.5) * TableSizeBytes!) })
      await metadata.commit({ guards: [], puts: [{ key: `${QUOTAS}123456789012`, value }] })
      await imported(name)
    }
    t.deepEqual([await isBuilt('within'), await isBuilt('beyond')], [true, false])
  },
)
