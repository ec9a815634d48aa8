/** Holds the parser's position in a statement. */

import { malformedAt, type StatementFault } from './faults.ts'
import { isKeyword } from './keywords.ts'
import type { Token } from './lexer.ts'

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
  tokens: Token[]
  /** Index of the token to read next. */
  at: number
  nesting: number
  /** The number of `?` that have been read. */
  parameters: number
  /** Reads a SELECT within an expression. */
  readSubquery: (cursor: Cursor) => unknown
}

/** Returns a syntax error at the next token. */
export function malformed(cursor: Cursor, detail: string): StatementFault {
  return malformedAt(peek(cursor), detail)
}

const OPERATOR = /^(?:[=<>*/%]|<>|!=|<=|>=|\|\|)$/

/** Returns the error for a next token that cannot begin a term. */
export function unexpected(cursor: Cursor): StatementFault {
  const { kind, text } = peek(cursor)
  if (kind === 'symbol' && OPERATOR.test(text)) return malformed(cursor, 'Unexpected operator')
  return malformed(cursor, kind === 'name' && isKeyword(text) ? 'Unexpected keyword' : 'Unexpected term')
}

/** Runs `read` one nesting level deeper. */
export function nested<T>(cursor: Cursor, read: (cursor: Cursor) => T): T {
  if (++cursor.nesting > MAX_NESTING) throw malformed(cursor, 'Nested too deeply')
  const result = read(cursor)
  cursor.nesting--
  return result
}

export function peek(cursor: Cursor, ahead = 0): Token {
  return cursor.tokens[Math.min(cursor.at + ahead, cursor.tokens.length - 1)]!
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
  if (!takeSymbol(cursor, symbol)) throw malformed(cursor, `Expected ${SYMBOL_NAMES[symbol] ?? symbol}`)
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
  if (!takeWord(cursor, word)) throw malformed(cursor, `Expected ${word}`)
}

export function take(cursor: Cursor): Token {
  return cursor.tokens[cursor.at++]!
}

export function atIdentifier(cursor: Cursor): boolean {
  const { kind, text } = peek(cursor)
  return kind === 'quoted' || (kind === 'name' && !isKeyword(text))
}

/** Reads a bare or quoted name. */
export function readName(cursor: Cursor): Token {
  if (!atIdentifier(cursor)) throw unexpected(cursor)
  return take(cursor)
}

/** Reads one or more elements with commas between them. */
export function readSeveral<T>(cursor: Cursor, read: (cursor: Cursor) => T): T[] {
  const elements = [read(cursor)]
  while (takeSymbol(cursor, ',')) elements.push(read(cursor))
  return elements
}
