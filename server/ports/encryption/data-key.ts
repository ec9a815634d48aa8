/**
 * Encrypts with AES-256-GCM. A ciphertext consists of the byte 0xC1, the key's id (4 bytes), a salt (16), a counter
 * (4), the encrypted bytes and the tag (16). The AES key is HMAC-SHA256(data key, salt), and the nonce is the last 12
 * bytes of the header.
 *
 * If the counter's highest bit is set, the cipher is AEGIS-256 instead. Its key is HMAC-SHA256(data key, 'aegis-256'),
 * its nonce is the header followed by seven zero bytes, and its tag has 32 bytes.
 *
 * INV-E1  No key is used twice with one nonce. Each instance draws its own salt and counts in memory. Neither value
 * is ever taken from stored data, so a restart, a restored file or a second leader always has another salt.
 */
import { createCipheriv, createDecipheriv, createHmac, createSecretKey, type KeyObject, randomBytes } from 'node:crypto'
import { ownCopy } from '../../base/collections/own-copy.ts'
import { AEGIS_TAG_BYTES, aegis, mayWriteAegis } from './aegis.ts'
import { NotAuthentic } from './errors.ts'

export const KEY_BYTES = 32
export const HEADER_BYTES = 25
export const TAG_BYTES = 16

const ALGORITHM = 'aes-256-gcm'
/** No UTF-8 text, MessagePack value, gzip file or zstd frame begins with this byte. */
export const MARK = 0xc1
const ID_AT = 1
const SALT_AT = 5
const NONCE_AT = 13
const COUNTER_AT = 21
/** A new salt is drawn after this many bytes of ciphertext, long before the counter could reach its highest bit. */
const BYTES_PER_SALT = 2 ** 34
const MAX_CACHED_SALTS = 256
const AEGIS_BIT = 0x80
const aegisNonce = Buffer.alloc(32)

/** `context` names the place of the data. It is authenticated but not stored, so moved data fails to decrypt. */
export interface Cipher {
  /** `allowsAegis` says that every reader of the ciphertext knows that cipher. */
  encrypt(plaintext: Uint8Array | string, context: string, allowsAegis?: boolean): Buffer
  /** Errors: NotAuthentic; KeyUnavailable. */
  decrypt(ciphertext: Uint8Array, context: string): Buffer
}

type Session = { header: Buffer; aesKey: KeyObject; counter: number; bytes: number }

export class DataKey implements Cipher {
  /** A fingerprint that tells a wrong key from modified data. */
  readonly id: number
  readonly #secret: Buffer
  readonly #aegisKey: Buffer
  readonly #aesKeys = new Map<string, KeyObject>()
  #session: Session | undefined
  #digestKey: KeyObject | undefined

  constructor(secret: Buffer = randomBytes(KEY_BYTES)) {
    this.#secret = ownCopy(secret)
    this.id = this.#derive('id').readUInt32BE()
    this.#aegisKey = ownCopy(this.#derive('aegis-256'))
  }

  export(): Buffer {
    return this.#secret
  }

  /** The key with which partition keys are hidden, if this is their secret. */
  get digestKey(): KeyObject {
    return (this.#digestKey ??= createSecretKey(this.#derive('digests')))
  }

  encrypt(plaintext: Uint8Array | string, context: string, allowsAegis = false): Buffer {
    if (!this.#session || this.#session.bytes > BYTES_PER_SALT) this.#session = this.#newSession()
    const session = this.#session
    session.header.writeUInt32BE(session.counter++, COUNTER_AT)
    const ciphertext =
      allowsAegis && mayWriteAegis()
        ? this.#encryptAegis(session, plaintext, context)
        : this.#encryptAes(session, plaintext, context)
    session.bytes += ciphertext.length
    return ciphertext
  }

  decrypt(ciphertext: Uint8Array, context: string): Buffer {
    if (keyIdOf(ciphertext) !== this.id) throw new NotAuthentic()
    const bytes = asBuffer(ciphertext)
    return bytes[COUNTER_AT]! & AEGIS_BIT ? this.#decryptAegis(bytes, context) : this.#decryptAes(bytes, context)
  }

  #encryptAegis({ header }: Session, plaintext: Uint8Array | string, context: string): Buffer {
    const message = typeof plaintext === 'string' ? Buffer.from(plaintext) : plaintext
    const ciphertext = Buffer.allocUnsafe(HEADER_BYTES + message.length + AEGIS_TAG_BYTES)
    ciphertext.set(header)
    ciphertext[COUNTER_AT]! |= AEGIS_BIT
    const body = ciphertext.subarray(HEADER_BYTES)
    aegis().crypto_aead_aegis256_encrypt(body, message, Buffer.from(context), null, nonceOf(ciphertext), this.#aegisKey)
    return ciphertext
  }

  #decryptAegis(bytes: Buffer, context: string): Buffer {
    const [library, body] = [aegis(), bytes.subarray(HEADER_BYTES)]
    try {
      const plaintext = Buffer.allocUnsafe(body.length - AEGIS_TAG_BYTES)
      library.crypto_aead_aegis256_decrypt(plaintext, null, body, Buffer.from(context), nonceOf(bytes), this.#aegisKey)
      return plaintext
    } catch {
      throw new NotAuthentic()
    }
  }

  #encryptAes({ header, aesKey }: Session, plaintext: Uint8Array | string, context: string): Buffer {
    const cipher = createCipheriv(ALGORITHM, aesKey, header.subarray(NONCE_AT))
    cipher.setAAD(Buffer.from(context))
    return Buffer.concat([header, cipher.update(plaintext), cipher.final(), cipher.getAuthTag()])
  }

  #decryptAes(bytes: Buffer, context: string): Buffer {
    const decipher = createDecipheriv(ALGORITHM, this.#aesKeyOf(bytes), bytes.subarray(NONCE_AT, HEADER_BYTES))
    decipher.setAAD(Buffer.from(context))
    decipher.setAuthTag(bytes.subarray(-TAG_BYTES))
    const plaintext = decipher.update(bytes.subarray(HEADER_BYTES, -TAG_BYTES))
    try {
      decipher.final()
    } catch {
      throw new NotAuthentic()
    }
    return plaintext
  }

  #newSession(): Session {
    const header = randomBytes(HEADER_BYTES)
    header[0] = MARK
    header.writeUInt32BE(this.id, ID_AT)
    return { header, aesKey: this.#aesKeyOf(header), counter: 0, bytes: 0 }
  }

  #aesKeyOf(header: Buffer): KeyObject {
    const salt = header.toString('latin1', SALT_AT, COUNTER_AT)
    let key = this.#aesKeys.get(salt)
    if (!key) {
      if (this.#aesKeys.size >= MAX_CACHED_SALTS) this.#aesKeys.clear()
      key = createSecretKey(this.#derive(header.subarray(SALT_AT, COUNTER_AT)))
      this.#aesKeys.set(salt, key)
    }
    return key
  }

  #derive(input: Buffer | string): Buffer {
    return createHmac('sha256', this.#secret).update(input).digest()
  }
}

/** The result is valid until the next call. */
function nonceOf(ciphertext: Buffer): Buffer {
  for (let at = 0; at < HEADER_BYTES; at++) aegisNonce[at] = ciphertext[at]!
  return aegisNonce
}

/** Returns the id of the key that encrypted a value, or undefined if the value is no ciphertext. */
export function keyIdOf(value: Uint8Array | string): number | undefined {
  if (typeof value === 'string' || value[0] !== MARK || value.length < HEADER_BYTES + TAG_BYTES) return undefined
  return asBuffer(value).readUInt32BE(ID_AT)
}

/** Returns a cipher whose ciphertexts are valid only within `scope`, such as a partition. */
export function scoped(cipher: Cipher, scope: string, allowsAegis = () => false): Cipher {
  return {
    encrypt: (plaintext, context) => cipher.encrypt(plaintext, `${scope}/${context}`, allowsAegis()),
    decrypt: (ciphertext, context) => cipher.decrypt(ciphertext, `${scope}/${context}`),
  }
}

export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}
