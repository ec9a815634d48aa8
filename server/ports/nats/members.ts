/**
 * Finds out which NATS servers are up, with the rights of an ordinary client. There are two sources. The leader of a
 * stream knows when it last heard from each replica, which also reveals a server that runs but is cut off. Without a
 * majority there is no leader to ask, so each server is also pinged over a connection of its own. The monitoring
 * ports, if they are known, add what no client can see.
 */
import type { ClusterInfo } from '@nats-io/jetstream'
import { connect, type NatsConnection } from '@nats-io/transport-node'
import { withTimeout } from '../../base/async/timeout.ts'
import { systemClock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { natsTlsOption } from '../../base/network/nats-tls.ts'
import { type Distance, networkTimeouts } from '../../base/network/network-timeouts.ts'
import { addressOf, type Quorum, type QuorumMember, spareOf } from '../../base/network/quorum.ts'
import type { NatsPlace } from './link.ts'
import { type Membership, membershipOf, NatsMonitors } from './monitors.ts'

/** Leaders send a heartbeat every second. NATS reports the time since the last answer in nanoseconds. */
const SILENT_NS = 3e9
const BEHIND_ENTRIES = 5000
/** The cost of a reading must not grow with the number of streams. */
const SAMPLED_STREAMS = 6
/** Each added set of servers has one such stream, which shows all its members. */
const OF_SET = /-log-set-\d+$/
const LIST_MS = 30_000
/** JetStream's error code for a stream that does not exist. */
const STREAM_NOT_FOUND = 10_059
/** A server gives this name to a peer that it has not met since its own start. */
const UNNAMED = /^Server name unknown/

type Answer = { error?: { err_code: number }; streams?: string[] | null; cluster?: ClusterInfo }

/** `name` is the server's own once it has answered, and its address before that. */
export type Ping = { name: string; answers: boolean }

export type MembersOptions = NatsPlace &
  Distance & {
    /** The URLs of the monitoring ports. */
    monitors?: string[]
    /** The number of copies of a new stream. */
    replicas?: number
    logger?: Logger
  }

export class NatsMembers {
  readonly #place: MembersOptions
  readonly #subject: string
  readonly #timeoutMs: number
  readonly #monitors: NatsMonitors
  readonly #connections = new Map<string, NatsConnection>()
  readonly #names = new Map<string, string>()
  #streams: string[] = []
  #listedAt = Number.NEGATIVE_INFINITY
  #isClosed = false

  /** `subject` selects the streams that matter. Nothing is connected before the first reading. */
  constructor(place: MembersOptions, subject: string) {
    this.#place = place
    this.#subject = subject
    this.#timeoutMs = networkTimeouts(place).natsRequestMs
    this.#monitors = new NatsMonitors(place.monitors ?? [], this.#timeoutMs, place.logger, place.tls)
  }

  /** It never rejects, because a failed request is itself the finding. Readings must not overlap. */
  async read(): Promise<Quorum> {
    const { servers, replicas } = this.#place
    const pinging = servers.map(url => this.#ping(url))
    const [results, groups, views] = await Promise.all([
      Promise.allSettled(pinging),
      Promise.any(pinging)
        .then(nats => this.#groups(nats))
        .catch(() => [undefined]),
      this.#monitors.read(),
    ])
    const nameOf = (url: string) => this.#names.get(url) ?? addressOf(url)
    const pings = servers.map((url, i) => ({ name: nameOf(url), answers: results[i]!.status === 'fulfilled' }))
    const infos = results.flatMap(result => (result.status === 'fulfilled' && result.value.info) || [])
    const names = new Map(infos.map(info => [info.server_id, info.server_name]))
    const { zones } = this.#monitors
    const quorum = quorumOf(pings, groups, { ...membershipOf(views, names), replicas })
    return { ...quorum, ...(zones.length > 0 && { zones }) }
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.all([...this.#connections.values()].map(nats => nats.close()))
  }

  async #ping(url: string): Promise<NatsConnection> {
    const known = this.#connections.get(url)
    if (known && !known.isClosed()) {
      await withTimeout(systemClock, this.#timeoutMs, known.flush()).catch(error => {
        // The server may come back at another address.
        void known.close()
        throw error
      })
      return known
    }
    const { servers, tls } = this.#place
    const options = { reconnect: false, ignoreClusterUpdates: true, noAsyncTraces: true, timeout: this.#timeoutMs }
    const nats = await connect({ servers: [url], ...natsTlsOption(servers, tls), ...options })
    this.#connections.set(url, nats)
    this.#names.set(url, nats.info!.server_name)
    if (this.#isClosed) await nats.close()
    return nats
  }

  /** Returns the Raft groups of some streams, with undefined for each stream that does not answer. */
  async #groups(nats: NatsConnection): Promise<(ClusterInfo | undefined)[]> {
    if (this.#streams.length === 0) await this.#list(nats)
    const isDue = systemClock.monotonic() - this.#listedAt > LIST_MS
    const [results] = await Promise.all([
      Promise.allSettled(this.#streams.map(stream => this.#ask(nats, `INFO.${stream}`, {}))),
      // The previous list serves until NATS can list its streams again.
      isDue && this.#list(nats).catch(() => {}),
    ])
    return results.flatMap(result => {
      if (result.status === 'rejected') return [undefined]
      const { error, cluster } = result.value
      if (error) return error.err_code === STREAM_NOT_FOUND ? [] : [undefined]
      return cluster ? [cluster] : []
    })
  }

  async #list(nats: NatsConnection): Promise<void> {
    const { error, streams } = await this.#ask(nats, 'NAMES', { subject: this.#subject })
    if (error) throw new Error(`NATS cannot list its streams (error ${error.err_code})`)
    const ofSets = (streams ?? []).filter(stream => OF_SET.test(stream))
    this.#streams = [...new Set([...(streams ?? []).slice(0, SAMPLED_STREAMS), ...ofSets])]
    this.#listedAt = systemClock.monotonic()
  }

  async #ask(nats: NatsConnection, what: string, request: object): Promise<Answer> {
    return (await nats.request(`$JS.API.STREAM.${what}`, JSON.stringify(request), { timeout: this.#timeoutMs })).json()
  }
}

/** Combines the sources. The stream with the fewest usable replicas decides how many more servers may fail. */
export function quorumOf(
  pings: Ping[],
  groups: (ClusterInfo | undefined)[],
  { stopped = [], disagreement, replicas = pings.length }: Partial<Membership> & { replicas?: number } = {},
): Quorum {
  const halted = stopped.map((name): QuorumMember => ({ name, state: 'down', isStopped: true }))
  const corrected = (member: QuorumMember) => halted.find(({ name }) => name === member.name) ?? member
  const led = groups.flatMap(group => (group?.leader ? [membersOf(group, pings).map(corrected)] : []))
  const common = {
    service: 'NATS' as const,
    hasLeader: led.length === groups.length,
    ...(disagreement && { disagreement }),
  }
  if (led.length === 0) {
    const members = pings.map(({ name, answers }) => corrected({ name, state: answers ? 'up' : 'down' }))
    // All servers that are down may have copies of the same stream.
    const ofStream = Math.floor((replicas - 1) / 2) - members.filter(({ state }) => state === 'down').length
    return { ...common, members, spare: Math.min(spareOf(members), Math.max(0, ofStream)) }
  }
  const members = [...Map.groupBy([...led.flat(), ...halted], ({ name }) => name).values()]
    .map(views => views.find(({ state }) => state !== 'up') ?? views[0]!)
    .sort((a, b) => (a.name < b.name ? -1 : 1))
  return { ...common, members, spare: Math.min(...led.map(spareOf)) }
}

function membersOf({ leader, replicas = [] }: ClusterInfo, pings: Ping[]): QuorumMember[] {
  const followers = replicas.map(({ name, offline, active, current, lag = 0 }): QuorumMember => {
    if (UNNAMED.test(name)) return { name: /peerID: (\w+)/.exec(name)?.[0] ?? name, state: 'down' }
    const ping = pings.find(ping => ping.name === name)
    // A time of 0 means that a new leader has not heard from the replica yet.
    const isSilent = active === 0 && !current ? !ping?.answers : active > SILENT_NS
    if (offline || isSilent) return { name, state: ping?.answers ? 'behind' : 'down' }
    return { name, state: lag > BEHIND_ENTRIES ? 'behind' : 'up' }
  })
  return [{ name: leader!, state: 'up' }, ...followers]
}
