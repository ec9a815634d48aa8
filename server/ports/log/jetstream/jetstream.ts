/** Stores the partitions' logs in JetStream. See ../README.md for the layout and the required NATS settings. */

import { Periodic } from '../../../base/async/periodic.ts'
import { poll } from '../../../base/async/retry.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import { systemRandom } from '../../../base/random.ts'
import { LogLost, type LogStore, type Position } from '../log.ts'
import type { Extent } from '../remote-log.ts'
import { RemoteLogs } from '../remote-logs.ts'
import { AppendGroups } from './append-groups.ts'
import { JetStream, type NatsOptions } from './connection.ts'
import { type ImpairedDeps, ImpairedServers } from './impaired/impaired-servers.ts'
import { NoticeSchedule } from './notices.ts'
import { JetStreamLog, type LogDeps } from './partition.ts'
import { Directory, type DirectoryOptions, inSet, OWN, type StreamId, zoneOf } from './places/directory.ts'
import { LogPlace } from './places/place.ts'
import { setFor } from './sets/layout.ts'
import { Spreader } from './sets/spreader.ts'
import { type NatsStreams, untilAnswered } from './streams.ts'

export type StoreOptions = DirectoryOptions & {
  clock: Clock
  logger?: Logger
  /** Reports whether a log was created before. Such a log is never created again. */
  made?: (partition: string) => Promise<boolean>
  /** Lists the logs that were created and are still needed. No log is created in a NATS that has none of them. */
  expected?: () => Promise<string[]>
  /** Reports whether a log may be created in, or moved to, a shared stream. By default it may. */
  mayShare?: (partition: string) => Promise<boolean>
  /** Returns the zone that should lead the stream of a new log. */
  zoneFor?: (partition: string) => Promise<string | undefined>
  /** The zone of this process, which keeps the leaders of that zone's streams there. */
  zone?: string
}

export type JetStreamLogOptions = NatsOptions &
  StoreOptions & {
    /** The `max_file_store` of the servers. */
    limitBytes?: number
    /** The interval at which loads are compared. Only tests set it. */
    roundMs?: number
  }

/** A log that should exist is considered lost after this time. */
const GONE_MS = 5000
const GONE_CHECK_MS = 200
/** A log gets this long to catch up with the applied position. */
const CATCH_UP = { pauseMs: 50, limitMs: 5000 }
/** The interval of the leaders' reminders and moves. */
const UPKEEP_MS = 5000
/** The leaders of this zone's streams are checked at this interval. */
const ZONE_CHECK_MS = 10_000

/** What is known of a log before NATS is asked. Only a `new` one may be created, because an empty log would hide a loss. */
type Expected =
  | 'new'
  /** It was created before. */
  | 'made'
  /** It was created before, and this process has already waited for it in vain. */
  | 'gone'

export class JetStreamLogStore extends RemoteLogs<JetStreamLog> implements LogStore {
  readonly #deps: LogDeps
  readonly #directory: Directory
  readonly #options: StoreOptions
  readonly #tasks: Periodic[]
  #spreader: Spreader | undefined
  #impaired: ImpairedServers | undefined
  /** These logs were not found in time, so later attempts look only once. */
  readonly #gone = new Set<string>()
  /** Until this monotonic time other lookups do not wait either, because all logs may be lost. */
  #skipWaitUntil = Number.NEGATIVE_INFINITY

  /** Errors: LogUnavailable. */
  static async open(options: JetStreamLogOptions): Promise<JetStreamLogStore> {
    const nats = await JetStream.connect(options)
    const store = await JetStreamLogStore.on(nats, options)
    const moveToSet = (partition: string, set: number) => store.moveToSet(partition, set)
    store.#spreader = new Spreader({ ...options, nats, directory: store.#directory, logs: store.logs, moveToSet })
    store.#spreader.start()
    nats.impaired = store.watchServers(nats)
    return store
  }

  /** The store closes the connection when it ends. Errors: LogUnavailable. */
  static async on(streams: NatsStreams, options: StoreOptions): Promise<JetStreamLogStore> {
    try {
      const directory = new Directory(streams, options)
      const partitions = await untilAnswered(streams, options.clock, () => directory.logs())
      return new JetStreamLogStore(streams, directory, options, partitions)
    } catch (error) {
      await streams.close()
      throw error
    }
  }

  private constructor(streams: NatsStreams, directory: Directory, options: StoreOptions, partitions: string[]) {
    const { clock } = options
    super(clock, partitions)
    this.#deps = { streams, clock, groups: new AppendGroups(clock), notices: new NoticeSchedule(clock) }
    this.#directory = directory
    this.#options = options
    const remind = () => {
      for (const log of this.logs.values()) log.remind()
    }
    this.#tasks = [
      this.polling,
      new Periodic(clock, UPKEEP_MS, remind),
      new Periodic(clock, UPKEEP_MS, () => this.move()),
      new Periodic(clock, ZONE_CHECK_MS, () => this.#pullLeaders()),
    ]
    for (const task of this.#tasks) task.start()
    // Notices were missed meanwhile, and NATS may have started on other volumes.
    streams.onReconnect(() => void this.pollEach(this.logs.values()))
  }

  /** Errors: LogLost if the log was there before, and is gone; LogUnavailable. */
  async open(partition: string, base: Position, isRenewal = false): Promise<JetStreamLog> {
    let log = this.logs.get(partition)
    if (!log) {
      const place = new LogPlace(partition, this.#deps.streams, this.#directory)
      const { first, end } = await this.#findOrCreate(partition, place, base, isRenewal)
      const isNew = !this.logs.has(partition)
      const subject = `${this.#options.prefix}.news.${partition}`
      const opened = this.add(partition, () => new JetStreamLog(partition, place, subject, this.#deps))
      if (isNew) opened.found(first, end)
      if (opened.end() < base) await this.#awaitPosition(opened, base)
      if (isNew && opened.resume(opened.end())) return opened
      log = opened
    }
    await log.refresh()
    return log
  }

  /**
   * The replica has applied more than the log shows. The server that answered may lag. If the log stays short, the
   * replica restores or refuses it.
   */
  async #awaitPosition(log: JetStreamLog, position: Position): Promise<void> {
    await poll(this.#deps.clock, CATCH_UP, () => log.poll().then(() => log.end() >= position))
  }

  async drop(partition: string): Promise<void> {
    await this.forget(partition)
    this.#gone.delete(partition)
    await this.#ask(() => this.#deps.streams.delete(this.#directory.address(OWN, partition).stream))
    await this.#ask(() => this.#directory.remove(partition))
  }

  get disconnectedMs(): number {
    return this.#deps.streams.disconnectedMs
  }

  zoneOf(partition: string): string | undefined {
    return zoneOf(this.logs.get(partition)?.streamId ?? OWN)
  }

  /** Moves the logs that this process leads from their own streams to shared ones, one at a time. */
  async move(): Promise<void> {
    const { logger } = this.#options
    for (const [partition, log] of this.logs) {
      try {
        const streamId = log.isMovable && log.streamId === OWN ? await this.#chooseStream(partition) : OWN
        if (streamId !== OWN && (await log.move(streamId)))
          logger?.info({ partition, stream: log.group }, 'a log was moved to a shared stream')
      } catch (err) {
        if (!log.over)
          logger?.warn({ err, partition }, 'a log was not moved to a shared stream; it will be tried again')
      }
    }
  }

  /** Moves a log that this process leads to its stream's sibling in a set of servers, and returns whether it has. */
  async moveToSet(partition: string, set: number): Promise<boolean> {
    const log = this.logs.get(partition)
    if (!log?.isMovable || log.streamId === OWN) return false
    const streamId = inSet(log.streamId, set)
    // The stream must exist before a fence names it.
    await this.#directory.ensure(streamId)
    return log.move(streamId)
  }

  /**
   * Begins to keep the leaders of streams away from impaired servers. The connection must report its appends to the
   * returned object.
   */
  watchServers(nats: ImpairedDeps['nats'], random = systemRandom): ImpairedServers {
    const streams = () => [...this.logs.values()].map(({ group }) => group)
    this.#impaired = new ImpairedServers({ ...this.#options, nats, random, directory: this.#directory, streams })
    this.#impaired.start()
    return this.#impaired
  }

  bottleneck(): string | undefined {
    return this.#spreader?.bottleneck
  }

  impairedServers(): { slow: string[]; separated: string[] } | undefined {
    return this.#impaired && { slow: this.#impaired.slow, separated: this.#impaired.separated }
  }

  /** Keeps the leaders of this zone's streams in it, which spreads the leaders over the servers. */
  async #pullLeaders(): Promise<void> {
    const { zone, logger } = this.#options
    if (zone === undefined) return
    const own = [...this.logs.values()].filter(({ streamId, isSilent }) => !isSilent && zoneOf(streamId) === zone)
    for (const stream of new Set(own.map(({ group }) => group))) {
      try {
        await this.#deps.streams.leadFrom(stream, zone)
      } catch (err) {
        logger?.debug({ err, stream }, "cannot check the leader of this zone's stream")
      }
    }
  }

  async close(): Promise<void> {
    for (const task of this.#tasks) task.stop()
    this.#spreader?.stop()
    this.#impaired?.stop()
    await this.closeLogs()
    await this.#deps.streams.close()
  }

  async #findOrCreate(partition: string, place: LogPlace, base: Position, isRenewal: boolean): Promise<Extent> {
    const { clock, made, replicas } = this.#options
    // 1. Ask the metadata first, because another process may create and record the log during the lookup.
    let expected: Expected = 'new'
    if (this.#gone.has(partition)) expected = 'gone'
    else if (!isRenewal && (await made?.(partition))) expected = 'made'

    // 2. Look for the log.
    const waits = expected === 'made' && clock.monotonic() > this.#skipWaitUntil
    const found = await this.#find(partition, place, expected, { waits })
    if (found) return found
    if (expected !== 'new') {
      if (expected === 'made') this.#skipWaitUntil = clock.monotonic() + GONE_MS
      this.#gone.add(partition)
      throw new LogLost(`the log of partition ${partition} is gone from NATS`)
    }

    // 3. Create it. Other NATS servers may not know a new stream at once.
    if (!isRenewal) await this.#checkHasOtherLogs()
    const streamId = await this.#chooseStream(partition)
    await this.#ask(() => place.create(base, streamId, replicas))
    return (await this.#find(partition, place, expected, { waits: true })) ?? this.#ask(() => place.locate())
  }

  /** The writes to a log in an emptied NATS would disappear when its volumes are put back. Errors: LogLost. */
  async #checkHasOtherLogs(): Promise<void> {
    const sample = [...this.logs.values()].find(log => log.isInUse && !log.isSilent)
    try {
      if (sample) return void (await sample.storedEnd())
    } catch (error) {
      if (!(error instanceof LogLost)) throw error
    }
    // The metadata is read before and after NATS, so that a log that is created or dropped meanwhile does not count.
    const { expected = async () => [] } = this.#options
    const before = new Set(await expected())
    if (before.size === 0) return
    const present = await this.#ask(() => this.#directory.logs())
    if (!present.some(log => before.has(log)) && (await expected()).some(log => before.has(log)))
      throw new LogLost('no log is created, because NATS has none of the existing ones')
  }

  /** With `waits`, the lookup is retried, because a restarted server may not know the log yet. */
  #find(
    partition: string,
    place: LogPlace,
    expected: Expected,
    { waits }: { waits: boolean },
  ): Promise<Extent | undefined> {
    const locate = () =>
      place.locate().catch(error => {
        if (!(error instanceof LogLost)) throw error
        return undefined
      })
    const look = async () => {
      const found = await locate()
      if (found || expected === 'new' || place.isShared) return found
      // Only the record in the directory may be lost.
      return (await this.#directory.search(partition)) === undefined ? undefined : locate()
    }
    const pauseMs = (attempts: number) => attempts * GONE_CHECK_MS
    const policy = waits ? { pauseMs, limitMs: GONE_MS } : { pauseMs, attempts: 1 }
    return poll(this.#deps.clock, policy, () => this.#ask(look))
  }

  async #chooseStream(partition: string): Promise<StreamId> {
    const { mayShare, zoneFor } = this.#options
    if (mayShare && !(await mayShare(partition))) return OWN
    const zone = await zoneFor?.(partition)
    return this.#ask(() => this.#directory.withRoom(zone, setFor(partition, this.#directory.layout.open)))
  }

  #ask<T>(ask: () => Promise<T>): Promise<T> {
    return untilAnswered(this.#deps.streams, this.#deps.clock, ask)
  }
}
