/** Proxies for the calls that go to a storage node rather than to a partition's leader. */

import { NotLeading } from '../../engine/replica/errors.ts'
import type { CopyRequest, NodeClient } from '../../engine/replica/node-client.ts'
import { DETACHED_CALLS, type Detached, type DetachedStores } from '../state/detached-stores.ts'
import type { Reporters } from '../state/reports/replica-reports.ts'
import type { RpcCaller } from './client.ts'
import type { Method } from './method.ts'
import { detached } from './methods/detached.ts'
import {
  chain,
  copyClose,
  copyNext,
  copyOpen,
  digest,
  distrust,
  expect,
  quorum,
  report,
  standings,
  succeed,
} from './methods/replicas.ts'

/** Undefined while the node is not known. */
export type AddressOf = (node: string) => string | undefined

export function remoteNodeClient(client: RpcCaller, addressOf: AddressOf): NodeClient {
  const ask = async <A, R>(node: string, method: Method<A, R>, partition: string, request: A) =>
    client.ask(known(node, addressOf(node)), method, partition, request)
  return {
    standings: (node, partitions) => ask(node, standings, '', partitions),
    copyStore: (node, partition, request = {}) => receive(client, known(node, addressOf(node)), partition, request),
    chain: (node, partition, position) => ask(node, chain, partition, position),
    digest: (node, partition, request) => ask(node, digest, partition, request),
    distrust: (node, partition, finding) => ask(node, distrust, partition, finding),
    expect: (node, partition) => ask(node, expect, partition, undefined),
    succeed: (node, partition, succession) => ask(node, succeed, partition, succession),
  }
}

export function remoteReporters(client: RpcCaller): Reporters {
  return {
    report: async ({ node, address }) => client.ask(known(node, address), report, '', undefined),
    async space(record) {
      return (await remoteDetachedStores(client, record.node, () => record.address).measure({})).space
    },
    quorum: async ({ node, address }, store) => client.ask(known(node, address), quorum, '', store),
  }
}

/** A call that names its partition reaches the process that has the replica, and the others reach the main process. */
export function remoteDetachedStores(client: RpcCaller, node: string, addressOf: AddressOf): DetachedStores {
  const proxyOf = (call: keyof DetachedStores) => async (request: Detached) =>
    client.ask(known(node, addressOf(node)), detached, call === 'freeze' ? request.partition : '', { ...request, call })
  return Object.fromEntries(DETACHED_CALLS.map(call => [call, proxyOf(call)])) as unknown as DetachedStores
}

function known(node: string, address: string | undefined): string {
  if (address === undefined) throw new NotLeading(`node ${node} is not there`)
  return address
}

async function* receive(
  client: RpcCaller,
  address: string,
  partition: string,
  request: CopyRequest,
): AsyncIterable<Uint8Array> {
  const sending = await client.ask(address, copyOpen, partition, request)
  try {
    while (true) {
      const chunk = await client.ask(address, copyNext, partition, sending)
      if (chunk === 'ended') return
      if (chunk !== 'soon') yield chunk
    }
  } finally {
    // The sender also closes a transfer that is no longer read.
    client.ask(address, copyClose, partition, sending).catch(() => {})
  }
}
