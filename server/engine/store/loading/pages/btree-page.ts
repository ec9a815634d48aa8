/**
 * Reads the pages of SQLite's B-trees, as https://www.sqlite.org/fileformat2.html describes them. A page may be
 * outdated or damaged, so any function may return nonsense or throw. The results only choose which pages are read.
 */
import { PAGE_SIZE } from '../../layout/keyed-rows.ts'
import type { RowId } from '../../layout/row-ids.ts'

const [INNER_INDEX, INNER_TABLE, LEAF_INDEX, LEAF_TABLE] = [2, 5, 10, 13]

/** An overflow page begins with the number of the next one. */
const OVERFLOW_BYTES = PAGE_SIZE - 4
/** These limits decide how much of a cell's payload stays in its page. */
const MIN_LOCAL = Math.floor(((PAGE_SIZE - 12) * 32) / 255) - 23
const MAX_LOCAL_OF_INDEX = Math.floor(((PAGE_SIZE - 12) * 64) / 255) - 23
const MAX_LOCAL_OF_TABLE = PAGE_SIZE - 35

/** The first columns of an index entry. */
export type IndexKey = (number | Uint8Array)[]

export function isInner(page: Buffer): boolean {
  return page[0] === INNER_INDEX || page[0] === INNER_TABLE
}

export function isLeaf(page: Buffer): boolean {
  return page[0] === LEAF_INDEX || page[0] === LEAF_TABLE
}

export function cellCount(page: Buffer): number {
  return page.readUInt16BE(3)
}

function cellAt(page: Buffer, cell: number): number {
  return page.readUInt16BE((isInner(page) ? 12 : 8) + 2 * cell)
}

/** An inner page has one more child than cells. */
export function childAt(page: Buffer, child: number): number {
  return page.readUInt32BE(child < cellCount(page) ? cellAt(page, child) : 8)
}

/** Returns the bytes of a leaf that cells do not use. */
export function freeBytes(page: Buffer): number {
  let free = page.readUInt16BE(5) - 8 - 2 * cellCount(page)
  for (let block = page.readUInt16BE(1), last = 0; block > last; last = block, block = page.readUInt16BE(block))
    free += page.readUInt16BE(block + 2)
  return free
}

export function averageCellBytes(page: Buffer): number {
  return (PAGE_SIZE - page.readUInt16BE(5)) / cellCount(page)
}

/** Returns the bytes that a row with this payload takes in a leaf of a table. */
export function bytesInLeaf(payload: number): number {
  return localBytes(payload, MAX_LOCAL_OF_TABLE)
}

function localBytes(payload: number, max: number): number {
  if (payload <= max) return payload
  const local = MIN_LOCAL + ((payload - MIN_LOCAL) % OVERFLOW_BYTES)
  return local <= max ? local : MIN_LOCAL
}

/** The offset after the last varint that was read. */
let end = 0

function varint(page: Buffer, at: number): number {
  let value = 0
  for (end = at; end < at + 8; ) {
    const byte = page[end++]!
    value = value * 128 + (byte & 0x7f)
    if (byte < 0x80) return value
  }
  return value * 256 + page[end++]!
}

/** Compares a varint with an ID. Both exceed the integers of JavaScript, so they are handled in two parts. */
function compareId(page: Buffer, at: number, id: RowId): number {
  let high = 0
  let low = 0
  for (end = at; end < at + 8; ) {
    const byte = page[end++]!
    high = high * 128 + (low >>> 24)
    low = ((low & 0xffffff) << 7) | (byte & 0x7f)
    if (byte < 0x80) return high - id[0] || low - id[1]
  }
  return high * 256 + (low >>> 23) - id[0] || (((low & 0x7fffff) << 8) | page[end++]!) - id[1]
}

/** Returns the first cell for which `isBelow` is false, or the number of cells. */
function search(page: Buffer, isBelow: (at: number) => boolean): number {
  let [low, high] = [0, cellCount(page)]
  while (low < high) {
    const middle = (low + high) >> 1
    if (isBelow(cellAt(page, middle))) low = middle + 1
    else high = middle
  }
  return low
}

/** Returns the child of a table's inner page that holds the ID. */
export function childOfId(page: Buffer, id: RowId): number {
  return search(page, at => compareId(page, at + 4, id) < 0)
}

/** Whether a child of a table's inner page holds the ID. */
export function holdsId(page: Buffer, child: number, id: RowId): boolean {
  const isBelow = (cell: number) => compareId(page, cellAt(page, cell) + 4, id) < 0
  return (child === cellCount(page) || !isBelow(child)) && (child === 0 || isBelow(child - 1))
}

/** Whether any row in a table's leaf has overflow pages. */
export function hasOverflow(page: Buffer): boolean {
  for (let cell = cellCount(page); cell-- > 0; ) if (varint(page, cellAt(page, cell)) > MAX_LOCAL_OF_TABLE) return true
  return false
}

/** Returns the overflow pages of a row in a table's leaf, or undefined if it has none or is missing. */
export function overflowOf(page: Buffer, id: RowId): { first: number; count: number } | undefined {
  const cell = search(page, at => {
    varint(page, at)
    return compareId(page, end, id) < 0
  })
  if (cell === cellCount(page)) return undefined
  const payload = varint(page, cellAt(page, cell))
  if (payload <= MAX_LOCAL_OF_TABLE || compareId(page, end, id) !== 0) return undefined
  const local = bytesInLeaf(payload)
  return { first: page.readUInt32BE(end + local), count: Math.ceil((payload - local) / OVERFLOW_BYTES) }
}

/** Returns the first or the last child of an index's inner page that can hold the key or be adjacent to it. */
export function childOfKey(page: Buffer, key: IndexKey, side: 'first' | 'last'): number {
  return search(page, at => compareEntry(page, at + 4, key) < (side === 'first' ? 0 : 1))
}

/** The sizes of the serial types below 10, which are NULL, six integers, a float, and the constants 0 and 1. */
const SIZES = [0, 1, 2, 3, 4, 6, 8, 8, 0, 0]

/** Compares an index entry with a key. They count as equal if they differ only on an overflow page. */
function compareEntry(page: Buffer, at: number, key: IndexKey): number {
  const local = localBytes(varint(page, at), MAX_LOCAL_OF_INDEX)
  const record = end
  let valueAt = record + varint(page, record)
  for (const part of key) {
    const type = varint(page, end)
    const size = SIZES[type] ?? (type - 12) >> 1
    const order =
      typeof part === 'number'
        ? numberAt(page, valueAt, type) - part
        : compareBytes(page, valueAt, size, record + local - valueAt, part)
    if (order !== 0) return Math.sign(order)
    valueAt += size
  }
  return 0
}

function numberAt(page: Buffer, at: number, type: number): number {
  if (type >= 8) return type - 8
  if (type === 7) return page.readDoubleBE(at)
  return type === 6 ? Number(page.readBigInt64BE(at)) : page.readIntBE(at, SIZES[type]!)
}

/** Only `available` of the value's `size` bytes are in the page. */
function compareBytes(page: Buffer, at: number, size: number, available: number, other: Uint8Array): number {
  const common = Math.min(size, available, other.length)
  for (let i = 0; i < common; i++) if (page[at + i] !== other[i]) return page[at + i]! - other[i]!
  return available < size && available < other.length ? 0 : size - other.length
}
