/** Embedded mode: an API server and one storage node in one process, on local files. */

import { Shutdown, shutdownOnError } from '../base/async/shutdown.ts'
import { type Clock, systemClock } from '../base/clock.ts'
import { FatalError } from '../base/fatal-error.ts'
import { ProcessMonitor } from '../cluster/state/health/process-problems.ts'
import { PROTOCOL, putInForce, revisionInForce } from '../cluster/state/protocol.ts'
import { DEFAULT_POOL } from '../cluster/state/records.ts'
import { noOtherNodes } from '../engine/replica/node-client.ts'
import { FORMAT } from '../engine/store/format.ts'
import type { VectorSettings } from '../engine/vectors/vector-threads.ts'
import { migrateCluster, migrateFolder } from '../migrations/list.ts'
import type { LogStore } from '../ports/log/log.ts'
import type { Metadata } from '../ports/metadata/metadata.ts'
import { partitionMetrics } from '../telemetry/node-metrics.ts'
import { inMemoryData, openDataFolder } from './adapters/data-folder.ts'
import { toNats } from './adapters/nats.ts'
import type { PublishOptions } from './adapters/publishers.ts'
import { type ApiServerDeps, type ApiServerOptions, serveApi } from './api/api-server.ts'
import { type EmbeddedRoutingOptions, embeddedRouting, LOCAL_NODE } from './api/routing.ts'
import { type Seed, seedOnce } from './api/seeding.ts'
import { type CommonOptions, openCommon, type RunningNode } from './common.ts'
import { lockFolder } from './storage/folder-lock.ts'
import { createStorageHost } from './storage/storage-host.ts'
import { PIPE_LIMITS } from './workers/child.ts'

export type NodeOptions = CommonOptions &
  ApiServerOptions &
  EmbeddedRoutingOptions &
  VectorSettings &
  Pick<ApiServerDeps, 'mount'> & {
    /** It fills a new database before the port opens. */
    seed?: Seed
    /** The interval at which expired items are deleted. */
    sweepMs?: number
    publish?: PublishOptions
    /** Wraps the log store, so that a test can end the process at a chosen entry. */
    aroundLogs?: (logs: LogStore) => LogStore
    /** Replaces the system clock, so that no deadline of a test depends on the load of the machine. */
    clock?: Clock
  }

/** Errors: FatalError. */
export async function startNode(options: NodeOptions): Promise<RunningNode> {
  const { dataDir, logger, sweepMs, indexLagMs, publish, aroundLogs, seed, mount } = options
  const shutdown = new Shutdown()
  return shutdownOnError(shutdown, async () => {
    if (dataDir !== undefined) shutdown.add(await lockFolder({ dataDir, logger }))
    const { metadata, ...backend } = dataDir === undefined ? inMemoryData() : await openDataFolder(dataDir, logger)
    if (aroundLogs) backend.logs = aroundLogs(backend.logs)
    const base = await openCommon(options, metadata, options.clock ?? systemClock, shutdown)
    await completeUpgrade(metadata)
    if (backend.folder !== undefined) {
      await migrateFolder({ ...backend, folder: backend.folder, logger })
      await migrateCluster({ metadata, logger, storage: {} })
    }
    const find = (partition: string) => host.leader(partition)
    const storage = createStorageHost(
      base,
      backend,
      {
        node: LOCAL_NODE,
        find,
        nodeClient: noOtherNodes,
        sweepMs,
        indexLagMs,
        vectorMemoryMb: options.vectorMemoryMb,
        publish: await toNats(base, publish),
      },
      shutdown,
    )
    const { host, sources } = storage
    await storage.start({ node: LOCAL_NODE, zone: LOCAL_NODE, pool: DEFAULT_POOL, role: 'storage', format: FORMAT })
    await shutdown.start(
      new ProcessMonitor(base, {
        name: 'Tavola',
        node: LOCAL_NODE,
        appends: sources.appends,
        files: sources.checkpoints,
      }),
    )
    const deps: ApiServerDeps = {
      routing: {
        ...embeddedRouting(base, find, host, options),
        metrics: tables => partitionMetrics({ ...sources, tables }),
      },
      controller: {
        placement: { pool: DEFAULT_POOL, replicas: 1, partitions: options.partitions },
        repairAfterMs: Number.MAX_SAFE_INTEGER,
      },
      reporters: { report: async () => host.report() },
      prepare: seed && (path => seedOnce(base, path, seed)),
      mount,
      async servePartitions(pipe) {
        const { servePipe } = await import('../cluster/rpc/server-connection.ts')
        servePipe({ ...base, node: host, limits: PIPE_LIMITS }, pipe)
      },
    }
    return { endpoint: await serveApi(base, options, deps, shutdown), close: () => shutdown.run() }
  })
}

/** No other process uses the data folder, so all rules are in force at once. Errors: FatalError. */
async function completeUpgrade(metadata: Metadata): Promise<void> {
  if ((await revisionInForce(metadata)) > PROTOCOL)
    throw new FatalError('The data folder was written by a newer Tavola. Start the newer one.')
  await putInForce(metadata, PROTOCOL)
}
