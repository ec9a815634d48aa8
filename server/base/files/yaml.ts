/** Parses YAML and JSON that people wrote. Errors give positions instead of quotations, which could contain a secret. */
import { createRequire } from 'node:module'
import type { CST, ErrorCode, ParseOptions, SchemaOptions } from 'yaml'
import { InvalidFile } from './text-file.ts'

/**
 * A value that YAML does not read as text, such as a number or a boolean. Its spelling is kept, because only the field
 * decides whether `007` is the number 7 or a name.
 */
export class Unquoted {
  readonly text: string
  readonly value: unknown

  constructor(text: string, value: unknown) {
    this.text = text
    this.value = value
  }

  /** Tells whether converting the value to text gives what was written. */
  get isVerbatim(): boolean {
    return String(this.value) === this.text
  }

  /** In many countries, `1.000` is a thousand. */
  get mayBeGrouped(): boolean {
    return /^[+-]?[1-9]\d{0,2}\.\d{3}$/.test(this.text)
  }
}

export const MAX_DEPTH = 100

const ADVICE: Partial<Record<ErrorCode, string>> = {
  TAB_AS_INDENT: 'Indent with spaces instead of tabs',
  DUPLICATE_KEY: 'A field appears twice; remove one',
  MULTIPLE_DOCS: 'A second document begins here; remove the line with ---',
  TAG_RESOLVE_FAILED: 'Put values that begin with ! in quotes',
  BAD_DQ_ESCAPE: 'Use single quotes around values that contain a backslash',
  BAD_SCALAR_START: 'Put values that begin with a symbol in quotes',
  MISSING_CHAR: 'A quote, bracket, comma, colon or space is missing',
  RESOURCE_EXHAUSTION: `It is nested too deeply. The limit is ${MAX_DEPTH} levels`,
}

/**
 * `text` comes from `readText`. The result consists of objects, arrays, strings, null and `Unquoted`. A file without
 * content gives null. Errors: InvalidFile.
 */
export function parseYaml(text: string): unknown {
  const { visit } = loadYaml()
  const { document, lineCounter } = parseDocument(text, { merge: true })
  const [problem] = [...document.errors, ...document.warnings]
  if (problem) throw syntaxError(problem.code, text, lineCounter.linePos(problem.pos[0]).line)
  visit(document, {
    Scalar(role, scalar) {
      const { value, source = '' } = scalar
      // The parser represents the merge key `<<` as a symbol.
      if (value !== null && typeof value !== 'string' && typeof value !== 'symbol')
        scalar.value = role === 'key' ? source : new Unquoted(source, value)
    },
  })
  try {
    return document.toJS({ maxAliasCount: 10_000 })
  } catch {
    throw new InvalidFile('an alias is undefined or used too often. Put values that begin with * in quotes')
  }
}

/** Works like the library's function, but enforces the limits before the tree is built. Errors: InvalidFile. */
export function parseDocument(
  text: string,
  options: ParseOptions & SchemaOptions,
  maxTokens = Number.POSITIVE_INFINITY,
) {
  const { Composer, Lexer, LineCounter, Parser } = loadYaml()
  const lineCounter = new LineCounter()
  lineCounter.addNewLine(0)
  const parser = new Parser(lineCounter.addNewLine)
  const errorAt = (code: ErrorCode, offset: number) => syntaxError(code, text, lineCounter.linePos(offset).line)
  function* tokens(): Generator<CST.Token> {
    let count = 0
    for (const lexeme of new Lexer().lex(text)) {
      // A collection takes about twice the memory of other tokens.
      count += lexeme === '[' || lexeme === '{' ? 2 : 1
      if (count > maxTokens) throw new InvalidFile(`it has more than ${maxTokens} values, symbols and spaces`)
      yield* parser.next(lexeme)
      // The stack also holds the document and the current scalar.
      if (parser.stack.length > MAX_DEPTH + 2) throw errorAt('RESOURCE_EXHAUSTION', parser.offset)
    }
    yield* parser.end()
  }
  // The library makes an Error for each fault and each unknown tag. Their stack traces would take most of the memory.
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = 0
  try {
    const [document, second] = new Composer({ ...options, logLevel: 'error' }).compose(tokens(), true, text.length)
    if (second && document!.errors.length === 0) throw errorAt('MULTIPLE_DOCS', second.range[0])
    return { document: document!, lineCounter }
  } finally {
    Error.stackTraceLimit = stackTraceLimit
  }
}

/** Quotes every text that YAML 1.1 or 1.2 would read as something else, such as `N`. Kubernetes reads YAML 1.1. */
export function formatYaml(value: unknown): string {
  return loadYaml().stringify(value, { compat: 'yaml-1.1', aliasDuplicateObjects: false, lineWidth: 0 })
}

/** The library has seventy modules, which most starts do not need. */
export function loadYaml(): typeof import('yaml') {
  return createRequire(import.meta.url)('yaml')
}

export function isMapping(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype
}

export function syntaxError(code: ErrorCode, text: string, line: number): InvalidFile {
  const hasOddSpace = /[^\S \t]/.test(text.split('\n', line).at(-1)!)
  const advice = hasOddSpace
    ? 'Replace its non-breaking spaces with ordinary ones'
    : (ADVICE[code] ?? 'Check its indentation, and put values that contain symbols in quotes')
  return new InvalidFile(`line ${line} is not valid YAML or JSON (${code}). ${advice}`)
}
