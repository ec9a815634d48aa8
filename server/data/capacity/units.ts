/** Computes capacity units from item sizes in bytes. */
import { getOwn, type Item, setOwn } from '../model/item.ts'
import { parseJson } from '../model/json.ts'
import { sizeOf } from '../model/size.ts'
import type { TableRecord } from '../model/table.ts'

const READ_UNIT = 4096
const WRITE_UNIT = 1024

/**
 * Read units of one item, or of one page of a Query or Scan (the sum of its items' sizes): at least one, halved when
 * the read is eventually consistent. A missing item counts as 0 bytes.
 */
export function readUnits(bytes: number, consistent: boolean): number {
  const units = bytes <= READ_UNIT ? 1 : Math.ceil(bytes / READ_UNIT)
  return consistent ? units : units / 2
}

type Index = { vector?: { attribute: string; dimensions: number } }
type Sized = { json: string; size: number; item?: Item }

/** Returns the read units of one item of a table, which may be missing. */
export function itemReadUnits(table: TableRecord, image: Sized | undefined, consistent: boolean): number {
  return readUnits(billedSize(table.globalIndexes, image) ?? 0, consistent)
}

/** Returns the size by which an item is billed. An indexed vector counts 4 bytes per dimension, whatever its digits. */
export function billedSize(indexes: Index[], image: Sized | undefined): number | undefined {
  if (!image || !indexes.some(({ vector }) => vector)) return image?.size
  const item = image.item ?? parseJson<Item>(image.json)
  const counted = new Set<string>()
  let size = image.size
  for (const { vector } of indexes) {
    if (!vector || counted.has(vector.attribute)) continue
    const value = getOwn(item, vector.attribute)
    if (value?.L?.length !== vector.dimensions || value.L.some(({ N }) => N === undefined)) continue
    counted.add(vector.attribute)
    size += 4 * vector.dimensions - sizeOf(value)
  }
  return size
}

/** Returns the table's write units for a put, update or delete. A missing item has the size undefined. */
export function writeUnits(oldSize: number | undefined, newSize: number | undefined): number {
  return sizeUnits(Math.max(oldSize ?? 0, newSize ?? 0))
}

/**
 * Returns the write units of one index from the sizes of its entry before and after the write (undefined if absent).
 * `sameKey` means that the index key is unchanged, and `samePersisted` that the whole entry is.
 */
export function indexWriteUnits(
  oldSize: number | undefined,
  newSize: number | undefined,
  sameKey: boolean,
  samePersisted: boolean,
): number {
  if (oldSize === undefined) return newSize === undefined ? 0 : sizeUnits(newSize)
  if (newSize === undefined) return sizeUnits(oldSize)
  if (!sameKey) return sizeUnits(oldSize) + sizeUnits(newSize)
  return samePersisted ? 0 : sizeUnits(Math.max(oldSize, newSize))
}

/** Vector indexes are metered in bytes, of which each search and each changed row costs at least a kilobyte. */
export function billedVectorBytes(bytes: number): number {
  return Math.max(bytes, WRITE_UNIT)
}

function sizeUnits(bytes: number): number {
  return bytes <= WRITE_UNIT ? 1 : Math.ceil(bytes / WRITE_UNIT)
}

/** Write units: the table's own, and those of every index touched, by index name. Vector indexes count bytes. */
export type WriteUnits = { table: number; indexes: Record<string, number>; vectorBytes?: Record<string, number> }

export function noUnits(): WriteUnits {
  return { table: 0, indexes: {} }
}

export function addUnits(total: WriteUnits, units: WriteUnits): void {
  total.table += units.table
  for (const [name, index] of Object.entries(units.indexes)) {
    setOwn(total.indexes, name, (getOwn(total.indexes, name) ?? 0) + index)
  }
  if (!units.vectorBytes) return
  const sums = (total.vectorBytes ??= {})
  for (const [name, bytes] of Object.entries(units.vectorBytes)) setOwn(sums, name, (getOwn(sums, name) ?? 0) + bytes)
}
