/**
 * The unwrapped data keys of one table. A keyring is empty until the table is encrypted, and then only grows. The secret
 * of hidden partition keys is one of them, so it is wrapped, copied and kept like the others. It is never the current one.
 */
import type { KeyObject } from 'node:crypto'
import { asBuffer, type Cipher, DataKey, keyIdOf } from './data-key.ts'
import { KeyUnavailable, NotAuthentic } from './errors.ts'
import type { WrappedKeys } from './records.ts'

/** The keys as plain data, for another thread of the same process. */
export type KeyringCopy = { wrapped: WrappedKeys; secrets: Uint8Array[] }

export class Keyring implements Cipher {
  readonly #keys = new Map<number, DataKey>()
  #wrapped: WrappedKeys | undefined

  /** The stored form of the keys, which names the key for new data. It is undefined if the table is not encrypted. */
  get wrapped(): WrappedKeys | undefined {
    return this.#wrapped
  }

  has(keyId: number): boolean {
    return this.#keys.has(keyId)
  }

  /** Errors: KeyUnavailable. */
  key(keyId: number): DataKey {
    const key = this.#keys.get(keyId)
    if (!key) throw new KeyUnavailable(`the data needs the data key ${keyId}, which this process lacks`)
    return key
  }

  digestKey(secretId: number): KeyObject | undefined {
    return this.#keys.get(secretId)?.digestKey
  }

  update(wrapped: WrappedKeys, keys: DataKey[]): void {
    for (const key of keys) if (!this.has(key.id)) this.#keys.set(key.id, key)
    this.#wrapped = wrapped
  }

  /** Returns undefined if the table is not encrypted. */
  copy(): KeyringCopy | undefined {
    const secrets = Array.from(this.#keys.values(), key => new Uint8Array(key.export()))
    return this.#wrapped && { wrapped: this.#wrapped, secrets }
  }

  adopt({ wrapped, secrets }: KeyringCopy): this {
    this.update(
      wrapped,
      secrets.map(secret => new DataKey(asBuffer(secret))),
    )
    return this
  }

  encrypt(plaintext: Uint8Array | string, context: string, allowsAegis?: boolean): Buffer {
    return this.#keys.get(this.#wrapped!.keyId)!.encrypt(plaintext, context, allowsAegis)
  }

  decrypt(ciphertext: Uint8Array, context: string): Buffer {
    const id = keyIdOf(ciphertext)
    if (id === undefined) throw new NotAuthentic()
    return this.key(id).decrypt(ciphertext, context)
  }
}
