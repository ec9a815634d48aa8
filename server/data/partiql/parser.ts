/** The first stage: parses the text of a statement. It reports only faults of syntax. */

import {
  atIdentifier,
  atSymbol,
  atWord,
  type Cursor,
  expectSymbol,
  expectWord,
  malformed,
  peek,
  readName,
  readSeveral,
  takeSymbol,
  takeWord,
} from './cursor.ts'
import { malformedAt, StatementFault } from './faults.ts'
import { invalidToken, type Token, tokenize } from './lexer.ts'
import type { Returning } from './syntax.ts'
import { readMap, readPath, readTerm } from './terms.ts'
import type { Change, SelectTree, Source, Term, Tree } from './tree.ts'

/** These statements are refused by their first words. */
const DEFINITIONS = [
  ['CREATE', 'TABLE', 'CreateTable'],
  ['CREATE', 'INDEX', 'CreateIndex'],
  ['DROP', 'TABLE', 'DropTable'],
  ['DROP', 'INDEX', 'DropIndex'],
] as const

const AFTER_EXPRESSION = 'Unexpected token after expression'
const AFTER_SEMICOLON = 'Unexpected token after semicolon. (Only one query is allowed.)'

/** Returns the tree and the number of its parameters. Errors: StatementFault. */
export function parse(text: string): { tree: Tree; parameters: number } {
  const tokens = tokenize(text)
  const invalid = invalidToken(tokens)
  // DynamoDB's message gives no detail for lexical errors.
  if (invalid !== undefined) throw malformedAt(invalid, '')
  const cursor: Cursor = { tokens, at: 0, nesting: 0, parameters: 0, readSubquery: readSelect }
  const tree = readStatement(cursor)
  const isClosed = takeSymbol(cursor, ';')
  if (peek(cursor).kind !== 'end') throw malformed(cursor, isClosed ? AFTER_SEMICOLON : AFTER_EXPRESSION)
  return { tree, parameters: cursor.parameters }
}

function readStatement(cursor: Cursor): Tree {
  if (atWord(cursor, 'SELECT')) return readSelect(cursor)
  if (takeWord(cursor, 'INSERT')) return readInsert(cursor)
  if (takeWord(cursor, 'UPDATE')) return readUpdate(cursor)
  if (takeWord(cursor, 'FROM')) return readFromStatement(cursor)
  if (takeWord(cursor, 'DELETE')) return readDelete(cursor)
  if (takeWord(cursor, 'EXISTS')) return readExists(cursor)
  for (const [verb, object, name] of DEFINITIONS) {
    if (!atWord(cursor, verb) || !atWord(cursor, object, 1)) continue
    throw new StatementFault(peek(cursor), `Unsupported operation: ${name}`)
  }
  if (peek(cursor).kind === 'end') throw malformed(cursor, 'Unexpected term')
  // PartiQL reads a misspelt verb as an expression, which another word cannot follow.
  const isWordPair = atIdentifier(cursor) && ['name', 'quoted'].includes(peek(cursor, 1).kind)
  throw malformed(cursor, isWordPair ? AFTER_EXPRESSION : 'Expected data manipulation')
}

function readSelect(cursor: Cursor): SelectTree {
  expectWord(cursor, 'SELECT')
  // DynamoDB's message gives no detail for DISTINCT.
  if (atWord(cursor, 'DISTINCT')) throw malformed(cursor, '')
  const readResult = () => ({ term: readTerm(cursor), alias: readAlias(cursor) })
  const results = takeSymbol(cursor, '*') ? undefined : readSeveral(cursor, readResult)
  if (!takeWord(cursor, 'FROM')) throw malformed(cursor, 'Expected FROM after SELECT list')
  return {
    kind: 'select',
    results,
    source: readSource(cursor),
    where: readClause(cursor, 'WHERE'),
    order: readOrder(cursor),
    limit: readClause(cursor, 'LIMIT'),
  }
}

function readAlias(cursor: Cursor): Token | undefined {
  return takeWord(cursor, 'AS') || atIdentifier(cursor) ? readName(cursor) : undefined
}

function readClause(cursor: Cursor, word: string): Term | undefined {
  return takeWord(cursor, word) ? readTerm(cursor) : undefined
}

function readOrder(cursor: Cursor): SelectTree['order'] {
  if (!takeWord(cursor, 'ORDER')) return []
  expectWord(cursor, 'BY')
  return readSeveral(cursor, () => ({
    term: readTerm(cursor),
    descending: !takeWord(cursor, 'ASC') && takeWord(cursor, 'DESC'),
  }))
}

function readSource(cursor: Cursor): Source {
  const names = [readName(cursor)]
  while (takeSymbol(cursor, '.')) names.push(readName(cursor))
  return { names, alias: readAlias(cursor) }
}

function readWritten(cursor: Cursor): Source {
  if (!atIdentifier(cursor)) throw malformed(cursor, 'Expected identifier for simple path')
  return readSource(cursor)
}

function readInsert(cursor: Cursor): Tree {
  expectWord(cursor, 'INTO')
  const source = readWritten(cursor)
  if (peek(cursor).kind !== 'end') expectWord(cursor, 'VALUE')
  if (!atSymbol(cursor, '{')) throw malformed(cursor, 'Unexpected term')
  return { kind: 'insert', source, item: readMap(cursor) }
}

function readUpdate(cursor: Cursor): Tree {
  const source = readWritten(cursor)
  const changes = readChanges(cursor)
  return { kind: 'update', source, changes, where: readClause(cursor, 'WHERE'), returning: readReturning(cursor) }
}

/** Reads the other form of an update, in which the condition comes first: `FROM t WHERE ... SET ...`. */
function readFromStatement(cursor: Cursor): Tree {
  const source = readWritten(cursor)
  const where = readClause(cursor, 'WHERE')
  return { kind: 'update', source, where, changes: readChanges(cursor), returning: readReturning(cursor) }
}

function readChanges(cursor: Cursor): Change[] {
  const changes: Change[] = []
  for (;;) {
    if (takeWord(cursor, 'SET')) changes.push(...readSeveral(cursor, readAssignment))
    else if (takeWord(cursor, 'REMOVE')) {
      changes.push(...readSeveral(cursor, readPath).map(path => ({ path, value: undefined })))
    } else if (changes.length > 0) return changes
    else throw malformed(cursor, 'Expected data manipulation')
  }
}

function readAssignment(cursor: Cursor): Change {
  const path = readPath(cursor)
  expectSymbol(cursor, '=')
  return { path, value: readTerm(cursor) }
}

function readDelete(cursor: Cursor): Tree {
  expectWord(cursor, 'FROM')
  const source = readWritten(cursor)
  return { kind: 'delete', source, where: readClause(cursor, 'WHERE'), returning: readReturning(cursor) }
}

function readReturning(cursor: Cursor): Returning | undefined {
  if (!takeWord(cursor, 'RETURNING')) return undefined
  const of = (['MODIFIED', 'ALL'] as const).find(word => takeWord(cursor, word))
  const state = of && (['NEW', 'OLD'] as const).find(word => takeWord(cursor, word))
  if (!of || !state) throw malformed(cursor, 'Expected ( MODIFIED | ALL ) ( NEW | OLD ) in each returning element.')
  expectSymbol(cursor, '*')
  return { of, state }
}

function readExists(cursor: Cursor): Tree {
  expectSymbol(cursor, '(')
  const select = readSelect(cursor)
  expectSymbol(cursor, ')')
  return { ...select, kind: 'exists' }
}
