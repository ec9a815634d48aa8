/**
 * Finds the pages of a B-tree that a statement is going to read, one level after the other.
 *
 * It reads the database file and ignores the WAL, so it sees each tree as it was at the last checkpoint. That is
 * enough: a page that has changed since was written lately and is in memory, and any other is still in the same place.
 */
import { PAGE_SIZE } from '../../layout/keyed-rows.ts'
import type { RowId } from '../../layout/row-ids.ts'
import {
  averageCellBytes,
  cellCount,
  childAt,
  childOfId,
  childOfKey,
  freeBytes,
  hasOverflow,
  holdsId,
  type IndexKey,
  isInner,
  isLeaf,
  overflowOf,
} from './btree-page.ts'

/** A task yields page numbers or other tasks, and continues when all of them are loaded or finished. */
export type Task<Result = void> = Generator<number[] | Task[], Result, void>

export interface LoadedPages {
  /** Returns a page that a task has yielded. The buffer is reused by the next call. */
  peek(page: number): Buffer | undefined
  /** Returns the number of inner levels of a tree, if it is known. */
  depthOf(root: number): number | undefined
  noteDepth(root: number, depth: number): void
  /** Notes that a page is going to grow or shrink, and returns whether it has lately done so before. */
  noteResize(page: number): boolean
}

/** `siblings` are the pages among which SQLite redistributes cells if the leaf overflows or becomes nearly empty. */
export type Leaf = { page: number; siblings: number[] }
type RowLeaf = Leaf & { ids: RowId[] }

/** These limits end the walk through a damaged file. */
const MAX_DEPTH = 20
const MAX_OVERFLOW_PAGES = 1024
const PAGES_PER_STEP = 16
/** SQLite rearranges a page if more than this is free. */
const NEARLY_EMPTY = (PAGE_SIZE * 2) / 3

export class Trees {
  readonly #pages: LoadedPages

  constructor(pages: LoadedPages) {
    this.#pages = pages
  }

  /** Loads the leaves of an index for its first or last `rows` entries from `from` to `to`, including both. */
  *index(root: number, from: IndexKey, to = from, rows = 1, reverse = false): Task<Leaf[]> {
    let level: Leaf[] = [{ page: root, siblings: [] }]
    for (let depth = 0; depth < MAX_DEPTH; depth++) {
      yield level.map(({ page }) => page)
      const next: Leaf[] = []
      for (const { page: number } of level) {
        const page = this.#inner(root, depth, number)
        if (!page) return level
        const [first, last] = [childOfKey(page, from, 'first'), childOfKey(page, to, 'last')]
        // The first leaf may contribute nothing, and each of the others may be half empty.
        const wanted = 1 + Math.ceil((rows * averageCellBytes(page)) / (PAGE_SIZE / 2))
        for (let n = 0; n <= last - first && next.length < wanted; n++)
          next.push(childOf(page, reverse ? last - n : first + n))
      }
      level = next
    }
    return []
  }

  /** Loads the leaves of a table that hold these IDs or would hold them. */
  *table(root: number, ids: RowId[]): Task<RowLeaf[]> {
    let level: RowLeaf[] = ids.length > 0 ? [{ page: root, siblings: [], ids }] : []
    for (let depth = 0; depth < MAX_DEPTH && level.length > 0; depth++) {
      yield level.map(({ page }) => page)
      const next: RowLeaf[] = []
      for (const parent of level) {
        const page = this.#inner(root, depth, parent.page)
        if (!page) return level
        let child: number | undefined
        for (const id of parent.ids) {
          // Adjacent rows usually have the same child.
          if (child === undefined || !holdsId(page, child, id))
            next.push({ ...childOf(page, (child = childOfId(page, id))), ids: [] })
          next.at(-1)!.ids.push(id)
        }
      }
      level = next
    }
    return []
  }

  /** Loads a whole tree, or as much of it as `budget` allows. It is called with a number of pages, and grants some. */
  *whole(root: number, budget: (pages: number) => number): Task {
    let level = [root]
    for (let depth = 0; depth < MAX_DEPTH && level.length > 0; depth++) {
      level.length = budget(level.length)
      const next: number[] = []
      for (let at = 0; at < level.length; at += PAGES_PER_STEP) {
        const step = level.slice(at, at + PAGES_PER_STEP)
        yield step
        for (const number of step) {
          const page = this.#inner(root, depth, number)
          if (!page) break
          for (let child = 0; child <= cellCount(page); child++) next.push(childAt(page, child))
        }
      }
      level = next
    }
  }

  /** Returns a loaded page unless it is a leaf. */
  #inner(root: number, depth: number, number: number): Buffer | undefined {
    if (this.#pages.depthOf(root) === depth) return undefined
    const page = this.#pages.peek(number)
    if (page && isLeaf(page)) this.#pages.noteDepth(root, depth)
    return page && isInner(page) ? page : undefined
  }

  /** Loads the overflow pages of the rows in loaded leaves. */
  *overflow(leaves: RowLeaf[]): Task {
    const chains: Task[] = []
    for (const { page: number, ids } of leaves) {
      const page = this.#pages.peek(number)
      if (!page || !isLeaf(page) || !hasOverflow(page)) continue
      for (const id of ids) {
        const overflow = overflowOf(page, id)
        if (overflow) chains.push(this.#chain(overflow.first, Math.min(overflow.count, MAX_OVERFLOW_PAGES)))
      }
    }
    if (chains.length > 0) yield chains
  }

  /** Each page names the next one. They are usually consecutive, so more are read ahead the longer that holds. */
  *#chain(first: number, count: number): Task {
    for (let [page, left, ahead] = [first, count, 4]; left > 0 && page > 0; ) {
      const run = Array.from({ length: Math.min(left, ahead) }, (_, n) => page + n)
      yield run
      let used = 0
      while (page === run[used]) {
        page = this.#pages.peek(page)?.readUInt32BE(0) ?? 0
        used += 1
      }
      left -= used
      ahead = used === run.length ? 4 * used : 1
    }
  }

  /** Loads the siblings of loaded leaves, unless those can certainly grow by `bytes`, or shrink if it is negative. */
  *siblings(leaves: Leaf[], bytes: number): Task {
    const isRearranged = (number: number) => {
      // After an earlier change, the page in the file no longer shows how much is free.
      if (this.#pages.noteResize(number)) return true
      const page = this.#pages.peek(number)
      return page !== undefined && (bytes > 0 ? bytes > freeBytes(page) : freeBytes(page) - bytes > NEARLY_EMPTY)
    }
    const pages = leaves.flatMap(({ page, siblings }) => (isRearranged(page) ? siblings : []))
    if (pages.length > 0) yield pages
  }
}

/** SQLite takes three adjacent children, which include this one. */
function childOf(parent: Buffer, child: number): Leaf {
  const last = cellCount(parent)
  const first = Math.max(0, Math.min(child - 1, last - 2))
  const siblings: number[] = []
  for (let other = first; other <= Math.min(last, first + 2); other++)
    if (other !== child) siblings.push(childAt(parent, other))
  return { page: childAt(parent, child), siblings }
}
