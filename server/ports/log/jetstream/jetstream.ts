/**
 * Stores each partition's log in a JetStream stream. Streams are created and deleted here, but never reconfigured. See
 * ../README.md for the required NATS settings.
 */

import type { Clock } from '../../../base/clock.ts'
import { poll } from '../../../base/retry.ts'
import { LogLost, type LogStore, type Position } from '../log.ts'
import { RemoteLogs } from '../remote-logs.ts'
import { JetStream, type NatsOptions } from './connection.ts'
import { JetStreamLog } from './partition.ts'

export type JetStreamLogOptions = NatsOptions & {
  /** The prefix of streams and subjects, made of letters, digits and dashes. */
  prefix: string
  replicas: number
  clock: Clock
  /** Reports whether a log was created before. Such a log is never created again. */
  made?: (partition: string) => Promise<boolean>
}

/** A stream that should exist is considered lost after this time. */
const GONE_MS = 5000
const GONE_CHECK_MS = 200

export class JetStreamLogStore extends RemoteLogs<JetStreamLog> implements LogStore {
  readonly #jetstream: JetStream
  readonly #options: JetStreamLogOptions
  /** These streams were not found in time, so later attempts look only once. */
  readonly #gone = new Set<string>()
  /** Until this monotonic time other lookups do not wait either, because all streams may be lost. */
  #hurriesUntil = Number.NEGATIVE_INFINITY

  /** Errors: LogUnavailable. */
  static async open(options: JetStreamLogOptions): Promise<JetStreamLogStore> {
    const jetstream = await JetStream.connect(options)
    try {
      const streams = await jetstream.names(`${options.prefix}.log.*`)
      const partitions = streams.map(stream => stream.slice(options.prefix.length + 1))
      return new JetStreamLogStore(jetstream, options, partitions)
    } catch (error) {
      await jetstream.close()
      throw error
    }
  }

  private constructor(jetstream: JetStream, options: JetStreamLogOptions, partitions: string[]) {
    super(options.clock, partitions)
    this.#jetstream = jetstream
    this.#options = options
    void this.#watchConnection()
    this.polling.start()
  }

  /** Errors: LogLost if the log was there before, and is gone; LogUnavailable. */
  async open(partition: string, base: Position, isRenewal = false): Promise<JetStreamLog> {
    let log = this.logs.get(partition)
    if (!log) {
      await this.#ensureExists(partition, base, isRenewal)
      log = this.add(partition, () => this.#log(partition))
      await log.poll(base)
      if (log.resume(log.end())) return log
    }
    await log.refresh()
    return log
  }

  async drop(partition: string): Promise<void> {
    await this.forget(partition)
    this.#gone.delete(this.#stream(partition))
    await this.#jetstream.delete(this.#stream(partition))
  }

  async close(): Promise<void> {
    this.polling.stop()
    await this.closeLogs()
    await this.#jetstream.close()
  }

  #stream(partition: string): string {
    return `${this.#options.prefix}-${partition}`
  }

  #subject(partition: string): string {
    return `${this.#options.prefix}.log.${partition}`
  }

  #log(partition: string): JetStreamLog {
    const { prefix, clock, roundTripMs } = this.#options
    const names = {
      stream: this.#stream(partition),
      subject: this.#subject(partition),
      news: `${prefix}.news.${partition}`,
    }
    return new JetStreamLog(this.#jetstream, names, clock, roundTripMs)
  }

  async #ensureExists(partition: string, base: Position, isRenewal: boolean): Promise<void> {
    const stream = this.#stream(partition)
    // This is read first, because another process may create and record the log during the lookup.
    const wasGone = this.#gone.has(stream)
    const isMade = wasGone || (!isRenewal && ((await this.#options.made?.(partition)) ?? false))
    const { clock } = this.#options
    if (await this.#exists(stream, isMade && !wasGone && clock.monotonic() > this.#hurriesUntil)) return
    if (isMade) {
      if (!wasGone) this.#hurriesUntil = clock.monotonic() + GONE_MS
      this.#gone.add(stream)
      throw new LogLost(`the stream ${stream} is gone from NATS`)
    }
    await this.#jetstream.create(stream, this.#subject(partition), this.#options.replicas, base + 1)
    // Other NATS servers may not know the new stream yet.
    await this.#exists(stream, true)
  }

  /** With `isMade`, the lookup is retried, because a restarted server may not know the stream yet. */
  async #exists(stream: string, isMade: boolean): Promise<boolean> {
    const schedule = {
      pauseMs: (attempts: number) => attempts * GONE_CHECK_MS,
      ...(isMade ? { limitMs: GONE_MS } : { attempts: 1 }),
    }
    return (await poll(this.#options.clock, schedule, () => this.#jetstream.state(stream))) !== undefined
  }

  /** Polls after each reconnection, because notices were missed. */
  async #watchConnection(): Promise<void> {
    for await (const { type } of this.#jetstream.nats.status()) if (type === 'reconnect') void this.poll()
  }
}
