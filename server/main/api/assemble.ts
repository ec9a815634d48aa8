/** Assembles everything that answers API requests: on a laptop, in an API server, in a request process and in the simulation. */

import type { BackgroundTask } from '../../base/async/background-task.ts'
import type { Shutdown } from '../../base/async/shutdown.ts'
import type { Outage } from '../../cluster/controller/causes.ts'
import { DeletedTables } from '../../cluster/controller/deleted-tables.ts'
import type { MetadataCheck } from '../../cluster/recovery/metadata-check.ts'
import { AllTables } from '../../cluster/router/all-tables.ts'
import type { InsightsRecorder } from '../../cluster/router/contributor-insights.ts'
import { IdempotencyTokens } from '../../cluster/router/idempotency-tokens.ts'
import { ItemRouter } from '../../cluster/router/item-router.ts'
import { LeaderClient } from '../../cluster/router/leader-client.ts'
import { ClusterStreams } from '../../cluster/router/streams.ts'
import { TransactionCoordinator } from '../../cluster/router/transaction-coordinator.ts'
import type { Database } from '../../cluster/state/database.ts'
import { failureExplainer } from '../../cluster/state/health/full-etcd.ts'
import { withKeyFailures } from '../../cluster/state/health/key-failures.ts'
import { NO_REGIONS, type Regions } from '../../cluster/state/regions.ts'
import type { Reporters } from '../../cluster/state/reports/replica-reports.ts'
import { accountOf, type TableName } from '../../data/model/account.ts'
import { tableArn } from '../../data/model/arn.ts'
import { authMode } from '../../gateway/access/auth-mode.ts'
import type { ReportPublisher } from '../../gateway/admission/exchange.ts'
import type { AdmissionOptions } from '../../gateway/admission/options.ts'
import { SpaceAdmission } from '../../gateway/admission/space.ts'
import { createApp } from '../../gateway/app.ts'
import type { ConsoleOptions } from '../../gateway/http/console.ts'
import { MemoryBudget } from '../../gateway/http/memory-budget.ts'
import type { ApiHandler, App } from '../../gateway/http/message.ts'
import type { Call, RequestContext } from '../../gateway/operation.ts'
import { Pipeline } from '../../gateway/pipeline.ts'
import {
  type Common,
  type MainProcessCalls,
  perAccount,
  type Server,
  type StartedService,
} from '../../gateway/service.ts'
import { MetadataLost } from '../../ports/metadata/metadata.ts'
import type { ObjectStore } from '../../ports/objects/objects.ts'
import { refuseRecoverable } from '../../services/backup/installations/predecessors.ts'
import { fencedStore } from '../../services/backup/installations/stored-copy.ts'
import { GuardedStore } from '../../services/backup/store/guarded-store.ts'
import { regionChecks } from '../../services/global-tables/service.ts'
import type { Definition } from '../../telemetry/definition.ts'
import { type HistoryStep, StepSampler } from '../../telemetry/history/sampler.ts'
import { serverMetrics } from '../../telemetry/node-metrics.ts'
import { requestMetrics } from '../../telemetry/request-metrics.ts'
import { Telemetry } from '../../telemetry/telemetry.ts'
import { type ObjectOptions, openObjects } from '../adapters/objects.ts'
import { withoutBackups } from '../adapters/private-backups.ts'
import { accessMetrics, startAccess } from './access.ts'
import { startAdmission } from './admission.ts'
import type { AccessSettings } from './open-auth.ts'
import { withOutages } from './outage-errors.ts'
import type { Routing } from './routing.ts'
import * as services from './services.ts'

/** The options of all services together. */
type ServiceOptions = (typeof services)[keyof typeof services] extends (server: Server, options: infer All) => unknown
  ? All
  : never

/** The options are copied to request processes, so they must be plain data. */
export type ApiOptions = ServiceOptions &
  ConsoleOptions &
  AdmissionOptions &
  ObjectOptions &
  AccessSettings & { peers?: string }

export type ProcessGroup = MainProcessCalls & {
  /** Resolves when all processes know the metadata changes that this one knows. */
  synchronize(): Promise<void>
  /** Returns why requests fail, according to the status. */
  outages?(): Promise<Outage[]>
  reportCapacity: ReportPublisher
  insights: InsightsRecorder
  recordHistory(step: HistoryStep): void
  writeOutput(text: string): Promise<void>
  /** The backup store, if it is in the memory of the main process. */
  objects?: ObjectStore
}

export type ApiDeps = {
  routing: Routing
  reporters?: Reporters
  group: ProcessGroup
  metadataCheck?: MetadataCheck
  /** The server belongs to no cluster. */
  isEmbedded?: boolean
  isReady(): boolean
  connections(): Promise<number>
  /** It replaces the regions of `peers`. */
  regions?: Regions
}

export type AssembledApi = Pick<Server, 'tables' | 'telemetry' | 'stores'> & {
  app: Required<App>
  /** Returns a handler for this process's own requests. It neither authenticates nor throttles them. */
  internalApi(): ApiHandler
  controllerTasks: BackgroundTask[]
  metrics: Definition[]
}

export async function assembleApi(
  base: Common,
  options: ApiOptions,
  { routing, reporters, group, isReady, connections, metadataCheck, ...given }: ApiDeps,
  shutdown: Shutdown,
): Promise<AssembledApi> {
  const { metadata, realm, clock, random, logger, encryption } = base
  const { leaders, peers, placement, indexWaitMs } = routing
  const { region } = realm

  const { objects, probedStore, guardedStore, storeAt, buckets, connection } = openObjects(
    options,
    encryption,
    store => new GuardedStore(fencedStore(store, base), base),
  )
  const searched = probedStore ?? guardedStore?.unguarded
  const checkNew =
    searched && !options.adoptBackups ? (name: string) => refuseRecoverable(name, searched, base) : undefined

  // All accounts share the catalog and the routers, because a table's record names its account.
  const tables = await shutdown.start(new AllTables({ ...base, leaders, checkNew }, region, placement))
  const deletedTables = await shutdown.start(new DeletedTables(metadata, realm, clock, logger))
  const tokens = new IdempotencyTokens({ ...base, leaders }, realm, placement)
  const items = new ItemRouter(tables, leaders, clock, indexWaitMs)
  const routes = new LeaderClient(tables, leaders, clock)
  const transactions = new TransactionCoordinator({ ...base, routes, peers, tokens })
  const { insights, reportCapacity: publish, writeOutput, synchronize } = group
  const tablesOf = (account: string) => tables.of(account)
  const admission = await startAdmission(
    { ...base, leaders, tokens, items, transactions, tablesOf, insights, publish },
    options,
    shutdown,
  )

  const databaseOf = perAccount(
    (account): Database => ({
      tables: admission.tablesOf(account),
      items: admission.items,
      transactions: admission.transactions,
      encryption,
      isStandIn: given.isEmbedded && authMode(options) === 'open',
      now: () => clock.now(),
      soon: task => clock.soon(task),
      uuid: () => random.uuid(),
    }),
  )
  const streamsOf = perAccount(account => {
    const remains = { list: () => deletedTables.list(account) }
    return new ClusterStreams({ tables: tables.of(account), remains, leaders, clock })
  })
  const explainByRecords = withKeyFailures(failureExplainer(metadata, clock), metadata, clock)
  const explainFailure = group.outages ? withOutages(explainByRecords, group.outages, clock) : explainByRecords
  const regions = given.regions ?? (await openRegions(base, options.peers, shutdown))
  const checks = await regionChecks({ ...base, regions, tables, leaders }, metadataCheck?.passed)
  function callOf({ account, guest, refusals, requestId, meter, host, isInternal }: RequestContext): Call {
    // The caches of a server that started on an emptied etcd would deny that any table exists.
    if (metadata.isLost?.()) throw new MetadataLost()
    metadataCheck?.require()
    const database = isInternal ? { ...databaseOf(account), items: admission.bulk.items } : databaseOf(account)
    const streams = streamsOf(account)
    return {
      database,
      streams,
      region,
      account,
      guest,
      refusals,
      requestId,
      meter,
      host,
      explainFailure,
      regionChecks: checks,
    }
  }

  const auth = await startAccess(base, options, { tables, writeOutput }, shutdown)
  const arnOf = (table: TableName) => tableArn({ region, account: accountOf(table) }, table.name)
  const telemetry = new Telemetry(tables, logger, base.requests, arnOf)
  telemetry.sampler = new StepSampler(clock, group.recordHistory)
  shutdown.add(() => telemetry.sampler?.flush())
  const stores = {
    objects: group.objects ?? objects,
    probedStore,
    guardedStore,
    storeAt,
    buckets: withoutBackups(buckets, options),
  }

  const { bulk, queue } = admission
  const server = {
    ...base,
    tables,
    leaders,
    placement,
    reporters,
    regions,
    callOf,
    streamsOf,
    bulk,
    stores,
    auth,
    telemetry,
    group,
    shutdown,
  }
  const started: StartedService[] = []
  for (const start of Object.values(services))
    started.push(await start(server, { ...options, auth: authMode(options) }))
  // The connection closes before the services stop, because a job may be waiting for a store that never answers.
  shutdown.add(() => connection.close())

  const apis = started.flatMap(service => service.apis)
  const { console, consolePort } = options
  return {
    tables,
    telemetry,
    stores,
    app: createApp({
      apis,
      auth,
      telemetry,
      explainFailure,
      space: new SpaceAdmission(metadata, clock),
      queue,
      synchronize,
      console,
      consolePort,
      region,
      ready: isReady,
      now: () => clock.now(),
      logger,
    }),
    internalApi() {
      const open = { active: undefined, load: auth.load }
      const pipeline = new Pipeline({ apis, auth: open, telemetry, isInternal: true }, new MemoryBudget())
      return (request, id) => pipeline.post(request, id)
    },
    controllerTasks: [tokens, deletedTables.cleanup, ...started.flatMap(service => service.controllerTasks ?? [])],
    metrics: [
      ...accessMetrics(auth),
      ...requestMetrics(telemetry, tables),
      ...serverMetrics(connections),
      ...started.flatMap(service => service.metrics ?? []),
      ...routing.metrics(tables),
    ],
  }
}

/** Errors: FatalError. */
async function openRegions(base: Common, file: string | undefined, shutdown: Shutdown): Promise<Regions> {
  if (file === undefined) return NO_REGIONS
  const { HttpRegions } = await import('../adapters/peers/http-regions.ts')
  return shutdown.start(new HttpRegions(base, file))
}
