import type { LoggedEntry, Position } from '../log.ts'
import type { NoticedEntry } from './notices.ts'

/** The buffered entries may take this much memory. */
const KEPT_BYTES = 1024 * 1024
/** The objects of an entry and of its notice take about this much, which is more than a small entry itself. */
const OBJECT_BYTES = 256

/** A buffer of consecutive entries that arrived in notices and have not been read. */
export class ReceivedEntries {
  #entries: LoggedEntry[] = []
  #bytes = 0

  add({ position, bytes }: NoticedEntry): void {
    const next = (this.#entries.at(-1)?.position ?? position - 1) + 1
    if (position < next) return
    if (position > next || !bytes) this.clear()
    if (!bytes) return
    this.#entries.push({ position, bytes })
    this.#bytes += bytes.length
  }

  get isFull(): boolean {
    return this.#bytes + OBJECT_BYTES * this.#entries.length > KEPT_BYTES
  }

  /** Returns about `maxBytes` of entries after `after`, or none if the next entry is not buffered. */
  after(after: Position, maxBytes: number): LoggedEntry[] {
    const first = this.#entries[0]?.position
    if (first === undefined || first > after + 1) return []
    const found: LoggedEntry[] = []
    let bytes = 0
    for (let i = after + 1 - first; i < this.#entries.length && bytes < maxBytes; i++) {
      found.push(this.#entries[i]!)
      bytes += this.#entries[i]!.bytes.length
    }
    return found
  }

  /** Drops the entries up to and including `upTo`. */
  forget(upTo: Position): void {
    const count = upTo + 1 - (this.#entries[0]?.position ?? upTo + 1)
    if (count >= this.#entries.length) this.clear()
    else if (count > 0) for (const { bytes } of this.#entries.splice(0, count)) this.#bytes -= bytes.length
  }

  clear(): void {
    this.#entries = []
    this.#bytes = 0
  }
}
