/**
 * During a rolling upgrade, replicas of version 0.3 and of this version compare their digests and exchange their cursors.
 * A difference would stop a healthy replica.
 */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import test from 'ava'
import { ofCommit, VERSION_0_3 } from '../../scripts/harness/builds.ts'
import { randomOf } from '../../scripts/harness/random.ts'
import { encodeEntry } from '../../server/engine/partition/entry.ts'
import { Applier } from '../../server/engine/replica/log/applier.ts'
import { type DigestPage, tableAt } from '../../server/engine/store/digests.ts'
import { Store } from '../../server/engine/store/store.ts'
import { DataKey, scoped } from '../../server/ports/encryption/data-key.ts'
import { Keyring } from '../../server/ports/encryption/keyring.ts'
import type { WrappedKeys } from '../../server/ports/encryption/records.ts'
import { rocksEngine } from '../helpers/stores.ts'
import { tempFolder } from '../helpers/temp.ts'
import { RandomEntries } from './random-entries.ts'

const ENTRIES = 400
const TABLES = [
  ...['item', 'local_index', 'local_statistics', 'consumed', 'document', 'stream', 'change', 'changed_entry'],
  ...['expiry', 'prepared', 'lock', 'decision', 'token', 'stamp', 'outbox'],
]

const build = await ofCommit(VERSION_0_3)
test.after.always(build.remove)
const releasedModule = (path: string) => import(new URL(`../server/${path}`, pathToFileURL(build.main)).href)
const released = {
  ...(await releasedModule('engine/store/store.ts')),
  ...(await releasedModule('engine/replica/applier.ts')),
}

/** The positions at which the table gets a new data key. */
const KEYS: Record<string, number[]> = {
  'without encryption': [],
  'with encryption': [1],
  'with encryption that begins late and a rotation': [130, 270],
}

function pagesOf(store: Pick<Store, 'digests'>, maxBytes: number): DigestPage[] {
  const pages: DigestPage[] = []
  do pages.push(store.digests.page('seed', pages.at(-1)?.next, maxBytes))
  while (pages.at(-1)!.next !== undefined)
  return pages
}

for (const format of [4, 5])
  for (const [seed, [name, rotations]] of Object.entries(KEYS).entries())
    test.serial(`digests and cursors equal those of version 0.3 in format ${format}, ${name}`, async t => {
      const random = randomOf(seed, format)
      const entries = new RandomEntries(random)
      const keyring = new Keyring()
      const path = join(await tempFolder(t), 'p')
      const engine = rocksEngine(t)
      const open = async () => {
        const store = await Store.open(engine, path, 'p', { creates: format })
        store.encryption.attach(keyring)
        return { store, applier: new Applier(store) }
      }
      const old = new released.Store(':memory:', 'p', 0, 5, format)
      t.teardown(() => old.close())
      old.encryption.attach(keyring)
      const oldApplier = new released.Applier(old)
      let { store, applier } = await open()
      const seen = new Set<string>()

      for (let position = 1; position <= ENTRIES; position++) {
        if (rotations.includes(position)) {
          const key = new DataKey()
          keyring.update({ keyId: key.id } as WrappedKeys, [key])
        }
        const cipher = keyring.wrapped && scoped(keyring, 'p')
        const bytes = encodeEntry({ ...entries.next(), epoch: position, previous: applier.state.chain }, cipher)
        oldApplier.replay([{ position, bytes }])
        await applier.replayNext([{ position, bytes }])
        if (random.chance(0.1)) await store.commit()
        if (position % 150 === 0) {
          await store.close()
          ;({ store, applier } = await open())
        }
        if (position % 20 !== 0) continue
        // The time of the last entry is new in version 0.7. Replicas do not compare it.
        const { time: _, ...state } = applier.state
        t.deepEqual(state, oldApplier.state)
        // With one byte for a page, each row has its own digest and cursor.
        for (const maxBytes of [1, 20_000, 1e9]) {
          const expected = pagesOf(old, maxBytes)
          t.deepEqual(pagesOf(store, maxBytes), expected, `pages of ${maxBytes} bytes after entry ${position}`)
          const at = random.below(expected.length)
          t.deepEqual((await store.digests.load(expected[at - 1]?.next, maxBytes))('seed'), expected[at])
          for (const { next } of expected) seen.add(tableAt(next))
        }
      }
      t.deepEqual([...seen].sort(), TABLES.toSorted())
      t.is(store.encryption.state !== undefined, rotations.length > 0)
    })
