/** The JetStream requests that a log needs, each with a timeout. */

import {
  DiscardPolicy,
  JetStreamApiCodes,
  JetStreamApiError,
  type JetStreamManager,
  jetstreamManager,
  RetentionPolicy,
  StorageType,
  type StreamState,
} from '@nats-io/jetstream'
import { connect, createInbox, headers, type NatsConnection } from '@nats-io/transport-node'
import { keepAliveClock, systemClock } from '../../../base/clock.ts'
import { natsTlsOption } from '../../../base/nats-tls.ts'
import { type Distance, networkTimeouts } from '../../../base/network-timeouts.ts'
import { Periodic } from '../../../base/periodic.ts'
import { retry } from '../../../base/retry.ts'
import { withTimeout } from '../../../base/timeout.ts'
import { pack, unpack } from '../compression.ts'
import { type LoggedEntry, LogUnavailable, type Position } from '../log.ts'
import type { AppendOutcome } from './appender.ts'
import type { StreamLeadership } from './leader-pull.ts'
import { NearestServer } from './nearest-server.ts'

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
const RETRY_LIMIT_MS = 20_000
const RETRY_MS = 100
/** This much of `max_payload` is reserved for headers. */
const HEADERS_BYTES = 1024
const EXPECTED_LAST_SEQUENCE = 'Nats-Expected-Last-Sequence'
/** This header marks a compressed entry. */
const PACKED = 'Tavola-Packed'
const PAGE_ENTRIES = 1000
/** These status codes end a page. A lagging server answers with NOT_FOUND. */
const END_OF_BATCH = 204
const NOT_FOUND = 404

type StoredEntry = LoggedEntry & { isPacked: boolean }

export class JetStream {
  readonly nats: NatsConnection
  readonly #manager: JetStreamManager
  readonly #requestMs: number
  /** It runs only if the servers are in different sites. */
  #approaching: Periodic | undefined

  /** Errors: LogUnavailable. */
  static async connect({ servers, tls, roundTripMs }: NatsOptions): Promise<JetStream> {
    const common = { ...natsTlsOption(servers, tls), timeout: CONNECT_TIMEOUT_MS, pingInterval: PING_MS, maxPingOut: 2 }
    const nearest = roundTripMs ? new NearestServer(servers, common) : undefined
    try {
      const nats = await connect({
        servers,
        ...common,
        ...(nearest && { reconnectToServer: nearest.choose }),
        maxReconnectAttempts: -1,
        reconnectTimeWait: 200,
        reconnectJitter: 200,
        // A leader does not need its own append notices.
        noEcho: true,
        // Async traces would capture two stacks per append.
        noAsyncTraces: true,
      })
      const timeout = networkTimeouts({ roundTripMs }).natsRequestMs
      const jetstream = new JetStream(nats, await jetstreamManager(nats, { timeout, checkAPI: false }), timeout)
      if (nearest) await jetstream.#stayAt(nearest)
      return jetstream
    } catch (error) {
      throw new LogUnavailable(`NATS does not answer: ${(error as Error).message}`)
    }
  }

  private constructor(nats: NatsConnection, manager: JetStreamManager, requestMs: number) {
    this.nats = nats
    this.#manager = manager
    this.#requestMs = requestMs
  }

  async #stayAt(nearest: NearestServer): Promise<void> {
    // It fails only while the connection is lost, and the client then chooses another server anyway.
    const approach = () => withTimeout(systemClock, APPROACH_LIMIT_MS, nearest.approach(this.nats)).catch(() => {})
    await approach()
    this.#approaching = new Periodic(systemClock, APPROACH_MS, approach)
    this.#approaching.start()
  }

  /** The requests that show and move a stream's leader. Each is sent once. */
  leadership(stream: string): StreamLeadership {
    return {
      ownServer: () => this.nats.info?.server_name,
      members: async () => (await this.#manager.streams.info(stream)).cluster,
      stepDown: async preferred => {
        const request = JSON.stringify({ placement: { preferred } })
        await this.nats.request(`$JS.API.STREAM.LEADER.STEPDOWN.${stream}`, request, { timeout: this.#requestMs })
      },
    }
  }

  /** Lists the streams that match a subject. Errors: LogUnavailable. */
  names(subject: string): Promise<string[]> {
    return this.#retry(async () => {
      const names: string[] = []
      for await (const name of this.#manager.streams.names(subject)) names.push(name)
      return names
    })
  }

  /** Returns the state from the stream's leader, or undefined if the stream does not exist. Errors: LogUnavailable. */
  state(stream: string): Promise<StreamState | undefined> {
    return this.#retry(async () => {
      try {
        return (await this.#manager.streams.info(stream)).state
      } catch (error) {
        if (codeOf(error) === JetStreamApiCodes.StreamNotFound) return undefined
        throw error
      }
    })
  }

  /** Makes a stream whose first entry will be at `first`. Errors: LogUnavailable. */
  async create(stream: string, subject: string, replicas: number, first: Position): Promise<void> {
    const config = {
      name: stream,
      subjects: [subject],
      num_replicas: replicas,
      storage: StorageType.File,
      retention: RetentionPolicy.Limits,
      discard: DiscardPolicy.New,
      first_seq: first,
      // Entries are removed only by purging the start of the stream.
      deny_delete: true,
      allow_direct: true,
    }
    await this.#retry(() => this.#manager.streams.add(config))
  }

  /** Deletes the entries before `first`. Errors: LogUnavailable. */
  async purge(stream: string, first: Position): Promise<void> {
    await this.#retry(() => this.#manager.streams.purge(stream, { seq: first }))
  }

  /** Errors: LogUnavailable. */
  async delete(stream: string): Promise<void> {
    await this.#retry(() =>
      this.#manager.streams.delete(stream).catch(error => {
        if (codeOf(error) !== JetStreamApiCodes.StreamNotFound) throw error
      }),
    )
  }

  /** See `Transport.send`. */
  async send(subject: string, position: Position, bytes: Uint8Array): Promise<AppendOutcome> {
    const limit = (this.nats.info?.max_payload ?? Number.POSITIVE_INFINITY) - HEADERS_BYTES
    const isPacked = bytes.length > limit
    const payload = isPacked ? await pack(bytes) : bytes
    if (payload.length > limit)
      return {
        ...unknown(`an entry of ${bytes.length} bytes exceeds the limit of ${limit}; raise max_payload of nats-server`),
        final: true,
      }
    const header = headers()
    header.set(EXPECTED_LAST_SEQUENCE, String(position - 1))
    if (isPacked) header.set(PACKED, 'zstd')
    try {
      const options = { timeout: this.#requestMs, headers: header }
      return outcomeOf((await this.nats.request(subject, payload, options)).string(), position)
    } catch (error) {
      return unknown((error as Error).message)
    }
  }

  /** The entry that the stream's leader has at a position; undefined if it has none, or does not answer. */
  async entry(stream: string, position: Position): Promise<Uint8Array | undefined> {
    const message = await this.#manager.streams.getMessage(stream, { seq: position }).catch(() => null)
    return message?.header?.has(PACKED) ? unpack(message.data) : message?.data
  }

  /** Reads about `maxBytes` of entries from any replica. A lagging replica may return none. Errors: LogUnavailable. */
  page(stream: string, first: Position, maxBytes: number): Promise<LoggedEntry[]> {
    const request = JSON.stringify({ seq: first, batch: PAGE_ENTRIES, max_bytes: maxBytes })
    return this.#retry(async () => {
      const found = await this.#collect(`$JS.API.DIRECT.GET.${stream}`, request)
      return Promise.all(
        found.map(async ({ isPacked, position, bytes }) => ({
          position,
          bytes: isPacked ? await unpack(bytes) : bytes,
        })),
      )
    })
  }

  async close(): Promise<void> {
    this.#approaching?.stop()
    await this.nats.close()
  }

  /** Collects the responses to a batched direct get. */
  #collect(subject: string, request: string): Promise<StoredEntry[]> {
    return new Promise((resolve, reject) => {
      const found: StoredEntry[] = []
      const inbox = createInbox()
      const end = (error?: Error) => {
        clearTimeout(timer)
        subscription.unsubscribe()
        if (error) reject(error)
        else resolve(found)
      }
      const subscription = this.nats.subscribe(inbox, {
        callback: (error, { headers, data }) => {
          if (error) return end(error)
          if (headers?.code === END_OF_BATCH || headers?.code === NOT_FOUND) return end()
          if (headers?.code === 0)
            found.push({ position: Number(headers.get('Nats-Sequence')), bytes: data, isPacked: headers.has(PACKED) })
          else end(new Error(`${headers?.code} ${headers?.description}`))
        },
      })
      const timer = setTimeout(() => end(new Error('timeout')), this.#requestMs)
      this.nats.publish(subject, request, { reply: inbox })
    })
  }

  /** Retries a request until `RETRY_LIMIT_MS` has passed or the connection is closed. Errors: LogUnavailable. */
  #retry<T>(ask: () => Promise<T>): Promise<T> {
    const policy = { pauseMs: RETRY_MS, limitMs: RETRY_LIMIT_MS, retryIf: () => !this.nats.isClosed() }
    return retry(keepAliveClock, policy, ask).catch(error => {
      throw new LogUnavailable(`NATS does not answer: ${error.message}`)
    })
  }
}

function outcomeOf(answer: string, position: Position): AppendOutcome {
  const { seq, error } = JSON.parse(answer) as { seq?: number; error?: { err_code: number; description: string } }
  if (seq === position) return { kind: 'stored' }
  if (error?.err_code === JetStreamApiCodes.StreamWrongLastSequence) {
    const last = Number(/: (\d+)$/.exec(error.description)?.[1])
    // If the stream ends earlier, it has not caught up yet, and the append is retried.
    if (last >= position) return { kind: 'taken' }
  }
  return unknown(error?.description ?? `stored at ${seq} instead of ${position}`)
}

function unknown(reason: string) {
  return { kind: 'unknown' as const, reason }
}

function codeOf(error: unknown): number | undefined {
  return error instanceof JetStreamApiError ? error.code : undefined
}
