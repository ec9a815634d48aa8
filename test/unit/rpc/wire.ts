/** Both ends of the wire in the test's process. */

import { silent } from '../../../server/base/logger.ts'
import { untraced } from '../../../server/base/tracer.ts'
import { RpcClient } from '../../../server/cluster/rpc/client.ts'
import { remoteLeader } from '../../../server/cluster/rpc/leader.ts'
import { type ConnectionLimits, LIMITS } from '../../../server/cluster/rpc/limits.ts'
import type { StorageNode } from '../../../server/cluster/rpc/method.ts'
import type { Divert } from '../../../server/cluster/rpc/process-preface.ts'
import { type RpcServer, startRpcServer } from '../../../server/cluster/rpc/server.ts'
import type { Tls } from '../../../server/cluster/rpc/tls.ts'
import type { WholeLeader } from '../../../server/cluster/state/leaders.ts'
import { clock } from '../replica/fakes.ts'
import { nodeWith } from './fakes.ts'

export type Wire = {
  server: RpcServer
  client: RpcClient
  /** The partition `p`, or another, as the client sees it. */
  remote(partition?: string): WholeLeader
  close(): Promise<void>
}

export type WireOptions = {
  node?: Partial<StorageNode>
  /** The client's limits, and the server's if they differ. */
  limits?: Partial<ConnectionLimits>
  serverLimits?: Partial<ConnectionLimits>
  divert?: Divert
  port?: number
  tls?: Tls
  /** The client's certificate, if it differs from the server's. */
  clientTls?: Tls
}

/** `leader` leads the partition `p`. */
export async function connect(leader: WholeLeader | undefined, options: WireOptions = {}): Promise<Wire> {
  const { limits = {}, serverLimits = limits, tls, clientTls = tls, port = 0 } = options
  const shared = { clock, tracer: untraced, logger: silent }
  const server = await startRpcServer({
    host: '127.0.0.1',
    port,
    divert: options.divert,
    tls,
    node: { ...nodeWith(leader), ...options.node },
    limits: { ...LIMITS, ...serverLimits },
    ...shared,
  })
  const client = new RpcClient({ tls: clientTls, limits: { ...LIMITS, ...limits }, ...shared })
  const close = async () => {
    client.close()
    await server.close()
  }
  return { server, client, remote: (partition = 'p') => remoteLeader(client, server.address, partition), close }
}
