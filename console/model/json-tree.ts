/** Parses JSON into a tree that keeps the position of every value and the exact text of every number. */
import {
  INCOMPLETE,
  type Json,
  JsonFault,
  type JsonNumber,
  JsonParser,
  skipBlanks,
  unexpected,
} from '../../server/data/item-files/json-parser.ts'
import { TextError } from './text-problem.ts'

export type JsonNode = {
  from: number
  to: number
  value: string | boolean | null | JsonNumber | JsonNode[] | { [name: string]: JsonNode }
}

/** The parser builds arrays and objects from what `value` returns, so here they contain nodes. */
class TreeParser extends JsonParser {
  readonly #text: string

  constructor(text: string) {
    super(text, 0, true)
    this.#text = text
  }

  override value(depth = 0): Json {
    const from = skipBlanks(this.#text, this.position)
    const value = super.value(depth)
    return { from, to: this.position, value } as unknown as Json
  }
}

/** Errors: TextError. */
export function jsonTree(text: string): JsonNode {
  try {
    const root = new TreeParser(text).value() as unknown as JsonNode
    const end = skipBlanks(text, root.to)
    if (end < text.length) throw unexpected(text, end, 'the end')
    return root
  } catch (error) {
    if (!(error instanceof JsonFault)) throw error
    const from = error === INCOMPLETE ? text.trimEnd().length : error.position
    const length = /^(?:"[^"\n]*"|[\w.+-]+|.?)/u.exec(text.slice(from))![0].length
    const message = error === INCOMPLETE ? 'The text ends before the JSON is complete.' : error.message
    throw new TextError(text, message, { from, to: from + length })
  }
}
