/** The port to a service that holds key-encryption keys. */
import { KeyRefused } from './errors.ts'

export type ProviderKind = 'file' | 'vault' | 'kms'

/** Identifies a key-encryption key. `version` changes when the provider rotates it. */
export type MasterKey = { provider: ProviderKind; name: string; version: string }

/** Every method throws KeyRefused if the key cannot be used. Any other error means that the service did not answer. */
export interface KeyProvider {
  readonly kind: ProviderKind
  /** Looks up a `KMSMasterKeyId`, or the default key. */
  describe(keyId: string | undefined): Promise<MasterKey>
  wrap(name: string, secret: Buffer, tableId: string): Promise<string>
  unwrap(name: string, wrapped: string, tableId: string): Promise<Buffer>
  /** Returns a text that changes whenever an answer of the other methods could. A remote service has none. */
  stamp?(): Promise<string>
}

export const PROVIDER_TIMEOUT_MS = 5000

/** Returns `orders` for `orders`, `alias/orders` and their ARNs. Errors: KeyRefused. */
export function keyNameOf(keyId: string): string {
  const name = /^(?:arn:(?:[^:]*:){4})?(?:alias\/|key\/)?(\w[\w.-]{0,255})$/.exec(keyId)?.[1]
  if (name === undefined) throw new KeyRefused(`Invalid keyId '${keyId}'`)
  return name
}
