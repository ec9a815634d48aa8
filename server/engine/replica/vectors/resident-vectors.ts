/**
 * Keeps the vectors of a replica in the memory of a thread. That memory is a cache of the store: it is filled from the
 * rows, follows the applied entries, and is never saved, copied or compared.
 */
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import { hashRange } from '../../../data/codec/range.ts'
import { vectorRowKey } from '../../../data/codec/vector-row.ts'
import { dynamo } from '../../../data/model/errors.ts'
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import type { IndexSchema, KeySchema } from '../../../data/model/schema.ts'
import type { Effect } from '../../partition/entry.ts'
import { LOADING } from '../../partition/vector-search.ts'
import type { Items } from '../../store/items.ts'
import type { RowRange } from '../../store/rows.ts'
import type { CandidateRequest, Candidates } from '../../vectors/vector-cache.ts'
import type { VectorThread, VectorThreads, VectorUsage } from '../../vectors/vector-threads.ts'
import { NotLeading } from '../errors.ts'

export type ResidentDeps = {
  partition: string
  table: KeySchema
  index: IndexSchema
  items: Pick<Items, 'scan'>
  /** Returns the number of rows in the store. */
  count(): number
  threads: VectorThreads
  clock: Clock
  logger: Logger
}

const PAGE = { limit: 256, maxBytes: 256 * 1024 }
/** If this many characters of rows wait for the thread, the cache is given up and later filled again. */
const MAX_QUEUED = 128 * 1024 * 1024
const RETRY_MS = 1000

type Cache = { thread: VectorThread; id: number; queued: number }

export class ResidentVectors {
  readonly index: IndexSchema
  readonly #deps: ResidentDeps
  readonly #usage: VectorUsage = { bytes: 0, vectors: 0, state: 'loading' }
  #cache: Cache | undefined
  /** While the vectors do not fit into the budget, this is the size at which they exceeded it. */
  #excess: { bytes: number; vectors: number } | undefined
  #cancelRetry = () => {}

  constructor(deps: ResidentDeps) {
    this.index = deps.index
    this.#deps = deps
    deps.threads.partitions.add(this.#usage)
    this.#open()
  }

  get isLoading(): boolean {
    return this.#usage.state === 'loading'
  }

  /** Passes on the effects of an applied entry, each of which has another key. */
  applied(effects: Effect[]): void {
    if (!this.#cache || effects.length === 0) return
    const rows = effects.flatMap(({ image }) => image?.json ?? [])
    const removed = effects.flatMap(({ key, image }) => (image ? [] : Buffer.from(key).toString('latin1')))
    void this.#change(this.#cache, rows, removed)
  }

  /** Errors: NotLeading while the vectors are being loaded; LimitExceededException if they do not fit. */
  async candidates(request: CandidateRequest): Promise<Candidates> {
    const cache = this.#cache
    if (this.#excess) throw this.#tooLarge()
    if (!cache || this.#usage.state !== 'ready') throw new NotLeading(LOADING)
    return cache.thread.call('candidates', cache.id, request).catch(error => {
      this.#failed(cache, error)
      throw new NotLeading(LOADING)
    })
  }

  close(): void {
    this.#drop()
    this.#cancelRetry()
    this.#deps.threads.partitions.delete(this.#usage)
  }

  #open(): void {
    const cache = { ...this.#deps.threads.assign(), queued: 0 }
    this.#cache = cache
    this.#excess = undefined
    this.#usage.state = 'loading'
    this.#load(cache).catch(error => this.#failed(cache, error))
  }

  /** A page is sent in the turn in which it is read, so the thread gets pages and effects in the order of the log. */
  async #load(cache: Cache): Promise<void> {
    const { table, index, items, threads } = this.#deps
    const range: RowRange = { ...hashRange(0, 2 ** 32), ...PAGE }
    let sent = cache.thread.call('open', cache.id, table, index)
    while (true) {
      const [read] = await Promise.all([items.scan(range), sent])
      await threads.turn()
      if (this.#cache !== cache) return
      const { rows, cut } = read()
      const texts = rows.map(({ json }) => json)
      sent = this.#change(cache, texts, [])
      if (!cut) break
      range.after = vectorRowKey(table, index, parseJson<Item>(texts.at(-1)!))
    }
    await sent
    if (this.#cache === cache) this.#usage.state = 'ready'
  }

  /** It never rejects. */
  async #change(cache: Cache, rows: string[], removed: string[]): Promise<void> {
    const length = [...rows, ...removed].reduce((sum, text) => sum + text.length, 0)
    try {
      if ((cache.queued += length) > MAX_QUEUED) throw new Error('the vector thread does not keep up with the writes')
      const { bytes, vectors } = await cache.thread.call('change', cache.id, rows, removed)
      cache.queued -= length
      if (this.#cache === cache) this.#count(bytes, vectors)
    } catch (error) {
      this.#failed(cache, error as Error)
    }
  }

  #count(bytes: number, vectors: number): void {
    const { threads, logger, partition } = this.#deps
    threads.bytes += bytes - this.#usage.bytes
    Object.assign(this.#usage, { bytes, vectors })
    if (threads.bytes <= threads.limit) return
    this.#excess = { bytes, vectors: Math.max(1, vectors) }
    this.#suspend()
    logger.error({ partition, index: this.index.name }, this.#tooLarge().message)
  }

  #failed(cache: Cache, error: Error): void {
    if (this.#cache !== cache) return
    const { logger, partition } = this.#deps
    this.#suspend()
    logger.warn({ err: error, partition }, 'the vectors of a partition must be loaded again')
  }

  /** Frees the memory, and loads the vectors again as soon as they are likely to fit. */
  #suspend(): void {
    const { threads, clock } = this.#deps
    this.#drop()
    this.#usage.state = 'unavailable'
    this.#cancelRetry = clock.after(RETRY_MS, () => {
      if (threads.bytes + this.#leastBytes() <= threads.limit) this.#open()
      else this.#suspend()
    })
  }

  /** Estimates the memory for the current rows. Each one that the last attempt did not reach needs at least its bits. */
  #leastBytes(): number {
    if (!this.#excess) return 0
    const { bytes, vectors } = this.#excess
    const count = Math.max(1, this.#deps.count())
    return count < vectors ? (bytes * count) / vectors : bytes + ((count - vectors) * this.index.vector!.dimensions) / 8
  }

  #drop(): void {
    const { threads } = this.#deps
    if (this.#cache) threads.release(this.#cache.thread, this.#cache.id)
    this.#cache = undefined
    threads.bytes -= this.#usage.bytes
    Object.assign(this.#usage, { bytes: 0, vectors: 0 })
  }

  #tooLarge(): Error {
    const limit = Math.round(this.#deps.threads.limit / 1_000_000)
    return dynamo(
      'LimitExceededException',
      `The vector index ${this.index.name} does not fit into the ${limit} MB that a process may use for vector indexes. Raise --vector-memory-mb, add storage nodes, or delete vectors.`,
    )
  }
}
