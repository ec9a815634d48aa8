import test from 'ava'
import { decodeEntry, type Effect, type Entry, encodeEntry } from '../../../server/engine/partition/entry.ts'
import { Applier } from '../../../server/engine/replica/log/applier.ts'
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

test('small entries have cells, large ones have none, and both keep their images', t => {
  for (const cipher of [undefined, rotate()])
    for (const length of [5000, 2_000_000]) {
      const entry = write(put(A, 'größe 😀'), put(B), put(C, 'x'.repeat(length)))
      const images = ({ effects }: Entry & { kind: 'write' }) => effects.map(({ image }) => image && { ...image })
      const decoded = decodeEntry(encodeEntry(entry, cipher), cipher) as Entry & { kind: 'write' }
      t.is(decoded.effects[0]!.cell !== undefined, length === 5000)
      t.deepEqual(images(decoded), images(entry as Entry & { kind: 'write' }))
    }
})

test('a follower stores the ciphertexts of its leader, and decrypts only the body of the entry', t => {
  const keyring = rotate()
  const entry = write(put(A, 'first'), put(B, 'second'))
  const bytes = encodeEntry(entry, scoped(keyring, 'p'))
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
  const entries = [undefined, scoped(keyring, 'p')].map(cipher => encodeEntry(write(put(A, 'x')), cipher))
  rotate(keyring)
  for (const bytes of entries) {
    const { store, stored } = follow(bytes, keyring)
    t.is(keyIdOf(stored(A)), keyring.wrapped!.keyId)
    t.deepEqual(store.reader.get(A), imageOf('x'))
  }
})

test('a changed cell is refused with its entry', t => {
  const cipher = rotate()
  const bytes = Buffer.from(encodeEntry(write(put(A, 'x')), cipher))
  bytes[bytes.length - 1]! ^= 1
  t.throws(() => decodeEntry(bytes, cipher), { instanceOf: NotAuthentic })
})

test('a large entry is compressed', t => {
  const cipher = rotate()
  const large = encodeEntry(write(...[A, B, C].map(key => put(key, 'x'.repeat(400_000)))), cipher)
  t.true(large.length < 10_000)
  t.is(decodeEntry(large, cipher).kind, 'write')
})
