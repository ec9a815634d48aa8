/** Holds the part of a long text that a parser is working on. */

/** The most characters of one row or item. It leaves room for the largest item, even if all of it is escaped. */
export const MAX_RECORD = 8 * 1024 * 1024
export const MAX_RECORD_TEXT = '8 MB'

const [LF, CR] = [0x0a, 0x0d]

export class TextWindow {
  readonly #pieces: AsyncIterator<string>
  #dropped = 0
  text = ''
  /** The index in `text` of the first unread character, and its line in the file. */
  position = 0
  line = 1
  /** The text reaches to the end of the file. */
  isFinal = false

  constructor(pieces: AsyncIterable<string> | Iterable<string>) {
    this.#pieces = (async function* () {
      yield* pieces
    })()
  }

  get unread(): number {
    return this.text.length - this.position
  }

  /** The number of characters that have been consumed. */
  get offset(): number {
    return this.#dropped + this.position
  }

  /** Consumes the text up to an offset, or to its end. */
  async skipTo(offset: number): Promise<void> {
    while (this.offset < offset && (this.unread > 0 || !this.isFinal)) {
      await this.fill(1)
      this.advance(Math.min(this.text.length, offset - this.#dropped))
    }
  }

  advance(position: number): void {
    this.line = this.lineAt(position)
    this.position = position
  }

  lineAt(position: number): number {
    return this.line + countLines(this.text, this.position, position)
  }

  /** Reads until `length` characters are unread, or the file ends. */
  async fill(length: number): Promise<void> {
    if (this.unread >= length || this.isFinal) return
    const parts = [this.text.slice(this.position)]
    for (let size = this.unread; size < length && !this.isFinal; ) {
      const next = await this.#pieces.next()
      if (next.done) this.isFinal = true
      else {
        parts.push(next.value)
        size += next.value.length
      }
    }
    this.text = parts.join('')
    this.#dropped += this.position
    this.position = 0
  }

  /** Doubles the unread text, so that parsing a record again and again takes linear time. False at the limit. */
  async grow(): Promise<boolean> {
    if (this.unread > MAX_RECORD) return false
    await this.fill(Math.min(2 * this.unread, MAX_RECORD) + 1)
    return true
  }

  /** Releases the source. */
  async close(): Promise<void> {
    await this.#pieces.return?.()
  }
}

/** Counts line ends as an editor does: LF, CRLF or CR. */
export function countLines(text: string, start: number, end: number): number {
  const part = text.slice(start, end)
  let count = 0
  for (let at = part.indexOf('\r'); at >= 0; at = part.indexOf('\r', at + 1)) count += 1
  for (let at = part.indexOf('\n'); at >= 0; at = part.indexOf('\n', at + 1))
    if (text.charCodeAt(start + at - 1) !== CR) count += 1
  return count
}

export function isLineEnd(code: number): boolean {
  return code === LF || code === CR
}
