/** Nodes start on the files of version 0.3, and convert them while the others serve. */
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { systemFiles } from '../../../server/base/files/filesystem.ts'
import { Converter } from '../../../server/engine/store/conversion/converter.ts'
import type { ConversionJob } from '../../../server/engine/store/conversion/file-conversion.ts'
import { ROCKSDB_FORMAT } from '../../../server/engine/store/format.ts'
import { Nodes } from '../../helpers/nodes.ts'
import { releasedCode } from '../../helpers/released-stores.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { globalIndex } from '../../unit/cluster/fixtures.ts'
import { item, put, S } from '../../unit/partition/fixtures.ts'
import { Clients, request } from './clients.ts'

const VALUE = 'a value from before the upgrade'

const released = await releasedCode('edcc1d84')
test.after.always(() => released.remove())

const byOwner = globalIndex('byOwner', {
  keySchema: [{ AttributeName: 'owner', KeyType: 'HASH' }],
  partitions: [],
  status: 'CREATING',
})

/** Runs `hook` before each step of a conversion. */
function beforeSteps(t: ExecutionContext, hook: (job: ConversionJob) => unknown): void {
  const { step } = Converter.prototype
  Converter.prototype.step = async function (job) {
    await hook(job)
    return step.call(this, job)
  }
  t.teardown(() => void (Converter.prototype.step = step))
}

async function cluster(t: ExecutionContext) {
  const root = await tempFolder(t)
  const folder = (node: string) => {
    mkdirSync(join(root, node), { recursive: true })
    return join(root, node)
  }
  const disk = { free: 2 ** 40 }
  const space = async (path: string) => ({ size: 0, free: path.endsWith('n0') ? disk.free : 2 ** 40 })
  const fileSystem = { ...systemFiles, space }
  // The logs keep a format that version 0.3 can replay.
  const maxFormat = () => ROCKSDB_FORMAT - 1
  const nodes = await Nodes.start(t, { folder, partitionsPerTable: 1, ttl: 10_000, fileSystem, maxFormat })
  const table = await nodes.table('T', [byOwner])
  const { id } = table.partitions[0]!
  const ids = [id, table.globalIndexes[0]!.partitions[0]!.id]
  const reports = (name: string) => nodes.node(name).host.report()
  const serves = (name: string) => reports(name).filter(({ state }) => /leading|following/.test(state)).length === 2
  await until(() => [...nodes.running.keys()].every(serves))
  await request(nodes, table, 'old', { kind: 'put', value: VALUE })
  const writeOldFile = async (path: string, partition: string) =>
    released.replay(path, partition, await (await nodes.logs.open(partition, 0)).read(0, 1e9))
  return {
    ...{ nodes, table, id, ids, disk, reports, writeOldFile },
    pathOf: (name: string) => join(folder(name), id),
    others: (name: string) => readdirSync(folder(name)).filter(file => !ids.includes(file)),
    serving: (name: string) => until(() => serves(name)),
    /** Stops a node, and gives it the files that version 0.3 would have. */
    async stopAsOld(name: string) {
      await nodes.stop(name)
      for (const partition of ids) {
        rmSync(join(folder(name), partition), { recursive: true })
        await writeOldFile(join(folder(name), `${partition}.db`), partition)
      }
    },
    async hasValue(name: string) {
      const all = { from: Buffer.of(0), to: Buffer.alloc(5, 255), maxBytes: 1e9 }
      const { rows } = await nodes.node(name).host.replica(id)!.range(all)
      t.true(rows.some(({ json }) => json.includes(VALUE)))
    },
  }
}

function damage(path: string): void {
  writeFileSync(path, readFileSync(path, 'latin1').replaceAll(VALUE, VALUE.toUpperCase()), 'latin1')
}

test.serial('a node converts one file at a time and is not ready meanwhile, and no request fails', async t => {
  const { nodes, table, reports, stopAsOld, serving, others, hasValue } = await cluster(t)
  const clients = new Clients(t, nodes, table, 3, 3)
  const jobs = new Set<string>()
  beforeSteps(t, async ({ to }) => {
    jobs.add(to)
    await clients.progress()
    const name = /n\d(?=\/[^/]*$)/.exec(to)![0]
    t.true(reports(name).filter(({ conversion }) => conversion?.share !== undefined).length <= 1)
    t.true(reports(name).some(({ conversion, state }) => conversion && state === 'opening'))
    t.false(nodes.node(name).host.isReady)
  })
  for (const name of ['n0', 'n1', 'n2']) {
    await stopAsOld(name)
    await nodes.run(name)
    await serving(name)
    await hasValue(name)
    t.true(nodes.node(name).host.isReady)
    t.deepEqual(others(name), [])
  }
  await clients.verify(t)
  t.deepEqual(clients.errors, [])
  t.is(jobs.size, 6)
})

test.serial('a node that stops during a conversion keeps its old files', async t => {
  const { nodes, table, ids, stopAsOld, serving, others, hasValue, pathOf } = await cluster(t)
  // This file takes several steps.
  for (let i = 0; i < 15; i++)
    await nodes.router.write(table, put({ ...item('large', i), text: S('v'.repeat(300_000)) }))
  await stopAsOld('n0')
  let stopped: Promise<void> | undefined
  beforeSteps(t, async ({ partition }) => {
    if (partition !== ids[0] || stopped) return
    stopped = nodes.stop('n0')
    await until(() => !nodes.node('n0').host.conversion.report(partition))
  })
  await nodes.run('n0')
  await until(() => stopped !== undefined)
  await stopped
  t.deepEqual([existsSync(`${pathOf('n0')}.db`), existsSync(pathOf('n0'))], [true, false])
  t.false(others('n0').some(file => file.includes('.converting')))
  await nodes.run('n0')
  await serving('n0')
  await hasValue('n0')
})

test.serial('without room the old files are kept and the others serve, until there is room', async t => {
  const { nodes, table, disk, reports, stopAsOld, serving, others, hasValue } = await cluster(t)
  await stopAsOld('n0')
  disk.free = 1000
  await nodes.run('n0')
  await until(() => reports('n0').filter(({ conversion }) => conversion?.failure).length === 2)
  for (const { conversion } of reports('n0')) t.regex(conversion!.failure!, /too little room.*needs \d+ bytes/)
  t.true(others('n0').every(file => file.includes('.db')))
  t.false(nodes.node('n0').host.isReady)
  t.deepEqual(await request(nodes, table, 'a', { kind: 'put', value: 'b' }), { kind: 'done' })
  disk.free = 2 ** 40
  await serving('n0')
  await hasValue('n0')
  t.deepEqual(others('n0'), [])
})

for (const source of ['this version', 'version 0.3'])
  test.serial(`a replica whose conversion finds damage is rebuilt from a node of ${source}`, async t => {
    const { nodes, id, pathOf, stopAsOld, serving, others, hasValue, writeOldFile } = await cluster(t)
    await stopAsOld('n0')
    damage(`${pathOf('n0')}.db`)
    if (source === 'version 0.3')
      nodes.nodeClient.copyStore = async function* (_, partition) {
        const path = join(await tempFolder(t), 'sent.db')
        await writeOldFile(path, partition)
        yield readFileSync(path)
        yield createHash('sha256').update(readFileSync(path)).digest()
      }
    await nodes.run('n0')
    await serving('n0')
    await hasValue('n0')
    t.true(others('n0').includes(`${id}.db.stopped`))
    t.true(others('n0').every(file => file.startsWith(`${id}.db.stopped`)))
    t.deepEqual(nodes.node('n0').host.stopped(), [])
  })

test.serial('an earlier version is told why it gets no copy', async t => {
  const { nodes, id } = await cluster(t)
  t.throws(() => nodes.node('n0').host.copyStore(id, ROCKSDB_FORMAT - 1), { message: /must run version 0\.4 or later/ })
})
