/**
 * The stored form of the metadata's secrets, and their keys. A ciphertext is bound to its metadata key. It is not JSON,
 * so a reader that does not decrypt it fails, and cannot take it for a record with an empty or wrong secret.
 */
import { METADATA_KEYS } from '../metadata/keys.ts'
import { type DataKey, keyIdOf } from './data-key.ts'
import { KeyRefused, NotAuthentic } from './errors.ts'
import type { MasterKey } from './provider.ts'
import type { WrappedKeys } from './records.ts'
import type { KeyWrapper } from './wrapping.ts'

/** The record under `SECRET_KEYS`. The member names must not change. */
export type SecretKeysRecord = {
  keys: WrappedKeys
  /** The key that encrypts. It lags behind `keys.keyId` until all readers have that one. Without it, none does yet. */
  activeKeyId?: number
  /** Epoch milliseconds. */
  rotatedAt: number
}

/** The prefixes of the records that are encrypted. */
export const SECRET_PREFIXES = METADATA_KEYS.flatMap(({ prefix, secret }) =>
  secret === 'value' || secret === 'trigger' ? prefix : [],
)

/** A key provider binds each wrapped key to a table's ID. This takes its place. */
const CONTEXT = 'secrets'
const MARK = 'encrypted:'

export const isSecret = (key: string): boolean => SECRET_PREFIXES.some(prefix => key.startsWith(prefix))
export const isCiphertext = (value: string): boolean => value.startsWith(MARK)

/** Returns undefined for clear text, and for a ciphertext without a valid header. */
export function keyIdOfSecret(value: string): number | undefined {
  return isCiphertext(value) ? keyIdOf(bytesOf(value)) : undefined
}

function bytesOf(ciphertext: string): Buffer {
  return Buffer.from(ciphertext.slice(MARK.length), 'base64')
}

/** The data keys that a process has unwrapped. It keeps them, so it needs the provider only for a new one. */
export class SecretKeys {
  readonly #wrapper: KeyWrapper
  readonly #keys = new Map<number, DataKey>()

  constructor(wrapper: KeyWrapper) {
    this.#wrapper = wrapper
  }

  has(keyId: number): boolean {
    return this.#keys.has(keyId)
  }

  /** Unwraps the record's keys, unless the wanted one is known. Errors: KeyUnavailable. */
  async load(record: SecretKeysRecord, wanted = record.keys.keyId): Promise<void> {
    if (!this.has(wanted)) await this.unwrap(record)
  }

  /** Always asks the provider. Errors: KeyUnavailable. */
  async unwrap({ keys }: SecretKeysRecord): Promise<void> {
    for (const key of await this.#wrapper.unwrap(CONTEXT, keys)) if (!this.has(key.id)) this.#keys.set(key.id, key)
  }

  /** Returns a new key, together with those of `before` and all other known ones (INV-E2). Errors: KeyUnavailable. */
  async add(master: MasterKey, before?: SecretKeysRecord): Promise<WrappedKeys> {
    if (before) await this.load(before)
    return this.#wrapper.addKey(CONTEXT, master, [...this.#keys.values()])
  }

  /** Errors: KeyRefused. */
  encrypt(key: string, value: string, keyId: number): string {
    return MARK + this.#key(keyId).encrypt(value, key).toString('base64')
  }

  /** Returns clear text as it is. Errors: KeyRefused; NotAuthentic. */
  decrypt(key: string, value: string): string {
    if (!isCiphertext(value)) return value
    const keyId = keyIdOfSecret(value)
    if (keyId === undefined) throw new NotAuthentic()
    return String(this.#key(keyId).decrypt(bytesOf(value), key))
  }

  #key(keyId: number): DataKey {
    const key = this.#keys.get(keyId)
    if (!key) throw new KeyRefused(`a secret is encrypted with the data key ${keyId}, which this process lacks`)
    return key
  }
}
