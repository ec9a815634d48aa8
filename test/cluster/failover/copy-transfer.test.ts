import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { reserveOf, systemFiles } from '../../../server/base/files/filesystem.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { untraced } from '../../../server/base/tracer.ts'
import { heldFiles, receiveCopy, sendCopy } from '../../../server/cluster/storage-node/copies/copy-transfer.ts'
import { NoRoom, PartitionStores } from '../../../server/cluster/storage-node/stores/partition-stores.ts'
import { Replica } from '../../../server/engine/replica/replica.ts'
import { Store } from '../../../server/engine/store/store.ts'
import { MemoryLogStore } from '../../../server/ports/log/memory.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { rocksEngine } from '../../helpers/stores.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { item, PLAIN, partitionSchema, put, S } from '../../unit/partition/fixtures.ts'
import { alone, clock, endless, NotedIndexes } from '../../unit/replica/fakes.ts'

const ID = systemRandom.uuid()

async function filesIn(t: ExecutionContext, fileSystem = systemFiles) {
  const folder = await tempFolder(t)
  const engine = rocksEngine(t)
  const files = new PartitionStores(folder, new LocalMetadata(':memory:', systemRandom), 'n', engine, fileSystem)
  return { files, folder, engine }
}

async function contentOf(folder: string): Promise<[name: string, bytes: Buffer][]> {
  return (await systemFiles.filesIn(folder)).map(name => [name, readFileSync(join(folder, name))])
}

async function source(t: ExecutionContext) {
  const { files, folder, engine } = await filesIn(t)
  const shared = { clock, tracer: untraced, logger: silent, engine }
  const deps = { node: 'n', logs: new MemoryLogStore(), indexes: new NotedIndexes(), peers: alone, ...shared }
  const replica = await Replica.open(ID, files.path(ID), deps)
  const leader = await replica.lead(endless, () => {})
  await leader.adopt(partitionSchema(PLAIN))
  for (let s = 0; s < 40; s++) await leader.write(put(item('a', s, { x: S('x'.repeat(50_000)) })))
  return { replica, leader, files, folder }
}

async function sent(t: ExecutionContext): Promise<Uint8Array[]> {
  const { replica, files, folder } = await source(t)
  const chunks: Uint8Array[] = []
  for await (const chunk of sendCopy(replica, files)) chunks.push(chunk)
  await replica.close('done')
  t.deepEqual(readdirSync(folder), [ID], 'the copy is gone')
  return chunks
}

async function* stream(bytes: Buffer, size: number): AsyncIterable<Uint8Array> {
  yield bytes.subarray(0, 7)
  for (let from = 7; from < bytes.length; from += size) yield bytes.subarray(from, from + size)
}

test('a copy arrives intact for any chunk size', async t => {
  const chunks = await sent(t)
  t.true(chunks.length > 2, 'it comes in pieces')
  const bytes = Buffer.concat(chunks)
  for (const size of [bytes.length, bytes.length - 20, 1_000_003, 4096 * 3 + 1]) {
    const { files, folder, engine } = await filesIn(t)
    await receiveCopy(ID, stream(bytes, size), files)
    t.deepEqual(readdirSync(folder), [ID])
    const store = await Store.open(engine, files.path(ID), ID)
    t.deepEqual(store.reader.state().items, 40)
    await store.close()
  }
})

test('a copy that would use up the disk reserve is removed', async t => {
  const chunks = await sent(t)
  let free = reserveOf(100) + 1
  const space = async () => ({ size: 100, free: free-- })
  const { files, folder } = await filesIn(t, { ...systemFiles, space })
  await t.throwsAsync(receiveCopy(ID, stream(Buffer.concat(chunks), 65_536), files), { instanceOf: NoRoom })
  t.is(free, reserveOf(100) - 1, 'it was begun')
  t.deepEqual(readdirSync(folder), [])
})

test('a truncated, altered or foreign copy replaces nothing', async t => {
  const bytes = Buffer.concat(await sent(t))
  const { files, folder, engine } = await filesIn(t)
  await (await Store.open(engine, files.path(ID), ID)).close()
  const before = await contentOf(files.path(ID))
  const changed = Buffer.from(bytes)
  changed[bytes.length >> 1]! ^= 1
  const damaged = { message: 'the store of another replica arrived damaged, or cut short' }
  for (const bad of [bytes.subarray(0, -1), bytes.subarray(0, 100_000), Buffer.alloc(0), changed])
    await t.throwsAsync(receiveCopy(ID, stream(bad, 65_536), files), damaged)
  async function* broken() {
    yield bytes.subarray(0, 50_000)
    throw new Error('the connection was lost')
  }
  await t.throwsAsync(receiveCopy(ID, broken(), files), { message: 'the connection was lost' })
  t.deepEqual(await contentOf(files.path(ID)), before)
  await files.deletePartial(ID)
  const other = systemRandom.uuid()
  await t.throwsAsync(receiveCopy(other, stream(bytes, 65_536), files), { message: /belongs to partition/ })
  t.false(existsSync(files.path(other)))
  t.deepEqual(readdirSync(folder), [ID])
})

test('an interrupted copy continues after a restart, and takes again what has changed or is damaged', async t => {
  const { replica, leader, files: there } = await source(t)
  t.teardown(() => replica.close('done'))
  const { files: before, folder, engine } = await filesIn(t)
  const whole = Buffer.concat(await Array.fromAsync(sendCopy(replica, there)))
  async function* broken() {
    yield whole.subarray(0, -100)
    throw new Error('the connection was lost')
  }
  const resumed = async (items: number, meanwhile: (partial: string, largest: string) => unknown) => {
    await t.throwsAsync(receiveCopy(ID, broken(), before), { message: 'the connection was lost' })
    const files = new PartitionStores(folder, new LocalMetadata(':memory:', systemRandom), 'n', engine)
    await files.removeOrphans(new Set([ID]))
    const [largest] = (await contentOf(files.partial(ID))).sort((a, b) => b[1].length - a[1].length)
    await meanwhile(files.partial(ID), largest![0])
    const held = await heldFiles(ID, files, chunks => chunks)
    const rest = Buffer.concat(await Array.fromAsync(sendCopy(replica, there, { held })))
    await receiveCopy(ID, stream(rest, 65_536), files)
    t.deepEqual([readdirSync(folder), existsSync(join(files.path(ID), 'stray'))], [[ID], false])
    const store = await Store.open(engine, files.path(ID), ID)
    t.is(store.reader.state().items, items)
    await store.close()
    return rest.length / whole.length
  }
  const afterWrite = await resumed(41, async partial => {
    writeFileSync(join(partial, 'stray'), 'x')
    await leader.write(put(item('b', 1)))
  })
  const afterDamage = await resumed(41, (partial, largest) => {
    const bytes = readFileSync(join(partial, largest))
    bytes[bytes.length >> 1]! ^= 1
    writeFileSync(join(partial, largest), bytes)
  })
  t.true(afterWrite < 0.1 && afterDamage > 0.3, `${afterWrite} and ${afterDamage} were sent again`)
  await t.throwsAsync(receiveCopy(ID, broken(), before))
  await before.removeOrphans(new Set())
  t.false(existsSync(before.partial(ID)), 'it is deleted when the partition has left the node')
})
