/**
 * Gives each account its view of the server. A view is a few small objects over caches, routers and background tasks
 * that all accounts share, so an account costs no watch, timer or partition.
 */

import type { AllTables } from '../cluster/router/all-tables.ts'
import type { TableRecord } from '../data/model/table.ts'
import type { Call } from '../gateway/operation.ts'
import type { TriggerCall } from '../services/triggers/api/operation.ts'

/** Everything that a handler may use inside one account. */
export type AccountServices = Pick<Call, 'database' | 'streams' | 'backup'> & Omit<TriggerCall, 'meter' | 'streams'>

export type Accounts = {
  /** The result stays in memory, so call this only for an account in which the request has been authorized. */
  servicesOf(account: string): AccountServices
  findTable(account: string, name: string): TableRecord | undefined
  /** Updates the cached record, and returns whether it changed. */
  refreshTable(account: string, name: string): Promise<boolean>
}

export function createAccounts(tables: AllTables, build: (account: string) => AccountServices): Accounts {
  const built = new Map<string, AccountServices>()
  return {
    servicesOf(account) {
      let services = built.get(account)
      if (!services) built.set(account, (services = build(account)))
      return services
    },
    findTable: (account, name) => tables.findIn(account, name),
    refreshTable: (account, name) => tables.refreshIn(account, name),
  }
}
