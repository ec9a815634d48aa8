/** Splits a statement into tokens. */

export type TokenKind =
  /** A bare identifier or a keyword. */
  | 'name'
  /** An identifier in double quotes. `text` excludes the quotes. */
  | 'quoted'
  /** A string in single quotes. `text` excludes the quotes. */
  | 'string'
  | 'number'
  /** An operator, a bracket, or any other single character. */
  | 'symbol'
  | 'end'

/** `start` and `end` are offsets into the statement. */
export type Token = { kind: TokenKind; text: string; start: number; end: number }

const BLANK = /(?:\s|--[^\n]*|\/\*[\s\S]*?\*\/)*/y
const TOKEN =
  /([A-Za-z_$][\w$]*)|"((?:[^"]|"")*)"|'((?:[^']|'')*)'|((?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][+-]?[0-9]+)?)|(<<|>>|<>|!=|<=|>=|\|\||\/\*[\s\S]*|[\s\S])/uy
const KINDS: TokenKind[] = ['name', 'quoted', 'string', 'number', 'symbol']

/** Skips comments. The last token is always of kind `end`. */
export function tokenize(text: string): Token[] {
  const tokens: Token[] = []
  let at = skipBlank(text, 0)
  while (at < text.length) {
    TOKEN.lastIndex = at
    const match = TOKEN.exec(text)!
    const group = match.findIndex((part, index) => index > 0 && part !== undefined)
    const kind = KINDS[group - 1]!
    tokens.push({ kind, text: unquote(kind, match[group]!), start: at, end: TOKEN.lastIndex })
    at = skipBlank(text, TOKEN.lastIndex)
  }
  tokens.push({ kind: 'end', text: '', start: text.length, end: text.length })
  return tokens
}

const SYMBOL = /^(?:[()[\]{},.:;*/%+=<>?@|`-]|<<|>>|<>|!=|<=|>=|\|\|)$/

/**
 * Finds what PartiQL's own lexer refuses: an unknown character, an unclosed quote or comment, or an exponent that is
 * empty or has more than 32 bits.
 */
export function invalidToken(tokens: Token[]): Token | undefined {
  return tokens.find(({ kind, text, end }, i) => {
    if (kind === 'symbol') return !SYMBOL.test(text)
    if (kind !== 'number') return false
    if (Math.abs(Number(text.split(/e/i)[1] ?? 0)) >= 2 ** 31) return true
    const next = tokens[i + 1]
    return next?.start === end && next.kind === 'name' && /^e/i.test(next.text)
  })
}

function skipBlank(text: string, at: number): number {
  BLANK.lastIndex = at
  BLANK.exec(text)
  return BLANK.lastIndex
}

/** A quote within quotes is written twice. */
function unquote(kind: TokenKind, text: string): string {
  if (kind === 'string') return text.replaceAll("''", "'")
  return kind === 'quoted' ? text.replaceAll('""', '"') : text
}

/** Formats a token's position as `<line>:<column>:<length>`. Lines and columns start at 1. */
export function positionOf(text: string, { start, end }: Token): string {
  const before = text.slice(0, start)
  const line = before.split('\n').length
  return `${line}:${start - before.lastIndexOf('\n')}:${end - start}`
}
