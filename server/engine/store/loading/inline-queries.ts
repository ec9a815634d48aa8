/** The queries with which a thread reads the rows of a format 4 file. The size is stored last, so they read all pages. */
import { type KeyedRows, PAGE_SIZE } from '../layout/keyed-rows.ts'
import { boundsOf, FIRST_ROWS } from '../ranges.ts'
import type { RowRange } from '../rows.ts'
import type { Queries, Query } from './query-methods.ts'

/** The lookups of a batch or a log entry are divided among threads in groups of this size. */
const KEYS_PER_CALL = 4

export function inlineRows({ from }: KeyedRows, keys: Uint8Array[]): Query[] {
  return keys.map(key => [`SELECT size ${from} key = ?`, key])
}

export function inGroups(lookups: Query[]): Queries[] {
  const groups: Queries[] = []
  for (let at = 0; at < lookups.length; at += KEYS_PER_CALL)
    groups.push({ queries: lookups.slice(at, at + KEYS_PER_CALL) })
  return groups
}

/** It reads beyond the page, because `StoreReader.range` sizes its batches from an estimate. */
export function inlineRange(rows: KeyedRows, range: RowRange): Queries {
  const { from, to } = boundsOf(range)
  const keys = `key >= ? AND key < ? ORDER BY key ${range.reverse ? 'DESC' : 'ASC'}`
  const sql = `SELECT size AS weight ${rows.from} ${keys} LIMIT CAST(? AS INTEGER)`
  return { queries: [[sql, from, to, range.limit ?? -1]], maxBytes: 1.5 * range.maxBytes, minRows: FIRST_ROWS }
}

/** Returns the pages on both sides of a row. A large row keeps only about 1 KB in the tree. */
export function inlineNeighbours({ from }: KeyedRows, key: Uint8Array): Queries[] {
  const rows = `SELECT min(octet_length(image), 1000) AS weight ${from}`
  const sides = [`${rows} key < ? ORDER BY key DESC`, `${rows} key > ? ORDER BY key`]
  return sides.map(sql => ({ queries: [[sql, key]], maxBytes: PAGE_SIZE }))
}
