/**
 * Searches one partition of a vector index. The thread proposes candidates with a lower bound of their cost. Their rows
 * are read in the order of these bounds, until no further one can beat the results.
 *
 * INV-X1  The score, the filter and the attributes of a result come from one row of the file, never from the cache.
 */
import { VectorReader } from '../../../data/codec/vector-row.ts'
import { compileCondition } from '../../../data/expression/condition.ts'
import { compileProjection } from '../../../data/expression/projection.ts'
import { type AttributeValue, type Item, setOwn } from '../../../data/model/item.ts'
import { parseJson, printItem } from '../../../data/model/json.ts'
import { itemSize, utf8Size } from '../../../data/model/size.ts'
import { overloaded } from '../../../data/model/throttling.ts'
import { listOf } from '../../../data/model/vector.ts'
import { MAX_RESULT_BYTES, type Neighbour, resultsTooLarge, type SearchRequest } from '../../partition/vector-search.ts'
import type { Image } from '../../store/rows.ts'
import type { Store } from '../../store/store.ts'
import { costFrom } from '../../vectors/distance.ts'
import type { Candidates } from '../../vectors/vector-cache.ts'
import type { VectorThreads } from '../../vectors/vector-threads.ts'
import type { ResidentVectors } from './resident-vectors.ts'

export type SearchDeps = {
  store: Pick<Store, 'items' | 'reader'>
  vectors: ResidentVectors
  threads: VectorThreads
  /** Errors: NotLeading if the replica may not serve reads. */
  checkReadable(): void
}

/** A process throttles searches of partitions beyond this number. */
const MAX_SEARCHES = 256
/** If the bounds leave more candidates than this, the others are not read. */
const MAX_CANDIDATES = 10_000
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
  readonly #best: Neighbour[] = []
  /** The keys that have been read, as Latin-1 text. */
  readonly #seen = new Set<string>()

  constructor(deps: SearchDeps, request: SearchRequest) {
    const { dimensions, distance } = deps.vectors.index.vector!
    this.#deps = deps
    this.#request = request
    this.#reader = new VectorReader(dimensions)
    this.#costOf = costFrom(distance, this.#reader.decode(request.vector).slice())
    this.#matches = request.condition && compileCondition(request.condition)
  }

  async run(): Promise<Neighbour[]> {
    const { vector, condition, topK } = this.#request
    const { vectors } = this.#deps
    const request = { vector, condition, count: MAX_CANDIDATES }
    const first = await vectors.candidates({ ...request, limit: Infinity, topK })
    await this.#read(first)
    // The scan's own limit is too low if its best vectors were overestimated, or their rows have changed.
    if (this.#limit > first.limit && first.bounds.length < MAX_CANDIDATES)
      await this.#read(await vectors.candidates({ ...request, limit: this.#limit }))
    return this.#results()
  }

  /** A row must cost less than this to become a result. */
  get #limit(): number {
    return this.#best[this.#request.topK - 1]?.cost ?? Infinity
  }

  async #read({ bounds, keys, ends }: Candidates): Promise<void> {
    const { store, threads, checkReadable } = this.#deps
    const bytes = Buffer.from(keys.buffer)
    const isNeeded = (at: number) => at < bounds.length && bounds[at]! < this.#limit
    for (let next = 0; isNeeded(next); ) {
      const loaded: Buffer[] = []
      for (let at = next; loaded.length < LOADED_ROWS && isNeeded(at); at++)
        loaded.push(bytes.subarray(ends[at - 1] ?? 0, ends[at]))
      await store.items.with(loaded, () => threads.turn())
      for (const key of loaded) {
        if (!isNeeded(next)) return
        if (threads.isTurnOver) await threads.turn()
        checkReadable()
        this.#consider(key)
        next += 1
      }
    }
  }

  #consider(key: Buffer): void {
    const { store, threads } = this.#deps
    const name = key.toString('latin1')
    const image = this.#seen.has(name) ? undefined : store.reader.get(key)
    this.#seen.add(name)
    if (!image) return
    threads.rowsRead += 1
    const cost = this.#costOf(this.#reader.vectorOf(image.json))
    if (cost < this.#limit && this.#matches?.(parseJson<Item>(this.#reader.itemOf(image.json))) !== false) {
      const best = this.#best
      best.splice(best.findLastIndex(other => other.cost <= cost) + 1, 0, { cost, image })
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
    return this.#best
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
