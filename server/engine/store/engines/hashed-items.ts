/** Hashes items as they are stored. The function is self-contained, as base/threads/thread.ts requires. */
import type { HashedItems, Row } from './engine.ts'

/**
 * Hashes the rows of whole items (../tables/item-table.ts) until they have `maxBytes`. Returns undefined if no further
 * item follows.
 */
export function hashItems(rows: Iterable<Row>, maxBytes: number): HashedItems | undefined {
  const hash = process.getBuiltinModule('node:crypto').createHash('sha256')
  let [bytes, last] = [0, '']
  for (const [key, value] of rows) {
    if (value[0] !== 0) {
      if (bytes >= maxBytes) return { sha256: hash.digest('base64url'), bytes, last, end: key }
      last = key
    }
    hash.update(`${key.length} ${value.length} ${key}`, 'latin1').update(value)
    bytes += key.length + value.length
  }
  return undefined
}
