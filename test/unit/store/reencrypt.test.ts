/** Rewriting a store with a new data key. test/encryption/ has the tests of single cells and of whole servers. */
import test from 'ava'
import { randomOf } from '../../../scripts/harness/random.ts'
import { loadPageToReencrypt } from '../../../server/engine/store/reencrypt.ts'
import type { Image } from '../../../server/engine/store/rows.ts'
import type { Store } from '../../../server/engine/store/store.ts'
import { DataKey } from '../../../server/ports/encryption/data-key.ts'
import { Keyring } from '../../../server/ports/encryption/keyring.ts'
import type { WrappedKeys } from '../../../server/ports/encryption/records.ts'
import { HeldDatabase } from '../../helpers/held-database.ts'
import { readPage, storeOn } from '../../helpers/stores.ts'

const ROWS = 300
const OPTIONS = { tailBytes: 1e9 }
const LENGTHS = [20, 2040, 4070, 32_640]

function use(key: DataKey, keyring = new Keyring()): Keyring {
  keyring.update({ keyId: key.id } as WrappedKeys, [key])
  return keyring
}

/** Changes the row `n` of every table that has ciphertexts. */
function write({ writer, reader, tail }: Store, position: number, n: number, image: Image | undefined): void {
  const key = Buffer.of(0, n >> 8, n & 0xff, 0)
  const before = reader.sizeOf(key)
  const shown = { time: 1, oldImages: true, newImages: true }
  const entry = Buffer.of(0x95, position & 0xff)
  writer.transaction(() => {
    writer.changes.record({ sequence: BigInt(2 * position), byService: false, key, before, after: image, ...shown })
    writer.changes.keep({ last: BigInt(2 * position + 1), bytes: entry, ...shown })
    writer.countLocal(2, 0, 0)
    writer.transactions.release(`t${n}`)
    if (image) {
      writer.put(key, image, before)
      writer.putLocal(2, key, image, before)
      writer.transactions.prepare({
        transaction: `t${n}`,
        ticket: '',
        home: '',
        locks: [{ key, changes: true, image }],
      })
    } else {
      writer.delete(key, before)
      writer.deleteLocal(2, key, before)
    }
    writer.saveState({ position, chain: '', epoch: 1, items: 0, bytes: 0 })
  })
  tail!.add(position, entry)
  tail!.save()
}

for (const [seed, name] of ['clear text', 'an earlier key', 'two earlier keys'].entries())
  test(`rows in ${name} need only the new key afterwards, despite writes and restarts in between`, async t => {
    const random = randomOf(seed, 5)
    const database = new HeldDatabase()
    const keyring = seed === 0 ? new Keyring() : use(new DataKey())
    const open = (keys: Keyring) => {
      const store = storeOn(database, 'p', OPTIONS)
      store.encryption.attach(keys)
      return store
    }
    const reference = storeOn(new HeldDatabase(), 'p', OPTIONS)
    let store = open(keyring)
    let position = 0
    const change = (n: number) => {
      const size = random.chance(0.8) ? 20 : random.pick(LENGTHS)
      const image = random.chance(0.9) ? { json: String(position).padEnd(size), size } : undefined
      position += 1
      for (const each of [store, reference]) write(each, position, n, image)
    }
    for (let n = 0; n < ROWS; n++) change(n)
    await store.commit()
    database.afterRead = () => {}

    let key = new DataKey()
    use(key, keyring)
    let pages = 0
    do {
      const rewrite = await loadPageToReencrypt(store)
      if (++pages === 5 && seed === 2) use((key = new DataKey()), keyring)
      if (random.chance(0.5)) change(random.below(ROWS))
      t.true(store.writer.transaction(rewrite) < 400_000, 'a page is small')
      await store.commit()
      if (random.chance(0.3)) store = open(keyring)
    } while (store.encryption.state!.phase === 'rows')

    t.true(pages > 15, `${pages} pages`)
    store = open(use(key))
    t.like(store.encryption.state, { phase: 'file', hasPlaintext: false })
    t.deepEqual(store.digests.page('', undefined, 1e9), reference.digests.page('', undefined, 1e9))
    t.deepEqual(store.tail!.read(0, 1e9), reference.tail!.read(0, 1e9))
    database.afterRead = undefined
    t.is([...database.range(store.tables.items().spanOf({}))].length, readPage(store).rows.length)
  })
