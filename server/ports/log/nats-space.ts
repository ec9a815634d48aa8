/**
 * Measures how full JetStream is. At `max_file_store`, its servers give up leading and take no entries, not even purges,
 * so Tavola must stay below that limit. NATS tells it only to the system account, which is why it is configured.
 *
 * The streams of each server are added up, because the total of the account keeps the last figure of a server that is
 * down. The fullest server counts.
 */
import type { JetStreamAccountStats } from '@nats-io/jetstream'
import type { Clock } from '../../base/clock.ts'
import { NatsLink, type NatsPlace } from '../nats/link.ts'
import { askJetStream, type ListedStream, listStreams } from '../nats/stream-list.ts'
import { LOG_OVERHEAD, type LogSpace, type LogSpaceReader } from './log-space.ts'

export type NatsSpaceOptions = NatsPlace & { prefix: string; replicas: number; limitBytes: number | undefined }

/** The next measurement is due before this rate, in bytes per millisecond, could use up the free space. */
const FASTEST_GROWTH = 500_000
const LEAST_MS = 500
const MOST_MS = 30_000
const MS_PER_STREAM = 10

export class NatsSpace implements LogSpaceReader {
  readonly #options: NatsSpaceOptions
  readonly #clock: Clock
  readonly #link: NatsLink
  #streams: ListedStream[] = []
  #cached: { until: number; space: LogSpace } | undefined

  constructor(options: NatsSpaceOptions, clock: Clock) {
    this.#options = options
    this.#clock = clock
    this.#link = new NatsLink(options, clock)
  }

  /** Errors: those of NATS. */
  async read(): Promise<LogSpace | undefined> {
    if (!this.#link.isUp) return undefined
    if (this.#cached && this.#clock.monotonic() < this.#cached.until) return this.#cached.space
    const limitBytes = this.#options.limitBytes ?? (await this.#accountLimit())
    const { streams, missing } = await listStreams(this.#link.connection!)
    // A stream that does not answer keeps its last size.
    this.#streams = [...streams, ...this.#streams.filter(({ stream }) => missing.includes(stream))]
    const { prefix } = this.#options
    // The limit of an account is shared by all servers.
    const used =
      this.#options.limitBytes === undefined && limitBytes !== undefined
        ? { usedBytes: this.#streams.reduce((sum, stream) => sum + spaceOf(stream, prefix), 0) }
        : fullestOf(spaceByServer(this.#streams, prefix))
    const { usedBytes } = used
    const safeMs = limitBytes === undefined ? MOST_MS : Math.min(MOST_MS, (limitBytes - usedBytes) / FASTEST_GROWTH)
    const until =
      this.#clock.monotonic() + Math.max(LEAST_MS, safeMs, (streams.length + missing.length) * MS_PER_STREAM)
    this.#cached = { until, space: { service: 'nats', ...used, limitBytes } }
    return this.#cached.space
  }

  close(): Promise<void> {
    return this.#link.close()
  }

  /** The limit of an account counts every replica. */
  async #accountLimit(): Promise<number | undefined> {
    const { limits } = await askJetStream<JetStreamAccountStats>(this.#link.connection!, 'INFO')
    return limits.max_storage > 0 ? limits.max_storage / this.#options.replicas : undefined
  }
}

/** Estimates what a stream takes on the disk of each of its servers. */
export function spaceOf({ subject, fileBytes }: ListedStream, prefix: string): number {
  return fileBytes * (subject.startsWith(`${prefix}.log`) ? LOG_OVERHEAD : 1)
}

export function spaceByServer(streams: ListedStream[], prefix: string): Map<string, number> {
  const used = new Map<string, number>()
  for (const stream of streams)
    for (const server of stream.servers) used.set(server, (used.get(server) ?? 0) + spaceOf(stream, prefix))
  return used
}

/** Names the fullest servers, unless all are equally full. */
export function fullestOf(used: Map<string, number>): Pick<LogSpace, 'usedBytes' | 'servers'> {
  const usedBytes = Math.max(0, ...used.values())
  const servers = [...used.keys()].filter(server => used.get(server) === usedBytes).sort()
  return servers.length < used.size ? { usedBytes, servers } : { usedBytes }
}
