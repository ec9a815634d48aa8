/**
 * Stores each partition's log in a JetStream stream. Streams are created and deleted here, but never reconfigured. See
 * ../README.md for the required NATS settings.
 */

import type { Clock } from '../../../base/clock.ts'
import { FatalError } from '../../../base/fatal-error.ts'
import { Periodic } from '../../../base/periodic.ts'
import { poll } from '../../../base/retry.ts'
import type { LogStore, Position } from '../log.ts'
import { POLL_MS, pollLogs } from '../poll.ts'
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

export class JetStreamLogStore implements LogStore {
  readonly isShared = true
  readonly #jetstream: JetStream
  readonly #options: JetStreamLogOptions
  readonly #logs = new Map<string, JetStreamLog>()
  readonly #partitions: Set<string>
  readonly #polling: Periodic

  /** Errors: LogUnavailable. */
  static async open(options: JetStreamLogOptions): Promise<JetStreamLogStore> {
    const jetstream = await JetStream.connect(options)
    try {
      const streams = await jetstream.names(`${options.prefix}.log.*`)
      return new JetStreamLogStore(
        jetstream,
        options,
        streams.map(stream => stream.slice(options.prefix.length + 1)),
      )
    } catch (error) {
      await jetstream.close()
      throw error
    }
  }

  private constructor(jetstream: JetStream, options: JetStreamLogOptions, partitions: string[]) {
    this.#jetstream = jetstream
    this.#options = options
    this.#partitions = new Set(partitions)
    void this.#watchConnection()
    this.#polling = new Periodic(options.clock, POLL_MS, () => this.#poll())
    this.#polling.start()
  }

  /** Errors: FatalError if the log was there before, and is gone; LogUnavailable. */
  async open(partition: string, base: Position): Promise<JetStreamLog> {
    let log = this.#logs.get(partition)
    if (!log) {
      await this.#ensureExists(partition, base)
      log = this.#logs.get(partition) ?? this.#log(partition)
      this.#logs.set(partition, log)
      this.#partitions.add(partition)
      await log.poll(base)
    }
    await log.refresh()
    return log
  }

  async drop(partition: string): Promise<void> {
    const log = this.#logs.get(partition)
    this.#logs.delete(partition)
    this.#partitions.delete(partition)
    await log?.close('the partition was dropped')
    await this.#jetstream.delete(this.#stream(partition))
  }

  partitions(): string[] {
    return [...this.#partitions]
  }

  size(): number {
    let sum = 0
    for (const { known } of this.#logs.values()) sum += known.sizes.total
    return sum
  }

  async close(): Promise<void> {
    this.#polling.stop()
    await Promise.all([...this.#logs.values()].map(log => log.close('the log is closed')))
    await this.#jetstream.close()
  }

  #stream(partition: string): string {
    return `${this.#options.prefix}-${partition}`
  }

  #subject(partition: string): string {
    return `${this.#options.prefix}.log.${partition}`
  }

  #log(partition: string): JetStreamLog {
    const { prefix, clock } = this.#options
    const names = {
      stream: this.#stream(partition),
      subject: this.#subject(partition),
      news: `${prefix}.news.${partition}`,
    }
    return new JetStreamLog(this.#jetstream, names, clock)
  }

  async #ensureExists(partition: string, base: Position): Promise<void> {
    const stream = this.#stream(partition)
    // This is read first, because another process may create and record the log during the lookup.
    const isMade = (await this.#options.made?.(partition)) ?? false
    if (await this.#exists(stream, isMade)) return
    if (isMade) throw new FatalError(`The stream ${stream} is gone from NATS, and with it the log of the partition.`)
    await this.#jetstream.create(stream, this.#subject(partition), this.#options.replicas, base + 1)
    // Other NATS servers may not know the new stream yet.
    await this.#exists(stream, true)
  }

  /** With `isMade`, the lookup is retried, because a restarted server may not know the stream yet. */
  async #exists(stream: string, isMade: boolean): Promise<boolean> {
    const schedule = { pauseMs: GONE_CHECK_MS, ...(isMade ? { limitMs: GONE_MS } : { attempts: 1 }) }
    return (await poll(this.#options.clock, schedule, () => this.#jetstream.state(stream))) !== undefined
  }

  #poll(): Promise<void> {
    return pollLogs(this.#logs.values(), this.#options.clock)
  }

  /** Polls after each reconnection, because notices were missed. */
  async #watchConnection(): Promise<void> {
    for await (const { type } of this.#jetstream.nats.status()) if (type === 'reconnect') void this.#poll()
  }
}
