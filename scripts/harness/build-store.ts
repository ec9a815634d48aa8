/** Opens a store with the code of a build. A process must use only one build, because each has its own native library. */
import { pathToFileURL } from 'node:url'
import type * as Engine from '../../server/engine/store/engines/rocksdb/rocksdb.ts'
import type * as Stores from '../../server/engine/store/store.ts'
import type * as DataKeys from '../../server/ports/encryption/data-key.ts'
import type * as Keyrings from '../../server/ports/encryption/keyring.ts'
import type { WrappedKeys } from '../../server/ports/encryption/records.ts'

export type BuildStore = { store: Stores.Store; close(): Promise<void> }

/** The store is encrypted with a fixed key. `checkout` is the folder of the build. */
export async function openStoreOf(checkout: string, path: string, options?: Stores.StoreOptions): Promise<BuildStore> {
  const load = (file: string) => import(pathToFileURL(`${checkout}/server/${file}.ts`).href)
  const { RocksEngine }: typeof Engine = await load('engine/store/engines/rocksdb/rocksdb')
  const { Store }: typeof Stores = await load('engine/store/store')
  const { DataKey }: typeof DataKeys = await load('ports/encryption/data-key')
  const { Keyring }: typeof Keyrings = await load('ports/encryption/keyring')
  const [engine, keyring, key] = [new RocksEngine(), new Keyring(), new DataKey(Buffer.alloc(32, 1))]
  keyring.update({ keyId: key.id } as WrappedKeys, [key])
  const store = await Store.open(engine, path, 'p', options)
  store.encryption.attach(keyring)
  return { store, close: () => store.close().then(() => engine.close()) }
}
