/**
 * Searches one partition of a vector index. The thread proposes candidates with a lower bound of their cost. Their rows
 * are read in the order of these bounds, until no further one can beat the results.
 *
 * INV-X1  The score, the filter and the attributes of a result come from one row of the store, never from the cache.
 */
import type { Clock } from '../../../base/clock.ts'
import { VectorReader } from '../../../data/codec/vector-row.ts'
import { compileCondition } from '../../../data/expression/condition.ts'
import { compileProjection } from '../../../data/expression/projection.ts'
import { type AttributeValue, type Item, setOwn } from '../../../data/model/item.ts'
import { parseJson, printItem } from '../../../data/model/json.ts'
import { itemSize, utf8Size } from '../../../data/model/size.ts'
import { overloaded } from '../../../data/model/throttling.ts'
import { listOf } from '../../../data/model/vector.ts'
import {
  cutShort,
  MAX_RESULT_BYTES,
  type Neighbour,
  resultsTooLarge,
  type SearchRequest,
} from '../../partition/vector-search.ts'
import type { Image } from '../../store/rows.ts'
import type { Store } from '../../store/store.ts'
import { costFrom, leastCost } from '../../vectors/distance.ts'
import type { Candidates } from '../../vectors/vector-cache.ts'
import type { VectorThreads } from '../../vectors/vector-threads.ts'
import type { ResidentVectors } from './resident-vectors.ts'

export type SearchDeps = {
  store: Pick<Store, 'items' | 'reader'>
  vectors: ResidentVectors
  threads: VectorThreads
  clock: Pick<Clock, 'monotonic'>
  /** Errors: NotLeading if the replica may not serve reads. */
  checkReadable(): void
}

/** A process throttles searches of partitions beyond this number. */
const MAX_SEARCHES = 256
/** A search holds the keys of this many candidates at a time. */
const PAGE = 10_000
/** A search that has read its first page is cut short at this age, so that it answers before its caller gives up. */
const MAX_SEARCH_MS = 3000
/** Vectors are hard to tell apart if a search reads more rows than this. */
const MANY_ROWS = { least: 1000, perResult: 30 }
/** The standard deviations between an estimate and its bound in a second scan; see `#doubt`. */
const CONFIDENCE = { crowded: 2.7, refuted: 4.5 }
/** The rows of this many candidates are loaded from the disk at once. */
const LOADED_ROWS = 32
/** A long vector is printed in parts of this many floats. */
const PRINTED_FLOATS = 256

/** Returns the nearest items first. Errors: NotLeading; LimitExceededException; ThrottlingException. */
export async function searchPartition(deps: SearchDeps, request: SearchRequest): Promise<Neighbour[]> {
  const { threads } = deps
  if (threads.searches >= MAX_SEARCHES) throw overloaded('server-queue')
  threads.searches += 1
  try {
    return await new Search(deps, request).run()
  } finally {
    threads.searches -= 1
  }
}

class Search {
  readonly #deps: SearchDeps
  readonly #request: SearchRequest
  readonly #reader: VectorReader
  readonly #costOf: (vector: Float32Array) => number
  readonly #matches: ((item: Item) => boolean) | undefined
  /** The best rows so far, nearest first. */
  readonly #best: (Neighbour & { key: string; bound: number })[] = []
  /** The first keys that have been read, as Latin-1 text. */
  readonly #seen = new Set<string>()
  readonly #leastCost: number

  constructor(deps: SearchDeps, request: SearchRequest) {
    const { dimensions, distance } = deps.vectors.index.vector!
    this.#deps = deps
    this.#request = request
    this.#reader = new VectorReader(dimensions)
    const query = this.#reader.decode(request.vector).slice()
    this.#costOf = costFrom(distance, query)
    this.#leastCost = leastCost(distance, query)
    this.#matches = request.condition && compileCondition(request.condition)
  }

  async run(): Promise<Neighbour[]> {
    const { vector, condition, topK } = this.#request
    const { vectors, threads, clock } = this.#deps
    const deadline = clock.monotonic() + MAX_SEARCH_MS
    const request = { vector, condition, count: PAGE }
    const first = await vectors.candidates({ ...request, limit: Infinity, topK })
    await this.#read(first, Infinity)
    const confidence = this.#doubt()
    // The scan's own limit is too low if its page was full, its best vectors were overestimated, or their rows have changed.
    let from = this.#limit > first.limit || confidence !== undefined ? 0 : undefined
    while (from !== undefined && this.#limit > this.#leastCost) {
      const page: Candidates = await vectors.candidates({ ...request, limit: this.#limit, from, confidence })
      if (!(await this.#read(page, deadline))) {
        threads.searchesCutShort += 1
        return cutShort(await this.#results())
      }
      from = page.next
    }
    return this.#results()
  }

  /**
   * Returns a higher confidence if the usual bounds may have hidden a neighbour. One bound in a hundred is too high. That
   * rarely matters, because most neighbours are much nearer than the last result. There are two exceptions:
   * - Similar vectors far from their centre have similar codes, so their bounds fail together. The results show that.
   * - In a crowd, all neighbours are about as near as the last result.
   */
  #doubt(): number | undefined {
    const refuted = this.#best.filter(({ cost, bound }) => cost < bound).length
    if (refuted > this.#best.length / 5) return CONFIDENCE.refuted
    return this.#seen.size > MANY_ROWS.least + MANY_ROWS.perResult * this.#request.topK ? CONFIDENCE.crowded : undefined
  }

  /** A row must cost less than this to become a result. */
  get #limit(): number {
    return this.#best[this.#request.topK - 1]?.cost ?? Infinity
  }

  /** Returns false if the deadline has left a candidate unread. It applies only once there is a result. */
  async #read({ bounds, keys, ends }: Candidates, deadline: number): Promise<boolean> {
    const { store, threads, clock, checkReadable } = this.#deps
    const bytes = Buffer.from(keys.buffer)
    const isNeeded = (at: number) => at < bounds.length && Math.max(bounds[at]!, this.#leastCost) < this.#limit
    for (let next = 0; isNeeded(next); ) {
      if (clock.monotonic() > deadline && this.#best.length > 0) return false
      const loaded: Buffer[] = []
      for (let at = next; loaded.length < LOADED_ROWS && isNeeded(at); at++)
        loaded.push(bytes.subarray(ends[at - 1] ?? 0, ends[at]))
      await store.items.with(loaded, () => threads.turn())
      for (const key of loaded) {
        if (!isNeeded(next)) return true
        if (threads.isTurnOver) await threads.turn()
        checkReadable()
        this.#consider(key, bounds[next]!)
        next += 1
      }
    }
    return true
  }

  #consider(key: Buffer, bound: number): void {
    const { store, threads } = this.#deps
    const name = key.toString('latin1')
    const image = this.#seen.has(name) ? undefined : store.reader.get(key)
    if (this.#seen.size < PAGE) this.#seen.add(name)
    if (!image) return
    threads.rowsRead += 1
    const cost = this.#costOf(this.#reader.vectorOf(image.json))
    if (cost < this.#limit && this.#matches?.(parseJson<Item>(this.#reader.itemOf(image.json))) !== false) {
      const best = this.#best
      // A vector that is written during the search can appear in two pages.
      if (best.some(other => other.key === name)) return
      best.splice(best.findLastIndex(other => other.cost <= cost) + 1, 0, { cost, image, key: name, bound })
      if (best.length > this.#request.topK) best.pop()
    }
  }

  async #results(): Promise<Neighbour[]> {
    const { attribute, dimensions } = this.#deps.vectors.index.vector!
    const { projection } = this.#request
    const project = projection && compileProjection(projection)
    const hasVector = projection?.some(path => path[0] === attribute)
    const projected = ({ json, size }: Image, vector: AttributeValue | undefined): Image => {
      const text = this.#reader.itemOf(json)
      if (!project) return { json: text, size: size - utf8Size(attribute) - 4 * dimensions }
      const whole = parseJson<Item>(text)
      if (vector) setOwn(whole, attribute, vector)
      const item = project(whole)
      return { json: printItem(item), size: itemSize(item) }
    }
    const { threads, checkReadable } = this.#deps
    checkReadable()
    let bytes = 0
    for (const result of this.#best) {
      const vector = hasVector ? await this.#printed(this.#reader.vectorOf(result.image.json)) : undefined
      if (threads.isTurnOver) await threads.turn()
      result.image = projected(result.image, vector)
      if ((bytes += result.image.size) > MAX_RESULT_BYTES) throw resultsTooLarge()
    }
    return this.#best.map(({ cost, image }) => ({ cost, image }))
  }

  async #printed(floats: Float32Array): Promise<AttributeValue> {
    const { threads } = this.#deps
    const L: AttributeValue[] = []
    while (L.length < floats.length) {
      if (threads.isTurnOver) await threads.turn()
      L.push(...listOf(floats.subarray(L.length, L.length + PRINTED_FLOATS)).L!)
    }
    return { L }
  }
}
