/** Opens and closes a replica's file, while the file thread does the waiting. */
import { openStore, type Store, setupOf } from '../store/store.ts'
import type { ReplicaDeps, ReplicaOptions } from './deps.ts'

export async function openFile(
  partition: string,
  path: string,
  deps: ReplicaDeps,
  { tailBytes = 0, creates, keyring }: ReplicaOptions,
): Promise<Store> {
  const open = () => (deps.openStore ?? openStore)(path, partition, tailBytes, creates)
  const store = await deps.checkpointer.whileOpen(path, open, setupOf(partition, deps.maxFormat, creates))
  try {
    if (keyring) store.encryption.attach(await keyring(store.encryption.state?.keys))
    return store
  } catch (error) {
    await closeStore(store, deps)
    throw error
  }
}

export async function closeStore(store: Store, { checkpointer }: ReplicaDeps): Promise<void> {
  await store.suspension.settled
  if (store.suspension.isSuspended) store.close()
  else await checkpointer.whileOpen(store.path, () => store.close())
}
