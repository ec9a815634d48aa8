/** The calls with which the compacting thread counts and deletes dead rows. They are self-contained, as base/threads/thread.ts requires. */
import type { Counted, Discarded, Key, Span } from '../engine.ts'
import type { RocksDatabase, rangeOf } from './binding.ts'

export function deadRowMethods(range: typeof rangeOf) {
  /** Closing the database waits for a call, so a count of large values must end early. */
  const MAX_BYTES = 64 * 1024 * 1024
  /** The commits of requests wait for a write, so each is small. */
  const KEYS_PER_WRITE = 512
  const READING = { fillCache: false, readaheadSize: 1024 * 1024 }

  function count(database: RocksDatabase, span: Span, limit: number): Counted {
    let [items, bytes] = [0, 0]
    for (const [key, value] of range(database, span, READING)) {
      if (items >= limit || bytes >= MAX_BYTES) return { items, bytes, next: key }
      // ../../tables/item-table.ts describes the values.
      if (value[0] === 0) continue
      items += 1
      bytes += value.readUInt32BE(1)
    }
    return { items, bytes, next: span.to }
  }

  function discard(database: RocksDatabase, { kept, ...span }: Discarded, limit: number): Key {
    const keys: Key[] = []
    let [rows, next] = [0, span.to]
    for (const [key] of range(database, span, { ...READING, values: false })) {
      if (rows++ >= limit) {
        next = key
        break
      }
      const hash = kept && Buffer.from(key.slice(kept.at, kept.at + 4), 'latin1').readUInt32BE()
      if (!kept || hash! < kept.from || hash! >= kept.to) keys.push(key)
    }
    for (let at = 0; at < keys.length; at += KEYS_PER_WRITE) {
      const some = keys.slice(at, at + KEYS_PER_WRITE)
      database.transactionSync(
        transaction => {
          for (const key of some) transaction.removeSync(key)
        },
        { disableSnapshot: true, retryOnBusy: true },
      )
    }
    return next
  }

  return { count, discard }
}
