/**
 * Measures the log alone, with direct appends to the cluster's NATS servers. Like a leader, it keeps one append in
 * flight for each log and batches what arrives meanwhile.
 */
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { systemClock } from '../../server/base/clock.ts'
import { JetStreamLogStore } from '../../server/ports/log/jetstream/jetstream.ts'
import type { LogStore, PartitionLog } from '../../server/ports/log/log.ts'
import type { Deployment } from './deployment.ts'
import type { Light } from './measures.ts'

/**
 * `rate` is the entries per second over all streams, timed from when each was due. Without it, they are sent one by
 * one.
 */
export type FloorTask = { streams: number; bytes: number; seconds: number; rate?: number }

const REPLICAS = 3

/** Errors: those of NATS. */
export async function logFloor({ cluster }: Deployment, { streams, bytes, seconds, rate }: FloorTask): Promise<Light> {
  const logs = await BareLogs.open(cluster.nats!.urls, streams, bytes)
  try {
    const latencies: number[] = []
    const begin = performance.now()
    const end = begin + seconds * 1000
    for (let due = begin; due < end; ) {
      due = rate === undefined ? performance.now() : due + 1000 / rate
      if (due > performance.now()) await sleep(due - performance.now())
      const from = due
      const appended = logs.append()
      void appended.then(() => latencies.push(performance.now() - from))
      if (rate === undefined) await appended
    }
    latencies.sort((a, b) => a - b)
    const at = (share: number) => latencies[Math.floor(latencies.length * share)] ?? Number.NaN
    return { p50: at(0.5), p99: at(0.99) }
  } finally {
    await logs.close()
  }
}

/** Appends without followers. The logs have a prefix of their own, so they share no stream with the cluster's. */
export class BareLogs {
  readonly #store: LogStore
  readonly #logs: BareLog[]

  static async open(servers: string[], count: number, bytes: number): Promise<BareLogs> {
    const store = await JetStreamLogStore.open({ servers, prefix: 'floor', replicas: REPLICAS, clock: systemClock })
    const logs: BareLog[] = []
    while (logs.length < count) logs.push(new BareLog(await store.open(randomUUID(), 0), bytes))
    return new BareLogs(store, logs)
  }

  private constructor(store: LogStore, logs: BareLog[]) {
    this.#store = store
    this.#logs = logs
  }

  /** Resolves when an item is stored in a random log. */
  append(): Promise<void> {
    return this.#logs[Math.floor(Math.random() * this.#logs.length)]!.append()
  }

  async close(): Promise<void> {
    await Promise.all(this.#logs.map(log => log.working))
    for (const name of this.#store.partitions()) await this.#store.drop(name)
    await this.#store.close()
  }
}

class BareLog {
  working: Promise<void> | undefined
  readonly #log: PartitionLog
  readonly #bytes: number
  readonly #waiting: (() => void)[] = []

  constructor(log: PartitionLog, bytes: number) {
    this.#log = log
    this.#bytes = bytes
  }

  append(): Promise<void> {
    return new Promise(resolve => {
      this.#waiting.push(resolve)
      this.working ??= this.#work()
    })
  }

  async #work(): Promise<void> {
    while (this.#waiting.length > 0) {
      const batch = this.#waiting.splice(0)
      await this.#log.append(Buffer.alloc(batch.length * this.#bytes, 'x'), this.#log.end())
      for (const resolve of batch) resolve()
    }
    this.working = undefined
  }
}
