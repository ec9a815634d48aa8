/** Assigns each namespace its account on first use. */

import { DEFAULT_ACCOUNT, parseQualifiedName } from '../../server/data/model/account.ts'
import { inAccount } from '../dataplane/api.ts'
import { poolIdOf } from '../specs/names.ts'
import { namespaceOf } from './claims.ts'
import type { Context } from './context.ts'

/** Returns the context for reconciling the resources of a namespace. Errors: MetadataUnavailable. */
export async function inNamespace(namespace: string, context: Context): Promise<Context> {
  const { records, rememberedAccounts, api } = context
  if (!records.accounts.has(namespace)) {
    const shared = sharesAccount(namespace, context) ? DEFAULT_ACCOUNT : undefined
    await records.assignAccount(namespace, rememberedAccounts.get(namespace) ?? shared)
    context.queueQuotas()
  }
  return { ...context, api: inAccount(api, records.accounts.get(namespace)!) }
}

/** Whether the namespace is in the default account, or will be on first use. */
export function sharesAccount(namespace: string, context: Context): boolean {
  const { tenancy, defaults, records, rememberedAccounts } = context
  const account = records.accounts.get(namespace) ?? rememberedAccounts.get(namespace)
  if (account !== undefined) return account === DEFAULT_ACCOUNT
  if (!tenancy.isolates || namespace === defaults.namespace) return true
  return tenancy.sharedNamespaces?.includes(namespace) || hasEarlierTables(namespace, context)
}

/**
 * Tables from before accounts existed are in the default account and must stay reachable. Only claims in that account
 * count as evidence. The status of resources does not, because a tenant may be able to write it.
 */
function hasEarlierTables(namespace: string, { records, caches, defaults }: Context): boolean {
  const isShared = (name: string) => parseQualifiedName(name).account === DEFAULT_ACCOUNT
  if (records.names().some(name => isShared(name) && namespaceOf(records.claim(name)) === namespace)) return true
  // The oldest claims of retained tables name their namespace only through their pool.
  const pools = caches.statefulSets
    .list(namespace)
    .map(set => poolIdOf(namespace, set.metadata.name, defaults.namespace))
  return pools.some(pool => records.retainedIn(pool).some(name => isShared(name) && !records.claim(name)?.resource))
}
