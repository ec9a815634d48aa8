/** Ciphertexts, encrypted log entries and encrypted stores. */

import { setImmediate as nextTurn } from 'node:timers/promises'
import test from 'ava'
import { replicaProgress } from '../../server/cluster/controller/encryption/progress.ts'
import type { ReplicaReport } from '../../server/cluster/state/reports/replica-reports.ts'
import { decodeEntry, type Entry, encodeEntry } from '../../server/engine/partition/entry.ts'
import { Applier } from '../../server/engine/replica/log/applier.ts'
import { isDamage } from '../../server/engine/store/failure.ts'
import { loadPageToReencrypt } from '../../server/engine/store/reencrypt.ts'
import type { Store } from '../../server/engine/store/store.ts'
import { DEFINITIONS, type Stored, type TableName } from '../../server/engine/store/tables/definitions.ts'
import type { Tables } from '../../server/engine/store/tables/tables.ts'
import { DataKey, HEADER_BYTES, scoped } from '../../server/ports/encryption/data-key.ts'
import { KeyUnavailable, NotAuthentic } from '../../server/ports/encryption/errors.ts'
import { Keyring } from '../../server/ports/encryption/keyring.ts'
import type { WrappedKeys } from '../../server/ports/encryption/records.ts'
import { ALL_ROWS, memoryStore, readPage, replay } from '../helpers/stores.ts'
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
function filledStore(keyring: Keyring): Store {
  const store = memoryStore('p', { tailBytes: 1e6 })
  const { writer } = store
  store.encryption.attach(keyring)
  writer.transaction(() => {
    for (const n of [1, 2]) {
      const [key, image] = [Buffer.of(0, n, 0xff), { json: `{"a":{"S":"${MARKER} é${n}"}}`, size: 9 }]
      const shown = { time: 1, oldImages: true, newImages: true }
      writer.put(key, image, undefined)
      writer.putLocal(0, key, image, undefined)
      writer.countLocal(0, 1, image.size)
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
        keys: image.json,
        before: 9,
        after: image,
        ...shown,
      })
      writer.changes.keep({ last: BigInt(n), bytes: encodeEntry(entryOf(image.json)), ...shown })
      store.tail!.add(n, encodeEntry(entryOf(image.json)))
      store.tail!.save()
    }
    writer.saveState({ position: 2, chain: '', epoch: 1, items: 2, bytes: 18 })
  })
  return store
}

function contentsOf(store: Store): unknown {
  const { transactions, changes, tail } = store
  const entries = [...changes.rows(0n, 2n ** 61n), ...tail!.read(0, 1e6)]
  const decoded = entries.map(row => ('bytes' in row ? decodeEntry(row.bytes) : row))
  return [readPage(store), readPage(store, {}, 0), transactions.prepared(), decoded]
}

async function holdsMarker(store: Store): Promise<boolean> {
  await store.commit()
  return [...store.keyspace.database.range({ from: '\x01', to: '\xff' })].some(([, value]) => value.includes(MARKER))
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
    t.deepEqual(decodeEntry(bytes, cipher), entry)
    for (const other of [undefined, rotate()]) t.throws(() => decodeEntry(bytes, other), { instanceOf: KeyUnavailable })
    t.throws(() => decodeEntry(bytes, scoped(keyring, 'q')), { instanceOf: NotAuthentic })
    bytes.write('mash', bytes.indexOf('hash'))
    t.throws(() => decodeEntry(bytes, cipher), { instanceOf: NotAuthentic })
  }
})

test('rows and digests are the same before, during and after encryption and rotation', async t => {
  const keyring = new Keyring()
  const store = filledStore(keyring)
  const view = () => [contentsOf(store), store.digests.page('', undefined, 1e6), store.reader.format()]
  const expected = view()
  rotate(keyring)
  t.throws(() => store.writer.transaction(() => JSON.parse('a failure that rolls back')))
  t.is(store.encryption.state, undefined)
  for (let rotations = 0; rotations < 2; rotations++) {
    rotate(keyring)
    do {
      store.writer.transaction(await loadPageToReencrypt(store))
      t.deepEqual(view(), expected)
    } while (store.encryption.state!.phase === 'rows')
    t.false(await holdsMarker(store))
  }
  t.deepEqual(filledStore(keyring).digests.page('', undefined, 1e6), expected[1])
})

/** Each forgery gets the ciphertext of a cell, and that of the same column in another row. */
const FORGERIES: Record<string, (own: Buffer, other: Buffer) => Stored> = {
  swapped: (_, other) => other,
  modified: own => Buffer.concat([own.subarray(0, 30), Buffer.of(0), own.subarray(30)]),
  cut: own => own.subarray(0, 9),
  'replaced with clear text': () => '{}',
}

for (const [name, forge] of Object.entries(FORGERIES))
  test(`a cell that is ${name} is damage`, t => {
    const check = (what: string, change: (tables: Tables) => void) => {
      const store = filledStore(rotate())
      change(store.tables)
      t.true(isDamage(t.throws(() => contentsOf(store), { message: /failed authentication/ }, what)))
    }
    for (const number of [undefined, 0])
      check(`the items of ${number}`, tables => {
        const items = tables.items(number)
        const [own, other] = [1, 2].map(n => items.get(Buffer.of(0, n, 0xff))!.stored as Buffer)
        items.put(Buffer.of(0, 1, 0xff), forge(own!, other!), 9)
      })
    for (const [table, { columns, encrypted }] of Object.entries(DEFINITIONS))
      for (const at of encrypted?.columns.map(column => columns.indexOf(column)) ?? [])
        for (const isEmptied of [false, true])
          check(`${table}.${columns[at]}`, tables => {
            const rows = tables.any(table as TableName)
            const [own, other] = rows.rows()
            rows.put(own!.with(at, isEmptied ? Buffer.of() : forge(own![at] as Buffer, other![at] as Buffer)))
          })
  })

test('an entry in clear text or with an earlier key must be trimmed before the file is done (INV-E7)', async t => {
  const [earlier, keyring] = [new DataKey(), new Keyring()]
  keyring.update({ keyId: earlier.id } as WrappedKeys, [earlier])
  const store = memoryStore('p', { tailBytes: 1e6 })
  const { encryption } = store
  encryption.attach(rotate(keyring))
  const applier = new Applier(store)
  const applyWith = (key?: DataKey | Keyring) => {
    const bytes = encodeEntry({ ...entryOf(MARKER), previous: applier.state.chain }, key && scoped(key, 'p'))
    replay(applier, [{ position: applier.state.position + 1, bytes }])
    return encryption.state!
  }
  t.like(applyWith(keyring), { phase: 'done' })
  const outdated = applyWith()
  t.like(outdated, { phase: 'log', position: 2 })
  t.like(applyWith(earlier), { phase: 'log', position: 3 })
  store.writer.transaction(() => encryption.advance(outdated, 'done'))
  t.like(applyWith(keyring), { phase: 'log', position: 3 })
  t.false(await holdsMarker(store))
})

test('a deposed leader cannot report encryption as complete (INV-E7)', t => {
  const report = (state: string, phase: string, epoch: number) =>
    ({ state, encryption: { keyId: 1, phase, share: 1, epoch } }) as ReplicaReport
  const follower = report('following', 'log', 2)
  t.regex(replicaProgress([[report('leading', 'done', 1), follower]], 1)!, /0 of 2/)
  t.is(replicaProgress([[report('leading', 'done', 2), follower]], 1), undefined)
})

for (const splice of [false, true])
  test(`a long ${splice ? 'spliced page' : 'page'} is decrypted between other work, and shows one moment`, async t => {
    const store = memoryStore()
    store.encryption.attach(rotate())
    const texts = Array.from({ length: 1000 }, (_, n) => `{"n":{"N":"${n}"}}`)
    const write = (all: string[], before?: number) =>
      store.writer.transaction(() => {
        for (const [n, json] of all.entries())
          store.writer.put(Buffer.of(1, n >> 8, n, 1), { json, size: 1000 }, before)
      })
    write(texts)
    const reading = store.items.range(undefined, { ...ALL_ROWS, splice })
    t.is(await Promise.race([reading, nextTurn('other work')]), 'other work')
    write(texts.toReversed(), 1000)
    const { rows, spliced } = await reading
    t.is(String(spliced?.json ?? rows.map(({ json }) => json)), texts.join())
  })
