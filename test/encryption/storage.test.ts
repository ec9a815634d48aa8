/** Ciphertexts, encrypted log entries and encrypted partition files. */

import test from 'ava'
import { replicaProgress } from '../../server/cluster/controller/encryption/progress.ts'
import type { ReplicaReport } from '../../server/cluster/state/replica-reports.ts'
import { decodeEntry, type Entry, encodeEntry } from '../../server/engine/partition/entry.ts'
import { Applier } from '../../server/engine/replica/applier.ts'
import { ENCRYPTED_TABLES } from '../../server/engine/store/encrypted-columns.ts'
import { isDamage } from '../../server/engine/store/failure.ts'
import { FORMAT } from '../../server/engine/store/format.ts'
import { reencryptPage } from '../../server/engine/store/reencrypt.ts'
import { Store } from '../../server/engine/store/store.ts'
import { DataKey, HEADER_BYTES, scoped } from '../../server/ports/encryption/data-key.ts'
import { KeyUnavailable, NotAuthentic } from '../../server/ports/encryption/errors.ts'
import { Keyring } from '../../server/ports/encryption/keyring.ts'
import type { WrappedKeys } from '../../server/ports/encryption/records.ts'
import { MARKER } from './helpers.ts'

function rotate(keyring = new Keyring()): Keyring {
  const key = new DataKey()
  keyring.update({ keyId: key.id } as WrappedKeys, [key])
  return keyring
}

function entryOf(json: string): Entry {
  const effect = { key: Buffer.of(1), image: { json, size: 9 }, before: undefined, local: [], global: [] }
  return { kind: 'write', epoch: 1, previous: 'hash', time: 1, effects: [effect] }
}

/** Returns a store with two rows in each table that has encrypted columns. */
function filledStore(keyring: Keyring, format = FORMAT): Store {
  const store = new Store(':memory:', 'p', 1e6, format)
  const { writer } = store
  store.encryption.attach(keyring)
  writer.transaction(() => {
    for (const n of [1, 2]) {
      const [key, image] = [Buffer.of(0, n, 0xff), { json: `{"a":{"S":"${MARKER} é${n}"}}`, size: 9 }]
      const shown = { time: 1, oldImages: true, newImages: true }
      writer.put(key, image)
      writer.putLocal(0, key, image)
      writer.transactions.prepare({
        transaction: `t${n}`,
        ticket: '',
        home: '',
        locks: [{ key, changes: true, image }],
      })
      writer.changes.record({
        sequence: 2n ** 60n + BigInt(n),
        byService: false,
        key,
        before: 9,
        after: image,
        ...shown,
      })
      writer.changes.keep({ last: BigInt(n), bytes: encodeEntry(entryOf(image.json)), ...shown })
      store.tail!.add(n, encodeEntry(entryOf(image.json)))
    }
    writer.saveState({ position: 2, chain: '', epoch: 1, items: 2, bytes: 18 })
  })
  writer.commit()
  return store
}

function contentsOf({ reader, transactions, changes, tail }: Store): unknown {
  const all = { from: Buffer.of(0), to: Buffer.of(1), maxBytes: 1e6 }
  const entries = [...changes.rows(0n, 2n ** 61n), ...tail!.read(0, 1e6)]
  const decoded = entries.map(row => ('bytes' in row ? decodeEntry(row.bytes) : row))
  return [reader.range(undefined, all), reader.range(0, all), transactions.prepared(), decoded]
}

test('a ciphertext with any changed or missing byte, or in another context, is refused', t => {
  const key = new DataKey()
  const ciphertext = key.encrypt(MARKER, 'here')
  t.is(String(key.decrypt(ciphertext, 'here')), MARKER)
  t.throws(() => key.decrypt(ciphertext, 'there'), { instanceOf: NotAuthentic })
  for (const [at, byte] of ciphertext.entries())
    for (const altered of [ciphertext.with(at, byte ^ 1), ciphertext.subarray(0, at)])
      t.throws(() => key.decrypt(altered, 'here'), { instanceOf: NotAuthentic })
})

test('two processes with the same key never use the same salt and counter', t => {
  const first = new DataKey()
  const second = new DataKey(first.export())
  const ciphertexts = [first, second, first, second].map(key => key.encrypt('same', ''))
  t.is(new Set(ciphertexts.map(bytes => bytes.toString('hex', 0, HEADER_BYTES))).size, 4)
  t.deepEqual(new Set(ciphertexts.map(bytes => String(second.decrypt(bytes, '')))), new Set(['same']))
})

test('an entry is bound to its partition and predecessor, and a large one still fits in the log', t => {
  const keyring = rotate()
  const cipher = scoped(keyring, 'p')
  for (const entry of [entryOf(MARKER), entryOf(MARKER.repeat(100_000))]) {
    const bytes = Buffer.from(encodeEntry(entry, cipher))
    t.true(bytes.length < 1000 && !bytes.includes(MARKER))
    t.deepEqual(decodeEntry(bytes, FORMAT, cipher), entry)
    for (const other of [undefined, rotate()])
      t.throws(() => decodeEntry(bytes, FORMAT, other), { instanceOf: KeyUnavailable })
    t.throws(() => decodeEntry(bytes, FORMAT, scoped(keyring, 'q')), { instanceOf: NotAuthentic })
    bytes.write('mash', bytes.indexOf('hash'))
    t.throws(() => decodeEntry(bytes, FORMAT, cipher), { instanceOf: NotAuthentic })
  }
})

for (const format of [4, 5])
  test(`rows and digests of format ${format} are the same before, during and after encryption and rotation`, t => {
    const keyring = new Keyring()
    const store = filledStore(keyring, format)
    const view = () => [contentsOf(store), store.digests.page('', undefined, 1e6), store.reader.format()]
    const userVersion = () => store.connection.prepare('PRAGMA user_version').get()!.user_version
    const expected = view()
    rotate(keyring)
    t.throws(() => store.writer.transaction(() => JSON.parse('a failure that rolls back')))
    t.deepEqual([userVersion(), store.encryption.state], [format, undefined])
    for (let rotations = 0; rotations < 2; rotations++) {
      rotate(keyring)
      do {
        store.writer.transaction(() => reencryptPage(store))
        t.deepEqual(view(), expected)
      } while (store.encryption.state!.phase === 'rows')
    }
    t.is(userVersion(), 1000 + format)
    t.deepEqual(filledStore(keyring).digests.page('', undefined, 1e6), expected[1])
  })

for (const format of [4, 5])
  test(`a cell of format ${format} that is swapped, modified, cut or replaced with clear text is damage`, t => {
    for (const { table, columns } of ENCRYPTED_TABLES)
      for (const column of columns) {
        const modified = `unhex(substr(hex(${column}), 1, 60) || '00' || substr(hex(${column}), 61))`
        for (const value of [
          `(SELECT max(${column}) FROM ${table})`,
          modified,
          `substr(${column}, 1, 9)`,
          "x''",
          "'{}'",
        ]) {
          const store = filledStore(rotate(), format)
          store.connection.exec(`UPDATE ${table} SET ${column} = ${value}`)
          t.true(
            isDamage(
              t.throws(() => contentsOf(store), { message: /failed authentication|checksum/ }, `${table}: ${value}`),
            ),
          )
          store.close()
        }
      }
  })

test('an entry in clear text or with an earlier key must be trimmed before the file is done (INV-E7)', t => {
  const [earlier, keyring] = [new DataKey(), new Keyring()]
  keyring.update({ keyId: earlier.id } as WrappedKeys, [earlier])
  const store = new Store(':memory:', 'p', 1e6)
  const { encryption } = store
  encryption.attach(rotate(keyring))
  const applier = new Applier(store)
  const applyWith = (key?: DataKey | Keyring) => {
    const bytes = encodeEntry({ ...entryOf(MARKER), previous: applier.state.chain }, key && scoped(key, 'p'))
    applier.replay([{ position: applier.state.position + 1, bytes }])
    return encryption.state!
  }
  t.like(applyWith(keyring), { phase: 'done' })
  const outdated = applyWith()
  t.like(outdated, { phase: 'log', position: 2 })
  t.like(applyWith(earlier), { phase: 'log', position: 3 })
  applier.maintain(() => encryption.advance(outdated, 'done'))
  t.like(applyWith(keyring), { phase: 'log', position: 3 })
  t.is(store.connection.prepare('SELECT 1 FROM tail WHERE instr(bytes, ?)').get(Buffer.from(MARKER)), undefined)
})

test('a deposed leader cannot report encryption as complete (INV-E7)', t => {
  const report = (state: string, phase: string, epoch: number) =>
    ({ state, encryption: { keyId: 1, phase, share: 1, epoch } }) as ReplicaReport
  const follower = report('following', 'log', 2)
  t.regex(replicaProgress([[report('leading', 'done', 1), follower]], 1)!, /0 of 2/)
  t.is(replicaProgress([[report('leading', 'done', 2), follower]], 1), undefined)
})
