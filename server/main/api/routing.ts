/** The two ways in which an API server reaches partitions: on its own machine, or on the storage nodes of a cluster. */

import type { Shutdown } from '../../base/async/shutdown.ts'
import type { Distance } from '../../base/network/network-timeouts.ts'
import type { AllTables } from '../../cluster/router/all-tables.ts'
import type { RpcClient } from '../../cluster/rpc/client.ts'
import type { PartitionDirectory } from '../../cluster/rpc/directory.ts'
import type { Tls } from '../../cluster/rpc/tls.ts'
import type { DetachedStores } from '../../cluster/state/detached-stores.ts'
import type { LeaderHost, WholeLeader } from '../../cluster/state/leaders.ts'
import { type Leaders, peers } from '../../cluster/state/leaders.ts'
import { partitionKey } from '../../cluster/state/records.ts'
import { KnownPlaces, onOneNode, overNodes, type Placement } from '../../cluster/state/tables/placement.ts'
import type { Peers } from '../../engine/replica/transactions/peers.ts'
import type { Common } from '../../gateway/service.ts'
import type { Definition } from '../../telemetry/definition.ts'
import { rpcClientMetrics } from '../../telemetry/node-metrics.ts'
import type { ClusterCommon } from '../adapters/cluster-clock.ts'

/** The name and zone of the storage node in embedded mode. */
export const LOCAL_NODE = 'local'
const EMBEDDED_INDEX_WAIT_MS = 1000

/** Finds a partition's leader in this process or another one. */
export type FindLeader = (partition: string) => WholeLeader | undefined

/** How a process reaches the partitions. */
export type Routing = {
  leaders: Leaders
  peers: Peers
  placement: Placement
  /** How long a read of a global index waits for earlier writes to reach the index. */
  indexWaitMs: number
  metrics(tables: AllTables): Definition[]
}

export type ClusterRoutingOptions = Distance & {
  zone: string
  /** The zone in which partitions are led while it is healthy. */
  homeZone?: string
  /** The number of partitions of a new table and of each of its global indexes. */
  partitions: number
  /** The number of replicas of each partition, if there are enough storage nodes. */
  replicas: number
  tls?: Tls
  indexWaitMs?: number
}

export type EmbeddedRoutingOptions = {
  /** The number of partitions of a new table and of each of its global indexes. */
  partitions: number
  /** If it is given, writes reach global indexes this much later, and reads do not wait for them. */
  indexLagMs?: number
}

export function embeddedRouting(
  base: Common,
  find: FindLeader,
  host: LeaderHost & { detachedStores?(): DetachedStores | undefined },
  { partitions, indexLagMs }: EmbeddedRoutingOptions,
): Routing {
  const detached = host.detachedStores?.()
  return {
    leaders: { find, hostOf: () => host, ...(detached && { detachedOn: () => detached }) },
    peers: peersOf(base, find),
    placement: onOneNode(LOCAL_NODE, partitions),
    indexWaitMs: indexLagMs === undefined ? EMBEDDED_INDEX_WAIT_MS : 0,
    metrics: () => [],
  }
}

export async function clusterRouting(
  base: ClusterCommon,
  { zone, homeZone, roundTripMs, tls, replicas, partitions, indexWaitMs = 0 }: ClusterRoutingOptions,
  shutdown: Shutdown,
): Promise<{ routing: Routing; client: RpcClient; directory: PartitionDirectory }> {
  const { openClusterClient } = await import('../adapters/cluster-client.ts')
  const here = { leader: () => undefined }
  const { client, directory, clocks } = openClusterClient(base, { zone, tls, here, roundTripMs }, shutdown)
  await directory.start()
  await shutdown.start(clocks)
  const routing = {
    leaders: directory,
    peers: peersOf(base, partition => directory.find(partition)),
    placement: overNodes(
      base.metadata,
      replicas,
      partitions,
      homeZone,
      new KnownPlaces(directory.replicas, base.clock),
    ),
    indexWaitMs,
    metrics: () => rpcClientMetrics(client),
  }
  return { routing, client, directory }
}

export function peersOf({ metadata }: Common, find: FindLeader): Peers {
  return peers(find, async partition => (await metadata.get(partitionKey(partition))) !== undefined)
}
