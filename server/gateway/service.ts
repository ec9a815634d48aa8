/** A service adds operations, tasks and metrics to an API server. `main/api/services.ts` lists all of them. */

import type { BackgroundTask } from '../base/async/background-task.ts'
import type { Shutdown } from '../base/async/shutdown.ts'
import type { Clock } from '../base/clock.ts'
import type { Logger } from '../base/logger.ts'
import type { Random } from '../base/random.ts'
import type { JobBudget } from '../base/scheduler/job-budget.ts'
import type { Tracer } from '../base/tracer.ts'
import type { AllTables } from '../cluster/router/all-tables.ts'
import type { InsightsTarget, InsightsWindow } from '../cluster/router/contributor-insights.ts'
import type { Streams } from '../cluster/router/streams.ts'
import type { Items } from '../cluster/state/database.ts'
import type { Leaders } from '../cluster/state/leaders.ts'
import type { LeaseKeeper } from '../cluster/state/lease-keeper.ts'
import type { OwnRevision } from '../cluster/state/protocol.ts'
import type { Regions } from '../cluster/state/regions.ts'
import type { Reporters } from '../cluster/state/reports/replica-reports.ts'
import type { Placement } from '../cluster/state/tables/placement.ts'
import type { TableRecord } from '../data/model/table.ts'
import type { TableKeys } from '../ports/encryption/table-keys.ts'
import type { Metadata } from '../ports/metadata/metadata.ts'
import type { Buckets, ObjectStore, StoreGuard } from '../ports/objects/objects.ts'
import type { Definition } from '../telemetry/definition.ts'
import type { CallerReader, HistoryReader } from '../telemetry/history/cluster-history.ts'
import type { Telemetry } from '../telemetry/telemetry.ts'
import type { RequestTracer } from '../telemetry/tracing.ts'
import type { Call, InputRule, Operation, RequestContext } from './operation.ts'
import type { Protocol } from './protocol.ts'
import type { OptionalAuth } from './request-auth.ts'

/** The parts that every process has, whatever its role. */
export type Common = OwnRevision & {
  metadata: Metadata
  leaseKeeper: LeaseKeeper
  encryption?: TableKeys
  /** The server's region and the default account. */
  realm: { account: string; region: string }
  clock: Clock
  random: Random
  tracer: Tracer
  /** The tracer for requests, if tracing is on. */
  requests: RequestTracer | undefined
  logger: Logger
}

/** What exists once for all processes behind a port. A request process forwards these calls. */
export type MainProcessCalls = {
  isMain: boolean
  insightsWindows(target: InsightsTarget): Promise<InsightsWindow[]>
  readHistory: HistoryReader
  readCallers: CallerReader
  metricsText(): Promise<string>
  clusterStatus(): Promise<string>
  /** Returns a function that starts `task` in the main process. Every process must use the same name. */
  inMain(name: string, task: (argument: string) => void): (argument: string) => void
}

/** Restores, imports and bulk operations use no capacity, and yield to requests. */
export type BulkWriter = {
  items: Items
  /** The CPU budget of the threads of jobs. Only a server with a fair queue has one. */
  budget?: JobBudget
  /** Errors: those of `write`, and a refusal if the table may grow and its account is full. */
  admit<T>(table: TableRecord, items: number, write: () => Promise<T>, mayGrow: boolean): Promise<T>
  /** Returns the write units per second that the table allows. It is infinite unless capacity is enforced. */
  writeCapacity(table: TableRecord): number
  /** Returns the bytes that the account's quota still allows. */
  bytesLeft(account: string): Promise<number>
}

/** What an API server offers its services. */
export type Server = Common & {
  tables: AllTables
  leaders: Leaders
  placement: Placement
  /** Asks storage nodes about their replicas. A request process has none, because it runs no controller tasks. */
  reporters: Reporters | undefined
  regions: Regions
  /** Returns the view of one account. Errors: MetadataLost. */
  callOf(context: RequestContext): Call
  streamsOf(account: string): Streams
  bulk: BulkWriter
  /** `probedStore` is the backup store with few retries, if one was configured. `storeAt` opens another installation's. */
  stores: {
    objects: ObjectStore
    probedStore: ObjectStore | undefined
    guardedStore: StoreGuard | undefined
    storeAt(url: string): ObjectStore
    buckets: Buckets
  }
  auth: OptionalAuth
  telemetry: Telemetry
  group: MainProcessCalls
  shutdown: Shutdown
}

/** Operations that share a protocol and a kind of call. Several services can use one protocol. */
export type Api<C = unknown> = {
  protocol: Protocol
  /** A function loads the operations at their first request, which shortens the start. */
  operations: Operation<InputRule, C>[] | (() => Promise<Operation<InputRule, C>[]>)
  callOf(context: RequestContext): C
}

/** Checks that the operations accept the call. */
export function api<C>(definition: Api<C>): Api {
  return definition
}

export type StartedService = {
  apis: Api[]
  /** These run only on the controller, the one elected API server. */
  controllerTasks?: BackgroundTask[]
  metrics?: Definition[]
}

/**
 * Builds a view once for each account. A view is a few small objects over shared caches, and it stays in memory. Ask
 * only for an account in which the request has been authorized.
 */
export function perAccount<T>(build: (account: string) => T): (account: string) => T {
  const built = new Map<string, T>()
  return account => {
    let view = built.get(account)
    if (view === undefined) built.set(account, (view = build(account)))
    return view
  }
}
