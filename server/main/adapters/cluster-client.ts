/** Opens the RPC client and the directory with which a process finds and calls storage nodes. */

import type { Shutdown } from '../../base/async/shutdown.ts'
import { type Distance, networkTimeouts } from '../../base/network/network-timeouts.ts'
import { RpcClient } from '../../cluster/rpc/client.ts'
import { ClockExchange } from '../../cluster/rpc/clock-exchange.ts'
import { PartitionDirectory, type PartitionDirectoryDeps } from '../../cluster/rpc/directory.ts'
import type { Tls } from '../../cluster/rpc/tls.ts'
import type { ClusterCommon } from './cluster-clock.ts'

export type ClusterClient = { client: RpcClient; directory: PartitionDirectory; clocks: ClockExchange }

/** `here` finds the partitions of this process, which need no RPC. */
export function openClusterClient(
  base: ClusterCommon,
  {
    zone,
    tls,
    here,
    roundTripMs,
    childNumber,
  }: Distance & { zone: string; childNumber?: number; tls: Tls | undefined; here: PartitionDirectoryDeps['here'] },
  shutdown: Shutdown,
): ClusterClient {
  const client = new RpcClient({ ...base, tls, roundTripMs })
  shutdown.add(() => client.close())
  const { leaderWaitMs } = networkTimeouts({ roundTripMs })
  const directory = new PartitionDirectory({ ...base, client, zone, here, leaderWaitMs })
  shutdown.add(() => directory.stop())
  return { client, directory, clocks: new ClockExchange({ ...base, client, directory, childNumber }) }
}
