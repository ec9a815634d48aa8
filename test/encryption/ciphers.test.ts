/** The two ciphers of data keys, and the choice between them. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import test from 'ava'
import { mayWriteAegis } from '../../server/ports/encryption/aegis.ts'
import { DataKey, HEADER_BYTES } from '../../server/ports/encryption/data-key.ts'
import { NotAuthentic } from '../../server/ports/encryption/errors.ts'
import { Keyring } from '../../server/ports/encryption/keyring.ts'
import { memoryStore } from '../helpers/stores.ts'

const SECRET = Buffer.alloc(32, 7)
const STORED = 'we41MiRbftg4J9r2S7NEALM18d5wgAAAAIQaO/i81yVAUJYMqgJWyM9qY3a4+oOfLdEs3Go8HaP/TUmjNS3zhA=='
const MODULE = new URL('../../server/ports/encryption/data-key.ts', import.meta.url)

const isAegis = (ciphertext: Buffer) => ciphertext[HEADER_BYTES - 4]! >= 0x80

test('a stored ciphertext of AEGIS is read, unless it was modified, cut or moved', t => {
  const [key, stored] = [new DataKey(SECRET), Buffer.from(STORED, 'base64')]
  t.is(key.decrypt(stored, 'place').toString(), 'an item')
  t.throws(() => key.decrypt(stored, 'elsewhere'), { instanceOf: NotAuthentic })
  for (let at = 0; at < stored.length; at++) {
    const modified = Buffer.from(stored)
    modified[at]! ^= 0x80
    for (const bytes of [modified, stored.subarray(0, at)])
      t.throws(() => key.decrypt(bytes, 'place'), { instanceOf: NotAuthentic })
  }
})

test('both ciphers share the counter, and either text is read', t => {
  const key = new DataKey(SECRET)
  const texts = ['', 'é', 'x'.repeat(100_000)].flatMap(text => [text, text])
  const stored = texts.map((text, at) => key.encrypt(text, 'place', at % 2 === 1))
  t.deepEqual(
    stored.map(isAegis),
    [0, 1, 2].flatMap(() => [false, mayWriteAegis()]),
  )
  t.deepEqual(
    stored.map(bytes => bytes[HEADER_BYTES - 1]),
    [0, 1, 2, 3, 4, 5],
  )
  t.deepEqual(
    stored.map(bytes => new DataKey(SECRET).decrypt(bytes, 'place').toString()),
    texts,
  )
})

test('only a store with hidden keys uses AEGIS, because its format number says so', t => {
  const [key, keyring, store] = [new DataKey(), new Keyring(), memoryStore()]
  keyring.update({ master: undefined as never, keyId: key.id, current: '', earlier: '' }, [key])
  store.encryption.attach(keyring)
  const usesAegis = () => isAegis(store.encryption.cipher!.encrypt('text', 'place'))
  t.false(usesAegis())
  store.writer.transaction(() => store.writer.markHiddenKeys())
  t.is(usesAegis(), mayWriteAegis())
  t.false(isAegis(keyring.encrypt('a published change', 'place')))
})

const SYSTEMS = {
  'in FIPS mode': `crypto.getFips = () => 1`,
  'without AES instructions': `Object.defineProperty(process, 'platform', { value: 'linux' })
    fs.readFileSync = (path, ...rest) => (path === '/proc/cpuinfo' ? 'flags : fpu vaes' : read(path, ...rest))`,
}

for (const [system, change] of Object.entries(SYSTEMS))
  test(`a process ${system} writes AES-GCM`, async t => {
    const script = `const [crypto, fs, module] = ['crypto', 'fs', 'module'].map(process.getBuiltinModule)
      const { DataKey } = await import('${MODULE}')
      const read = fs.readFileSync
      ${change}
      module.syncBuiltinESMExports()
      console.log(new DataKey().encrypt('text', 'place', true).toString('hex'))`
    const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', script])
    t.regex(stdout, /^c1[0-9a-f]{88}$/m)
    t.false(isAegis(Buffer.from(stdout, 'hex')))
  })
