/** The equivalent of `RpcClient` on the simulated network. */
import type { Socket } from 'node:net'
import { untraced } from '../../../server/base/tracer.ts'
import { ChunkedResponses } from '../../../server/cluster/rpc/chunked-responses.ts'
import type { RpcCaller } from '../../../server/cluster/rpc/client.ts'
import { Connection } from '../../../server/cluster/rpc/connection.ts'
import { LIMITS } from '../../../server/cluster/rpc/limits.ts'
import type { StorageNode } from '../../../server/cluster/rpc/method.ts'
import { OlderCallers, type OlderCallersDeps, type Permit } from '../../../server/cluster/rpc/older-callers.ts'
import { ServerConnection, type ServerConnectionDeps } from '../../../server/cluster/rpc/server-connection.ts'
import type { Network } from './network.ts'
import type { Process } from './process.ts'

/** As in rpc/client.ts. */
const REST_MS = 100
const NOTHING = Buffer.alloc(0)

/** Keeps `asked` up to date with the calls in progress, by address. */
export function askerOf(process: Process, network: Network, asked: Map<string, string[]>): RpcCaller {
  const { clock } = process
  const ports = { limits: LIMITS, clock, tracer: untraced }
  const connections = new Map<string, Connection>()
  const unreachable = new Map<string, number>()
  const connect = (address: string) => {
    const connection = new Connection(ports, address)
    if (clock.monotonic() - (unreachable.get(address) ?? Number.NEGATIVE_INFINITY) < REST_MS) {
      connection.close('it could not be reached just now')
      return connection
    }
    connections.set(address, connection)
    const failed = (error: Error) => {
      cancel()
      unreachable.set(address, clock.monotonic())
      connection.close(error.message)
    }
    const cancel = clock.after(LIMITS.connectMs, () => failed(new Error('it does not answer')))
    const connected = (socket: Socket) => {
      cancel()
      unreachable.delete(address)
      connection.open(socket, NOTHING)
    }
    network.dial(process, address, connected, failed)
    return connection
  }
  return {
    ask(address, method, partition, question) {
      let connection = connections.get(address)
      if (!connection || connection.closed) connection = connect(address)
      const list = asked.get(address) ?? []
      asked.set(address, list)
      list.push(method.name)
      const answered = connection.ask(method, partition, question)
      const over = () => void list.splice(list.indexOf(method.name), 1)
      answered.then(over, over)
      return answered
    },
    isSlow: () => false,
  }
}

/** Answers others' calls, as `startRpcServer` does. Returns a function that closes it. */
export function answer(
  process: Process,
  network: Network,
  address: string,
  node: StorageNode,
  deps: OlderCallersDeps,
  router?: ServerConnectionDeps['router'],
): () => void {
  const { clock } = process
  const sendings = new ChunkedResponses(clock)
  const ports = { node, sendings, limits: LIMITS, clock, tracer: untraced, logger: deps.logger, router }
  const connections = new Set<ServerConnection>()
  const olderCallers = new OlderCallers(deps)
  const accept = (socket: Socket, permit?: Permit) => {
    const connection = new ServerConnection(ports, socket, NOTHING, permit)
    connections.add(connection)
    socket.once('close', () => connections.delete(connection))
  }
  network.listen(address, process, (from, reply) => {
    if (from.revision >= process.revision) return reply(accept)
    void olderCallers.admit(from.revision).then(permit => reply(permit && (socket => accept(socket, permit))))
  })
  return () => {
    network.unlisten(address, process)
    for (const connection of connections) void connection.close()
    sendings.closeAll()
  }
}
