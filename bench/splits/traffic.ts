/** Requests for random items of a dataset, at a fixed rate or as fast as they are answered. */

import { Generator } from '../../server/tools/bench/generator/generator.ts'
import { encodeRequest, type Request } from '../client.ts'
import { anyPlace, below, type Dataset, itemText, keyText, TABLE } from '../disk/dataset.ts'
import { percentile } from '../statistics.ts'

export type Window = { seconds: number; requests: number; failures: number; p50: number; p99: number; max: number }

/** A fifth of the requests replace an item, and the others read one. */
export function mixed(dataset: Dataset): Request {
  const [collection, sk] = anyPlace(dataset)
  if (below(5) > 0) return ['GetItem', `{"TableName":"${TABLE}","Key":{${keyText(collection, sk)}}}`]
  return ['PutItem', `{"TableName":"${TABLE}","Item":${itemText(dataset, collection, sk, below(1e6))}}`]
}

/** A request that finds all of them busy waits, which counts as its latency. */
const CONNECTIONS = 256

export class Traffic {
  readonly #port: number
  readonly #next: () => Request
  readonly #keyId: string | undefined
  readonly #stopped = Promise.withResolvers<void>()
  #generator: Generator<'any'> | undefined
  #since = performance.now()

  constructor(port: number, next: () => Request, keyId?: string) {
    this.#keyId = keyId
    this.#port = port
    this.#next = next
  }

  /** Resolves when the traffic has been stopped. */
  atRate(rate: number): Promise<void> {
    return this.#run({ rate, connections: CONNECTIONS })
  }

  saturate(connections: number): Promise<void> {
    return this.#run({ connections })
  }

  stop(): void {
    this.#stopped.resolve()
  }

  /** Returns the requests that have ended since the last call. Latencies are in milliseconds. */
  takeWindow(): Window {
    const samples = this.#generator?.take() ?? []
    const seconds = (performance.now() - this.#since) / 1000
    this.#since = performance.now()
    const failed = samples.filter(({ error }) => error)
    if (failed.length > 0) console.error(`A request failed: ${failed[0]!.error}`)
    const sorted = Float64Array.from(samples, ({ ms }) => ms).sort()
    const [p50, p99] = [percentile(sorted, 0.5), percentile(sorted, 0.99)]
    return { seconds, requests: sorted.length, failures: failed.length, p50, p99, max: sorted.at(-1) ?? 0 }
  }

  async #run(pace: { rate?: number; connections: number }): Promise<void> {
    const encode = () => encodeRequest(this.#port, ...this.#next(), undefined, this.#keyId)
    this.#generator = await Generator.start({ ...pace, port: this.#port, choose: () => 'any', encode })
    await this.#stopped.promise
    await this.#generator.stop()
  }
}
