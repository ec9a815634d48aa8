/** A storage node: it holds partitions and answers the calls of the cluster's other processes. */

import { isIPv6 } from 'node:net'
import { Shutdown, shutdownOnError } from '../base/async/shutdown.ts'
import { FatalError } from '../base/fatal-error.ts'
import type { Distance } from '../base/network/network-timeouts.ts'
import { AllTables } from '../cluster/router/all-tables.ts'
import { quorum } from '../cluster/rpc/methods/replicas.ts'
import type { AnyMethod } from '../cluster/rpc/methods.ts'
import { remoteNodeClient } from '../cluster/rpc/node-client.ts'
import { type RpcServer, type RpcServerOptions, startRpcServer } from '../cluster/rpc/server.ts'
import type { Tls } from '../cluster/rpc/tls.ts'
import { ProcessMonitor } from '../cluster/state/health/process-problems.ts'
import { DEFAULT_POOL } from '../cluster/state/records.ts'
import { onOneNode } from '../cluster/state/tables/placement.ts'
import type { PartitionHost } from '../cluster/storage-node/host.ts'
import { scrubSettingsFor } from '../cluster/storage-node/scrub/scrubber.ts'
import { FORMAT } from '../engine/store/format.ts'
import type { VectorSettings } from '../engine/vectors/vector-threads.ts'
import { endpointOf, type ListenOptions, listen } from '../gateway/http/listener.ts'
import { createStatusApp } from '../gateway/http/status.ts'
import type { Metadata } from '../ports/metadata/metadata.ts'
import type { Definition } from '../telemetry/definition.ts'
import { MergedMetrics } from '../telemetry/merged-metrics.ts'
import { groupMetrics, partitionMetrics, rpcClientMetrics, rpcServerMetrics } from '../telemetry/node-metrics.ts'
import { scraper } from '../telemetry/scrape.ts'
import { etcdMetrics, installationMetrics } from '../telemetry/service-metrics.ts'
import { openClusterClient } from './adapters/cluster-client.ts'
import { type ClusterCommon, clusterClock } from './adapters/cluster-clock.ts'
import { toNats } from './adapters/nats.ts'
import type { PublishOptions } from './adapters/publishers.ts'
import { type CommonOptions, openCommon, type RunningNode } from './common.ts'
import { loadReporter } from './load-reporter.ts'
import type { RecoveryAgent } from './storage/recovery-agent.ts'
import { createStorageHost, type StorageBackend, type StorageHostOptions } from './storage/storage-host.ts'
import { StoragePool, type StoragePoolOptions } from './workers/storage-pool.ts'

export type StorageOptions = CommonOptions &
  StoragePoolOptions &
  VectorSettings &
  Distance &
  /** `host` and `port` are the address of `GET /healthz`, `/readyz` and `/metrics`. */
  ListenOptions & {
    /** The unique and stable name under which the metadata knows this node's files. */
    node: string
    zone: string
    pool?: string
    /** The limit for copying replicas to this node, in MB per second. */
    copyRate?: number
    /** The limit for comparing replicas, in MB per second. 0 disables the comparison. */
    scrubRate?: number
    rpcHost: string
    rpcPort: number
    /** With `plain`, the certificates are used only for outgoing connections. */
    rpcTransport?: 'auto' | 'plain'
    metricsTokenFile?: string
    /** The `host` or `host:port` under which other processes reach the RPC port. */
    advertise?: string
    tls?: Tls
    /** The interval at which expired items are deleted. */
    sweepMs?: number
    publish?: PublishOptions
    /** The additional processes of a node are numbered from 1. */
    childNumber?: number
  }

/** `address` is the advertised RPC address. */
export type RunningStorage = RunningNode & { address: string }

/** Closing the node also closes the backend and the metadata. Errors: FatalError. */
export async function startStorage(
  options: StorageOptions,
  { metadata, agent, ...backend }: StorageBackend & { metadata: Metadata; agent?: RecoveryAgent },
): Promise<RunningStorage> {
  const { node, zone, logger } = options
  const shutdown = new Shutdown()
  return shutdownOnError(shutdown, async () => {
    const base = await openCommon(options, metadata, clusterClock(node, 'storage'), shutdown)
    shutdown.add(() => agent?.copy.stop())
    await agent?.opening()
    const watchPartitions = agent?.copy.watchPartitions.bind(agent.copy)
    const hasCrashed = () => agent?.hasCrashed === true
    const storage = await buildStorage(base, { ...options, watchPartitions, hasCrashed }, backend, shutdown)
    const onCrash = () => agent && (agent.hasCrashed = true)
    const pool = new StoragePool(base, storage.host, { ...options, onCrash })
    const stores = { metadata, log: backend.logService }
    const ownQuorum: typeof quorum = {
      ...quorum,
      async call(_, __, store) {
        const view = await stores[store]?.quorum?.()
        return view && !base.leaseKeeper.eventLoop.hasStalled ? view : null
      },
    }
    const own = [ownQuorum as AnyMethod, storage.clocks]
    const ofNode = (name: string) => own.find(method => method.name === name) ?? agent?.methodFor(name)
    const router = {
      methodFor: (name: string, partition: string) =>
        (partition === '' && ofNode(name)) || pool.methodFor(name, partition),
    }
    const rpc = await listenForCalls(options, { ...base, divert: pool.divert, node: storage.host, router })
    shutdown.add(() => rpc.close())
    const address = rpc.advertised
    const merged = new MergedMetrics(
      [
        ...storage.metrics,
        ...rpcServerMetrics(rpc),
        ...etcdMetrics('log', backend.logs),
        ...installationMetrics(metadata),
      ],
      storage.tables,
    )
    const metrics = async () => scraper(await merged.definitions())()
    let isClosing = false
    const ready = () => storage.host.isReady && !isClosing && !metadata.isLost?.()
    // The health endpoint comes first, so that a liveness probe does not mistake a long start for a failure.
    const server = await listen(
      createStatusApp({ ready, metrics, metricsTokenFile: options.metricsTokenFile }),
      options,
    )
    shutdown.add(() => server.close(0))
    await storage.start(address)
    shutdown.add(() => pool.stop())
    await pool.start(merged)
    await shutdown.start(loadReporter(base, merged, { node, folder: backend.folder, calls: () => pool.calls }))
    logger.info({ node, zone, address }, 'this storage node serves')
    const close = async () => {
      isClosing = true
      const hadLogs = storage.host.isReady && !storage.host.report().some(each => each.lacksLog || each.isAheadOfLog)
      await shutdown.run()
      if (!storage.host.hasUnsavedEntries && !pool.hasUnsavedEntries) await agent?.closed(hadLogs)
    }
    return { endpoint: endpointOf(server), address, close }
  })
}

/** Starts the RPC server. `advertised` is the address under which others reach it. Errors: FatalError. */
export async function listenForCalls(
  options: StorageOptions,
  deps: Omit<RpcServerOptions, 'host' | 'port' | 'tls'>,
): Promise<RpcServer & { advertised: string }> {
  const tls = options.rpcTransport === 'plain' ? undefined : options.tls
  const rpc = await startRpcServer({ ...deps, host: options.rpcHost, port: options.rpcPort, tls })
  try {
    return { ...rpc, advertised: advertised({ ...options, tls }, rpc.address) }
  } catch (error) {
    await rpc.close()
    throw error
  }
}

export type Storage = {
  host: PartitionHost
  /** The catalog gives the metrics their table names. */
  tables: AllTables
  metrics: Definition[]
  /** The RPC method that reports this node's clock. */
  clocks: AnyMethod
  /** Opens the partitions. The main process also registers the node with its address. Errors: FatalError. */
  start(address?: string): Promise<void>
}

/** Builds what every process of a storage node has. */
export async function buildStorage(
  base: ClusterCommon,
  options: StorageOptions & Pick<StorageHostOptions, 'watchPartitions' | 'hasCrashed'>,
  backend: StorageBackend,
  shutdown: Shutdown,
): Promise<Storage> {
  const { node, zone, pool = DEFAULT_POOL, copyRate, scrubRate, tls, sweepMs, publish, childNumber } = options
  const here = { leader: (partition: string) => host.leader(partition) }
  const { roundTripMs } = options
  const { client, directory, clocks } = openClusterClient(base, { zone, tls, here, roundTripMs, childNumber }, shutdown)
  const hostOptions: StorageHostOptions = {
    node,
    find: partition => directory.find(partition),
    nodeClient: remoteNodeClient(client, name => directory.addressOf(name)),
    copyRate,
    scrubbing: scrubSettingsFor(scrubRate),
    sweepMs,
    vectorMemoryMb: options.vectorMemoryMb,
    publish: await toNats(base, publish),
    childNumber,
    roundTripMs,
    watchPartitions: options.watchPartitions,
    hasCrashed: options.hasCrashed,
  }
  const { host, sources, start } = createStorageHost(base, backend, hostOptions, shutdown)
  const name = childNumber ? `${node} (process ${childNumber})` : node
  const observed = { name, node, appends: sources.appends, logs: backend.logs, files: sources.checkpoints }
  await shutdown.start(new ProcessMonitor(base, { ...observed, ...(!childNumber && { clock: base.clock }) }))
  await directory.start()
  await shutdown.start(clocks)
  const catalogDeps = { ...base, leaders: directory }
  const tables = await shutdown.start(new AllTables(catalogDeps, options.region, onOneNode(node, 1)))
  host.servedTables.catalog = tables
  return {
    host,
    tables,
    clocks: clocks.method,
    metrics: [...partitionMetrics({ ...sources, tables }), ...rpcClientMetrics(client), ...groupMetrics()],
    start: address => start({ node, address, zone, pool, role: 'storage', format: FORMAT }),
  }
}

/** Errors: FatalError, if the node listens on all addresses and advertises none. */
function advertised({ advertise, tls, rpcHost }: StorageOptions, address: string): string {
  const url = new URL(address)
  if (advertise === undefined && ['0.0.0.0', '::'].includes(rpcHost))
    throw new FatalError(
      `Other nodes cannot reach this one at ${rpcHost}: set --advertise to an address that they can reach.`,
    )
  const given = advertise !== undefined && isIPv6(advertise) ? `[${advertise}]` : advertise
  const [, host = url.hostname, port = url.port] = /^(.+?)(?::(\d+))?$/.exec(given ?? '') ?? []
  return `${tls ? 'https' : 'http'}://${host}:${port}`
}
