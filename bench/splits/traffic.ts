/** Requests for random items of a dataset, at a fixed rate or as fast as they are answered. */
import { setTimeout as sleep } from 'node:timers/promises'
import { Connection, encodeRequest } from '../client.ts'
import { anyPlace, below, type Dataset, itemText, keyText, TABLE } from '../disk/dataset.ts'
import { percentile } from '../statistics.ts'

export type Request = [operation: string, body: string]
export type Window = { seconds: number; requests: number; failures: number; p50: number; p99: number; max: number }

/** A fifth of the requests replace an item, and the others read one. */
export function mixed(dataset: Dataset): Request {
  const [collection, sk] = anyPlace(dataset)
  if (below(5) > 0) return ['GetItem', `{"TableName":"${TABLE}","Key":{${keyText(collection, sk)}}}`]
  return ['PutItem', `{"TableName":"${TABLE}","Item":${itemText(dataset, collection, sk, below(1e6))}}`]
}

export class Traffic {
  readonly #port: number
  readonly #next: () => Request
  readonly #free: Connection[] = []
  #window = { since: performance.now(), latencies: [] as number[], failures: 0 }
  #isOver = false

  constructor(port: number, next: () => Request) {
    this.#port = port
    this.#next = next
  }

  /** Starts requests on time, however many are waiting. */
  async atRate(perSecond: number): Promise<void> {
    for (let due = performance.now(); !this.#isOver; due += 1000 / perSecond) {
      const waitMs = due - performance.now()
      if (waitMs > 0) await sleep(waitMs)
      void this.#send()
    }
  }

  async saturate(connections: number): Promise<void> {
    const loop = async () => {
      while (!this.#isOver) await this.#send()
    }
    await Promise.all(Array.from({ length: connections }, loop))
  }

  stop(): void {
    this.#isOver = true
  }

  /** Returns the requests that have ended since the last call. Latencies are in milliseconds. */
  takeWindow(): Window {
    const { since, latencies, failures } = this.#window
    this.#window = { since: performance.now(), latencies: [], failures: 0 }
    const sorted = Float64Array.from(latencies).sort()
    const [p50, p99] = [percentile(sorted, 0.5), percentile(sorted, 0.99)]
    return {
      seconds: (performance.now() - since) / 1000,
      requests: sorted.length,
      failures,
      p50,
      p99,
      max: sorted.at(-1) ?? 0,
    }
  }

  async #send(): Promise<void> {
    const request = encodeRequest(this.#port, ...this.#next())
    const start = performance.now()
    try {
      // The oldest connection is used, so that the server closes none as idle.
      const connection = this.#free.shift() ?? (await Connection.open(this.#port))
      await connection.send(request)
      this.#free.push(connection)
    } catch (error) {
      if (!this.#isOver && this.#window.failures++ === 0) console.error(`A request failed: ${(error as Error).message}`)
    }
    this.#window.latencies.push(performance.now() - start)
  }
}
