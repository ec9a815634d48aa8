/** Cuts a stream of JSON objects into single ones. Line ends mean nothing: objects may share a line or span several. */
import { isUtf8 } from 'node:buffer'
import { FileRefused } from '../formats/lines.ts'

/** `members` counts the members of a JSON object, including repeated ones, which parsing would hide. */
export type RecordText = { text: string; members?: number }

export const UNEXPECTED_TOKEN = 'Unexpected token.'
const NOT_UTF8 = 'Expected a Unicode sequence with UTF-8 binary encoding.'
/** This leaves room for the largest item and condition. */
const MAX_BYTES = 8 * 1024 * 1024

const [TAB, LF, CR, SPACE, QUOTE, BACKSLASH, COLON, OPEN, CLOSE] = [9, 10, 13, 32, 34, 92, 58, 123, 125]

/** The methods throw FileRefused. */
export class JsonSplitter {
  /** The start of the current object, from earlier pieces. */
  #parts: Buffer[] = []
  #length = 0
  #depth = 0
  #members = 0
  #isInString = false
  #isEscaped = false;

  /** Yields the objects that end in this piece. */
  *split(bytes: Uint8Array): Generator<RecordText> {
    const piece = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    for (let start = this.#skipBlanks(piece, 0); start < piece.length; ) {
      const end = this.#scan(piece, start)
      this.#parts.push(piece.subarray(start, end))
      this.#length += end - start
      if (this.#length > MAX_BYTES) throw new FileRefused('A record is not closed, or it is larger than 8 MiB.')
      if (this.#depth === 0) yield this.#take()
      start = this.#skipBlanks(piece, end)
    }
  }

  end(): void {
    if (this.#depth > 0) throw new FileRefused(UNEXPECTED_TOKEN)
  }

  #skipBlanks(piece: Buffer, start: number): number {
    if (this.#depth > 0) return start
    for (let i = start; i < piece.length; i++) {
      const byte = piece[i]
      if (byte === OPEN) return i
      if (byte !== LF && byte !== CR && byte !== SPACE && byte !== TAB) throw new FileRefused(UNEXPECTED_TOKEN)
    }
    return piece.length
  }

  /** Returns the end of the current object, or else of the piece. */
  #scan(piece: Buffer, start: number): number {
    const { length } = piece
    let i = this.#isInString ? this.#skipString(piece, start) : start
    while (i < length) {
      const byte = piece[i++]
      if (byte === QUOTE) i = this.#skipString(piece, i)
      else if (byte === OPEN) this.#depth += 1
      else if (byte === COLON && this.#depth === 1) this.#members += 1
      else if (byte === CLOSE && --this.#depth === 0) break
    }
    return i
  }

  #skipString(piece: Buffer, start: number): number {
    const { length } = piece
    let i = this.#isEscaped ? start + 1 : start
    while (i < length && piece[i] !== QUOTE) i += piece[i] === BACKSLASH ? 2 : 1
    this.#isEscaped = i > length
    this.#isInString = i >= length
    return Math.min(i + 1, length)
  }

  #take(): RecordText {
    const bytes = this.#parts.length === 1 ? this.#parts[0]! : Buffer.concat(this.#parts)
    const members = this.#members
    this.#parts = []
    this.#length = 0
    this.#members = 0
    if (!isUtf8(bytes)) throw new FileRefused(NOT_UTF8)
    return { text: bytes.toString(), members }
  }
}
