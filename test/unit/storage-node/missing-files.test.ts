import { existsSync, readdirSync } from 'node:fs'
import { cp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { partitionKey } from '../../../server/cluster/state/records.ts'
import { MemoryLogStore } from '../../../server/ports/log/memory.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { replaceFolder, tempFolder } from '../../helpers/temp.ts'
import { watch } from '../replica/fakes.ts'
import { ID, startHost } from './host.ts'

test('a partition whose file is gone is not taken for a new one', async t => {
  const folder = await tempFolder(t)
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const value = JSON.stringify({ id: ID, tableId: ID, replicas: ['local'] })
  await metadata.commit({ guards: [], puts: [{ key: partitionKey(ID), value }] })
  await (await startHost(folder, metadata)).close()
  await (await startHost(folder, metadata)).close()
  await rm(join(folder, ID), { recursive: true })
  await t.throwsAsync(startHost(folder, metadata), { name: 'FatalError', message: /5 is missing/ })
})

test('an outdated file is refused although the log is empty, and the current one opens again', async t => {
  const folder = await tempFolder(t)
  const path = join(folder, ID)
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const value = JSON.stringify({ id: ID, tableId: ID, replicas: ['local'] })
  await metadata.commit({ guards: [], puts: [{ key: partitionKey(ID), value }] })
  for (const copy of ['old', 'current']) {
    const { host, close } = await startHost(folder, metadata)
    await host.replica(ID)!.checkpoint()
    await close()
    await cp(path, join(folder, copy), { recursive: true })
  }
  await replaceFolder(path, join(folder, 'old'))
  await t.throwsAsync(startHost(folder, metadata), { message: /is outdated.*put the current store back/ })
  await replaceFolder(path, join(folder, 'current'))
  // The second start finds a file that is ahead of its recorded position.
  for (const applied of [3, 4]) {
    const { host, close } = await startHost(folder, metadata)
    t.is(host.replica(ID)!.progress.applied, applied)
    await close()
  }
})

test('a partition that is dropped and created again starts empty', async t => {
  const folder = await tempFolder(t)
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const value = JSON.stringify({ id: ID, tableId: ID, replicas: ['local'] })
  await metadata.commit({ guards: [], puts: [{ key: partitionKey(ID), value }] })
  await (await startHost(folder, metadata)).close()
  await metadata.commit({ guards: [], deletes: [partitionKey(ID)] })
  await (await startHost(folder, metadata)).close()
  await metadata.commit({ guards: [], puts: [{ key: partitionKey(ID), value }] })
  const { host, close } = await startHost(folder, metadata)
  t.is(host.leader(ID)?.statistics().items, 0)
  await close()
})

test('a partition that could never be opened leaves no file', async t => {
  const folder = await tempFolder(t)
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const value = JSON.stringify({ id: ID, tableId: ID, replicas: ['local', 'other'] })
  await metadata.commit({ guards: [], puts: [{ key: partitionKey(ID), value }] })
  const logs = new MemoryLogStore()
  let asked = 0
  logs.open = () => {
    asked += 1
    return Promise.reject(new Error('away'))
  }
  const { close } = await startHost(folder, metadata, logs)
  await until(() => asked > 0 && readdirSync(folder).length > 0)
  await metadata.commit({ guards: [], deletes: [partitionKey(ID)] })
  await until(() => readdirSync(folder).length === 0)
  await close()
  t.pass()
})

test('a partition that was dropped before it could be opened leaves nothing', async t => {
  const folder = await tempFolder(t)
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const value = JSON.stringify({ id: ID, tableId: ID, replicas: ['local', 'other'] })
  await metadata.commit({ guards: [], puts: [{ key: partitionKey(ID), value }] })
  await (await startHost(folder, metadata)).close()
  const dropped: string[] = []
  const logs = new MemoryLogStore()
  logs.open = () => Promise.reject(new Error('away'))
  logs.drop = async partition => void dropped.push(partition)
  const { close } = await startHost(folder, metadata, logs)
  t.true(existsSync(join(folder, ID)))
  await metadata.commit({ guards: [], deletes: [partitionKey(ID)] })
  await until(() => !existsSync(join(folder, ID)) && dropped.length > 0)
  t.deepEqual(dropped, [ID])
  await close()
})

test('a node can leave while the removal of a partition waits for the metadata', async t => {
  const folder = await tempFolder(t)
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const value = JSON.stringify({ id: ID, tableId: ID, replicas: ['local'] })
  await metadata.commit({ guards: [], puts: [{ key: partitionKey(ID), value }] })
  const { host, close } = await startHost(folder, metadata)
  const commit = metadata.commit.bind(metadata)
  metadata.commit = () => Promise.reject(new Error('etcd is lost'))
  await commit({ guards: [], deletes: [partitionKey(ID)] })
  await until(() => !existsSync(join(folder, ID)))
  const left = watch(host.leave())
  await t.notThrowsAsync(until(() => left.outcome === 'done'))
  await close()
})
