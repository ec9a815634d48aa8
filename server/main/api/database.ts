/** Assembles the catalog and the routers. All accounts share them, because a table's record names its account. */

import { systemRandom } from '../../base/random.ts'
import type { Shutdown } from '../../base/shutdown.ts'
import { DeletedTables } from '../../cluster/controller/deleted-tables.ts'
import { AllTables } from '../../cluster/router/all-tables.ts'
import { IdempotencyTokens } from '../../cluster/router/idempotency-tokens.ts'
import { ItemRouter } from '../../cluster/router/item-router.ts'
import { LeaderClient } from '../../cluster/router/leader-client.ts'
import { ClusterStreams, type Streams } from '../../cluster/router/streams.ts'
import { TransactionCoordinator } from '../../cluster/router/transaction-coordinator.ts'
import type { Database, Items } from '../../cluster/state/database.ts'
import type { AdmissionOptions } from '../../gateway/admission/options.ts'
import type { Common } from '../common.ts'
import { type Admission, startAdmission } from './admission.ts'
import type { RequestPathDeps } from './assemble.ts'

export type SharedDatabase = {
  tables: AllTables
  deletedTables: DeletedTables
  tokens: IdempotencyTokens
  /** Restores and imports write through this router. */
  bulkItems: Items
  admitBulk: Admission['admitBulk']
  queued: Admission['queued']
  databaseOf(account: string): Database
  streamsOf(account: string): Streams
}

export async function openDatabase(
  base: Common,
  options: AdmissionOptions,
  { routing, group }: RequestPathDeps,
  shutdown: Shutdown,
): Promise<SharedDatabase> {
  const { metadata, realm, clock, logger } = base
  const { leaders, peers, placement, indexWaitMs } = routing
  const deps = { ...base, leaders, random: systemRandom }
  const tables = await shutdown.start(new AllTables(deps, realm.region, placement))
  const deletedTables = await shutdown.start(new DeletedTables(metadata, realm, clock, logger))
  const tokens = new IdempotencyTokens(deps, realm, placement)
  const router = new ItemRouter(tables, leaders, clock, indexWaitMs)
  const routes = new LeaderClient(tables, leaders, clock)
  const transactions = new TransactionCoordinator({ ...deps, routes, peers, tokens })
  const { insights, reportCapacity: publish } = group
  const routers = { items: router, transactions, tablesOf: (account: string) => tables.of(account) }
  const admission = await startAdmission({ ...base, ...routers, insights, publish }, options, shutdown)
  return {
    tables,
    deletedTables,
    tokens,
    bulkItems: admission.bulkItems,
    admitBulk: admission.admitBulk,
    queued: admission.queued,
    databaseOf: account => ({
      tables: admission.tablesOf(account),
      items: admission.items,
      transactions: admission.transactions,
      encryption: base.encryption,
      now: () => clock.now(),
      soon: task => clock.soon(task),
      uuid: () => systemRandom.uuid(),
    }),
    streamsOf(account) {
      const remains = { list: () => deletedTables.list(account) }
      return new ClusterStreams({ tables: tables.of(account), remains, leaders, clock })
    },
  }
}
