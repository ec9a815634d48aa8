import test from 'ava'
import { decodeEntry, type Effect, type Entry, encodeEntry } from '../../../server/engine/partition/entry.ts'
import { Applier } from '../../../server/engine/replica/log/applier.ts'
import { CELL_FORMAT } from '../../../server/engine/store/format.ts'
import { DataKey, keyIdOf, scoped } from '../../../server/ports/encryption/data-key.ts'
import { NotAuthentic } from '../../../server/ports/encryption/errors.ts'
import { Keyring } from '../../../server/ports/encryption/keyring.ts'
import type { WrappedKeys } from '../../../server/ports/encryption/records.ts'
import { memoryStore } from '../../helpers/stores.ts'

const [A, B, C] = ['a', 'b', 'c'].map(name => Buffer.from(`hash${name}`)) as [Buffer, Buffer, Buffer]
const imageOf = (text: string) => ({ json: JSON.stringify({ v: { S: text } }), size: text.length + 1 })
const put = (key: Buffer, text?: string): Effect => {
  return { key, image: text === undefined ? undefined : imageOf(text), before: undefined, local: [], global: [] }
}
const write = (...effects: Effect[]): Entry => ({ kind: 'write', time: 1, effects, epoch: 1, previous: '' })

function rotate(keyring = new Keyring()): Keyring {
  const key = new DataKey()
  keyring.update({ keyId: key.id } as WrappedKeys, [key])
  return keyring
}

function follow(bytes: Buffer, keyring?: Keyring) {
  const store = memoryStore()
  if (keyring) store.encryption.attach(keyring)
  new Applier(store).tryReplay([{ position: 1, bytes }])
  return { store, stored: (key: Buffer) => store.tables.items().get(key)!.stored }
}

test('an entry with cells has the same images as one without', t => {
  for (const cipher of [undefined, rotate()]) {
    const images = (format: number) => {
      const bytes = encodeEntry(write(put(A, 'größe 😀'), put(B), put(C, 'x'.repeat(5000))), cipher, format)
      const { effects } = decodeEntry(bytes, CELL_FORMAT, cipher) as Entry & { kind: 'write' }
      t.is(effects[0]!.cell !== undefined, format === CELL_FORMAT)
      return effects.map(({ image }) => image && { ...image })
    }
    t.deepEqual(images(CELL_FORMAT), images(CELL_FORMAT - 1))
  }
})

test('a follower stores the ciphertexts of its leader, and decrypts only the body of the entry', t => {
  const keyring = rotate()
  const entry = write(put(A, 'first'), put(B, 'second'))
  const bytes = encodeEntry(entry, scoped(keyring, 'p'), CELL_FORMAT)
  const calls: string[] = []
  for (const name of ['encrypt', 'decrypt'] as const) {
    const original = keyring[name].bind(keyring)
    keyring[name] = (data: Uint8Array | string, context: string) => {
      calls.push(name)
      return original(data as Uint8Array, context)
    }
  }
  const { store, stored } = follow(bytes, keyring)
  t.deepEqual(calls, ['decrypt'])
  t.true(bytes.includes(stored(A) as Buffer))
  t.false(bytes.includes('first'))
  t.deepEqual(store.reader.get(B), imageOf('second'))
})

test('a cell of an earlier key, or in clear text, is encrypted again', t => {
  const keyring = rotate()
  const entries = [undefined, scoped(keyring, 'p')].map(cipher => encodeEntry(write(put(A, 'x')), cipher, CELL_FORMAT))
  rotate(keyring)
  for (const bytes of entries) {
    const { store, stored } = follow(bytes, keyring)
    t.is(keyIdOf(stored(A)), keyring.wrapped!.keyId)
    t.deepEqual(store.reader.get(A), imageOf('x'))
  }
})

test('a changed cell is refused with its entry', t => {
  const cipher = rotate()
  const bytes = Buffer.from(encodeEntry(write(put(A, 'x')), cipher, CELL_FORMAT))
  bytes[bytes.length - 1]! ^= 1
  t.throws(() => decodeEntry(bytes, CELL_FORMAT, cipher), { instanceOf: NotAuthentic })
})

test('earlier versions refuse cells as too new, and a large entry is still compressed', t => {
  const cipher = rotate()
  t.throws(() => decodeEntry(encodeEntry(write(put(A, 'x')), cipher, CELL_FORMAT), 5, cipher), { message: /newer/ })
  const large = encodeEntry(write(...[A, B, C].map(key => put(key, 'x'.repeat(400_000)))), cipher, CELL_FORMAT)
  t.true(large.length < 10_000)
  t.is(decodeEntry(large, 5, cipher).kind, 'write')
})
