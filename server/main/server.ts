/** An API server of a cluster. It holds no data and sends every read and write to storage nodes. */

import { Shutdown, shutdownOnError } from '../base/async/shutdown.ts'
import { DISTANT_MOVE_LIMITS } from '../cluster/controller/rebalance/planner.ts'
import { remoteReporters } from '../cluster/rpc/node-client.ts'
import { nodeProbes } from '../cluster/rpc/node-probes.ts'
import { ProcessMonitor } from '../cluster/state/health/process-problems.ts'
import { SymptomReporter } from '../cluster/state/health/symptoms.ts'
import { DEFAULT_POOL } from '../cluster/state/records.ts'
import { authMode } from '../gateway/access/auth-mode.ts'
import { migrateCluster } from '../migrations/list.ts'
import type { Metadata } from '../ports/metadata/metadata.ts'
import { clusterClock } from './adapters/cluster-clock.ts'
import { type ApiServerOptions, serveApi } from './api/api-server.ts'
import { type ClusterRoutingOptions, clusterRouting } from './api/routing.ts'
import { type CommonOptions, explainUnreachable, openCommon, type RunningNode } from './common.ts'
import { type InstallationOptions, joinInstallation, serverMember, serverName } from './installation.ts'
import { awaitFloor } from './waiting.ts'

const REPAIR_AFTER_SECONDS = 600

export type ServerOptions = CommonOptions &
  ApiServerOptions &
  InstallationOptions &
  ClusterRoutingOptions & {
    /** How long a storage node may be down before its replicas are rebuilt on other nodes. */
    repairAfterSeconds?: number
  }

/** Closing the server also closes the metadata. Errors: FatalError. */
export async function startServer(options: ServerOptions, etcd: Metadata): Promise<RunningNode> {
  await awaitFloor(etcd, options)
  const metadata = await joinInstallation(etcd, serverMember(etcd, options), options)
  const { replicas, partitions, homeZone: home, repairAfterSeconds = REPAIR_AFTER_SECONDS } = options
  const shutdown = new Shutdown()
  return shutdownOnError(shutdown, async () => {
    const base = await openCommon(options, metadata, clusterClock(serverName(), 'server'), shutdown)
    await migrateCluster(base).catch(explainUnreachable)
    const { routing, client, directory } = await clusterRouting(base, options, shutdown)
    const controller = {
      placement: { pool: DEFAULT_POOL, replicas, partitions, ...(home && { home }) },
      repairAfterMs: repairAfterSeconds * 1000,
      authentication: authMode(options),
      limits: options.roundTripMs ? DISTANT_MOVE_LIMITS : undefined,
    }
    const deps = { routing, controller, reporters: remoteReporters(client), name: serverName() }
    const endpoint = await serveApi(base, options, deps, shutdown)
    await shutdown.start(new ProcessMonitor(base, { name: serverName(), clock: base.clock }))
    const probes = nodeProbes({ ...base, client, directory, roundTripMs: options.roundTripMs })
    await shutdown.start(new SymptomReporter(base, probes, () => ({ server: serverName() })))
    return { endpoint, close: () => shutdown.run(), superseded: metadata.superseded }
  })
}
