/**
 * Parses a large JSON text in slices. A scan finds brackets and commas, and passes runs of whole members to JSON.parse.
 * Every other byte goes through JSON.parse too, so texts within the limits give the same result.
 */

import { setOwn } from '../../data/model/item.ts'
import { parseJson } from '../../data/model/json.ts'
import type { JsonObject } from '../shape/scalar.ts'

const SHORT_STRING = 32

const QUOTE = 0x22
const COMMA = 0x2c
const BACKSLASH = 0x5c
const OPEN_BRACKET = 0x5b
const CLOSE_BRACKET = 0x5d
const OPEN_BRACE = 0x7b
const CLOSE_BRACE = 0x7d

/**
 * Wide maps and sets are slow to check, so a request may have only MAX_WIDTH members beyond the first NARROW of each.
 * No valid item reaches the limit, because members must differ, so the further ones take two bytes or more.
 */
export const MAX_WIDTH = 250_000
const NARROW = 256
/** The objects in arrays up to this depth are the entries of batches and transactions. Each has the limit to itself. */
const ENTRY_DEPTH = 3

export class TooWide extends Error {
  /** The names of the members that enclose the place where the limit was exceeded. */
  readonly path: string[]

  constructor(path: string[]) {
    super('the JSON text has too many members')
    this.path = path
  }
}

type Members = unknown[] | JsonObject

/** An array or object. The numbers are positions in the text. */
type Container = {
  open: number
  close: number
  /** The delimiter after which the text is not parsed yet. */
  parsed: number
  /** The delimiter before the current member. */
  member: number
  /** The parsed members. A container that is smaller than a slice has none, and is parsed with its parent. */
  value: Members | undefined
  /** The value of the current member, if that was parsed on its own. */
  child: Container | undefined
  /** The name of the current member, once it was needed. */
  name: string | undefined
  /** The number of further members that add nothing to the width. */
  free: number
  /** The width of the text before this container. */
  widthBefore: number
}

export class SlicedParser {
  readonly #text: Buffer
  readonly #sliceBytes: number
  readonly #maxDepth: number
  readonly #stack: Container[] = []
  #position = 0
  /** The current step ends at this position. */
  #limit = 0
  #width = 0
  #root: Container | undefined

  /** `text` is UTF-8 and should hold an object or array. */
  constructor(text: Buffer, sliceBytes: number, maxDepth: number) {
    this.#text = text
    this.#sliceBytes = sliceBytes
    this.#maxDepth = maxDepth
  }

  /** Processes about one slice. The last step returns the value. Errors: TooWide; SyntaxError, also for depth. */
  step(): Members | undefined {
    const text = this.#text
    let i = this.#position
    expect(i < text.length)
    for (this.#limit = Math.min(i + this.#sliceBytes, text.length); i < this.#limit; i++) {
      const byte = text[i]
      if (byte === QUOTE) i = endOfString(text, i)
      else if (byte === OPEN_BRACE || byte === OPEN_BRACKET) this.#open(i)
      else if (byte === CLOSE_BRACE || byte === CLOSE_BRACKET) this.#close(i)
      else if (byte === COMMA) this.#endMember(i)
    }
    this.#position = i
    if (!this.#root) return undefined
    if (!this.#root.value) return parseJson(text.toString())
    parseJson(this.#around(this.#root, 0, text.length))
    return this.#root.value
  }

  #open(at: number): void {
    const container = {
      open: at,
      close: at,
      parsed: at,
      member: at,
      value: undefined,
      child: undefined,
      name: undefined,
      free: NARROW,
      widthBefore: this.#width,
    }
    expect(this.#stack.push(container) <= this.#maxDepth)
  }

  #close(at: number): void {
    this.#endMember(at)
    const container = this.#stack.pop()!
    expect((this.#text[container.open] === OPEN_BRACE) === (this.#text[at] === CLOSE_BRACE))
    container.close = at
    if (container.value && container.parsed < at) this.#parseRun(container, at)
    const parent = this.#stack.at(-1)
    if (parent && this.#stack.length <= ENTRY_DEPTH && this.#isArray(parent)) this.#width = container.widthBefore
    if (!parent) {
      this.#root = container
      this.#limit = at
    } else if (container.value) {
      expect(!parent.child)
      parent.child = container
    }
  }

  #endMember(at: number): void {
    const container = this.#stack.at(-1)
    expect(container !== undefined)
    const { child, parsed, member } = container
    if (child && parsed < member) this.#parseRun(container, member)
    if (child || at - parsed >= this.#sliceBytes) this.#parseRun(container, at, child)
    container.member = at
    container.child = undefined
    container.name = undefined
    this.#countMember(container)
  }

  /** Attribute lists are exempt: their elements are quick to check, and a valid item can have 400,000. */
  #countMember(container: Container): void {
    if (--container.free === 0 && this.#isArray(container) && this.#memberName(this.#stack.at(-2)) === 'L')
      container.free = this.#text.length
    if (container.free < 0 && ++this.#width > MAX_WIDTH)
      throw new TooWide(this.#stack.slice(0, -1).flatMap(parent => this.#memberName(parent) ?? []))
  }

  #isArray({ open }: Container): boolean {
    return this.#text[open] === OPEN_BRACKET
  }

  /** Returns the name of an object's current member. */
  #memberName(container: Container | undefined): string | undefined {
    if (!container || this.#isArray(container)) return undefined
    return (container.name ??= parseJson<string>(this.#nameText(container)))
  }

  #nameText({ member }: Container): string {
    return this.#text.toString('utf8', member + 1, endOfString(this.#text, this.#text.indexOf(QUOTE, member)) + 1)
  }

  /** Adds the members up to the delimiter at `end`. With `child`, the run consists of the member that has this value. */
  #parseRun(container: Container, end: number, child?: Container): void {
    const start = container.parsed + 1
    const run = child ? this.#around(child, start, end) : this.#text.toString('utf8', start, end)
    const append = this.#text[container.open] === OPEN_BRACE ? appendProperties : appendElements
    const count = append(container, run, child?.value)
    // Only a container without commas may be empty.
    expect(count > 0 || (container.parsed === container.open && this.#text[end] !== COMMA))
    container.parsed = end
    this.#limit -= run.length
  }

  /** Returns a part of the text with a placeholder instead of a container that is already parsed. */
  #around({ open, close }: Container, start: number, end: number): string {
    return `${this.#text.toString('utf8', start, open)}[]${this.#text.toString('utf8', close + 1, end)}`
  }
}

/** Returns the number of elements in the run. `replacement` is the real value of a placeholder. */
function appendElements(container: Container, run: string, replacement: Members | undefined): number {
  const elements: unknown[] = parseJson(`[${run}]`)
  const list = (container.value ??= []) as unknown[]
  for (const element of elements) list.push(replacement ?? element)
  return elements.length
}

function appendProperties(container: Container, run: string, replacement: Members | undefined): number {
  const properties: JsonObject = parseJson(`{${run}}`)
  const object = (container.value ??= {}) as JsonObject
  const names = Object.keys(properties)
  for (const name of names) setOwn(object, name, replacement ?? properties[name])
  return names.length
}

function expect(isValid: boolean): asserts isValid {
  if (!isValid) throw new SyntaxError('the brackets or commas of the JSON text are invalid')
}

export function nestsDeeper(body: Buffer, limit: number): boolean {
  let depth = 0
  for (let i = 0; i < body.length; i++) {
    const byte = body[i]
    if (byte === QUOTE) i = endOfString(body, i)
    else if (byte === OPEN_BRACE || byte === OPEN_BRACKET) {
      if (++depth > limit) return true
    } else if (byte === CLOSE_BRACE || byte === CLOSE_BRACKET) depth--
  }
  return false
}

/** Returns the position of the closing quote. */
function endOfString(body: Buffer, start: number): number {
  // A native search pays off only for long strings.
  for (let i = start + 1; i < start + SHORT_STRING && body[i] !== BACKSLASH; i++) if (body[i] === QUOTE) return i
  const quote = body.indexOf(QUOTE, start + 1)
  if (quote < 0) return body.length
  if (body[quote - 1] !== BACKSLASH) return quote
  let i = start + 1
  while (i < body.length && body[i] !== QUOTE) i += body[i] === BACKSLASH ? 2 : 1
  return i
}
