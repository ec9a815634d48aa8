/** Holds the parser's position in a statement and the constants and parameters that it has collected. */

import type { ValueSyntax } from '../expression/syntax.ts'
import { type DynamoError, validation } from '../model/errors.ts'
import { isKeyword } from './keywords.ts'
import { positionOf, type Token, tokenize } from './lexer.ts'
import type { Statement, Template } from './syntax.ts'

/** Limits nested parentheses, functions and documents, because 8,192 characters could overflow the parser's stack. */
const MAX_NESTING = 128

/** The names by which errors call a missing symbol. */
const SYMBOL_NAMES: Record<string, string> = {
  '(': 'LEFT_PAREN',
  ')': 'RIGHT_PAREN',
  ']': 'RIGHT_BRACKET',
  '}': 'RIGHT_CURLY',
  '>>': 'RIGHT_DOUBLE_ANGLE_BRACKET',
}

export type Cursor = {
  text: string
  tokens: Token[]
  /** Index of the token to read next. */
  at: number
  /** The token that the parser has examined last. An error is located there. */
  examined: Token
  nesting: number
  parameters: number
  constants: Statement['constants']
  sets: Statement['sets']
  /** The first error about a wrong number of operands. It is reported after syntax errors. */
  miscount: string | undefined
}

export function openCursor(text: string): Cursor {
  const tokens = tokenize(text)
  const position = { at: 0, examined: tokens[0]!, nesting: 0 }
  return { text, tokens, ...position, parameters: 0, constants: new Map(), sets: [], miscount: undefined }
}

export function malformed(detail: string): DynamoError {
  return validation(`Statement wasn't well formed, can't be processed: ${detail}`)
}

export function unexpected({ kind, text }: Token): DynamoError {
  return malformed(kind === 'name' && isKeyword(text) ? 'Unexpected keyword' : 'Unexpected term')
}

/** Runs `read` one nesting level deeper. */
export function nested<T>(cursor: Cursor, read: (cursor: Cursor) => T): T {
  if (++cursor.nesting > MAX_NESTING) throw malformed('Nested too deeply')
  const result = read(cursor)
  cursor.nesting--
  return result
}

export function peek(cursor: Cursor, ahead = 0): Token {
  const token = cursor.tokens[Math.min(cursor.at + ahead, cursor.tokens.length - 1)]!
  if (ahead === 0) cursor.examined = token
  return token
}

export function atSymbol(cursor: Cursor, symbol: string, ahead = 0): boolean {
  const token = peek(cursor, ahead)
  return token.kind === 'symbol' && token.text === symbol
}

/** Skips the next token if it is this symbol. */
export function takeSymbol(cursor: Cursor, symbol: string): boolean {
  if (!atSymbol(cursor, symbol)) return false
  cursor.at++
  return true
}

export function expectSymbol(cursor: Cursor, symbol: string): void {
  if (!takeSymbol(cursor, symbol)) throw malformed(`Expected ${SYMBOL_NAMES[symbol] ?? symbol}`)
}

/** Tells whether the next token is this word, ignoring case. */
export function atWord(cursor: Cursor, word: string, ahead = 0): boolean {
  const token = peek(cursor, ahead)
  return token.kind === 'name' && token.text.toUpperCase() === word
}

/** Skips the next token if it is this word. */
export function takeWord(cursor: Cursor, word: string): boolean {
  if (!atWord(cursor, word)) return false
  cursor.at++
  return true
}

export function expectWord(cursor: Cursor, word: string): void {
  if (!takeWord(cursor, word)) throw malformed(`Expected ${word}`)
}

/** Tells whether a function call follows. */
export function atCall(cursor: Cursor): boolean {
  return peek(cursor).kind === 'name' && atSymbol(cursor, '(', 1)
}

/** Returns the error for the function whose name is the next token. */
export function unrecognizedFunction(cursor: Cursor): DynamoError {
  const token = peek(cursor)
  return validation(`Unrecognized function: ${token.text} at ${positionOf(cursor.text, token)}`)
}

/** Registers a value that an expression refers to. */
export function addConstant(cursor: Cursor, template: Template): ValueSyntax {
  const name = `:${cursor.constants.size}`
  cursor.constants.set(name, template)
  return { kind: 'value', name }
}
