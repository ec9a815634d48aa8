/**
 * Searches one partition of a vector index. The thread proposes candidates with a lower bound of their cost. Their rows
 * are read in the order of these bounds, until no further one can beat the results.
 *
 * INV-X1  The score, the filter and the attributes of a result come from one row of the file, never from the cache.
 */
import { VectorReader } from '../../../data/codec/vector-row.ts'
import { compileCondition } from '../../../data/expression/condition.ts'
import { compileProjection } from '../../../data/expression/projection.ts'
import { type Item, setOwn } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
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
/** One turn of the event loop reads at most this many rows and about this many characters, which takes a millisecond. */
const SLICE_ROWS = 32
const SLICE_CHARACTERS = 128 * 1024
/** Printing a float takes as long as reading this many characters. */
const FLOAT_CHARACTERS = 200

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
    // The first number of candidates is nearly always enough.
    for (const count of [300 + 20 * topK, MAX_CANDIDATES]) {
      const candidates = await this.#deps.vectors.candidates({ vector, condition, count, limit: this.#limit })
      if ((await this.#read(candidates)) < count) break
    }
    return this.#results()
  }

  /** A row must cost less than this to become a result. */
  get #limit(): number {
    return this.#best[this.#request.topK - 1]?.cost ?? Infinity
  }

  /** Returns how many of the candidates were needed. */
  async #read({ bounds, keys, ends }: Candidates): Promise<number> {
    const { store, threads, checkReadable } = this.#deps
    const bytes = Buffer.from(keys.buffer)
    const isNeeded = (at: number) => at < bounds.length && bounds[at]! < this.#limit
    let next = 0
    while (isNeeded(next)) {
      const slice: Buffer[] = []
      for (let at = next; slice.length < SLICE_ROWS && isNeeded(at); at++)
        slice.push(bytes.subarray(ends[at - 1] ?? 0, ends[at]))
      await store.items.with(slice, () => threads.turn())
      checkReadable()
      let characters = 0
      for (const key of slice) {
        if (characters >= SLICE_CHARACTERS || !isNeeded(next)) break
        characters += this.#consider(key)
        next += 1
      }
    }
    return next
  }

  /** Returns the number of characters that were read. */
  #consider(key: Buffer): number {
    const name = key.toString('latin1')
    const image = this.#seen.has(name) ? undefined : this.#deps.store.reader.get(key)
    this.#seen.add(name)
    if (!image) return 0
    this.#deps.threads.rowsRead += 1
    const cost = this.#costOf(this.#reader.vectorOf(image.json))
    if (cost < this.#limit && this.#matches?.(parseJson<Item>(this.#reader.itemOf(image.json))) !== false) {
      const best = this.#best
      best.splice(best.findLastIndex(other => other.cost <= cost) + 1, 0, { cost, image })
      if (best.length > this.#request.topK) best.pop()
    }
    return image.json.length
  }

  async #results(): Promise<Neighbour[]> {
    const { attribute, dimensions } = this.#deps.vectors.index.vector!
    const { projection } = this.#request
    const project = projection && compileProjection(projection)
    const hasVector = projection?.some(path => path[0] === attribute)
    const projected = ({ json, size }: Image): Image => {
      const text = this.#reader.itemOf(json)
      if (!project) return { json: text, size: size - utf8Size(attribute) - 4 * dimensions }
      const whole = parseJson<Item>(text)
      if (hasVector) setOwn(whole, attribute, listOf(this.#reader.vectorOf(json)))
      const item = project(whole)
      return { json: JSON.stringify(item), size: itemSize(item) }
    }
    this.#deps.checkReadable()
    let [bytes, characters] = [0, 0]
    for (const result of this.#best) {
      characters += result.image.json.length + (hasVector ? FLOAT_CHARACTERS * dimensions : 0)
      if (characters > SLICE_CHARACTERS) {
        characters = 0
        await this.#deps.threads.turn()
      }
      result.image = projected(result.image)
      if ((bytes += result.image.size) > MAX_RESULT_BYTES) throw resultsTooLarge()
    }
    return this.#best
  }
}
