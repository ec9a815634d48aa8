/**
 * Finds out whether partitions have new entries or are in use, with one call per storage process and none per partition.
 * An end is known only while its leader has a valid lease and no write in progress. Without it, a consumer reads the
 * partition.
 */

import { Periodic } from '../../base/async/periodic.ts'
import type { Signal } from '../../base/async/signal.ts'
import { SingleFlight } from '../../base/async/single-flight.ts'
import { withTimeout } from '../../base/async/timeout.ts'
import type { Clock } from '../../base/clock.ts'
import type { Position } from '../../ports/log/log.ts'
import type { LeaderHost, Leaders } from '../state/leaders.ts'

/**
 * The end of a partition's log. `time` is from the leader's clock, and the leader gives no later write an earlier time.
 */
export type End = { position: Position; time: number }

export type PartitionEndsDeps = { leaders: Pick<Leaders, 'hostOf'>; clock: Clock }

type Wait = { partition: string; seen: Position | undefined; signal: Signal; resolve(end: Position | undefined): void }

/** A waiting consumer learns of an entry within this time. */
export const ROUND_MS = 200
/** The ends of a process that is slower than this count as unknown. */
const ANSWER_MS = 500
/** All partitions of a process that is slower than this count as in use. */
const USE_ANSWER_MS = 2000

export class PartitionEnds {
  readonly #deps: PartitionEndsDeps
  readonly #hosts = new WeakMap<LeaderHost, HostEnds>()
  readonly #waits = new Set<Wait>()
  readonly #rounds: Periodic

  constructor(deps: PartitionEndsDeps) {
    this.#deps = deps
    this.#rounds = new Periodic(deps.clock, ROUND_MS, () => this.#round())
  }

  /** Asks the processes that lead these partitions. The result has no end that was observed before this call. */
  async read(partitions: Iterable<string>): Promise<(partition: string) => End | undefined> {
    const answered = await this.#askHosts(partitions, ANSWER_MS, ends => ends.refresh().then(() => ends))
    return partition => answered.get(this.#hostOf(partition))?.of(partition)
  }

  /** Tells which of these partitions have lately had requests or entries. This is a hint, and false without a leader. */
  async readUse(partitions: Iterable<string>): Promise<(partition: string) => boolean> {
    const answered = await this.#askHosts(partitions, USE_ANSWER_MS, ends => ends.readUse())
    return partition => {
      const host = this.#hostOf(partition)
      return host !== undefined && (answered.get(host)?.has(partition) ?? true)
    }
  }

  /**
   * Waits until the partition's end is unknown or differs from `seen`, and returns it. Pass it to the next call after
   * reading the partition. An aborted wait ends with the next round.
   */
  changed(partition: string, seen: Position | undefined, signal: Signal): Promise<Position | undefined> {
    this.#rounds.start()
    return new Promise(resolve => this.#waits.add({ partition, seen, signal, resolve }))
  }

  /** Call this after the consumers have stopped. */
  stop(): void {
    this.#rounds.stop()
  }

  #hostOf(partition: string): LeaderHost | undefined {
    return this.#deps.leaders.hostOf?.(partition)
  }

  /** Asks each process that leads one of the partitions. Those that fail or are too slow are missing in the result. */
  async #askHosts<T>(
    partitions: Iterable<string>,
    limitMs: number,
    question: (ends: HostEnds) => Promise<T>,
  ): Promise<Map<LeaderHost | undefined, T>> {
    const hosts = new Set<LeaderHost | undefined>()
    for (const partition of partitions) hosts.add(this.#hostOf(partition))
    const answered = new Map<LeaderHost | undefined, T>()
    const ask = async (host: LeaderHost | undefined) => {
      if (!host) return
      const ends = this.#hosts.get(host) ?? new HostEnds(host)
      this.#hosts.set(host, ends)
      answered.set(host, await withTimeout(this.#deps.clock, limitMs, question(ends)))
    }
    await Promise.allSettled([...hosts].map(ask))
    return answered
  }

  async #round(): Promise<void> {
    if (this.#waits.size === 0) return this.stop()
    const waits = [...this.#waits]
    const endOf = await this.read(waits.map(({ partition }) => partition))
    for (const wait of waits) {
      const end = endOf(wait.partition)?.position
      if (end !== undefined && end === wait.seen && !wait.signal.aborted) continue
      this.#waits.delete(wait)
      wait.resolve(end)
    }
  }
}

/** The ends of the partitions that one process leads, as of its last answer. */
class HostEnds {
  readonly #ends = new Map<string, { end: Position | null; isInUse: boolean }>()
  readonly #calls: SingleFlight<void>
  #version = 0
  #time = 0

  constructor(host: LeaderHost) {
    this.#calls = new SingleFlight(async () => {
      const { version, time, isComplete, ends } = await host.ends(this.#version)
      if (isComplete) this.#ends.clear()
      for (const [partition, end, isInUse] of ends) this.#ends.set(partition, { end, isInUse })
      this.#version = version
      this.#time = time
    })
  }

  refresh(): Promise<void> {
    return this.#calls.run()
  }

  /** Returns the partitions that are in use. */
  async readUse(): Promise<Set<string>> {
    await this.refresh()
    const used = new Set<string>()
    for (const [partition, { isInUse }] of this.#ends) if (isInUse) used.add(partition)
    return used
  }

  of(partition: string): End | undefined {
    const position = this.#ends.get(partition)?.end ?? undefined
    return position === undefined ? undefined : { position, time: this.#time }
  }
}
