/** Finds where the items of an imported file end. A scanner keeps its state from one piece of the file to the next. */

export const [LF, CR] = [0x0a, 0x0d]
const [TAB, SPACE, QUOTE, APOSTROPHE, BACKSLASH, DOLLAR] = Buffer.from('\t "\'\\$')
const [OPEN_BRACE, CLOSE_BRACE, OPEN_BRACKET, CLOSE_BRACKET] = Buffer.from('{}[]')

export interface Scanner {
  /** Returns the index of the line end or of the next item on the same line, or else the length of the piece. */
  findEnd(piece: Uint8Array, start: number): number
}

export class CsvScanner implements Scanner {
  readonly #delimiter: number
  #isQuoted = false
  /** A quote opens a field only at its start, or directly after a closing quote, which makes the pair an escape. */
  #mayOpenQuote = true

  constructor(delimiter: string) {
    this.#delimiter = delimiter.charCodeAt(0)
  }

  findEnd(piece: Uint8Array, start: number): number {
    for (let i = start; i < piece.length; i++) {
      const byte = piece[i]
      if (this.#isQuoted) this.#isQuoted = byte !== QUOTE
      else if (byte === LF || byte === CR) {
        this.#mayOpenQuote = true
        return i
      } else if (byte === QUOTE && this.#mayOpenQuote) this.#isQuoted = true
      else this.#mayOpenQuote = byte === this.#delimiter
    }
    return piece.length
  }
}

/** Scans JSON or Ion. A line end always ends an item, so that a damaged line cannot affect the following ones. */
export class ValueScanner implements Scanner {
  readonly #isIon: boolean
  #depth = 0
  /** The character that has opened the current string. */
  #quote: number | undefined
  #isEscaped = false
  /** A top-level structure has ended, and only blanks have followed it. */
  #isComplete = false

  constructor(isIon: boolean) {
    this.#isIon = isIon
  }

  findEnd(piece: Uint8Array, start: number): number {
    for (let i = start; i < piece.length; i++) {
      const byte = piece[i]!
      if (byte === LF || byte === CR || (this.#isComplete && this.#startsItem(byte))) {
        this.#reset()
        return i
      }
      if (this.#quote !== undefined) this.#readInString(byte)
      else if (byte !== SPACE && byte !== TAB) this.#read(byte)
    }
    return piece.length
  }

  /** An Ion item may start with the version marker `$ion_1_0`. */
  #startsItem(byte: number): boolean {
    return byte === OPEN_BRACE || (this.#isIon && byte === DOLLAR)
  }

  #read(byte: number): void {
    if (byte === QUOTE || (this.#isIon && byte === APOSTROPHE)) this.#quote = byte
    else if (byte === OPEN_BRACE || byte === OPEN_BRACKET) this.#depth += 1
    else if (byte === CLOSE_BRACE || byte === CLOSE_BRACKET) this.#depth -= 1
    this.#isComplete = byte === CLOSE_BRACE && this.#depth === 0
  }

  #readInString(byte: number): void {
    if (byte === this.#quote && !this.#isEscaped) this.#quote = undefined
    this.#isEscaped = byte === BACKSLASH && !this.#isEscaped
  }

  #reset(): void {
    this.#depth = 0
    this.#quote = undefined
    this.#isEscaped = false
    this.#isComplete = false
  }
}
