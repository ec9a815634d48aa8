/** The connection to NATS. See `NatsStreams` for what its methods promise. */

import {
  DiscardPolicy,
  JetStreamApiCodes,
  JetStreamApiError,
  type JetStreamManager,
  jetstreamManager,
  type MsgRequest,
  type Placement,
  type PurgeOpts,
  RetentionPolicy,
  StorageType,
} from '@nats-io/jetstream'
import { connect, createInbox, headers, type MsgHdrs, type NatsConnection } from '@nats-io/transport-node'
import { Periodic } from '../../../base/async/periodic.ts'
import { withTimeout } from '../../../base/async/timeout.ts'
import { systemClock } from '../../../base/clock.ts'
import { natsTlsOption } from '../../../base/network/nats-tls.ts'
import { type Distance, networkTimeouts } from '../../../base/network/network-timeouts.ts'
import { type ListedStreams, listStreams } from '../../nats/stream-list.ts'
import { pack, unpack } from '../compression.ts'
import { LogLost, LogUnavailable } from '../log.ts'
import type { ImpairedServers } from './impaired/impaired-servers.ts'
import { type SurveyedServer, surveyRoutes } from './impaired/route-survey.ts'
import type { RoutedNats } from './impaired/route-watch.ts'
import { LeaderPlacement } from './leader-placement.ts'
import { LeaderPull, type StreamLeadership } from './leader-pull.ts'
import { NearestServer } from './nearest-server.ts'
import { Requests } from './requests.ts'
import { ServerChoice } from './server-choice.ts'
import type { NatsServers } from './sets/stream-placer.ts'
import {
  type Address,
  type Message,
  type NatsStreams,
  type Publication,
  type Receipt,
  type StreamShape,
  type StreamState,
  unknown,
} from './streams.ts'

export type NatsOptions = Distance & {
  servers: string[]
  /** Paths of PEM files. */
  tls?: { caFile: string; certFile?: string; keyFile?: string }
}

const CONNECT_TIMEOUT_MS = 3000
/** The client switches servers after two unanswered pings. */
const PING_MS = 1000
/** The interval between searches for a nearer server, and the time limit of one. */
const APPROACH_MS = 5000
const APPROACH_LIMIT_MS = 10_000
/** This much of `max_payload` is reserved for headers. */
const HEADERS_BYTES = 1024
const EXPECTED = { stream: 'Nats-Expected-Last-Sequence', subject: 'Nats-Expected-Last-Subject-Sequence' }
/** This header marks a compressed message. */
const PACKED = 'Tavola-Packed'
const MOVED_TO = 'Tavola-Moved-To'
const PAGE_MESSAGES = 1000
/** These status codes end a page. A lagging server answers with NOT_FOUND. */
const END_OF_BATCH = 204
const NOT_FOUND = 404
/** JetStream's error code for a stream that exists with another configuration. */
const NAME_IN_USE = 10_058
/** JetStream's error code for a placement that no server matches. */
const NO_PEERS = 10_005

type Stored = { seq: number; data: Uint8Array; header: MsgHdrs | undefined }

export class JetStream implements NatsStreams, NatsServers, RoutedNats {
  connection = 0
  /** This object is told the durations of appends. It names the servers to which no leader is moved. */
  impaired: Pick<ImpairedServers, 'noteAppend' | 'avoided'> | undefined
  readonly #nats: NatsConnection
  readonly #reconnectListeners: (() => void)[] = []
  readonly #manager: JetStreamManager
  readonly #requests: Requests
  readonly #requestMs: number
  readonly #roundTripMs: number
  readonly #options: NatsOptions
  readonly #choice: ServerChoice
  readonly #placements = new Map<string, LeaderPlacement>()
  /** These two are used only if the servers are in different sites. */
  readonly #pulls = new Map<string, LeaderPull>()
  #approaching: Periodic | undefined
  /** The monotonic time at which the connection was lost. It is undefined while the connection is up. */
  #disconnectedAt: number | undefined

  /** Errors: LogUnavailable. */
  static async connect({ servers, tls, roundTripMs }: NatsOptions): Promise<JetStream> {
    const common = { ...natsTlsOption(servers, tls), timeout: CONNECT_TIMEOUT_MS, pingInterval: PING_MS, maxPingOut: 2 }
    const choice = new ServerChoice()
    const nearest = roundTripMs ? new NearestServer(servers, common, choice) : undefined
    try {
      const nats = await connect({
        servers,
        ...common,
        reconnectToServer: pool => choice.choose(pool),
        maxReconnectAttempts: -1,
        reconnectTimeWait: 200,
        reconnectJitter: 200,
        // A leader does not need its own append notices.
        noEcho: true,
        // Async traces would capture two stacks per append.
        noAsyncTraces: true,
      })
      const timeout = networkTimeouts({ roundTripMs }).natsRequestMs
      const manager = await jetstreamManager(nats, { timeout, checkAPI: false })
      const jetstream = new JetStream(nats, manager, { servers, tls, roundTripMs }, choice)
      if (nearest) await jetstream.#stayAt(nearest)
      return jetstream
    } catch (error) {
      throw new LogUnavailable(`NATS does not answer: ${(error as Error).message}`)
    }
  }

  private constructor(nats: NatsConnection, manager: JetStreamManager, options: NatsOptions, choice: ServerChoice) {
    this.#options = options
    this.#choice = choice
    this.#nats = nats
    this.#manager = manager
    this.#roundTripMs = options.roundTripMs ?? 0
    this.#requestMs = networkTimeouts(options).natsRequestMs
    this.#requests = new Requests(nats, this.#requestMs)
    void this.#followStatus()
  }

  async #followStatus(): Promise<void> {
    for await (const { type } of this.#nats.status()) {
      if (type === 'disconnect' || type === 'reconnect') this.connection += 1
      if (type === 'disconnect') this.#disconnectedAt ??= systemClock.monotonic()
      if (type !== 'reconnect') continue
      this.#disconnectedAt = undefined
      this.#requests.abandon('the connection was lost')
      for (const listener of this.#reconnectListeners) listener()
    }
  }

  get isClosed(): boolean {
    return this.#nats.isClosed()
  }

  get disconnectedMs(): number {
    return this.#disconnectedAt === undefined ? 0 : systemClock.monotonic() - this.#disconnectedAt
  }

  async #stayAt(nearest: NearestServer): Promise<void> {
    // It fails only while the connection is lost, and the client then chooses another server anyway.
    const approach = () => withTimeout(systemClock, APPROACH_LIMIT_MS, nearest.approach(this.#nats)).catch(() => {})
    await approach()
    this.#approaching = new Periodic(systemClock, APPROACH_MS, approach)
    this.#approaching.start()
  }

  get ownServer(): string | undefined {
    return this.#nats.info?.server_name
  }

  surveyRoutes(): Promise<SurveyedServer[]> {
    const { servers, tls } = this.#options
    return surveyRoutes(servers, natsTlsOption(servers, tls), this.#roundTripMs)
  }

  moveTo(address: string): Promise<void> {
    return withTimeout(systemClock, APPROACH_LIMIT_MS, this.#choice.move(this.#nats, address))
  }

  /** The requests that show and move a stream's leader. Each is sent once. */
  leadership(stream: string): StreamLeadership {
    return {
      ownServer: () => this.ownServer,
      isAvoided: server => this.impaired?.avoided.includes(server) ?? false,
      members: async () => (await this.#manager.streams.info(stream)).cluster,
      stepDown: async placement => {
        const subject = `$JS.API.STREAM.LEADER.STEPDOWN.${stream}`
        const request = JSON.stringify({ placement })
        const answer = await this.#nats.request(subject, request, { timeout: this.#requestMs })
        const { error } = answer.json<{ error?: { err_code: number; description: string } }>()
        if (error && error.err_code !== NO_PEERS) throw new Error(error.description)
        return !error
      },
    }
  }

  leadFrom(stream: string, zone: string): Promise<void> {
    const placement = this.#placements.get(stream) ?? new LeaderPlacement(this.leadership(stream), systemClock)
    this.#placements.set(stream, placement)
    return placement.check(zone)
  }

  get serverCount(): number {
    return Math.max(this.#options.servers.length, this.#nats.info?.connect_urls?.length ?? 0)
  }

  list(): Promise<ListedStreams> {
    return listStreams(this.#nats)
  }

  async place(stream: string, tags: string[]): Promise<void> {
    await this.#manager.streams.update(stream, { placement: { tags } as Placement })
  }

  async names(subject: string): Promise<string[]> {
    const names: string[] = []
    for await (const name of this.#manager.streams.names(subject)) names.push(name)
    return names
  }

  async state(stream: string): Promise<StreamState | undefined> {
    const info = await this.#requests.track(stream, this.#manager.streams.info(stream)).catch(unlessNotFound)
    if (!info) return undefined
    const { first_seq, last_seq, messages, num_subjects = 0 } = info.state
    return { first: first_seq, last: last_seq, messages, subjects: num_subjects }
  }

  async subjects(stream: string): Promise<string[]> {
    const info = await this.#manager.streams.info(stream, { subjects_filter: '>' }).catch(unlessNotFound)
    return Object.keys(info?.state.subjects ?? {})
  }

  async create({ stream, subject, replicas, first, keepsOnlyLast, tags }: StreamShape): Promise<void> {
    const config = {
      name: stream,
      subjects: [subject],
      num_replicas: replicas,
      storage: StorageType.File,
      retention: RetentionPolicy.Limits,
      discard: DiscardPolicy.New,
      first_seq: first,
      ...(keepsOnlyLast && { max_msgs_per_subject: 1 }),
      ...(tags && { placement: { tags } as Placement }),
      // Entries are removed only by purging.
      deny_delete: true,
      allow_direct: true,
    }
    await this.#manager.streams.add(config).catch(error => {
      if (codeOf(error) !== NAME_IN_USE) throw error
    })
  }

  async delete(stream: string): Promise<void> {
    this.#pulls.delete(stream)
    await this.#manager.streams.delete(stream).catch(unlessNotFound)
  }

  async purge(stream: string, { subject, before }: { subject?: string; before?: number }): Promise<void> {
    await this.#manager.streams.purge(stream, { filter: subject, seq: before } as PurgeOpts).catch(unlessNotFound)
  }

  publish(address: Address, publication: Publication): Promise<Receipt> {
    const send = () => this.#send(address, publication)
    if (this.#roundTripMs === 0 || !publication.expects?.last) return send()
    const { stream } = address
    const pull = this.#pulls.get(stream) ?? new LeaderPull(this.leadership(stream), systemClock, this.#roundTripMs)
    this.#pulls.set(stream, pull)
    return pull.around(send)
  }

  async #send({ stream, subject }: Address, { data, expects, movedTo }: Publication): Promise<Receipt> {
    const limit = (this.#nats.info?.max_payload ?? Number.POSITIVE_INFINITY) - HEADERS_BYTES
    const isPacked = data.length > limit
    const payload = isPacked ? await pack(data) : data
    if (payload.length > limit)
      return {
        ...unknown(`an entry of ${data.length} bytes exceeds the limit of ${limit}; raise max_payload of nats-server`),
        final: true,
      }
    const header = headers()
    if (expects) header.set(EXPECTED[expects.of], String(expects.last))
    if (isPacked) header.set(PACKED, 'zstd')
    if (movedTo) header.set(MOVED_TO, movedTo)
    const begunAt = systemClock.monotonic()
    let receipt: Receipt
    try {
      receipt = receiptOf((await this.#requests.send(stream, subject, payload, header)).string())
    } catch (error) {
      receipt = unknown((error as Error).message)
    }
    if (expects) this.impaired?.noteAppend(stream, systemClock.monotonic() - begunAt, receipt.kind !== 'unknown')
    return receipt
  }

  last({ stream, subject }: Address): Promise<Message | undefined> {
    return this.#get(stream, { last_by_subj: subject })
  }

  next({ stream, subject }: Address, from: number): Promise<Message | undefined> {
    return this.#get(stream, { seq: from, next_by_subj: subject } as MsgRequest)
  }

  async #get(stream: string, query: MsgRequest): Promise<Message | undefined> {
    const request = this.#manager.streams.getMessage(stream, query)
    const stored = await this.#requests.track(stream, request).catch(unlessNotFound)
    if (stored === undefined) throw new LogLost(`the stream ${stream} is gone from NATS`)
    return stored ? messageOf(stored) : undefined
  }

  async page({ stream, subject }: Address, from: number, maxBytes: number): Promise<Message[]> {
    const request = JSON.stringify({ seq: from, next_by_subj: subject, batch: PAGE_MESSAGES, max_bytes: maxBytes })
    return Promise.all((await this.#collect(`$JS.API.DIRECT.GET.${stream}`, request)).map(messageOf))
  }

  notify(subject: string, data: Uint8Array): void {
    if (!this.isClosed) this.#nats.publish(subject, data)
  }

  listen(subject: string, listener: (data: Uint8Array) => void): () => void {
    const subscription = this.#nats.subscribe(subject, {
      callback: (error, message) => {
        if (!error) listener(message.data)
      },
    })
    return () => subscription.unsubscribe()
  }

  onReconnect(listener: () => void): void {
    this.#reconnectListeners.push(listener)
  }

  async close(): Promise<void> {
    this.#approaching?.stop()
    await this.#nats.close()
    this.#requests.abandon('the connection is closed')
  }

  /** Collects the responses to a batched direct get. */
  #collect(subject: string, request: string): Promise<Stored[]> {
    return new Promise((resolve, reject) => {
      const found: Stored[] = []
      const inbox = createInbox()
      const end = (error?: Error) => {
        clearTimeout(timer)
        subscription.unsubscribe()
        if (error) reject(error)
        else resolve(found)
      }
      const subscription = this.#nats.subscribe(inbox, {
        callback: (error, { headers, data }) => {
          if (error) return end(error)
          if (headers?.code === END_OF_BATCH || headers?.code === NOT_FOUND) return end()
          if (headers?.code === 0) found.push({ seq: Number(headers.get('Nats-Sequence')), data, header: headers })
          else end(new Error(`${headers?.code} ${headers?.description}`))
        },
      })
      const timer = setTimeout(() => end(new Error('timeout')), this.#requestMs)
      this.#nats.publish(subject, request, { reply: inbox })
    })
  }
}

async function messageOf({ seq, data, header }: Stored): Promise<Message> {
  const movedTo = header?.get(MOVED_TO) || undefined
  return { sequence: seq, data: header?.has(PACKED) ? await unpack(data) : data, movedTo }
}

function receiptOf(answer: string): Receipt {
  const { seq, error } = JSON.parse(answer) as { seq?: number; error?: { err_code: number; description: string } }
  if (!error) return seq ? { kind: 'stored', sequence: seq } : unknown(`unexpected answer: ${answer}`)
  const last = error.err_code === JetStreamApiCodes.StreamWrongLastSequence && /: (\d+)$/.exec(error.description)
  return last ? { kind: 'refused', last: Number(last[1]) } : unknown(error.description)
}

function unlessNotFound(error: unknown): undefined {
  if (codeOf(error) !== JetStreamApiCodes.StreamNotFound) throw error
}

function codeOf(error: unknown): number | undefined {
  return error instanceof JetStreamApiError ? error.code : undefined
}
