/**
 * Parses JSON without rounding its numbers. Unlike JSON.parse, it reports the position of every fault, refuses an
 * object that repeats a name with different values, limits depth and size, and can tell that a text is only incomplete.
 * It thereby finds a value's end in the same pass. A library would need a scan for that, and takes twice the time.
 */
import { getOwn, setOwn } from '../model/item.ts'
import { FileProblem, quoted } from './options.ts'
import { countLines } from './text-window.ts'

export class JsonNumber {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

export type Json = string | boolean | null | JsonNumber | Json[] | JsonObject
export type JsonObject = { [name: string]: Json }

export class JsonFault extends Error {
  readonly position: number

  constructor(position: number, message: string) {
    super(message)
    this.position = position
  }
}

/** This marker stands for the values of a name that an object has several times, unless they are all equal. */
export const REPEATED: never[] = []
/**
 * A name that is repeated with different values is an error. A reader that may not need the member can have it marked
 * as `REPEATED` instead.
 */
export type Repeats = 'refused' | 'marked'

/** The text ends inside the value. */
export const INCOMPLETE = new JsonFault(0, 'The text ends inside the value that starts here.')
/** An item of 400 KB has at most 820,000 values in DynamoDB JSON. */
const MAX_VALUES = 1_000_000
export const TOO_MANY_VALUES = new JsonFault(0, 'The item has more than a million values.')
/** DynamoDB JSON needs two levels for each of an item's 32. */
export const MAX_DEPTH = 100

const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y
const WORD = /[\w.+-]*/y
// biome-ignore lint/suspicious/noControlCharactersInRegex: JSON forbids them in strings.
const PLAIN_CHARACTERS = /[^"\\\u0000-\u001f]*/y
const LITERALS = new Map<string, Json>([
  ['true', true],
  ['false', false],
  ['null', null],
])
const [QUOTE, COMMA, COLON, BACKSLASH] = [0x22, 0x2c, 0x3a, 0x5c]
const [OPEN_BRACKET, CLOSE_BRACKET, OPEN_BRACE, CLOSE_BRACE] = [0x5b, 0x5d, 0x7b, 0x7d]

export function isJsonObject(json: Json | undefined): json is JsonObject {
  return typeof json === 'object' && json !== null && !Array.isArray(json) && !(json instanceof JsonNumber)
}

export function repeatedName(name: string): string {
  return `The name ${quoted(name)} appears twice`
}

/** Parses a whole text. Errors: FileProblem. */
export function parseExactJson(text: string, repeats?: Repeats): Json {
  const parser = new JsonParser(text, 0, true, repeats)
  try {
    const value = parser.value()
    const end = skipBlanks(text, parser.position)
    if (end < text.length) throw unexpected(text, end, 'the end')
    return value
  } catch (error) {
    if (!(error instanceof JsonFault)) throw error
    throw new FileProblem(1 + countLines(text, 0, error.position), error.message)
  }
}

/** Byte-order marks count as blanks, because they remain inside files that were joined. */
export function skipBlanks(text: string, start: number): number {
  for (let at = start; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (code !== 0x20 && code !== 0x0a && code !== 0x0d && code !== 0x09 && code !== 0xfeff) return at
  }
  return text.length
}

export function unexpected(text: string, position: number, expected: string): JsonFault {
  const found = quoted(/^.*/.exec(text.slice(position, position + 20))![0])
  const before = text.slice(Math.max(0, position - 100), position)
  const hint = /^"[\]}]/.test(found) && before.trimEnd().endsWith(',') ? ' Remove the comma before it.' : ''
  return new JsonFault(position, `This is not valid JSON: expected ${expected}, but found ${found}.${hint}`)
}

export class JsonParser {
  readonly #text: string
  readonly #isFinal: boolean
  readonly #repeats: Repeats
  #values = 0
  position: number
  /** The fault of the first member that was marked as `REPEATED`. A caller that uses the whole value must throw it. */
  repeat: JsonFault | undefined

  /** `isFinal` says that no more text follows. */
  constructor(text: string, position: number, isFinal: boolean, repeats: Repeats = 'refused') {
    this.#text = text
    this.position = position
    this.#isFinal = isFinal
    this.#repeats = repeats
  }

  /** Errors: JsonFault. */
  value(depth = 0): Json {
    if (++this.#values > MAX_VALUES) throw TOO_MANY_VALUES
    const code = this.#peek()
    if (code === QUOTE) return this.#string()
    if (code !== OPEN_BRACE && code !== OPEN_BRACKET) return this.#word()
    if (depth === MAX_DEPTH)
      throw new JsonFault(this.position, `The JSON is nested more than ${MAX_DEPTH} levels deep.`)
    this.position += 1
    return code === OPEN_BRACE ? this.#object(depth + 1) : this.#array(depth + 1)
  }

  #object(depth: number): JsonObject {
    const object: JsonObject = {}
    if (this.#take(CLOSE_BRACE)) return object
    do {
      if (this.#peek() !== QUOTE) throw this.#unexpected('a name in double quotes')
      const name = this.#string()
      const { position } = this
      if (!this.#take(COLON)) throw this.#unexpected('a colon')
      let value = this.value(depth)
      if (Object.hasOwn(object, name) && !isSame(object[name]!, value)) {
        this.repeat ??= new JsonFault(position, `${repeatedName(name)}.`)
        if (this.#repeats === 'refused') throw this.repeat
        value = REPEATED
      }
      setOwn(object, name, value)
    } while (this.#take(COMMA))
    if (!this.#take(CLOSE_BRACE)) throw this.#unexpected('a comma or }')
    return object
  }

  #array(depth: number): Json[] {
    const array: Json[] = []
    if (this.#take(CLOSE_BRACKET)) return array
    do array.push(this.value(depth))
    while (this.#take(COMMA))
    if (!this.#take(CLOSE_BRACKET)) throw this.#unexpected('a comma or ]')
    return array
  }

  #string(): string {
    const text = this.#text
    const start = this.position
    let hasEscape = false
    for (let at = start + 1; at < text.length; at += 2) {
      PLAIN_CHARACTERS.lastIndex = at
      PLAIN_CHARACTERS.test(text)
      at = PLAIN_CHARACTERS.lastIndex
      if (at === text.length) break
      const code = text.charCodeAt(at)
      if (code === QUOTE) {
        this.position = at + 1
        return hasEscape ? unescaped(text, start, at + 1) : text.slice(start + 1, at)
      }
      if (code !== BACKSLASH)
        throw new JsonFault(at, 'A string lacks its closing quote, or has a line break or control character in it.')
      hasEscape = true
    }
    throw INCOMPLETE
  }

  #word(): Json {
    const text = this.#text
    WORD.lastIndex = NUMBER.lastIndex = this.position
    WORD.test(text)
    const end = WORD.lastIndex
    if (end === text.length && !this.#isFinal) throw INCOMPLETE
    const word = text.slice(this.position, end)
    const value = NUMBER.test(text) && NUMBER.lastIndex === end ? new JsonNumber(word) : LITERALS.get(word)
    if (value === undefined) throw this.#unexpected('a value')
    this.position = end
    return value
  }

  #peek(): number {
    this.position = skipBlanks(this.#text, this.position)
    if (this.position === this.#text.length) throw INCOMPLETE
    return this.#text.charCodeAt(this.position)
  }

  #take(code: number): boolean {
    if (this.#peek() !== code) return false
    this.position += 1
    return true
  }

  #unexpected(expected: string): JsonFault {
    return unexpected(this.#text, this.position, expected)
  }
}

/** The recursion is bounded, because the parser has limited the depth of the values. */
function isSame(a: Json, b: Json | undefined): boolean {
  if (a === REPEATED || b === REPEATED) return a === b
  if (a instanceof JsonNumber) return b instanceof JsonNumber && a.text === b.text
  if (Array.isArray(a)) return Array.isArray(b) && a.length === b.length && a.every((each, i) => isSame(each, b[i]))
  if (!isJsonObject(a) || !isJsonObject(b)) return a === b
  const names = Object.keys(a)
  return names.length === Object.keys(b).length && names.every(name => isSame(a[name]!, getOwn(b, name)))
}

function unescaped(text: string, start: number, end: number): string {
  try {
    return JSON.parse(text.slice(start, end))
  } catch {
    throw new JsonFault(start, 'A string has an invalid escape. Write a backslash as \\\\.')
  }
}
