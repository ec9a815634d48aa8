import type { Replica } from '../../server/engine/replica/replica.ts'
import type { Store } from '../../server/engine/store/store.ts'

/** Returns a replica's store, of which the server's code sees only a part. */
export function storeOf(replica: Replica): Store {
  return replica.suspension as Store
}
