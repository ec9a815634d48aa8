/** Cuts a stream of JSON objects into single ones. Line ends mean nothing: objects may share a line or span several. */
import { isUtf8 } from 'node:buffer'
import { ObjectScanner } from '../../formats/line-scanners.ts'
import { FileRefused } from '../../formats/lines.ts'

/** `members` counts the members of a JSON object, including repeated ones, which parsing would hide. */
export type RecordText = { text: string; members?: number }

export const UNEXPECTED_TOKEN = 'Unexpected token.'
const NOT_UTF8 = 'Expected a Unicode sequence with UTF-8 binary encoding.'
/** This leaves room for the largest item and condition. */
const MAX_BYTES = 8 * 1024 * 1024

const [TAB, LF, CR, SPACE, OPEN] = [9, 10, 13, 32, 123]

/** The methods throw FileRefused. */
export class JsonSplitter {
  /** The start of the current object, from earlier pieces. */
  #parts: Buffer[] = []
  #length = 0
  readonly #object = new ObjectScanner('JSON');

  /** Yields the objects that end in this piece. */
  *split(bytes: Uint8Array): Generator<RecordText> {
    const piece = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    for (let start = this.#skipBlanks(piece, 0); start < piece.length; ) {
      const end = this.#object.scan(piece, start)
      this.#parts.push(piece.subarray(start, end))
      this.#length += end - start
      if (this.#length > MAX_BYTES) throw new FileRefused('A record is not closed, or it is larger than 8 MiB.')
      if (this.#object.isClosed) yield this.#take()
      start = this.#skipBlanks(piece, end)
    }
  }

  end(): void {
    if (this.#object.depth > 0) throw new FileRefused(UNEXPECTED_TOKEN)
  }

  #skipBlanks(piece: Buffer, start: number): number {
    if (this.#object.depth > 0) return start
    for (let i = start; i < piece.length; i++) {
      const byte = piece[i]
      if (byte === OPEN) return i
      if (byte !== LF && byte !== CR && byte !== SPACE && byte !== TAB) throw new FileRefused(UNEXPECTED_TOKEN)
    }
    return piece.length
  }

  #take(): RecordText {
    const bytes = this.#parts.length === 1 ? this.#parts[0]! : Buffer.concat(this.#parts)
    const { members } = this.#object
    this.#parts = []
    this.#length = 0
    this.#object.reset()
    if (!isUtf8(bytes)) throw new FileRefused(NOT_UTF8)
    return { text: bytes.toString(), members }
  }
}
