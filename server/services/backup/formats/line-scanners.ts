/** Finds where the items of an imported file end. A scanner keeps its state from one piece of the file to the next. */

export const [LF, CR] = [0x0a, 0x0d]
const [TAB, SPACE, QUOTE, DOLLAR, APOSTROPHE, COLON, BACKSLASH] = [0x09, 0x20, 0x22, 0x24, 0x27, 0x3a, 0x5c]
const [OPEN_BRACKET, CLOSE_BRACKET, OPEN_BRACE, CLOSE_BRACE] = [0x5b, 0x5d, 0x7b, 0x7d]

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

/** Finds the brace that closes an object of JSON or Ion. It does not check the syntax. Imports and bulk puts share it. */
export class ObjectScanner {
  readonly #isIon: boolean
  readonly #endsAtLine: boolean
  /** The character that has opened the current string, or 0. */
  #quote = 0
  #isEscaped = false
  depth = 0
  /** The number of members of the outermost object, including repeated ones. */
  members = 0
  /** The last call of `scan` has stopped after the closing brace. */
  isClosed = false

  /** In lines, scanning stops at any line end, and the objects within a top-level array are not separated. */
  constructor(syntax: 'JSON' | 'JSON lines' | 'Ion lines') {
    this.#isIon = syntax === 'Ion lines'
    this.#endsAtLine = syntax !== 'JSON'
  }

  /** Returns the index after the closing brace, or that of the line end, or else the length of the piece. */
  scan(piece: Uint8Array, start: number): number {
    const { length } = piece
    const endsAtLine = this.#endsAtLine
    this.isClosed = false
    let i = this.#quote === 0 ? start : this.#skipString(piece, start, this.#quote)
    while (i < length) {
      const byte = piece[i++]!
      if (byte === QUOTE || (byte === APOSTROPHE && this.#isIon)) i = this.#skipString(piece, i, byte)
      else if (byte === OPEN_BRACE) this.depth += 1
      else if (byte === COLON && this.depth === 1) this.members += 1
      else if (byte === CLOSE_BRACE && --this.depth === 0) {
        this.isClosed = true
        break
      } else if (endsAtLine) {
        if (byte === LF || byte === CR) return i - 1
        if (byte === OPEN_BRACKET) this.depth += 1
        if (byte === CLOSE_BRACKET) this.depth -= 1
      }
    }
    return i
  }

  reset(): void {
    this.#quote = 0
    this.#isEscaped = false
    this.depth = 0
    this.members = 0
    this.isClosed = false
  }

  #skipString(piece: Uint8Array, start: number, quote: number): number {
    const { length } = piece
    let isEscaped = this.#isEscaped
    for (let i = start; i < length; i++) {
      const byte = piece[i]!
      if (byte > quote && byte !== BACKSLASH) isEscaped = false
      else if (byte === quote && !isEscaped) {
        this.#quote = 0
        this.#isEscaped = false
        return i + 1
      } else if (this.#endsAtLine && (byte === LF || byte === CR)) return i
      else isEscaped = byte === BACKSLASH && !isEscaped
    }
    this.#quote = quote
    this.#isEscaped = isEscaped
    return length
  }
}

/** Scans JSON or Ion. A line end always ends an item, so that a damaged line cannot affect the following ones. */
export class ValueScanner implements Scanner {
  readonly #isIon: boolean
  readonly #object: ObjectScanner

  constructor(isIon: boolean) {
    this.#isIon = isIon
    this.#object = new ObjectScanner(isIon ? 'Ion lines' : 'JSON lines')
  }

  findEnd(piece: Uint8Array, start: number): number {
    const object = this.#object
    for (let i = start; i < piece.length; ) {
      const byte = piece[i]!
      // An Ion item may start with the version marker `$ion_1_0`.
      const startsItem = object.isClosed && (byte === OPEN_BRACE || (this.#isIon && byte === DOLLAR))
      if (byte === LF || byte === CR || startsItem) {
        object.reset()
        return i
      }
      i = object.isClosed && (byte === SPACE || byte === TAB) ? i + 1 : object.scan(piece, i)
    }
    return piece.length
  }
}
