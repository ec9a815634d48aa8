/**
 * Keeps a replica's most recent entries in its file, so that they can be restored if the log loses them. An entry is
 * written in the same transaction as its effects.
 */

import type { Statement } from './connection.ts'
import type { FileEncryption } from './encryption.ts'
import type { FileParts } from './file-parts.ts'
import type { Loader } from './loading/loader.ts'
import type { Queries } from './loading/query-methods.ts'

/** This many entries survive trimming, so that the end of a shortened log can still be verified and repaired. */
const LEAST_KEPT = 16

type KeptEntry = { position: number; bytes: Uint8Array }

export class LogTail {
  readonly #maxBytes: number
  readonly #encryption: FileEncryption
  readonly #loader: Loader
  readonly #add: Statement
  readonly #remove: Statement
  readonly #read: Statement
  readonly #list: Statement
  /** The entry sizes by position, oldest first. */
  readonly #sizes = new Map<number, number>()
  #bytes = 0
  #last = 0

  constructor({ connection: database, layout, encryption, loader }: FileParts, maxBytes: number) {
    layout.create('tail')
    this.#loader = loader
    this.#maxBytes = maxBytes
    this.#encryption = encryption
    this.#add = database.prepare('INSERT INTO tail VALUES (?, ?)')
    this.#remove = database.prepare('DELETE FROM tail WHERE position <= ?')
    this.#read = database.prepare(
      `SELECT position, bytes FROM tail WHERE position > ? AND ${layout.intact('tail')} ORDER BY position LIMIT 1`,
    )
    this.#list = database.prepare('SELECT position, length(bytes) AS size FROM tail ORDER BY position')
    this.reload()
  }

  /** The position of the oldest entry, if there is one. */
  get first(): number | undefined {
    return this.#sizes.keys().next().value
  }

  /** Whether entries may have been removed to make room. That leaves about three quarters of the limit. */
  get isFull(): boolean {
    return this.#bytes > this.#maxBytes / 2
  }

  /** Call this within the transaction that applies the entry. */
  add(position: number, bytes: Uint8Array): void {
    this.#add.run(position, this.#encryption.encrypt(bytes, ['tail', 'bytes', position]))
    this.#sizes.set(position, bytes.length)
    this.#bytes += bytes.length
    this.#last = position
    if (this.#bytes > this.#maxBytes) this.#removeUpTo(this.#oldestQuarter(this.#bytes))
  }

  /** Returns the pages of the entries that are removed to make room for `bytes` more. */
  pagesToAdd(bytes: number): Queries[] {
    const total = this.#bytes + bytes
    return total > this.#maxBytes ? [pagesOf(0, this.#oldestQuarter(total))] : []
  }

  /** Resolves when the entries after `after` up to `upTo` can be read or trimmed. Errors: those of `Loader`. */
  load(after: number, upTo: number): Promise<void> {
    return this.#loader.background(pagesOf(after, upTo))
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

function pagesOf(after: number, upTo: number): Queries {
  return { queries: [['SELECT unicode(bytes) FROM tail WHERE position > ? AND position <= ?', after, upTo]] }
}
