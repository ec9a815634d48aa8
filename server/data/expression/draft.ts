/** The state shared by the expression parsers: the token position and the faults found so far. */
import { refusals } from '../model/error-texts.ts'
import { type DynamoError, validation } from '../model/errors.ts'
import { type Token, tokenize } from './lexer.ts'
import type { Parsed } from './syntax.ts'

/** The parameter that carries the expression; messages name it. */
export type Label =
  | 'UpdateExpression'
  | 'ConditionExpression'
  | 'KeyConditionExpression'
  | 'FilterExpression'
  | 'SearchConditionExpression'
  | 'ProjectionExpression'

const MAX_EXPRESSION_BYTES = 4096

/** The faults that need no placeholders, in the order in which they are reported. */
const FAULTS = ['function', 'misuse', 'index', 'depth'] as const

/** These faults do not stop the parser. It keeps the first one of each kind. */
export type Fault = (typeof FAULTS)[number] | 'count'

export type Draft = {
  label: Label
  text: string
  tokens: Token[]
  /** Index of the token to read next. */
  at: number
  operators: number
  references: Set<string>
  faults: Partial<Record<Fault, string>>
}

/** Tokenizes an expression. It throws if the text is empty or too long. */
export function openDraft(label: Label, text: string): Draft {
  const bytes = Buffer.byteLength(text)
  if (bytes > MAX_EXPRESSION_BYTES) throw refusals.expressionTooLong(label, bytes)
  if (text === '') throw refusal(label, 'The expression can not be empty;')
  return { label, text, tokens: tokenize(text), at: 0, operators: 0, references: new Set(), faults: {} }
}

/** Finishes parsing, and reports the first of `FAULTS`. */
export function closeDraft<Root>(draft: Draft, root: Root): Parsed<Root> {
  const { label, faults, references, operators } = draft
  for (const fault of FAULTS) {
    const text = faults[fault]
    if (text !== undefined) throw refusal(label, text)
  }
  return { root, references: [...references], operators, miscount: faults.count }
}

/** Builds the error `Invalid <label>: <text>`. PartiQL statements have no label and get only the text. */
export function refusal(label: Label | undefined, text: string): DynamoError {
  return validation(label === undefined ? text : `Invalid ${label}: ${text}`)
}

export function noteFault(draft: Draft, fault: Fault, text: string): void {
  draft.faults[fault] ??= text
}

/** Builds a syntax error that shows the next token and its neighbors. Without a neighbor, it shows the blanks there. */
export function syntaxError(draft: Draft): DynamoError {
  const { tokens, at, text } = draft
  const token = tokens[at]!
  const next = tokens[at + 1]
  const from = tokens[at - 1]?.start ?? 0
  const to = next === undefined || next.kind === 'end' ? text.length : next.end
  return refusal(draft.label, `Syntax error; token: "${token.text}", near: "${text.slice(from, to)}"`)
}

/** Doubled parentheses stop the parser, as a syntax error does. */
export function redundantParentheses(draft: Draft): DynamoError {
  return refusal(draft.label, 'The expression has redundant parentheses;')
}

export function peek(draft: Draft, ahead = 0): Token {
  return draft.tokens[Math.min(draft.at + ahead, draft.tokens.length - 1)]!
}

/** Whether the next token is this symbol. */
export function atSymbol(draft: Draft, symbol: string, ahead = 0): boolean {
  const token = peek(draft, ahead)
  return token.kind === 'symbol' && token.text === symbol
}

/** Skips the next token if it is this symbol. */
export function takeSymbol(draft: Draft, symbol: string): boolean {
  if (!atSymbol(draft, symbol)) return false
  draft.at++
  return true
}

export function expectSymbol(draft: Draft, symbol: string): void {
  if (!takeSymbol(draft, symbol)) throw syntaxError(draft)
}

/** Skips the next token if it is this keyword, in any case. */
export function takeKeyword(draft: Draft, keyword: string): boolean {
  const token = peek(draft)
  if (token.kind !== 'name' || token.text.toUpperCase() !== keyword) return false
  draft.at++
  return true
}
