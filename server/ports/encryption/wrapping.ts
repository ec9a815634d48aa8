/** Wraps and unwraps a table's data keys with one call to a provider, however many keys there are. */
import { DataKey, KEY_BYTES } from './data-key.ts'
import { KeyRefused, KeyUnavailable, NoKeyConfigured } from './errors.ts'
import type { KeyProvider, MasterKey, ProviderKind } from './provider.ts'
import type { WrappedKeys } from './records.ts'

const CONTEXT = 'earlier keys'

/** Every method can throw KeyUnavailable. */
export class KeyWrapper {
  readonly #providers: KeyProvider[]

  /** The first provider wraps new keys. The others only unwrap, while tables move away from them. */
  constructor(providers: KeyProvider[]) {
    this.#providers = providers
  }

  describe(keyId: string | undefined): Promise<MasterKey> {
    return this.#ask(this.#providers[0]?.kind, provider => provider.describe(keyId))
  }

  /** Returns the stamp of the only provider, if it has one. It never rejects. */
  async stamp(): Promise<string | undefined> {
    return this.#providers.length === 1 ? this.#providers[0]!.stamp?.().catch(() => undefined) : undefined
  }

  /** Creates a data key and wraps it together with the `earlier` ones (INV-E2). */
  async addKey(tableId: string, master: MasterKey, earlier: DataKey[]): Promise<WrappedKeys> {
    const secrets = new Map(earlier.map(key => [key.id, key.export()]))
    let key = new DataKey()
    while (secrets.has(key.id)) key = new DataKey()
    const wrapped: WrappedKeys = {
      master,
      keyId: key.id,
      current: await this.#ask(master.provider, provider => provider.wrap(master.name, key.export(), tableId)),
      earlier: key.encrypt(Buffer.concat([...secrets.values()]), CONTEXT).toString('base64'),
    }
    // A policy that allows only encryption would otherwise lock the table.
    await this.unwrap(tableId, wrapped)
    return wrapped
  }

  unwrap(tableId: string, { master, keyId, current, earlier }: WrappedKeys): Promise<DataKey[]> {
    return this.#ask(master.provider, async provider => {
      const key = new DataKey(await provider.unwrap(master.name, current, tableId))
      if (key.id !== keyId) throw new KeyRefused('the wrapped key was modified')
      const secrets = key.decrypt(Buffer.from(earlier, 'base64'), CONTEXT)
      const keys = [key]
      for (let at = 0; at < secrets.length; at += KEY_BYTES)
        keys.push(new DataKey(secrets.subarray(at, at + KEY_BYTES)))
      return keys
    })
  }

  async #ask<T>(kind: ProviderKind | undefined, call: (provider: KeyProvider) => Promise<T>): Promise<T> {
    if (this.#providers.length === 0) throw new NoKeyConfigured()
    const provider = this.#providers.find(provider => provider.kind === kind)
    if (!provider) throw new KeyRefused(`the table's key comes from the provider "${kind}", which is not configured`)
    try {
      return await call(provider)
    } catch (error) {
      if (error instanceof KeyUnavailable) throw error
      // The cause is not attached, because its error code could be mistaken for a failure of the data disk (INV-E4).
      const { message, cause } = error as Error
      throw new KeyUnavailable(`the key provider "${kind}" failed: ${cause instanceof Error ? cause.message : message}`)
    }
  }
}
