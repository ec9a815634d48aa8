/**
 * Parses conditions, filters and key conditions.
 *
 *   or := and (OR and)*;  and := not (AND not)*;  not := NOT not | '(' or ')' | comparison | function
 *
 * The parser uses an explicit stack. The depth of the resulting tree is bounded by the length of the text, which has
 * room for 4,096 / 4 NOTs, so later stages may recurse.
 */
import { miscountText } from '../model/error-texts.ts'
import type { Comparator } from './bound.ts'
import {
  closeDraft,
  type Draft,
  expectSymbol,
  type Label,
  noteFault,
  openDraft,
  peek,
  redundantParentheses,
  syntaxError,
  takeKeyword,
  takeSymbol,
} from './draft.ts'
import { checkFunctionName, checkFunctionUse, checkOperandCount } from './functions.ts'
import { readOperand } from './operand-parser.ts'
import type { ConditionSyntax, OperandSyntax, Parsed } from './syntax.ts'

const KEYWORDS = new Set(['AND', 'OR', 'NOT', 'BETWEEN', 'IN'])
const COMPARATORS = new Set(['=', '<>', '<', '<=', '>', '>='])
const MAX_CHOICES = 100

/** A parsed operand, condition or call. The context decides whether a call is an operand or a condition. */
type Term = (
  | { operand: OperandSyntax; condition?: undefined }
  | { operand?: undefined; condition: ConditionSyntax }
) & { parenthesised?: boolean }

/** The whole text, the inside of parentheses, the operands of a call, or the choices of an IN. */
type Group = {
  opener: 'text' | 'parenthesis' | 'call' | 'in'
  /** These parentheses may contain only an operand. */
  operandOnly: boolean
  /** The number of NOTs that apply to the next condition. */
  nots: number
  and: ConditionSyntax[]
  or: ConditionSyntax[]
  /** A comparison or BETWEEN that waits for its last operands. */
  pending?: { operator: string; operands: OperandSyntax[] }
  /** The function name, if the group is a call. */
  call?: string
  /** The left operand, if the group is an IN list. */
  left?: OperandSyntax
  operands: OperandSyntax[]
}

export function parseCondition(label: Label, text: string): Parsed<ConditionSyntax> {
  const draft = openDraft(label, text)
  const root = readCondition(draft)
  return closeDraft(draft, root)
}

function readCondition(draft: Draft): ConditionSyntax {
  const groups = [openGroup('text', false)]
  for (;;) {
    const group = groups.at(-1)!
    const inner = group.operandOnly || group.opener === 'call' || group.opener === 'in' || group.pending !== undefined
    while (!inner && takeKeyword(draft, 'NOT')) {
      group.nots++
      draft.operators++
    }
    const start = readOperand(draft, KEYWORDS)
    if (start.kind !== 'open') {
      const condition = reduce(draft, groups, { operand: start })
      if (condition !== undefined) return condition
    } else if (start.call !== undefined) {
      checkFunctionName(draft, start.call, 'condition')
      groups.push({ ...openGroup('call', true), call: start.call })
    } else groups.push(openGroup('parenthesis', inner))
  }
}

function openGroup(opener: Group['opener'], operandOnly: boolean): Group {
  return { opener, operandOnly, nots: 0, and: [], or: [], operands: [] }
}

/** Adds a term to the innermost group and closes finished groups. Returns the condition at the end of the text. */
function reduce(draft: Draft, groups: Group[], first: Term): ConditionSyntax | undefined {
  let term: Term | undefined = first
  while (term !== undefined) {
    const group = groups.at(-1)!
    if (group.opener === 'call' || group.opener === 'in') term = reduceInList(draft, groups, group, term)
    else {
      term = reduceInCondition(draft, groups, group, term)
      if (groups.length === 0) return term!.condition
    }
  }
  return undefined
}

/** Returns the finished call or IN, or undefined if its list continues. */
function reduceInList(draft: Draft, groups: Group[], group: Group, term: Term): Term | undefined {
  group.operands.push(asOperand(draft, term))
  if (takeSymbol(draft, ',')) return undefined
  expectSymbol(draft, ')')
  groups.pop()
  const { operands } = group
  if (group.opener === 'call') {
    checkOperandCount(draft, group.call!, operands.length)
    return { operand: { kind: 'call', name: group.call!, operands } }
  }
  if (operands.length > MAX_CHOICES) noteFault(draft, 'count', miscountText('IN', operands.length))
  return { condition: { kind: 'in', operand: group.left!, choices: operands } }
}

/** Returns the finished group, or undefined if another term must follow. */
function reduceInCondition(draft: Draft, groups: Group[], group: Group, read: Term): Term | undefined {
  const term = group.pending === undefined ? read : completeComparison(draft, group, read)
  if (term === undefined) return undefined
  if (term.operand !== undefined && !group.operandOnly && beginComparison(draft, groups, group, term.operand)) {
    return undefined
  }
  const alone = group.nots === 0 && group.and.length === 0 && group.or.length === 0
  if (group.opener === 'parenthesis' && alone && takeSymbol(draft, ')')) {
    if (term.parenthesised) throw redundantParentheses(draft)
    groups.pop()
    return { ...term, parenthesised: true }
  }
  if (group.operandOnly) throw syntaxError(draft)
  group.and.push(negate(asCondition(draft, term), group.nots))
  group.nots = 0
  if (continues(draft, group)) return undefined
  if (group.opener === 'parenthesis') expectSymbol(draft, ')')
  else if (peek(draft).kind !== 'end') throw syntaxError(draft)
  groups.pop()
  return { condition: join('or', [...group.or, join('and', group.and)]), parenthesised: true }
}

/** Reads the comparator, BETWEEN or IN that follows an operand, if one does. */
function beginComparison(draft: Draft, groups: Group[], group: Group, operand: OperandSyntax): boolean {
  const token = peek(draft)
  const between = takeKeyword(draft, 'BETWEEN')
  if (between || (token.kind === 'symbol' && COMPARATORS.has(token.text))) {
    if (!between) draft.at++
    draft.operators++
    const left = asOperand(draft, { operand })
    group.pending = { operator: between ? 'BETWEEN' : token.text, operands: [left] }
    return true
  }
  if (!takeKeyword(draft, 'IN')) return false
  draft.operators++
  expectSymbol(draft, '(')
  groups.push({ ...openGroup('in', true), left: asOperand(draft, { operand }) })
  return true
}

/** Adds an operand to the pending comparison. Returns undefined if BETWEEN still needs its upper bound. */
function completeComparison(draft: Draft, group: Group, term: Term): Term | undefined {
  const { operator, operands } = group.pending!
  operands.push(asOperand(draft, term))
  if (operator === 'BETWEEN' && operands.length === 2) {
    if (!takeKeyword(draft, 'AND')) throw syntaxError(draft)
    return undefined
  }
  group.pending = undefined
  const [left, right, high] = operands as [OperandSyntax, OperandSyntax, OperandSyntax]
  if (operator === 'BETWEEN') return { condition: { kind: 'between', operand: left, low: right, high } }
  return { condition: { kind: 'compare', comparator: operator as Comparator, left, right } }
}

/** Reads the AND or OR after a condition, if one follows. */
function continues(draft: Draft, group: Group): boolean {
  const and = takeKeyword(draft, 'AND')
  if (!and && !takeKeyword(draft, 'OR')) return false
  draft.operators++
  if (!and) {
    group.or.push(join('and', group.and))
    group.and = []
  }
  return true
}

function join(kind: 'and' | 'or', terms: ConditionSyntax[]): ConditionSyntax {
  return terms.length === 1 ? terms[0]! : { kind, terms }
}

function negate(condition: ConditionSyntax, times: number): ConditionSyntax {
  let negated = condition
  for (let i = 0; i < times; i++) negated = { kind: 'not', term: negated }
  return negated
}

function asOperand(draft: Draft, term: Term): OperandSyntax {
  if (term.operand === undefined) throw syntaxError(draft)
  if (term.operand.kind === 'call') checkFunctionUse(draft, term.operand.name, 'operand')
  return term.operand
}

/** Converts a term to a condition. After a bare operand, the next token is a syntax error. */
function asCondition(draft: Draft, term: Term): ConditionSyntax {
  if (term.condition !== undefined) return term.condition
  if (term.operand.kind !== 'call') throw syntaxError(draft)
  checkFunctionUse(draft, term.operand.name, 'condition')
  return term.operand
}
