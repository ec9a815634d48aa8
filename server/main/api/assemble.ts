/** Builds everything that answers API requests, in the main process and in each request process. */

import type { Shutdown } from '../../base/shutdown.ts'
import type { InsightsRecorder, InsightsTarget, InsightsWindow } from '../../cluster/router/contributor-insights.ts'
import { failureExplainer } from '../../cluster/state/full-etcd.ts'
import { readInventory } from '../../cluster/state/inventory.ts'
import { withKeyFailures } from '../../cluster/state/key-failures.ts'
import { accountOf, type TableName } from '../../data/model/account.ts'
import { tableArn } from '../../data/model/arn.ts'
import type { AdmissionOptions } from '../../gateway/admission/options.ts'
import type { ReportPublisher } from '../../gateway/admission/report-keys.ts'
import { createApp } from '../../gateway/app.ts'
import { type ApiDeps, ApiEndpoint } from '../../gateway/http/api-endpoint.ts'
import type { ConsoleOptions } from '../../gateway/http/console.ts'
import { MemoryBudget } from '../../gateway/http/memory-budget.ts'
import type { ApiHandler } from '../../gateway/http/message.ts'
import { MetadataLost } from '../../ports/metadata/metadata.ts'
import { type Scaling, type ScalingOptions, startScaling } from '../../services/autoscaling/service.ts'
import { exportProgress } from '../../services/backup/api/export-progress.ts'
import { openBackups, type StartedBackups } from '../../services/backup/service.ts'
import type { ServiceDeps } from '../../services/backup/services.ts'
import { tableActivityReport } from '../../services/dynamodb/insights/activity.ts'
import { tableHistoryReport } from '../../services/dynamodb/insights/history.ts'
import { contributorInsightsReport } from '../../services/dynamodb/insights/report.ts'
import { operations, streamsOperations } from '../../services/dynamodb/operations.ts'
import { startTriggers, type TriggerOptions } from '../../services/triggers/service.ts'
import { readActivity } from '../../telemetry/activity.ts'
import type { Definition } from '../../telemetry/definition.ts'
import type { HistoryReader } from '../../telemetry/history/cluster-history.ts'
import { type Step, StepSampler } from '../../telemetry/history/sampler.ts'
import { serverMetrics } from '../../telemetry/node-metrics.ts'
import { requestMetrics } from '../../telemetry/request-metrics.ts'
import { Telemetry } from '../../telemetry/telemetry.ts'
import { createAccounts } from '../accounts.ts'
import type { ObjectOptions } from '../adapters/objects.ts'
import type { Common } from '../common.ts'
import { synchronized } from '../workers/synchronized.ts'
import { type AccessSettings, accessMetrics, authMode, startAccess } from './access.ts'
import { openDatabase, type SharedDatabase } from './database.ts'
import type { Routing } from './routing.ts'

/** The options are copied to request processes, so they must be plain data. */
export type RequestPathOptions = ScalingOptions &
  ConsoleOptions &
  AdmissionOptions &
  ObjectOptions &
  TriggerOptions &
  AccessSettings

/** What exists once for all processes behind a port. A request process forwards these calls to the main process. */
export type GroupServices = {
  isMain: boolean
  /** Resolves when all processes know the metadata changes that this one knows. */
  synchronize(): Promise<void>
  reportCapacity: ReportPublisher
  insights: InsightsRecorder
  insightsWindows(target: InsightsTarget): Promise<InsightsWindow[]>
  recordHistory(step: Step): void
  readHistory: HistoryReader
  metricsText(): Promise<string>
  clusterStatus(): Promise<string>
  writeOutput(text: string): Promise<void>
  backup?: Partial<Pick<ServiceDeps, 'objects' | 'archive'>>
}

export type RequestPathDeps = {
  routing: Routing
  group: GroupServices
  isReady(): boolean
  connections(): Promise<number>
}

export type RequestPath = SharedDatabase & {
  app: ReturnType<typeof createApp>
  /** Returns a handler for this process's own requests. It neither authenticates nor throttles them. */
  internalApi(): ApiHandler
  backup: StartedBackups
  scaling: Scaling
  telemetry: Telemetry
  metrics: Definition[]
}

export async function buildRequestPath(
  base: Common,
  options: RequestPathOptions,
  deps: RequestPathDeps,
  shutdown: Shutdown,
): Promise<RequestPath> {
  const { clock, logger } = base
  const { region } = base.realm
  const { routing, group } = deps

  const shared = await openDatabase(base, options, deps, shutdown)
  const { tables, databaseOf, streamsOf } = shared
  const backup = openBackups(base, options, { ...deps, ...shared }, shutdown)
  const triggers = await startTriggers(base, { ...options, auth: authMode(options) }, streamsOf, shutdown, group.isMain)
  const accounts = createAccounts(tables, account => ({
    database: databaseOf(account),
    streams: streamsOf(account),
    backup: backup.servicesOf(account),
    ...triggers.servicesOf(account),
    region,
    account,
    now: () => clock.now(),
  }))
  const gates = await startAccess(base, options, { ...accounts, writeOutput: group.writeOutput }, shutdown)

  const arnOf = (table: TableName) => tableArn({ region, account: accountOf(table) }, table.name)
  const telemetry = new Telemetry(tables, logger, base.requests, arnOf)
  telemetry.sampler = new StepSampler(clock, group.recordHistory)
  shutdown.add(() => telemetry.sampler?.flush())
  const metrics = [
    ...accessMetrics(gates),
    ...requestMetrics(telemetry, tables),
    ...serverMetrics({ connections: deps.connections, jobs: () => backup.runner.jobs() }),
    ...triggers.metrics,
    ...backup.metrics,
    ...routing.metrics(tables),
  ]

  const explainFailure = withKeyFailures(failureExplainer(base.metadata, clock), base.metadata, clock)
  const call: ApiDeps['call'] = (account, requestId, meter, host) => {
    // The caches of a server that started on an emptied etcd would deny that any table exists.
    if (base.metadata.isLost?.()) throw new MetadataLost()
    const { database, streams, backup } = accounts.servicesOf(account)
    return { database, streams, backup, region, account, requestId, meter, host, explainFailure }
  }
  const scaling = await startScaling(base, options, { call, tables, telemetry }, shutdown)

  const autoScaling = { metadata: base.metadata, clock }
  const internalApi = (): ApiHandler => {
    const unthrottled: ApiDeps['call'] = async (...request) => {
      const usual = await call(...request)
      return { ...usual, database: { ...usual.database, items: shared.bulkItems } }
    }
    const open = { ...gates, active: undefined }
    const own = { operations, streamsOperations, call: unthrottled, gates: open, telemetry, autoScaling }
    const endpoint = new ApiEndpoint(own, new MemoryBudget())
    return (request, id) => endpoint.post(request, id)
  }

  const app = createApp({
    operations: operations.map(operation => synchronized(shared.queued(operation), group)),
    streamsOperations,
    gates,
    metricsTokenFile: options.metricsTokenFile,
    call,
    explainFailure,
    autoScaling,
    adminPages: {
      '/admin/usage': scaling.usagePage,
      '/admin/inventory': {
        action: 'DescribeCluster',
        read: async () => JSON.stringify(await readInventory(base.metadata, region)),
      },
    },
    lambda: accounts.servicesOf,
    region,
    ready: deps.isReady,
    cluster: group.clusterStatus,
    console: options.console,
    consolePort: options.consolePort,
    pages: {
      '/export-progress': exportProgress,
      '/table-activity': tableActivityReport(() => readActivity(base)),
      '/table-history': tableHistoryReport(group.readHistory),
      '/contributor-insights': contributorInsightsReport({ windows: group.insightsWindows }),
    },
    telemetry,
    metrics: group.metricsText,
    logger,
  })
  return { ...shared, app, internalApi, backup, scaling, telemetry, metrics }
}
