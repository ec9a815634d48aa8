/**
 * Measures the log alone, with direct appends to the cluster's NATS servers. Like a leader, it keeps one append in
 * flight for each stream and batches what arrives meanwhile.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { JetStream } from '../../server/ports/log/jetstream/connection.ts'
import type { Deployment } from './deployment.ts'
import type { Light } from './measures.ts'

/**
 * `rate` is the entries per second over all streams, timed from when each was due. Without it, they are sent one by
 * one.
 */
export type FloorTask = { streams: number; bytes: number; seconds: number; rate?: number }

const REPLICAS = 3
let made = 0

/** Errors: those of NATS. */
export async function logFloor({ cluster }: Deployment, { streams, bytes, seconds, rate }: FloorTask): Promise<Light> {
  const jetstream = await JetStream.connect({ servers: cluster.nats!.urls })
  try {
    const latencies: number[] = []
    const logs = await Promise.all(Array.from({ length: streams }, () => BareLog.make(jetstream, bytes)))
    const begin = performance.now()
    const end = begin + seconds * 1000
    for (let due = begin; due < end; ) {
      due = rate === undefined ? performance.now() : due + 1000 / rate
      if (due > performance.now()) await sleep(due - performance.now())
      const from = due
      const appended = logs[Math.floor(Math.random() * streams)]!.append()
      void appended.then(() => latencies.push(performance.now() - from))
      if (rate === undefined) await appended
    }
    await Promise.all(logs.map(log => log.drop()))
    latencies.sort((a, b) => a - b)
    const at = (share: number) => latencies[Math.floor(latencies.length * share)] ?? Number.NaN
    return { p50: at(0.5), p99: at(0.99) }
  } finally {
    await jetstream.close()
  }
}

export class BareLog {
  readonly #jetstream: JetStream
  readonly #stream: string
  readonly #bytes: number
  #waiting: (() => void)[] = []
  #working: Promise<void> | undefined
  /** The log has its first entry before the measurement begins. */
  #end = 1

  static async make(jetstream: JetStream, bytes: number): Promise<BareLog> {
    const stream = `floor-${process.pid}-${++made}`
    await jetstream.create(stream, `floor.${stream}`, REPLICAS, 1)
    // A new stream takes a moment to reach all servers.
    while ((await jetstream.send(`floor.${stream}`, 1, Buffer.alloc(bytes))).kind !== 'stored') await sleep(50)
    return new BareLog(jetstream, stream, bytes)
  }

  private constructor(jetstream: JetStream, stream: string, bytes: number) {
    this.#jetstream = jetstream
    this.#stream = stream
    this.#bytes = bytes
  }

  /** Resolves when the item is stored. */
  append(): Promise<void> {
    return new Promise(resolve => {
      this.#waiting.push(resolve)
      this.#working ??= this.#work()
    })
  }

  async drop(): Promise<void> {
    await this.#working
    await this.#jetstream.delete(this.#stream)
  }

  async #work(): Promise<void> {
    while (this.#waiting.length > 0) {
      const batch = this.#waiting.splice(0)
      const entry = Buffer.alloc(batch.length * this.#bytes, 'x')
      const outcome = await this.#jetstream.send(`floor.${this.#stream}`, this.#end + 1, entry)
      if (outcome.kind !== 'stored')
        throw new Error(`an append of the floor was not stored: ${JSON.stringify(outcome)}`)
      this.#end += 1
      for (const resolve of batch) resolve()
    }
    this.#working = undefined
  }
}
