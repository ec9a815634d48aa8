/** A real cluster whose etcd loses its data, and gets it back. */

import { cp, readdir, readFile, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import test, { type ExecutionContext } from 'ava'
import { binariesHere } from '../../scripts/cluster/binaries.ts'
import { EtcdCluster } from '../../scripts/cluster/etcd.ts'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { Server } from '../../scripts/cluster/process.ts'
import { clusterMetadata } from '../../scripts/harness/cluster-metadata.ts'
import { eventually } from '../../scripts/harness/wait.ts'
import { readServiceProblems } from '../../server/cluster/state/health/service-problems.ts'
import { fenceKey, readInstallation, readStrangers } from '../../server/cluster/state/installation/installation.ts'
import { INSTALLATION } from '../../server/ports/metadata/keys.ts'
import { connect, makeTable } from '../api/api.ts'
import { tempFolder } from '../helpers/temp.ts'

const MAIN = fileURLToPath(new URL('../../bin/tavola.js', import.meta.url))
const TableName = 'Orders'
const LOST = /^etcd does not hold the metadata of this installation.*restore etcd/
const PATIENCE_MS = 90_000

/** A running node creates and removes its disk probe every few seconds. */
async function partitionFiles(storageFolder: string): Promise<string[]> {
  return (await readdir(join(storageFolder, 'partitions'))).filter(name => name !== '.probe')
}

/** Starts a storage node and a server with one item. The logs have an etcd of their own, which is never lost. */
async function startCluster(t: ExecutionContext) {
  t.timeout(400_000)
  const folder = await tempFolder(t)
  const port = await freePorts(6)
  const [etcd, logs] = ['etcd', 'logs'].map(
    (name, i) =>
      new EtcdCluster({ binary: binariesHere().etcd, folder: join(folder, name), port: port + 2 * i, members: 1 }),
  ) as [EtcdCluster, EtcdCluster]
  t.teardown(async () => void (await Promise.all([etcd.stop('SIGKILL'), logs.stop('SIGKILL')])))
  await Promise.all([etcd.start(), logs.start()])
  const metadata = clusterMetadata(etcd.urls)
  t.teardown(() => metadata.close())

  const define = (role: string, port: number, ...flags: string[]) => {
    const url = `http://127.0.0.1:${port}`
    const common = [`--etcd=${etcd.urls}`, `--port=${port}`, `--data-dir=${join(folder, role)}`, '--processes=1']
    const server = new Server({
      name: role,
      command: [process.execPath, MAIN, role, ...common, '--lease-seconds=5', ...flags],
      log: join(folder, `${role}.log`),
      ready: async () => (await fetch(`${url}/readyz`)).ok,
      patienceMs: PATIENCE_MS,
    })
    t.teardown(() => server.kill())
    const gauge = async () => /^tavola_metadata_lost (\d)/m.exec(await (await fetch(`${url}/metrics`)).text())?.[1]
    const untilGauge = (value: string) => expect(() => gauge().catch(() => undefined), value)
    return Object.assign(server, { url, untilGauge })
  }
  const expect = async <T>(read: () => Promise<T>, value: T) => t.deepEqual(await eventually(read, value), value)
  const storage = define('storage', port + 4, '--node=one', '--log=etcd', `--log-etcd=${logs.urls}`, '--rpc-port=0')
  const defineServer = (...flags: string[]) => define('server', port + 5, '--replicas=1', ...flags)
  const server = defineServer()
  await Promise.all([storage.start(), server.start()])
  const { db, docs } = connect(server.url)
  await makeTable(db, { name: TableName, key: 'pk:N' })
  await docs.put({ TableName, Item: { pk: 1 } })

  const disk = etcd.disk(etcd.members[0]!)
  const replaceDisk = async (replace: () => Promise<void>) => {
    await etcd.stop('SIGKILL')
    await replace()
    await etcd.start()
  }
  const items = () => docs.scan({ TableName, ConsistentRead: true }).then(({ Items }) => Items, String)
  return {
    ...{ metadata, storage, server, defineServer, db, docs, expect },
    id: (await readInstallation(metadata))!,
    storageFolder: join(folder, 'storage'),
    keys: async () => (await metadata.list('')).map(({ key }) => key),
    emptyEtcd: () => replaceDisk(() => rename(disk, `${disk}.kept`)),
    snapshotEtcd: () => replaceDisk(() => cp(disk, `${disk}.older`, { recursive: true })),
    rewindEtcd: () => replaceDisk(() => rename(disk, `${disk}.kept`).then(() => rename(`${disk}.older`, disk))),
    restoreEtcd: () => replaceDisk(() => rm(disk, { recursive: true }).then(() => rename(`${disk}.kept`, disk))),
    untilItemIsRead: () => expect(items, [{ pk: 1 }]),
  }
}

test.serial('running processes change nothing in an emptied etcd, say so, and continue when it is back', async t => {
  const { metadata, storage, server, db, docs, expect, keys, ...cluster } = await startCluster(t)
  await Promise.all([storage.untilGauge('0'), server.untilGauge('0')])
  await cluster.emptyEtcd()
  await Promise.all([storage.untilGauge('1'), server.untilGauge('1')])
  t.false(await storage.isServing())
  await t.throwsAsync(db.listTables({}), { name: 'InternalServerError', message: LOST })
  await t.throwsAsync(db.describeTable({ TableName }), { name: 'InternalServerError', message: LOST })
  await t.throwsAsync(makeTable(db, { name: TableName, key: 'pk:N' }), { message: LOST })
  await t.throwsAsync(docs.put({ TableName, Item: { pk: 2 } }), { name: 'InternalServerError', message: LOST })
  await expect(async () => (await readStrangers(metadata)).length, 2)
  t.deepEqual(
    (await keys()).filter(key => !key.startsWith('installation/strangers/')),
    [],
  )
  const [problem] = await readServiceProblems(metadata, 0)
  t.like(problem, { reason: 'MetadataLost', level: 'down' })
  t.regex(problem!.what, /: one, server /)

  await cluster.restoreEtcd()
  await Promise.all([storage.untilGauge('0'), server.untilGauge('0'), storage.serves()])
  await cluster.untilItemIsRead()
  await expect(() => readServiceProblems(metadata, 0), [])
})

test.serial('a server refuses a snapshot by itself, and all continue when the original is back', async t => {
  const { storage, server, db, expect, ...cluster } = await startCluster(t)
  await cluster.snapshotEtcd()
  await cluster.untilItemIsRead()
  for (const name of ['Later', 'Latest']) await makeTable(db, { name, key: 'pk:N' })
  storage.freeze()
  await cluster.rewindEtcd()
  await t.throwsAsync(db.deleteTable({ TableName }), { name: 'InternalServerError', message: LOST })
  storage.resume()
  await Promise.all([storage.untilGauge('1'), server.untilGauge('1')])

  await cluster.restoreEtcd()
  await cluster.untilItemIsRead()
  await expect(() => db.listTables({}).then(({ TableNames }) => TableNames, String), ['Later', 'Latest', TableName])
})

test.serial('restarted processes wait for their etcd, also if another one has given it a new ID', async t => {
  const { metadata, storage, server, db, id, storageFolder, keys, ...cluster } = await startCluster(t)
  await Promise.all([server.kill(), storage.kill()])
  t.is(await readFile(join(storageFolder, 'installation'), 'utf8'), `${id}\n`)
  const files = await partitionFiles(storageFolder)
  await cluster.emptyEtcd()

  const informed = cluster.defineServer(`--installation=${id}`)
  informed.launch()
  await informed.untilGauge('1')
  t.false(await informed.isServing())
  await t.throwsAsync(db.listTables({}), { name: 'InternalServerError', message: LOST })
  t.is(await readInstallation(metadata), undefined)
  await informed.kill()

  // This server remembers nothing, so only the storage node can tell it that the installation is not new.
  await server.start()
  t.not(await readInstallation(metadata), id)
  storage.launch()
  await Promise.all([storage.untilGauge('1'), server.untilGauge('1')])
  await t.throwsAsync(db.listTables({}), { name: 'InternalServerError', message: LOST })
  t.false((await keys()).some(key => key.startsWith('nodes/')))
  t.deepEqual(await partitionFiles(storageFolder), files)

  await server.kill()
  informed.launch()
  await cluster.restoreEtcd()
  await Promise.all([storage.serves(), informed.serves()])
  await cluster.untilItemIsRead()
})

test.serial('a node of an earlier version accepts only the etcd that knows its files', async t => {
  const { metadata, storage, server, id, storageFolder, keys, ...cluster } = await startCluster(t)
  await Promise.all([server.kill(), storage.kill()])
  await metadata.commit({ guards: [], deletes: [INSTALLATION, fenceKey({ id })] })
  await rm(join(storageFolder, 'installation'))
  await cluster.emptyEtcd()
  storage.launch()
  await storage.untilGauge('1')
  server.launch()
  await server.untilGauge('1')
  t.deepEqual(
    (await keys()).filter(key => !key.startsWith('installation/strangers/')),
    [],
  )

  await cluster.restoreEtcd()
  await Promise.all([storage.serves(), server.serves()])
  await cluster.untilItemIsRead()
  t.is(await readFile(join(storageFolder, 'installation'), 'utf8'), `${await readInstallation(metadata)}\n`)
})

test.serial('deleting all keys under running processes deletes no file and stops the leaders', async t => {
  const { metadata, storage, server, docs, storageFolder, keys } = await startCluster(t)
  const files = () => partitionFiles(storageFolder)
  const before = await files()
  t.not(before.length, 0)
  await metadata.commit({ guards: [], deletes: await keys() })
  await Promise.all([storage.untilGauge('1'), server.untilGauge('1')])
  await t.throwsAsync(docs.put({ TableName, Item: { pk: 2 } }), { name: 'InternalServerError', message: LOST })
  t.deepEqual(await files(), before)
})
