/**
 * Parses SET and REMOVE clauses into the syntax of update expressions. SET_ADD becomes ADD, SET_DELETE becomes DELETE.
 */
import { samePath } from '../expression/paths.ts'
import type { ClauseSyntax, Parsed, PathSyntax, SetSyntax } from '../expression/syntax.ts'
import { validation } from '../model/errors.ts'
import {
  addConstant,
  atCall,
  atSymbol,
  atWord,
  type Cursor,
  expectSymbol,
  malformed,
  nested,
  peek,
  takeSymbol,
  takeWord,
  unrecognizedFunction,
} from './cursor.ts'
import { positionOf } from './lexer.ts'
import { atLiteral, readLiteral } from './literals.ts'
import { readPath } from './paths.ts'

const SET_FUNCTIONS = { SET_ADD: 'ADD', SET_DELETE: 'DELETE' } as const
const UNSUPPORTED_OPERATORS = ['*', '/', '%']

/** A sum is a left-leaning tree that is walked recursively, so its length is limited. */
const MAX_SUMMANDS = 128

export function readUpdate(cursor: Cursor): Parsed<ClauseSyntax[]> {
  const root: ClauseSyntax[] = []
  for (;;) {
    const remove = takeWord(cursor, 'REMOVE')
    if (!remove && !takeWord(cursor, 'SET')) break
    do root.push(remove ? { section: 'REMOVE', path: readPath(cursor) } : readSet(cursor))
    while (takeSymbol(cursor, ','))
  }
  if (root.length === 0) throw malformed('Expected data manipulation')
  return { root, references: [] }
}

function readSet(cursor: Cursor): ClauseSyntax {
  const path = readPath(cursor)
  expectSymbol(cursor, '=')
  for (const name of ['SET_ADD', 'SET_DELETE'] as const) {
    if (atWord(cursor, name) && atSymbol(cursor, '(', 1)) return readSetFunction(cursor, path, name)
  }
  return { section: 'SET', path, value: readData(cursor) }
}

/** Reads `SET path = SET_ADD(path, <<..>>)`, or the same with SET_DELETE. */
function readSetFunction(cursor: Cursor, path: PathSyntax, of: 'SET_ADD' | 'SET_DELETE'): ClauseSyntax {
  const name = peek(cursor)
  const miscount = () => validation(`${of} must have exactly two arguments at ${positionOf(cursor.text, name)}`)
  cursor.at += 2
  if (atSymbol(cursor, ')')) throw miscount()
  const changed = readPath(cursor)
  if (atSymbol(cursor, ')')) throw miscount()
  if (!samePath(changed.elements, path.elements)) {
    throw validation(`The first operand of ${of} must be the path that it is assigned to`)
  }
  expectSymbol(cursor, ',')
  const value = addConstant(cursor, readLiteral(cursor))
  if (atSymbol(cursor, ',')) throw miscount()
  expectSymbol(cursor, ')')
  cursor.sets.push([value.name, of])
  return { section: SET_FUNCTIONS[of], path, value }
}

function readData(cursor: Cursor): SetSyntax {
  let data = readSummand(cursor)
  for (let summands = 1; ; summands++) {
    const operator = UNSUPPORTED_OPERATORS.find(symbol => atSymbol(cursor, symbol))
    if (operator !== undefined) throw validation(`Unsupported operator in Update Expression. Operator: ${operator}`)
    const sign = takeSymbol(cursor, '+') ? '+' : takeSymbol(cursor, '-') ? '-' : undefined
    if (sign === undefined) return data
    if (summands >= MAX_SUMMANDS) throw malformed('Nested too deeply')
    data = { kind: 'arithmetic', sign, left: data, right: readSummand(cursor) }
  }
}

function readSummand(cursor: Cursor): SetSyntax {
  if (takeSymbol(cursor, '(')) {
    const data = nested(cursor, readData)
    expectSymbol(cursor, ')')
    return data
  }
  if (atCall(cursor)) return readListAppend(cursor)
  return atLiteral(cursor) ? addConstant(cursor, readLiteral(cursor)) : readPath(cursor)
}

function readListAppend(cursor: Cursor): SetSyntax {
  if (!atWord(cursor, 'LIST_APPEND')) throw unrecognizedFunction(cursor)
  cursor.at += 2
  const first = nested(cursor, readData)
  expectSymbol(cursor, ',')
  const operands = [first, nested(cursor, readData)]
  expectSymbol(cursor, ')')
  return { kind: 'call', name: 'list_append', operands }
}
