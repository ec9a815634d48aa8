/** Puts quotas, capacity enforcement and the fair queue in front of the routers. Parts that are off are not loaded. */

import type { Shutdown } from '../../base/async/shutdown.ts'
import { JobBudget } from '../../base/scheduler/job-budget.ts'
import type { InsightsRecorder } from '../../cluster/router/contributor-insights.ts'
import type { IdempotencyTokens } from '../../cluster/router/idempotency-tokens.ts'
import {
  countThrottle,
  InsightsItems,
  insightsTransactions,
  tableInsightsTarget,
} from '../../cluster/router/insights-items.ts'
import type { Items, Tables } from '../../cluster/state/database.ts'
import type { Leaders } from '../../cluster/state/leaders.ts'
import { DEFAULT_TABLE_UNITS, onDemandLimit } from '../../data/capacity/limits.ts'
import { accountOf } from '../../data/model/account.ts'
import type { TableRecord } from '../../data/model/table.ts'
import { RecentRequests } from '../../engine/replica/load/recent-requests.ts'
import type { ReportPublisher } from '../../gateway/admission/exchange.ts'
import type { AdmissionOptions } from '../../gateway/admission/options.ts'
import { QuotaTables } from '../../gateway/admission/quota-tables.ts'
import { AccountQuotas } from '../../gateway/admission/quotas.ts'
import { canGrow, type DataPlane, screened } from '../../gateway/admission/screened.ts'
import type { RouteSteps } from '../../gateway/routes.ts'
import type { BulkWriter, Common } from '../../gateway/service.ts'

export type AdmissionDeps = Common &
  DataPlane & {
    leaders: Leaders
    tokens: Pick<IdempotencyTokens, 'tableId'>
    insights: InsightsRecorder
    publish: ReportPublisher
    tablesOf(account: string): Tables
  }

export type Admission = DataPlane & {
  tablesOf(account: string): Tables
  bulk: BulkWriter
  queue: RouteSteps['queue']
}

type Queueing = RouteSteps & {
  budget?: JobBudget
  inBackground<T>(table: TableRecord, items: number, work: () => Promise<T>): Promise<T>
}

const NO_QUEUE: Queueing = { inBackground: (_table, _items, work) => work() }

export async function startAdmission(
  given: AdmissionDeps,
  options: AdmissionOptions,
  shutdown: Shutdown,
): Promise<Admission> {
  const { enforceCapacity, fairQueue = enforceCapacity } = options
  const quotas = await shutdown.start(new AccountQuotas(given, options))
  const deps = { ...given, quotas, enforceCapacity }
  let plane: DataPlane = deps
  if (enforceCapacity) {
    const { Enforcer } = await import('../../gateway/admission/enforcer.ts')
    const { MeteredItems, MeteredTransactions } = await import('../../gateway/admission/metered.ts')
    const metering = { clock: deps.clock, enforcer: await shutdown.start(new Enforcer(deps, options.burstSeconds)) }
    plane = {
      items: new MeteredItems(metering, deps.items),
      transactions: new MeteredTransactions(metering, deps.transactions),
    }
  }
  if (options.simulateThrottling) {
    const { simulatedThrottling } = await import('../../gateway/admission/simulated.ts')
    plane = screened(plane, simulatedThrottling())
  }
  plane = screened(plane, (table, action) => (canGrow(action) ? quotas.bytesRefusal(accountOf(table)) : undefined))
  const queueing = fairQueue ? await fairQueueing(deps) : NO_QUEUE
  return {
    items: new InsightsItems(plane.items, deps.insights),
    transactions: insightsTransactions(plane.transactions, deps.insights),
    tablesOf: account => new QuotaTables(deps, account, deps.tablesOf(account)),
    bulk: {
      items: bulkItems(deps.items, quotas, queueing),
      budget: queueing.budget,
      bytesLeft: account => quotas.bytesLeft(account),
      writeCapacity(table) {
        if (!enforceCapacity) return Number.POSITIVE_INFINITY
        if (table.billingMode === 'PROVISIONED') return table.throughput.write
        return onDemandLimit(table, 'write', quotas.of(accountOf(table)).tableUnits ?? DEFAULT_TABLE_UNITS).rate
      },
      admit(table, items, write, mayGrow) {
        const refusal = mayGrow && quotas.bytesRefusal(accountOf(table))
        return refusal ? Promise.reject(refusal) : queueing.inBackground(table, items, write)
      },
    },
    queue: queueing.queue,
  }
}

async function fairQueueing({ clock, leaders, tokens, insights, requests }: AdmissionDeps): Promise<Queueing> {
  const { backgroundCost } = await import('../../gateway/admission/costs.ts')
  const { FairQueue } = await import('../../gateway/admission/fair-queue.ts')
  const { QueuedOperations } = await import('../../gateway/admission/queued-operations.ts')
  const isHidden = (table: string) => table === tokens.tableId
  const queue = new FairQueue({ clock, leaders, isHidden, isTraced: requests !== undefined })
  const operations = new QueuedOperations(queue, (table, error) =>
    countThrottle(insights, tableInsightsTarget(table), error),
  )
  const recent = new RecentRequests(clock)
  return {
    budget: new JobBudget(clock, () => recent.exist),
    inBackground: (table, items, work) =>
      queue.run({ account: accountOf(table), table: table.id, kind: 'background', cost: backgroundCost(items) }, work),
    queue(call, work, arrival, handle) {
      recent.note()
      return operations.run(call, work, arrival, handle)
    },
  }
}

/** An import stops adding items when its account is full. A restore is completed, because it must not lose any. */
function bulkItems(items: Items, quotas: AccountQuotas, { inBackground }: Queueing): Items {
  return {
    get: (...parameters) => items.get(...parameters),
    range: (...parameters) => items.range(...parameters),
    search: (...parameters) => items.search(...parameters),
    together: start => items.together(start),
    write(table, command) {
      const refusal = table.filling?.kind === 'import' && quotas.bytesRefusal(accountOf(table))
      return refusal ? Promise.reject(refusal) : inBackground(table, 1, () => items.write(table, command))
    },
  }
}
