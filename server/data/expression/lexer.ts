/** Splits an expression into tokens. */

export type TokenKind =
  /** A bare attribute name, a function name or a keyword. */
  | 'name'
  /** `#name` */
  | 'nameRef'
  /** `:value` */
  | 'valueRef'
  | 'number'
  /** An operator, a bracket, or an unrecognized character. */
  | 'symbol'
  | 'end'

/** `start` and `end` are offsets into the text. */
export type Token = { kind: TokenKind; text: string; start: number; end: number }

/** A number has no leading zeros, so `01` is two tokens. */
const TOKEN = /[ \t\r\n]*(?:([A-Za-z]\w*)|(#\w+)|(:\w+)|(0|[1-9][0-9]*)|(<>|<=|>=|[^ \t\r\n]))/uy
const KINDS: TokenKind[] = ['name', 'nameRef', 'valueRef', 'number', 'symbol']

/** Returns the tokens followed by an `end` token, whose text appears in error messages. */
export function tokenize(text: string): Token[] {
  const tokens: Token[] = []
  let end = 0
  TOKEN.lastIndex = 0
  for (let match = TOKEN.exec(text); match !== null; match = TOKEN.exec(text)) {
    const group = match.findIndex((part, index) => index > 0 && part !== undefined)
    const token = match[group]!
    end = TOKEN.lastIndex
    tokens.push({ kind: KINDS[group - 1]!, text: token, start: end - token.length, end })
  }
  tokens.push({ kind: 'end', text: '<EOF>', start: end, end })
  return tokens
}
