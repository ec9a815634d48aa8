/**
 * Finds rows of a snapshot's part by ascending keys. The objects and their lines are in the order of the keys, so each
 * search gallops forward from the previous one. A few keys need only a few objects, and many need each about once.
 */
import { rowKey } from '../../../data/codec/key.ts'
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import type { KeySchema } from '../../../data/model/schema.ts'
import type { ObjectStore } from '../../../ports/objects/objects.ts'
import { Damaged, getVerified, type ObjectRef } from './verified-objects.ts'

const LINE_END = 0x0a

export class RowFinder {
  readonly #store: ObjectStore
  readonly #refs: ObjectRef[]
  readonly #schema: KeySchema
  /** No later search can find a row before this line of this object. */
  #object = 0
  #line = 0
  #loaded: { number: number; rows: RowObject } | undefined
  /** The last keys of the objects ahead that a search has passed over. */
  readonly #lastKeys = new Map<number, Buffer | undefined>()

  constructor(store: ObjectStore, refs: ObjectRef[], schema: KeySchema) {
    this.#store = store
    this.#refs = refs
    this.#schema = schema
  }

  /** Returns the row's JSON. `key` must be greater than in the previous call. Errors: Damaged. */
  async find(key: Buffer): Promise<string | undefined> {
    const object = await gallop(this.#object, this.#refs.length, number => this.#endsBefore(number, key))
    if (object > this.#object) {
      for (const number of this.#lastKeys.keys()) if (number < object) this.#lastKeys.delete(number)
      ;[this.#object, this.#line] = [object, 0]
    }
    if (object === this.#refs.length) return undefined
    const rows = await this.#load(object)
    this.#line = await gallop(this.#line, rows.length, line => rows.keyAt(line).compare(key) < 0)
    return rows.keyAt(this.#line).equals(key) ? rows.jsonAt(this.#line) : undefined
  }

  /** An empty object answers as its predecessor does, so that the answers stay ordered. */
  async #endsBefore(number: number, key: Buffer): Promise<boolean> {
    if (number < this.#object) return true
    if (!this.#lastKeys.has(number)) this.#lastKeys.set(number, (await this.#load(number)).lastKey)
    const last = this.#lastKeys.get(number)
    return last ? last.compare(key) < 0 : this.#endsBefore(number - 1, key)
  }

  async #load(number: number): Promise<RowObject> {
    if (this.#loaded?.number === number) return this.#loaded.rows
    const ref = this.#refs[number]!
    const rows = new RowObject(ref.name, await getVerified(this.#store, ref), this.#schema)
    // A row that a search misses would count as an item that did not exist.
    const first = rows.lastKey && rows.keyAt(0)
    const previous = this.#lastKeys.get(number - 1)
    if (first && (first.compare(rows.lastKey!) > 0 || (previous && previous.compare(first) >= 0)))
      throw new Damaged(`the rows of ${ref.name} are not in the order of their keys`)
    this.#loaded = { number, rows }
    return rows
  }
}

/** The lines of one object. Only those that a search looks at are parsed. */
class RowObject {
  readonly #bytes: Buffer
  readonly #schema: KeySchema
  readonly #starts = [0]
  readonly #keys = new Map<number, Buffer>()

  constructor(name: string, bytes: Buffer, schema: KeySchema) {
    this.#bytes = bytes
    this.#schema = schema
    for (let end = bytes.indexOf(LINE_END); end >= 0; end = bytes.indexOf(LINE_END, end + 1)) this.#starts.push(end + 1)
    if (this.#starts.at(-1) !== bytes.length) throw new Damaged(`${name} ends within a row`)
  }

  get length(): number {
    return this.#starts.length - 1
  }

  get lastKey(): Buffer | undefined {
    return this.length === 0 ? undefined : this.keyAt(this.length - 1)
  }

  jsonAt(line: number): string {
    return this.#bytes.toString('utf8', this.#starts[line], this.#starts[line + 1]! - 1)
  }

  keyAt(line: number): Buffer {
    if (!this.#keys.has(line)) this.#keys.set(line, rowKey(this.#schema, parseJson<Item>(this.jsonAt(line))))
    return this.#keys.get(line)!
  }
}

/** Returns the first position from `from` on that is not before the target, or `end`. It tries 0, 1, 2, 4, 8 … ahead. */
async function gallop(from: number, end: number, isBefore: (at: number) => boolean | Promise<boolean>) {
  let [low, high] = [from, from]
  while (high < end && (await isBefore(high))) [low, high] = [high + 1, Math.min(end, high + Math.max(1, high - from))]
  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    if (await isBefore(middle)) low = middle + 1
    else high = middle
  }
  return low
}
