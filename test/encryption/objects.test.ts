/** How a rotation rewrites the objects of backups and archives. */

import { setImmediate as nextTurn } from 'node:timers/promises'
import test from 'ava'
import { waitFor } from '../../scripts/harness/wait.ts'
import { NEVER_ABORTED } from '../../server/base/async/signal.ts'
import { silent } from '../../server/base/logger.ts'
import { systemRandom } from '../../server/base/random.ts'
import { BackupEncryption } from '../../server/cluster/controller/encryption/progress.ts'
import { DataKey } from '../../server/ports/encryption/data-key.ts'
import { EncryptedObjects } from '../../server/ports/encryption/objects.ts'
import { FileKeyProvider } from '../../server/ports/encryption/providers/file.ts'
import { TableKeys } from '../../server/ports/encryption/table-keys.ts'
import { LocalMetadata } from '../../server/ports/metadata/local/local.ts'
import { getWhole } from '../../server/ports/objects/objects.ts'
import { AwkwardStore } from '../helpers/awkward-objects.ts'
import { ManualClock } from '../helpers/manual-clock.ts'

const MIB = 2 ** 20

/** Each put takes a turn of the event loop. */
class SlowStore extends AwkwardStore {
  running = 0
  mostRunning = 0
  failing: string | undefined

  override async put(name: string, bytes: Uint8Array): Promise<void> {
    if (name === this.failing) throw new Error('The store is down.')
    this.mostRunning = Math.max(this.mostRunning, ++this.running)
    await nextTurn()
    await super.put(name, bytes)
    this.running -= 1
  }
}

/** Stores objects, and then gives their table a new key. */
async function rotated(count: number, size: number) {
  const master = new DataKey()
  const providers = [new FileKeyProvider(async () => [{ name: 'default', key: master }])]
  const deps = { metadata: new LocalMetadata(':memory:', systemRandom), clock: new ManualClock(), logger: silent }
  const keys = new TableKeys(deps, { providers, bytesPerSecond: 1e9, checkMs: 1 })
  const store = new SlowStore()
  const objects = new EncryptedObjects(store, keys)
  const names = Array.from({ length: count }, (_, i) => `archives/id/${i}`)
  await keys.rotate('id', undefined, { isComplete: true })
  for (const name of names) await objects.put(name, Buffer.alloc(size, name))
  await keys.rotate('id', await keys.read('id'), { isComplete: false })
  const { keyId } = (await keys.read('id'))!.record.keys
  const progressDeps = { ...deps, encryption: keys, objects, reporters: { report: async () => [] } }
  return {
    progressDeps,
    store,
    objects,
    names,
    keyId,
    rewrite: () => Array.fromAsync(objects.reencrypt('id', keyId, NEVER_ABORTED)),
  }
}

for (const { count, size, atOnce } of [
  { count: 150, size: 100, atOnce: 128 },
  { count: 5, size: 4 * MIB, atOnce: 4 },
])
  test(`objects of ${size} bytes are rewritten ${atOnce} at a time`, async t => {
    const { store, objects, names, keyId, rewrite } = await rotated(count, size)
    const entries = await rewrite()
    t.is(store.mostRunning, atOnce)
    t.deepEqual(
      entries.map(({ name }) => name),
      names.toSorted(),
    )
    for (const name of names) {
      const [header] = (await getWhole(store, name)).toString('latin1').split('\n', 1)
      t.is(JSON.parse(header!).keys.keyId, keyId)
      t.true((await getWhole(objects, name)).equals(Buffer.alloc(size, name)))
    }
  })

test('a failed rewrite is reported when the others have ended', async t => {
  const { store, names, rewrite } = await rotated(10, 100)
  store.failing = names[5]
  await t.throwsAsync(rewrite, { message: 'The store is down.' })
  t.is(store.running, 0)
})

test('another controller continues at the first object that was not rewritten, unless the key is new', async t => {
  const { progressDeps, store, names } = await rotated(10, 100)
  const { encryption } = progressDeps
  async function readByNewController(): Promise<string[]> {
    const read: string[] = []
    store.refuses = (method, name) => method === 'get' && read.push(name) < 0
    const backups = new BackupEncryption(progressDeps, NEVER_ABORTED)
    const { keyId } = (await encryption.read('id'))!.record.keys
    await waitFor('the rewriting ends', () => !backups.progress('id', keyId)?.endsWith('finished'))
    return read.sort()
  }
  store.failing = names[5]
  t.deepEqual(await readByNewController(), names)
  store.failing = undefined
  t.deepEqual(await readByNewController(), names.slice(5))
  await encryption.rotate('id', await encryption.read('id'), { isComplete: false })
  t.deepEqual(await readByNewController(), names)
})
