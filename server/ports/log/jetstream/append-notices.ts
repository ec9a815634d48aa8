/**
 * A leader announces each append to followers in a plain NATS message, which includes the entry if it is small. Notices
 * can be lost, so followers also poll the log.
 */
import type { LoggedEntry, Position } from '../log.ts'

/** Followers read larger entries at their own pace, because NATS disconnects slow consumers. */
const INLINE_BYTES = 16 * 1024
/** At most this many bytes of received entries are buffered. */
const KEPT_BYTES = 1024 * 1024
const POSITION_BYTES = 8

/** `bytes` is undefined if the entry must be read from the stream. */
export type AppendNotice = { position: Position; bytes: Uint8Array | undefined }

export function encodeNotice({ position, bytes }: LoggedEntry): Uint8Array {
  const isInline = bytes.length <= INLINE_BYTES
  const message = Buffer.allocUnsafe(POSITION_BYTES + (isInline ? bytes.length : 0))
  message.writeDoubleLE(position)
  if (isInline) message.set(bytes, POSITION_BYTES)
  return message
}

export function decodeNotice(message: Uint8Array): AppendNotice {
  const position = Buffer.from(message.buffer, message.byteOffset, message.length).readDoubleLE()
  // The copy avoids retaining the client's whole receive buffer.
  return {
    position,
    bytes: message.length > POSITION_BYTES ? Buffer.from(message.subarray(POSITION_BYTES)) : undefined,
  }
}

/** A buffer of consecutive entries that arrived in notices and have not been read. */
export class ReceivedEntries {
  #entries: LoggedEntry[] = []
  #bytes = 0

  add({ position, bytes }: AppendNotice): void {
    const next = (this.#entries.at(-1)?.position ?? position - 1) + 1
    if (position < next) return
    if (position > next || !bytes) this.clear()
    if (!bytes) return
    this.#entries.push({ position, bytes })
    this.#bytes += bytes.length
  }

  get isFull(): boolean {
    return this.#bytes > KEPT_BYTES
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
