/**
 * Parses the expressions of PartiQL. From the weakest to the strongest, the operators are OR, AND, NOT, the
 * comparisons, `+ - ||`, `* / %`, and the signs.
 */
import type { AttributeValue } from '../model/item.ts'
import {
  atIdentifier,
  atSymbol,
  atWord,
  type Cursor,
  expectSymbol,
  malformed,
  nested,
  peek,
  readName,
  readSeveral,
  take,
  takeSymbol,
  takeWord,
  unexpected,
} from './cursor.ts'
import type { Token } from './lexer.ts'
import type { Term, TermOf } from './tree.ts'

type Read = (cursor: Cursor) => Term

const COMPARATORS = ['=', '<>', '!=', '<', '<=', '>', '>=']
const WORDS = new Map<string, AttributeValue>([
  ['TRUE', { BOOL: true }],
  ['FALSE', { BOOL: false }],
  ['NULL', { NULL: true }],
])

export function readTerm(cursor: Cursor): Term {
  return readJoined(cursor, 'OR', () => readJoined(cursor, 'AND', readNot))
}

function operator(token: Token, operands: Term[], name = token.text.toLowerCase()): Term {
  return { kind: 'operator', token, name, operands }
}

function readJoined(cursor: Cursor, word: 'AND' | 'OR', read: Read): Term {
  const operands = [read(cursor)]
  const token = peek(cursor)
  while (takeWord(cursor, word)) operands.push(readRight(cursor, read))
  return operands.length === 1 ? operands[0]! : operator(token, operands)
}

function readRight(cursor: Cursor, read: Read, lack = 'Missing right-hand side expression of infix operator'): Term {
  if (peek(cursor).kind === 'end') throw malformed(cursor, lack)
  return read(cursor)
}

function readNot(cursor: Cursor): Term {
  return atWord(cursor, 'NOT') ? operator(take(cursor), [nested(cursor, readNot)]) : readComparisons(cursor)
}

/** Comparisons chain from the left, so `a = 1 = true` compares the result of `a = 1`. */
function readComparisons(cursor: Cursor): Term {
  let term = readSum(cursor)
  for (;;) {
    const token = peek(cursor)
    const isTest = (ahead: number) => ['BETWEEN', 'IN', 'LIKE'].some(word => atWord(cursor, word, ahead))
    if (atOneOf(cursor, COMPARATORS)) term = operator(take(cursor), [term, readRight(cursor, readSum)])
    else if (takeWord(cursor, 'IS')) term = readIs(cursor, term)
    else if (isTest(0)) term = readTest(cursor, term)
    else if (isTest(1) && takeWord(cursor, 'NOT')) term = operator(token, [readTest(cursor, term)])
    else return term
  }
}

function readIs(cursor: Cursor, operand: Term): Term {
  const not = atWord(cursor, 'NOT') ? take(cursor) : undefined
  if (peek(cursor).kind !== 'name') throw malformed(cursor, 'Expected type name')
  const test: Term = { kind: 'is', token: operand.token, operand, type: take(cursor) }
  return not ? operator(not, [test]) : test
}

/** Reads BETWEEN, IN or LIKE with its further operands. */
function readTest(cursor: Cursor, left: Term): Term {
  const token = take(cursor)
  const word = token.text.toUpperCase()
  // After IN, even a single value in parentheses is a list.
  if (word === 'IN' && atSymbol(cursor, '(')) return operator(token, [left, nested(cursor, readParentheses)])
  const operands = [left, readRight(cursor, readSum)]
  if (word === 'BETWEEN') {
    if (!takeWord(cursor, 'AND')) throw malformed(cursor, 'Expected AND keyword')
    operands.push(readRight(cursor, readSum, 'Expected expression after AND'))
  } else if (word === 'LIKE' && takeWord(cursor, 'ESCAPE')) operands.push(readRight(cursor, readSum))
  return operator(token, operands)
}

function readSum(cursor: Cursor): Term {
  return readChain(cursor, ['+', '-', '||'], () => readChain(cursor, ['*', '/', '%'], readSigned))
}

function readChain(cursor: Cursor, symbols: string[], read: Read): Term {
  let term = read(cursor)
  while (atOneOf(cursor, symbols)) term = operator(take(cursor), [term, readRight(cursor, read)])
  return term
}

function atOneOf(cursor: Cursor, symbols: string[]): boolean {
  return symbols.some(symbol => atSymbol(cursor, symbol))
}

/** A sign before a number becomes a part of it. */
function readSigned(cursor: Cursor): Term {
  if (!atOneOf(cursor, ['+', '-'])) return readUnit(cursor)
  const sign = take(cursor)
  const term = nested(cursor, readSigned)
  if (term.kind !== 'number') return operator(sign, [term])
  return { ...term, negative: term.negative !== (sign.text === '-') }
}

function readUnit(cursor: Cursor): Term {
  const token = peek(cursor)
  if (token.kind === 'number') return { kind: 'number', token: take(cursor), negative: false }
  if (token.kind === 'string') return nameTerm(take(cursor))
  if (token.kind === 'name') {
    const value = WORDS.get(token.text.toUpperCase())
    if (value !== undefined) return { kind: 'scalar', token: take(cursor), value }
    if (takeWord(cursor, 'MISSING')) return { kind: 'missing', token }
    if (atSymbol(cursor, '(', 1)) return nested(cursor, readCall)
  }
  if (takeSymbol(cursor, '?')) return { kind: 'parameter', token, number: cursor.parameters++ }
  if (takeSymbol(cursor, '[')) return { kind: 'list', token, elements: readUntil(cursor, ']', readTerm) }
  if (takeSymbol(cursor, '<<')) return { kind: 'bag', token, elements: readUntil(cursor, '>>', readTerm) }
  if (atSymbol(cursor, '{')) return readMap(cursor)
  if (!atSymbol(cursor, '(')) return readPath(cursor)
  const term = nested(cursor, readParentheses)
  return term.kind === 'list' && term.elements.length === 1 ? term.elements[0]! : term
}

function nameTerm(token: Token): Term {
  return { kind: 'scalar', token, value: { S: token.text } }
}

/** Reads any number of elements and the bracket that closes them. */
function readUntil<T>(cursor: Cursor, end: string, read: (cursor: Cursor) => T): T[] {
  const elements = atSymbol(cursor, end) ? [] : nested(cursor, () => readSeveral(cursor, read))
  expectSymbol(cursor, end)
  return elements
}

/** Reads a subquery or a list in parentheses. */
function readParentheses(cursor: Cursor): Term {
  const token = take(cursor)
  const isSubquery = atWord(cursor, 'SELECT')
  if (isSubquery) cursor.readSubquery(cursor)
  const elements = isSubquery || atSymbol(cursor, ')') ? [] : readSeveral(cursor, readTerm)
  expectSymbol(cursor, ')')
  return isSubquery ? { kind: 'subquery', token } : { kind: 'list', token, elements }
}

function readCall(cursor: Cursor): Term {
  const token = take(cursor)
  expectSymbol(cursor, '(')
  const operands = atSymbol(cursor, ')') ? [] : readSeveral(cursor, readTermOrStar)
  expectSymbol(cursor, ')')
  return { kind: 'call', token, name: token.text.toLowerCase(), operands }
}

function readTermOrStar(cursor: Cursor): Term {
  return atSymbol(cursor, '*') ? { kind: 'star', token: take(cursor) } : readTerm(cursor)
}

export function readMap(cursor: Cursor): TermOf<'map'> {
  const token = take(cursor)
  const members = readUntil(cursor, '}', (): [Token, Term] => {
    if (peek(cursor).kind !== 'string') throw unexpected(cursor)
    const name = take(cursor)
    expectSymbol(cursor, ':')
    return [name, readTerm(cursor)]
  })
  return { kind: 'map', token, members }
}

/** Reads a path such as `a.b[0]."c"['d']`. An `@` before it has no effect. */
export function readPath(cursor: Cursor): Term {
  takeSymbol(cursor, '@')
  const token = readName(cursor)
  const steps: Term[] = []
  for (;;) {
    if (takeSymbol(cursor, '.')) {
      if (peek(cursor).kind === 'name' && !atIdentifier(cursor)) throw malformed(cursor, 'Invalid path dot component')
      steps.push(nameTerm(readName(cursor)))
    } else if (takeSymbol(cursor, '[')) {
      steps.push(nested(cursor, readTermOrStar))
      expectSymbol(cursor, ']')
    } else return { kind: 'path', token, steps }
  }
}
