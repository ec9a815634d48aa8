/** A request process: it answers the connections that the main process hands over. It holds no data and no lease. */

import type { Socket } from 'node:net'
import { Periodic } from '../../base/async/periodic.ts'
import { systemClock } from '../../base/clock.ts'
import { MetadataCheck } from '../../cluster/recovery/metadata-check.ts'
import { InsightsBuffer } from '../../cluster/router/contributor-insights.ts'
import type { RpcCaller } from '../../cluster/rpc/client.ts'
import { Connection } from '../../cluster/rpc/connection.ts'
import { remoteHost, remoteLeader } from '../../cluster/rpc/leader.ts'
import { prepareServer } from '../../gateway/http/listener.ts'
import type { Common } from '../../gateway/service.ts'
import { PARTITIONS } from '../../ports/metadata/keys.ts'
import { WatchedMap } from '../../ports/metadata/watched-map.ts'
import type { ObjectStore } from '../../ports/objects/objects.ts'
import { metricValuesOf } from '../../telemetry/merged-metrics.ts'
import { groupMetrics } from '../../telemetry/node-metrics.ts'
import { clusterClock } from '../adapters/cluster-clock.ts'
import { createCommon } from '../common.ts'
import { serverName } from '../installation.ts'
import type { ServerOptions } from '../server.ts'
import { type MainProcess, PIPE_LIMITS } from '../workers/child.ts'
import { loadMeter } from '../workers/load.ts'
import type { ChannelToMain } from '../workers/protocol.ts'
import { metadataOfMain } from '../workers/shared-metadata.ts'
import { assembleApi, type ProcessGroup } from './assemble.ts'
import { clusterRouting, type EmbeddedRoutingOptions, embeddedRouting, type Routing } from './routing.ts'

const INSIGHTS_FLUSH_MS = 1000
const LOST_CHECK_MS = 1000

export async function startRequestProcess(main: MainProcess): Promise<void> {
  const { channel, shutdown } = main
  const options = main.options as ServerOptions & { isEmbedded: boolean }
  let isLost = await channel.call('isLost')
  const clock = options.isEmbedded ? undefined : clusterClock(serverName(process.ppid), 'server')
  const metadata = { ...metadataOfMain(channel), isLost: () => isLost }
  const base = await createCommon(options, metadata, clock ?? systemClock, shutdown)
  // The call fails only if the main process is gone, which ends this one too.
  const askIfLost = async () => (isLost = await channel.call('isLost').catch(() => isLost))
  if (!options.isEmbedded) await shutdown.start(new Periodic(base.clock, LOST_CHECK_MS, askIfLost))
  const routing = clock
    ? (await clusterRouting({ ...base, clock }, options, shutdown)).routing
    : await routingToMain(base, main.pipe, options)

  const insights = new InsightsBuffer(events => channel.notify('recordInsights', events))
  shutdown.add(() => insights.flush())
  await shutdown.start(new Periodic(base.clock, INSIGHTS_FLUSH_MS, () => insights.flush()))
  const hasBackupsInMemory = options.dataDir === undefined && options.backupStore === undefined
  const group: ProcessGroup = {
    isMain: false,
    synchronize: () => channel.call('synchronize'),
    reportCapacity: (member, report) => channel.call('reportCapacity', member, report),
    insights,
    insightsWindows: ({ id, key, insights }) => channel.call('insightsWindows', { id, key, insights }),
    recordHistory: step => channel.notify('recordHistory', step),
    readHistory: (...question) => channel.call('readHistory', ...question),
    readCallers: scope => channel.call('readCallers', scope),
    metricsText: () => channel.call('metricsText'),
    outages: () => channel.call('outages'),
    clusterStatus: () => channel.call('clusterStatus'),
    writeOutput: text => channel.call('writeOutput', text),
    inMain: name => argument => channel.notify('runTask', name, argument),
    objects: hasBackupsInMemory ? objectsOfMain(channel) : undefined,
  }
  let isClosing = false
  const connections = async (): Promise<number> => server.connections()
  const metadataCheck = options.isEmbedded ? undefined : await shutdown.start(new MetadataCheck(base))
  const deps = { routing, group, connections, metadataCheck, isEmbedded: options.isEmbedded, isReady: () => !isClosing }
  const api = await assembleApi(base, options, deps, shutdown)
  const server = await prepareServer(api.app, options)
  shutdown.add(() => {
    isClosing = true
    return server.close()
  })
  channel.offer({
    accept: socket => void server.accept(socket),
    shed: count => server.shed(count),
    load: loadMeter(base.clock, () => api.telemetry.served, connections),
    metrics: () => metricValuesOf([...api.metrics, ...groupMetrics()], api.tables),
    flushInsights: () => insights.flush(),
    renewTls: tls => void Object.assign(options.tls!, tls),
  })
}

/** Reaches the partitions in the main process with the frames that API servers send to storage nodes. */
async function routingToMain(base: Common, pipe: Socket, options: EmbeddedRoutingOptions): Promise<Routing> {
  const address = 'the main process'
  const connection = new Connection({ ...base, limits: PIPE_LIMITS }, address)
  connection.open(pipe, Buffer.alloc(0))
  const client: RpcCaller = {
    ask: (_, method, partition, request) => connection.ask(method, partition, request),
    isSlow: () => false,
  }
  const leaders = new WatchedMap(PARTITIONS, ({ key }) => remoteLeader(client, address, key.slice(PARTITIONS.length)))
  await leaders.start(base.metadata)
  const routing = embeddedRouting(base, partition => leaders.get(partition), remoteHost(client, address), options)
  return { ...routing, leaders: { ...routing.leaders, lastAnswering: () => connection } }
}

/** Requests only read backups. The jobs that write them run in the main process. */
function objectsOfMain(channel: ChannelToMain): ObjectStore {
  const refuse = () => Promise.reject(new Error('a request process cannot change backups'))
  return {
    async *get(name) {
      yield await channel.call('getObject', name)
    },
    async *list(prefix) {
      yield* await channel.call('listObjects', prefix)
    },
    put: refuse,
    delete: refuse,
  }
}
