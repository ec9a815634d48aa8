/**
 * Parses WHERE clauses into the syntax tree of condition expressions.
 * or := and (OR and)*; and := not (AND not)*; not := NOT not | unit [comparison]
 * unit := '(' or ')' | path | literal | function '(' unit, ... ')'
 */
import type { Comparator } from '../expression/bound.ts'
import type { CallSyntax, ConditionSyntax, OperandSyntax, Parsed } from '../expression/syntax.ts'
import { miscountText } from '../model/error-texts.ts'
import { validation } from '../model/errors.ts'
import {
  addConstant,
  atCall,
  atWord,
  type Cursor,
  expectSymbol,
  expectWord,
  malformed,
  nested,
  peek,
  takeSymbol,
  takeWord,
  unexpected,
  unrecognizedFunction,
} from './cursor.ts'
import { positionOf, type Token } from './lexer.ts'
import { atList, atLiteral, readLiteral } from './literals.ts'
import { readPath } from './paths.ts'

/** A parsed term is either an operand or a condition. */
type Term = { operand: OperandSyntax; condition?: undefined } | { operand?: undefined; condition: ConditionSyntax }

const COMPARATORS = new Map<string, Comparator>([
  ['=', '='],
  ['<>', '<>'],
  ['!=', '<>'],
  ['<', '<'],
  ['<=', '<='],
  ['>', '>'],
  ['>=', '>='],
])

/** Maps each function to its number of operands. `SIZE` yields an operand; the others yield conditions. */
const FUNCTIONS = new Map([
  ['BEGINS_WITH', 2],
  ['CONTAINS', 2],
  ['ATTRIBUTE_TYPE', 2],
  ['ATTRIBUTE_EXISTS', 1],
  ['ATTRIBUTE_NOT_EXISTS', 1],
  ['SIZE', 1],
])

/** The type names that may follow IS, and the attribute types that they stand for. */
const TYPES = {
  NULL: 'NULL',
  STRING: 'S',
  NUMERIC: 'N',
  NUMBER: 'N',
  BINARY: 'B',
  BLOB: 'B',
  BOOL: 'BOOL',
  BOOLEAN: 'BOOL',
  LIST: 'L',
  MAP: 'M',
  STRUCT: 'M',
  TUPLE: 'M',
}

/** The types that PartiQL has and DynamoDB lacks. */
const FOREIGN_TYPE = /^(?:INT[248]?|INTEGER|SMALLINT|FLOAT|REAL|DECIMAL|TIMESTAMP|DATE|TIME|SYMBOL|CLOB|SEXP|BAG)$/i

const MAX_CHOICES = 100

export function readCondition(cursor: Cursor): Parsed<ConditionSyntax> {
  const root = asCondition(cursor, readOr(cursor))
  return { root, references: [], miscount: cursor.miscount }
}

function readOr(cursor: Cursor): Term {
  return readJoined(cursor, 'OR', readAnd)
}

function readAnd(cursor: Cursor): Term {
  return readJoined(cursor, 'AND', readNot)
}

function readJoined(cursor: Cursor, word: 'AND' | 'OR', read: (cursor: Cursor) => Term): Term {
  const first = read(cursor)
  if (!atWord(cursor, word)) return first
  const terms = [asCondition(cursor, first)]
  while (takeWord(cursor, word)) terms.push(asCondition(cursor, read(cursor)))
  return { condition: { kind: word === 'AND' ? 'and' : 'or', terms } }
}

function readNot(cursor: Cursor): Term {
  if (!takeWord(cursor, 'NOT')) return readComparison(cursor)
  return { condition: not(asCondition(cursor, nested(cursor, readNot))) }
}

function not(term: ConditionSyntax): ConditionSyntax {
  return { kind: 'not', term }
}

function readComparison(cursor: Cursor): Term {
  const first = peek(cursor)
  const term = readUnit(cursor)
  const comparator = peek(cursor).kind === 'symbol' ? COMPARATORS.get(peek(cursor).text) : undefined
  if (comparator !== undefined) {
    cursor.at++
    return { condition: comparison(cursor, comparator, term, readUnit(cursor)) }
  }
  if (term.operand === undefined) return { condition: readResultIn(cursor, term.condition) }
  const left = term.operand
  if (takeWord(cursor, 'IS')) return { condition: readIs(cursor, left, first) }
  const negated = takeWord(cursor, 'NOT')
  const condition = readBetweenOrIn(cursor, left)
  if (condition === undefined && negated) throw unexpected(peek(cursor))
  if (condition === undefined) return term
  return { condition: negated ? not(condition) : condition }
}

function comparison(cursor: Cursor, comparator: Comparator, left: Term, right: Term): ConditionSyntax {
  if (left.operand && right.operand) return { kind: 'compare', comparator, left: left.operand, right: right.operand }
  const condition = left.condition ?? right.condition!
  const operand = left.operand ?? right.operand
  // Only a call may be compared. It contains no condition, so repeating it cannot multiply the size of the tree.
  if (condition.kind !== 'call' || operand === undefined || (comparator !== '=' && comparator !== '<>')) {
    throw malformed('Unexpected term')
  }
  const equal = resultEquals(cursor, condition, operand)
  return comparator === '=' ? equal : not(equal)
}

/** Translates `function(...) = operand`, because expressions cannot use the result of a condition as a value. */
function resultEquals(cursor: Cursor, test: CallSyntax, operand: OperandSyntax): ConditionSyntax {
  const template = operand.kind === 'value' ? cursor.constants.get(operand.name) : undefined
  const literal = template?.kind === 'constant' ? template.value.BOOL : undefined
  if (literal !== undefined) return literal ? test : not(test)
  const branch = (BOOL: boolean): ConditionSyntax => {
    const right = addConstant(cursor, { kind: 'constant', value: { BOOL } })
    return { kind: 'and', terms: [{ kind: 'compare', comparator: '=', left: operand, right }, BOOL ? test : not(test)] }
  }
  return { kind: 'or', terms: [branch(true), branch(false)] }
}

/** Reads the IN that may follow a call. Only a call may be compared; see `comparison`. */
function readResultIn(cursor: Cursor, test: ConditionSyntax): ConditionSyntax {
  if (test.kind !== 'call') return test
  const negated = atWord(cursor, 'IN', 1) && takeWord(cursor, 'NOT')
  if (!takeWord(cursor, 'IN')) return test
  const terms = readChoices(cursor).map(choice => resultEquals(cursor, test, choice))
  const condition: ConditionSyntax = terms.length === 1 ? terms[0]! : { kind: 'or', terms }
  return negated ? not(condition) : condition
}

function readBetweenOrIn(cursor: Cursor, operand: OperandSyntax): ConditionSyntax | undefined {
  if (takeWord(cursor, 'BETWEEN')) {
    const low = readOperand(cursor)
    expectWord(cursor, 'AND')
    return { kind: 'between', operand, low, high: readOperand(cursor) }
  }
  return takeWord(cursor, 'IN') ? { kind: 'in', operand, choices: readChoices(cursor) } : undefined
}

/** Reads `[a, b]` or `(a, b)`. */
function readChoices(cursor: Cursor): OperandSyntax[] {
  if (!atList(cursor)) throw unexpected(peek(cursor))
  const end = takeSymbol(cursor, '[') ? ']' : ')'
  if (end === ')') cursor.at++
  const choices: OperandSyntax[] = []
  do choices.push(readOperand(cursor))
  while (takeSymbol(cursor, ','))
  expectSymbol(cursor, end)
  if (choices.length > MAX_CHOICES) cursor.miscount ??= miscountText('IN', choices.length)
  return choices
}

/** Reads what follows IS. `MISSING` tests whether the attribute exists; a type name tests its value. */
function readIs(cursor: Cursor, operand: OperandSyntax, first: Token): ConditionSyntax {
  const negated = takeWord(cursor, 'NOT')
  let condition: ConditionSyntax
  if (takeWord(cursor, 'MISSING')) {
    if (operand.kind !== 'path') throw malformed('Unexpected term')
    condition = call('attribute_not_exists', operand)
  } else {
    const type = addConstant(cursor, { kind: 'constant', value: { S: readType(cursor, first) } })
    condition = call('attribute_type', operand, type)
  }
  return negated ? not(condition) : condition
}

/** `first` is the first token of the tested operand, at which DynamoDB locates an unsupported type. */
function readType(cursor: Cursor, first: Token): string {
  for (const [word, type] of Object.entries(TYPES)) if (takeWord(cursor, word)) return type
  const { kind, text } = peek(cursor)
  if (kind !== 'name' || !FOREIGN_TYPE.test(text)) throw malformed('Expected type name')
  const name = text.toLowerCase().replace(/^int(?!eger)/, 'integer')
  throw validation(
    `Unsupported data type for IS operator: ${name[0]!.toUpperCase()}${name.slice(1)}Type. Supported data types are ` +
      `[MISSING, NULL, BOOLEAN, BLOB, STRING, NUMERIC, STRUCT, TUPLE, LIST] at ${positionOf(cursor.text, first)}`,
  )
}

function call(name: string, ...operands: OperandSyntax[]): CallSyntax {
  return { kind: 'call', name, operands }
}

function readUnit(cursor: Cursor): Term {
  if (atWord(cursor, 'MISSING')) throw validation('MISSING must be compared using IS operator')
  if (takeSymbol(cursor, '(')) {
    const term = nested(cursor, readOr)
    expectSymbol(cursor, ')')
    return term
  }
  if (atCall(cursor)) return readCall(cursor)
  return { operand: atLiteral(cursor) ? addConstant(cursor, readLiteral(cursor)) : readPath(cursor) }
}

function readCall(cursor: Cursor): Term {
  const { text } = peek(cursor)
  const count = FUNCTIONS.get(text.toUpperCase())
  if (count === undefined) throw unrecognizedFunction(cursor)
  cursor.at += 2
  const operands: OperandSyntax[] = []
  if (!takeSymbol(cursor, ')')) {
    do operands.push(nested(cursor, readOperand))
    while (takeSymbol(cursor, ','))
    expectSymbol(cursor, ')')
  }
  const name = text.toLowerCase()
  if (operands.length !== count) cursor.miscount ??= miscountText(name, operands.length)
  const syntax = call(name, ...operands)
  return name === 'size' ? { operand: syntax } : { condition: syntax }
}

function readOperand(cursor: Cursor): OperandSyntax {
  const { operand } = readUnit(cursor)
  if (operand === undefined) throw malformed('Unexpected term')
  return operand
}

function asCondition(cursor: Cursor, { operand, condition }: Term): ConditionSyntax {
  if (operand !== undefined) throw unexpected(peek(cursor))
  return condition
}
