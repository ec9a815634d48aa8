/** Opens a replica's store, and gives it the table's keys. */
import { Store } from '../../store/store.ts'
import type { ReplicaDeps, ReplicaOptions } from '../deps.ts'

export async function openStore(
  partition: string,
  path: string,
  { engine }: ReplicaDeps,
  { tailBytes, migrate, keyring }: ReplicaOptions,
): Promise<Store> {
  const store = await Store.open(engine, path, partition, { tailBytes, migrate })
  try {
    if (keyring) store.encryption.attach(await keyring(store.encryption.state?.keys))
    return store
  } catch (error) {
    await store.abandon()
    throw error
  }
}
