/** Counts a partition's requests and samples their key hashes, to decide when and where to split. */
import { hashOfRow } from '../../../data/codec/key.ts'
import type { RecentRequests } from './recent-requests.ts'

/**
 * `requests` counts from this leader's start. Once there are enough recent hashes, `quantiles` divide them into equal
 * parts, and `middle` is their median.
 */
export type LoadSample = { requests: number; middle?: number; quantiles?: number[] }

/** Every nth request is sampled. */
const EVERY = 16
const SAMPLES = 128
const QUANTILES = 32
const HASH_SIZE = 4
/** Reading this many bytes costs about as much as one more request. */
const REQUEST_BYTES = 16 * 1024

export class LoadSampler {
  readonly #sample = new Uint32Array(SAMPLES)
  readonly #recent: RecentRequests | undefined
  #requests = 0

  constructor(recent?: RecentRequests) {
    this.#recent = recent
  }

  /** `key` is a row key or its prefix. A read of many `bytes` counts as several requests. */
  count(key: Buffer, bytes = 0): void {
    this.#recent?.note()
    this.#add(key, bytes)
  }

  /** Counts a row from another partition. No client waits for it, so background work does not yield to it. */
  countFed(key: Buffer): void {
    this.#add(key, 0)
  }

  #add(key: Buffer, bytes: number): void {
    const next = Math.floor(this.#requests / EVERY) + 1
    this.#requests += 1 + Math.floor(bytes / REQUEST_BYTES)
    if (this.#requests < next * EVERY || key.length < HASH_SIZE) return
    for (let place = next; place * EVERY <= this.#requests; place++) this.#sample[place % SAMPLES] = hashOfRow(key)
  }

  get requests(): number {
    return this.#requests
  }

  read(): LoadSample {
    if (this.#requests < EVERY * SAMPLES) return { requests: this.#requests }
    const sorted = this.#sample.toSorted()
    const quantiles = Array.from({ length: QUANTILES - 1 }, (_, at) => sorted[((at + 1) * SAMPLES) / QUANTILES]!)
    return { requests: this.#requests, middle: sorted[SAMPLES / 2], quantiles }
  }
}
