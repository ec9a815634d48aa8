/** An ordered map in memory, whose copies share their unchanged parts. */
import sortedBtree from 'sorted-btree'
import type { Key, Span } from '../engines/engine.ts'

const BTree = sortedBtree.default

export class SortedRows<Value> {
  readonly #tree: InstanceType<typeof BTree<Key, Value>>

  constructor(tree = new BTree<Key, Value>(undefined, compare)) {
    this.#tree = tree
  }

  get size(): number {
    return this.#tree.size
  }

  get(key: Key): Value | undefined {
    return this.#tree.get(key)
  }

  set(key: Key, value: Value): void {
    this.#tree.set(key, value)
  }

  delete(key: Key): void {
    this.#tree.delete(key)
  }

  /** Takes constant time. */
  copy(): SortedRows<Value> {
    return new SortedRows(this.#tree.clone())
  }

  all(): [Key, Value][] {
    return this.#tree.toArray()
  }

  hasAny({ from, to }: Span): boolean {
    const first = this.#tree.getPairOrNextHigher(from)
    return first !== undefined && first[0] < to
  }

  /** Later changes do not affect a range that has begun. */
  *range({ from, to, reverse }: Span): Generator<[Key, Value]> {
    const tree = this.#tree.clone()
    for (const row of reverse ? tree.entriesReversed(to, undefined, true) : tree.entries(from)) {
      if (row[0] < from || row[0] >= to) return
      yield row
    }
  }
}

function compare(a: Key, b: Key): number {
  return a === b ? 0 : a < b ? -1 : 1
}
