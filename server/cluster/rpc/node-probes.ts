/**
 * Measures how long each storage node takes to answer this API server. These times are the server's evidence of
 * impaired nodes (state/health/symptoms.ts).
 */
import type { Clock } from '../../base/clock.ts'
import type { Distance } from '../../base/network/network-timeouts.ts'
import { ENDLESS_MS, type Sampler } from '../state/health/symptoms.ts'
import type { LeaseKeeper } from '../state/lease-keeper.ts'
import type { RpcCaller } from './client.ts'
import type { PartitionDirectory } from './directory.ts'
import { standings } from './methods/replicas.ts'

export type NodeProbeDeps = Distance & {
  client: Pick<RpcCaller, 'ask'>
  directory: Pick<PartitionDirectory, 'nodes'>
  clock: Clock
  leaseKeeper: Pick<LeaseKeeper, 'eventLoop'>
}

/** A call on a new connection includes the handshakes of TCP, TLS and HTTP. */
const ROUND_TRIPS = 4

/** `ms` is undefined until the call has ended. */
type Probe = { sentAt: number; ms?: number }

/** The probe is a call that all versions answer without work and without queueing, so a busy node answers it quickly. */
export function nodeProbes({ client, directory, clock, leaseKeeper, roundTripMs = 0 }: NodeProbeDeps): Sampler {
  let probes = new Map<string, Probe>()
  /**
   * Returns the wait without the time in which this process was stalled, because that time says nothing about the node.
   */
  const waitOf = ({ sentAt }: Probe) => {
    const ms = clock.monotonic() - sentAt
    return ms - leaseKeeper.eventLoop.lateMs(ms) - ROUND_TRIPS * roundTripMs
  }
  const send = (address: string): Probe => {
    const probe: Probe = { sentAt: clock.monotonic() }
    client.ask(address, standings, '', []).then(
      () => (probe.ms = waitOf(probe)),
      () => (probe.ms = ENDLESS_MS),
    )
    return probe
  }
  return () => {
    const before = probes
    probes = new Map()
    return [...directory.nodes.values()].flatMap(({ node, address }) => {
      if (address === undefined) return []
      const last = before.get(node)
      probes.set(node, last && last.ms === undefined ? last : send(address))
      return last ? { node, sign: 'calls', ms: last.ms ?? waitOf(last) } : []
    })
  }
}
