/**
 * Encrypts an answer for the server that has asked. The private key of a question exists only in that server's memory,
 * so neither etcd nor its snapshots reveal the answer, even in an installation without an encryption key.
 */
import {
  createCipheriv,
  createDecipheriv,
  createPublicKey,
  diffieHellman,
  generateKeyPairSync,
  hkdfSync,
  type KeyObject,
} from 'node:crypto'
import { deflateRawSync, inflateRawSync } from 'node:zlib'

/** Both members are in base64. `publicKey` is the sender's. */
export type Sealed = { publicKey: string; sealed: string }
export type KeyPair = { publicKey: string; privateKey: KeyObject }

const CIPHER = 'aes-256-gcm'
const TAG_BYTES = 16
/** Each key encrypts one message, so the nonce can be fixed. */
const NONCE = Buffer.alloc(12)
const ENCODING = { type: 'spki', format: 'der' } as const

export function newKeyPair(): KeyPair {
  const { publicKey, privateKey } = generateKeyPairSync('x25519')
  return { publicKey: publicKey.export(ENCODING).toString('base64'), privateKey }
}

export function seal(answer: object, recipient: string): Sealed {
  const { publicKey, privateKey } = newKeyPair()
  const cipher = createCipheriv(CIPHER, sharedKey(privateKey, recipient), NONCE)
  const parts = [cipher.update(deflateRawSync(JSON.stringify(answer))), cipher.final(), cipher.getAuthTag()]
  return { publicKey, sealed: Buffer.concat(parts).toString('base64') }
}

/** Errors: an Error if the answer is damaged, or meant for another key. */
export function unseal<T>({ publicKey, sealed }: Sealed, { privateKey }: KeyPair): T {
  const bytes = Buffer.from(sealed, 'base64')
  const decipher = createDecipheriv(CIPHER, sharedKey(privateKey, publicKey), NONCE, { authTagLength: TAG_BYTES })
  decipher.setAuthTag(bytes.subarray(-TAG_BYTES))
  const compressed = Buffer.concat([decipher.update(bytes.subarray(0, -TAG_BYTES)), decipher.final()])
  return JSON.parse(inflateRawSync(compressed).toString())
}

function sharedKey(privateKey: KeyObject, other: string): Buffer {
  const publicKey = createPublicKey({ key: Buffer.from(other, 'base64'), ...ENCODING })
  return Buffer.from(hkdfSync('sha256', diffieHellman({ privateKey, publicKey }), '', 'tavola history answer', 32))
}
