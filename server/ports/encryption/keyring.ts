/** The unwrapped data keys of one table. A keyring is empty until the table is encrypted, and then only grows. */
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

  encrypt(plaintext: Uint8Array | string, context: string): Buffer {
    return this.#keys.get(this.#wrapped!.keyId)!.encrypt(plaintext, context)
  }

  decrypt(ciphertext: Uint8Array, context: string): Buffer {
    const id = keyIdOf(ciphertext)
    if (id === undefined) throw new NotAuthentic()
    const key = this.#keys.get(id)
    if (!key) throw new KeyUnavailable(`the data is encrypted with the data key ${id}, which this process lacks`)
    return key.decrypt(ciphertext, context)
  }
}
