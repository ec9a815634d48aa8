/** The two places from which the commands learn about an installation: etcd, or an API server. */

import { systemClock } from '../../base/clock.ts'
import { FatalError } from '../../base/fatal-error.ts'
import type { ClusterStatus } from '../../cluster/controller/cluster-status.ts'
import { type Inventory, readInventory } from '../../cluster/state/inventory.ts'
import type { NamespaceRecord } from '../../gateway/access/accounts.ts'
import type { Credentials } from '../../gateway/signing/sign.ts'
import { NAMESPACES } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { type Shares, sharesOf } from '../../telemetry/account-shares.ts'
import { readActivity } from '../../telemetry/activity.ts'
import { type ApiClient, type ApiOptions, apiClient } from './api-client.ts'

/** Errors: FatalError; MetadataUnavailable. */
export type ClusterSource = {
  api: ApiClient
  /** Only an administrator can read the status, the inventory and the shares. */
  isAdministrator(): Promise<boolean>
  readStatus(): Promise<ClusterStatus>
  readInventory(): Promise<Inventory>
  readShares(): Promise<Shares>
  accountOf(namespace: string): Promise<string | undefined>
}

export type Owner = { account?: string; namespace?: string }

/** It works while no API server runs, and calls the API with the administrator key in the metadata. */
export function etcdSource(
  options: ApiOptions,
  metadata: Metadata,
  readStatus: ClusterSource['readStatus'],
): ClusterSource {
  return {
    api: apiClient(options, metadata),
    isAdministrator: async () => true,
    readStatus,
    readInventory: () => readInventory(metadata, options.region),
    readShares: () => readActivity({ metadata, clock: systemClock }).then(sharesOf),
    async accountOf(namespace) {
      const entry = await metadata.get(NAMESPACES + namespace)
      return entry && (JSON.parse(entry.value) as NamespaceRecord).account
    },
  }
}

/** It can do what the key is allowed to do. */
export function apiSource(options: ApiOptions, credentials: Credentials): ClusterSource {
  const api = apiClient(options, credentials)
  const page = async (path: string) => {
    const text = await api.get(undefined, path)
    try {
      return JSON.parse(text)
    } catch {
      throw new FatalError(`The server at ${options.api} does not answer like Tavola. Check --api.`)
    }
  }
  return {
    api,
    isAdministrator: async () => (await page('/admin/identity')).administrator,
    readStatus: () => page('/admin/cluster'),
    readInventory: () => page('/admin/inventory'),
    readShares: () => page('/admin/shares'),
    accountOf: async namespace =>
      new Map<string, string>(Object.entries((await page('/admin/access')).namespaces)).get(namespace),
  }
}

/** Returns undefined if no account is chosen. Errors: FatalError. */
export async function accountOf({ account, namespace }: Owner, source: ClusterSource): Promise<string | undefined> {
  if (namespace === undefined) return account
  if (account !== undefined) throw new FatalError('Give either --account or --namespace, not both.')
  const found = await source.accountOf(namespace)
  if (!found) throw new FatalError(`The namespace ${namespace} has no account, because it has no Tavola resources.`)
  return found
}
