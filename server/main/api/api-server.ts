/** The main process of an API server: it listens, competes to be the controller, and runs the request processes. */

import type { Socket } from 'node:net'
import type { Shutdown } from '../../base/async/shutdown.ts'
import { LeaderElection } from '../../cluster/controller/leader-election.ts'
import { outageReader, ProblemMonitor } from '../../cluster/controller/problem-monitor.ts'
import { readClusterStatus } from '../../cluster/controller/read-status.ts'
import { MetadataCheck } from '../../cluster/recovery/metadata-check.ts'
import { Insights } from '../../cluster/router/contributor-insights.ts'
import { reportPublisher } from '../../gateway/admission/exchange.ts'
import { endpointOf, type ListenOptions, listen, prepareServer } from '../../gateway/http/listener.ts'
import type { App } from '../../gateway/http/message.ts'
import type { Common } from '../../gateway/service.ts'
import { CONTROLLER_ELECTION } from '../../ports/metadata/keys.ts'
import { getWhole, type ObjectEntry } from '../../ports/objects/objects.ts'
import { activityReporter } from '../../telemetry/activity.ts'
import { ClusterHistory } from '../../telemetry/history/cluster-history.ts'
import { RequestHistory } from '../../telemetry/history/request-history.ts'
import { MergedMetrics } from '../../telemetry/merged-metrics.ts'
import { groupMetrics } from '../../telemetry/node-metrics.ts'
import { problemMetrics } from '../../telemetry/problem-metrics.ts'
import { scraper } from '../../telemetry/scrape.ts'
import { etcdMetrics, installationMetrics, quorumMetrics } from '../../telemetry/service-metrics.ts'
import { loadReporter } from '../load-reporter.ts'
import type { Child } from '../workers/child.ts'
import { loadMeter, type ProcessCount, processLimit } from '../workers/load.ts'
import { RequestPool } from '../workers/request-pool.ts'
import { SharedMetadata } from '../workers/shared-metadata.ts'
import { warnIfOpen, writeOutput } from './access.ts'
import { type ApiOptions, type AssembledApi, assembleApi, type ProcessGroup } from './assemble.ts'
import { type ControllerDeps, type ControllerOptions, controllerTasks } from './controller-tasks.ts'
import { openSecrets } from './secrets.ts'

export type ApiServerOptions = ApiOptions &
  ListenOptions &
  ControllerOptions & {
    /** The number of processes that handle requests, including this one. The default is 1. */
    processes?: ProcessCount
  }

export type ApiServerDeps = ControllerDeps & {
  /** The name of a cluster's server. */
  name?: string
  /** Answers a request process's calls to partitions. It is given if the partitions are in this process. */
  servePartitions?(pipe: Socket): void
  /** It runs when tables can be created, but no client can connect yet. */
  prepare?(api: AssembledApi): Promise<void>
  /** It takes the application to a port that outlives this server, which then opens none and has no endpoint. */
  mount?(app: App): void
}

/** Resolves with the endpoint once it serves. Errors: FatalError. */
export async function serveApi(
  base: Common,
  options: ApiServerOptions,
  deps: ApiServerDeps,
  shutdown: Shutdown,
): Promise<string> {
  const { routing, reporters, servePartitions, prepare, mount } = deps
  const limit = processLimit(options.processes ?? 1)
  const secrets = await openSecrets(base, options, shutdown)
  const metadata = new SharedMetadata(secrets)
  const insights = new Insights(base.clock)
  const history = new RequestHistory(base.clock)
  const clusterHistory = await shutdown.start(new ClusterHistory(base, history))
  const tasksInMain = new Map<string, (argument: string) => void>()
  const group: ProcessGroup = {
    isMain: true,
    inMain: (name, task) => tasksInMain.set(name, task).get(name)!,
    writeOutput,
    synchronize: () => metadata.synchronize(),
    reportCapacity: reportPublisher(base),
    insights,
    insightsWindows: target => pool.flushInsights().then(() => insights.windows(target)),
    recordHistory: step => history.record(step),
    readHistory: clusterHistory.read,
    readCallers: clusterHistory.readCallers,
    metricsText: async () => scraper(await metrics.definitions())(),
    clusterStatus: async () => JSON.stringify(await readClusterStatus({ ...base, reporters })),
    outages: outageReader({ ...base, reporters }),
  }
  let isClosing = false
  const connections = async (): Promise<number> => server.connections()
  const isEmbedded = servePartitions !== undefined
  const metadataCheck = isEmbedded ? undefined : await shutdown.start(new MetadataCheck(base))
  const apiDeps = { isEmbedded, metadataCheck, routing, reporters, group, connections, isReady: () => !isClosing }
  const api = await assembleApi({ ...base, metadata }, options, apiDeps, shutdown)
  const problems = new ProblemMonitor({ ...base, reporters })
  const tasks = await controllerTasks(base, options, { ...deps, api, problems, secrets })
  await shutdown.start(new LeaderElection({ ...base, metadataCheck, name: deps.name }, CONTROLLER_ELECTION, tasks))

  const metrics = new MergedMetrics(
    [
      ...api.metrics,
      ...etcdMetrics('metadata', base.metadata),
      ...quorumMetrics(base.metadata),
      ...installationMetrics(base.metadata),
      ...groupMetrics(),
      ...problemMetrics(problems),
    ],
    api.tables,
  )
  await shutdown.start(activityReporter(base, () => metrics.definitions()))
  if (!isEmbedded) await shutdown.start(loadReporter(base, metrics))
  await prepare?.(api)
  const server = mount ? await prepareServer(api.app, {}) : await listen(api.app, options)
  const childOptions = { ...options, logger: base.logger, isEmbedded }
  const load = loadMeter(base.clock, () => api.telemetry.served, connections)
  const attach = (child: Child) => {
    metadata.offerTo(child)
    child.channel.offer({
      reportCapacity: reportPublisher(base, child.ended),
      runTask: (name, argument) => tasksInMain.get(name)!(argument),
    })
    offerServices(child, group, api)
    servePartitions?.(child.pipe)
  }
  const pool = new RequestPool({ options: childOptions, limit, server, metrics, load, attach })
  shutdown.add(() => {
    isClosing = true
    return Promise.all([server.close(), pool.stop()])
  })
  if (limit > 1) await pool.start()
  warnIfOpen(base, options)
  mount?.(api.app)
  return mount ? '' : endpointOf(server)
}

function offerServices({ channel }: Child, group: ProcessGroup, { stores: { objects } }: AssembledApi): void {
  channel.offer({
    recordHistory: group.recordHistory,
    readHistory: group.readHistory,
    readCallers: group.readCallers,
    metricsText: group.metricsText,
    clusterStatus: group.clusterStatus,
    outages: group.outages,
    writeOutput,
    insightsWindows: group.insightsWindows,
    recordInsights(events) {
      for (const [kind, target, key, units] of events) group.insights[kind](target, key, units)
    },
    getObject: name => getWhole(objects, name),
    async listObjects(prefix) {
      const entries: ObjectEntry[] = []
      for await (const entry of objects.list(prefix)) entries.push(entry)
      return entries
    },
  })
}
