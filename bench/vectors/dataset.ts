/** The embeddings that embed.py writes, a larger set derived from them, and the true neighbours in both. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { randomOf } from '../../scripts/harness/random.ts'
import type { DistanceFunction } from '../../server/data/model/schema.ts'
import { dot } from '../../server/engine/vectors/distance.ts'

export const MODELS = ['paraphrase-MiniLM-L3-v2', 'all-MiniLM-L6-v2']
export const DISTANCES: DistanceFunction[] = ['COSINE', 'DOT_PRODUCT', 'EUCLIDEAN']
export const ITEMS = 100_000
export const MILLION = 1_000_000
export const TOP_K = 10
/** Recall is measured with this many of the queries. */
export const CHECKED = 200
/** An item's `part` is its number modulo 1000. A filter asks for a part below one of these. */
export const PARTS = [1000, 100, 10, 1]
const WIDTH = 384

/** The queries are embeddings of texts that are not among the items. */
export type Dataset = { items: Float32Array[]; queries: Float32Array[] }

/** The numbers of the nearest items, for each checked query. */
export type Neighbours = number[][]

export function readModel(folder: string, model: string): Dataset {
  const bytes = readFileSync(join(folder, `${model}.f32`))
  const floats = new Float32Array(bytes.buffer, bytes.byteOffset, bytes.length / 4)
  const rows = Array.from({ length: floats.length / WIDTH }, (_, i) => floats.subarray(i * WIDTH, (i + 1) * WIDTH))
  return { items: rows.slice(0, ITEMS), queries: rows.slice(ITEMS) }
}

/** Returns the true neighbours by `distance/part`. */
export function trueNeighbours({ items, queries }: Dataset): Record<string, Neighbours> {
  const squares = items.map(item => dot(item, item))
  const truth: Record<string, Neighbours> = {}
  for (const query of queries.slice(0, CHECKED)) {
    const products = items.map(item => dot(item, query))
    const costs = {
      COSINE: (i: number) => -products[i]! / Math.sqrt(squares[i]!),
      DOT_PRODUCT: (i: number) => -products[i]!,
      EUCLIDEAN: (i: number) => squares[i]! - 2 * products[i]!,
    }
    for (const distance of DISTANCES) {
      for (const part of PARTS) {
        truth[`${distance}/${part}`] ??= []
        truth[`${distance}/${part}`]!.push(lowest(ITEMS, i => (i % 1000 < part ? costs[distance](i) : Infinity)))
      }
    }
  }
  return truth
}

/** A text's 768 dimensions are its normalized embeddings by both models. An item is one text plus a part of another. */
export class Million {
  readonly queries: Float32Array[]
  readonly #texts: Float32Array[]
  readonly #others = new Uint32Array(MILLION)
  readonly #shares = new Float64Array(MILLION)
  readonly #vector = new Float32Array(2 * WIDTH)

  constructor(folder: string) {
    const [first, second] = MODELS.map(model => readModel(folder, model)) as [Dataset, Dataset]
    this.#texts = first.items.map((item, i) => joined(item, second.items[i]!))
    this.queries = first.queries.map((query, i) => joined(query, second.queries[i]!))
    const random = randomOf(1, 0)
    for (let i = 0; i < MILLION; i++) {
      this.#others[i] = random.below(ITEMS)
      this.#shares[i] = 0.3 + 0.6 * random.next()
    }
  }

  /** The next call reuses the result. */
  item(number: number): Float32Array {
    const [text, other, share] = [
      this.#texts[number % ITEMS]!,
      this.#texts[this.#others[number]!]!,
      this.#shares[number]!,
    ]
    for (let i = 0; i < text.length; i++) this.#vector[i] = text[i]! + share * other[i]!
    return this.#vector
  }

  /** Returns the true neighbours by cosine. An item's product follows from those of its two texts. */
  trueNeighbours(): Neighbours {
    const lengths = this.#shares.map((_, i) => Math.sqrt(dot(this.item(i), this.#vector)))
    return this.queries.slice(0, CHECKED).map(query => {
      const products = this.#texts.map(text => dot(text, query))
      return lowest(
        MILLION,
        i => -(products[i % ITEMS]! + this.#shares[i]! * products[this.#others[i]!]!) / lengths[i]!,
      )
    })
  }
}

export function recallOf(found: Neighbours, truth: Neighbours): number {
  const hits = truth.flatMap((numbers, query) => numbers.filter(number => found[query]!.includes(number)))
  return hits.length / truth.flat().length
}

/** Runs a slow step once, and keeps its result in a file for later runs. */
export async function once<T>(path: string, step: () => T | Promise<T>): Promise<T> {
  if (!existsSync(path)) writeFileSync(path, JSON.stringify(await step()))
  return JSON.parse(readFileSync(path, 'utf8'))
}

function joined(...parts: Float32Array[]): Float32Array {
  const whole = new Float32Array(parts.length * WIDTH)
  for (const [at, part] of parts.entries()) {
    const length = Math.sqrt(dot(part, part))
    for (let i = 0; i < WIDTH; i++) whole[at * WIDTH + i] = part[i]! / length
  }
  return whole
}

function lowest(count: number, costOf: (number: number) => number): number[] {
  let best: { number: number; cost: number }[] = []
  for (let number = 0; number < count; number++) {
    const cost = costOf(number)
    if (cost < (best[TOP_K - 1]?.cost ?? Infinity))
      best = [...best, { number, cost }].sort((a, b) => a.cost - b.cost).slice(0, TOP_K)
  }
  return best.map(({ number }) => number)
}
