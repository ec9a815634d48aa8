/**
 * Keeps a replica's most recent entries in its file, so that they can be restored if the log loses them. An entry is
 * written in the same transaction as its effects.
 */

import { HEADER_BYTES, TAG_BYTES } from '../encryption/data-key.ts'
import type { Connection, Statement } from './connection.ts'
import type { FileEncryption } from './encryption.ts'
import type { Prefetch, Query } from './thread-methods.ts'

/** This many entries survive trimming, so that the end of a shortened log can still be verified and repaired. */
const LEAST_KEPT = 16

const REMOVE = 'DELETE FROM tail WHERE position <= ?'

type KeptEntry = { position: number; bytes: Uint8Array }

export class LogTail {
  readonly #maxBytes: number
  readonly #encryption: FileEncryption
  readonly #add: Statement
  readonly #remove: Statement
  readonly #read: Statement
  readonly #list: Statement
  /** The entry sizes by position, oldest first. */
  readonly #sizes = new Map<number, number>()
  #bytes = 0
  #last = 0

  constructor(database: Connection, maxBytes: number, encryption: FileEncryption) {
    database.exec('CREATE TABLE IF NOT EXISTS tail (position INTEGER PRIMARY KEY, bytes BLOB NOT NULL)')
    this.#maxBytes = maxBytes
    this.#encryption = encryption
    this.#add = database.prepare('INSERT INTO tail VALUES (?, ?)')
    this.#remove = database.prepare(REMOVE)
    this.#read = database.prepare('SELECT position, bytes FROM tail WHERE position > ? ORDER BY position LIMIT 1')
    this.#list = database.prepare('SELECT position, length(bytes) AS size FROM tail ORDER BY position')
    this.reload()
  }

  /** Call this within the transaction that applies the entry. */
  add(position: number, bytes: Uint8Array): void {
    this.#add.run(position, this.#encryption.encrypt(bytes, ['tail', 'bytes', position]))
    this.#sizes.set(position, bytes.length)
    this.#bytes += bytes.length
    this.#last = position
    if (this.#bytes > this.#maxBytes) this.#removeUpTo(this.#oldestQuarter(this.#bytes))
  }

  /** Returns statements that need the same pages as adding these entries (rehearsal.ts). */
  statementsFor(entries: KeptEntry[]): Query[] {
    const overhead = this.#encryption.state ? HEADER_BYTES + TAG_BYTES : 0
    const sql = 'INSERT INTO tail VALUES (?, zeroblob(?))'
    const queries = entries.map(({ position, bytes }): Query => [sql, position, bytes.length + overhead])
    const total = entries.reduce((sum, { bytes }) => sum + bytes.length, this.#bytes)
    return total > this.#maxBytes ? [...queries, [REMOVE, this.#oldestQuarter(total)]] : queries
  }

  /** Whether `trim` would remove anything. */
  needsTrim(upTo: number): boolean {
    return this.#holds(Math.min(upTo, this.#last - LEAST_KEPT))
  }

  /** Removes the entries up to `upTo`, except for the last few. Call it within a transaction. */
  trim(upTo: number): void {
    this.#removeUpTo(Math.min(upTo, this.#last - LEAST_KEPT))
  }

  #holds(upTo: number): boolean {
    const [oldest] = this.#sizes.keys()
    return oldest !== undefined && oldest <= upTo
  }

  #removeUpTo(upTo: number): void {
    if (!this.#holds(upTo)) return
    for (const [position, size] of this.#sizes) {
      if (position > upTo) break
      this.#sizes.delete(position)
      this.#bytes -= size
    }
    this.#remove.run(upTo)
  }

  /** Returns about `maxBytes` of the entries after `after`, and at least one if any exists. */
  read(after: number, maxBytes: number): KeptEntry[] {
    const found: KeptEntry[] = []
    for (let bytes = 0, last = after; bytes < maxBytes; ) {
      const entry = this.#read.get(last) as KeptEntry | undefined
      if (!entry) break
      found.push({ ...entry, bytes: this.#encryption.decrypt(entry.bytes, ['tail', 'bytes', entry.position]) })
      bytes += entry.bytes.length
      last = entry.position
    }
    return found
  }

  /** Reloads the sizes from the file after a rollback. */
  reload(): void {
    this.#sizes.clear()
    this.#bytes = 0
    this.#last = 0
    for (const row of this.#list.all()) {
      const { position, size } = row as { position: number; size: number }
      this.#sizes.set(position, size)
      this.#bytes += size
      this.#last = position
    }
  }

  /** Returns the last entry to remove from a full tail. Freeing a quarter makes that rare. The last entry stays. */
  #oldestQuarter(total: number): number {
    let bytes = total
    let upTo = 0
    for (const [position, size] of this.#sizes) {
      if (bytes <= this.#maxBytes * 0.75 || position === this.#last) break
      bytes -= size
      upTo = position
    }
    return upTo
  }
}

/** Returns the pages of the entries after `after` up to `upTo`. */
export function tailPrefetch(after: number, upTo: number): Prefetch {
  return { queries: [['SELECT bytes FROM tail WHERE position > ? AND position <= ?', after, upTo]] }
}
