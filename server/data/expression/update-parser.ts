/** Parses update expressions. SET, REMOVE, ADD and DELETE may each appear once, in any order. */
import {
  closeDraft,
  type Draft,
  expectSymbol,
  type Label,
  openDraft,
  peek,
  redundantParentheses,
  syntaxError,
  takeSymbol,
} from './draft.ts'
import { checkFunctionName, checkNesting, checkOperandCount } from './functions.ts'
import { readOperand, readPath, readValue } from './operand-parser.ts'
import type { ClauseSyntax, Parsed, Section, SetSyntax } from './syntax.ts'

const SECTIONS = new Set(['SET', 'REMOVE', 'ADD', 'DELETE'])

export function parseUpdate(label: Label, text: string): Parsed<ClauseSyntax[]> {
  const draft = openDraft(label, text)
  const clauses: ClauseSyntax[] = []
  const seen = new Set<Section>()
  do {
    const section = readSection(draft)
    do clauses.push(readClause(draft, section))
    while (takeSymbol(draft, ','))
    if (seen.has(section)) clauses.at(-1)!.endsRepeatedSection = true
    seen.add(section)
  } while (peek(draft).kind !== 'end')
  return closeDraft(draft, clauses)
}

function readSection(draft: Draft): Section {
  const token = peek(draft)
  const section = token.text.toUpperCase()
  if (token.kind !== 'name' || !SECTIONS.has(section)) throw syntaxError(draft)
  draft.at++
  return section as Section
}

function readClause(draft: Draft, section: Section): ClauseSyntax {
  const path = readPath(draft, SECTIONS)
  if (section === 'REMOVE') return { section, path }
  if (section !== 'SET') return { section, path, value: readValue(draft) }
  expectSymbol(draft, '=')
  return { section, path, value: readSetValue(draft) }
}

/** The whole right-hand side, the inside of parentheses, or the operands of a call. */
type Group = {
  parenthesis?: boolean
  call?: string
  operands: SetSyntax[]
  /** A sum or difference that waits for its right side. */
  pending?: { sign: '+' | '-'; left: SetSyntax }
}

/** Parses the right-hand side of a SET with an explicit stack, like condition-parser.ts. */
function readSetValue(draft: Draft): SetSyntax {
  const groups: Group[] = [{ operands: [] }]
  for (;;) {
    const start = readOperand(draft, SECTIONS)
    if (start.kind !== 'open') {
      const value = reduce(draft, groups, start)
      if (value !== undefined) return value
    } else if (start.call !== undefined) {
      checkFunctionName(draft, start.call, 'update')
      groups.push({ call: start.call, operands: [] })
    } else groups.push({ parenthesis: true, operands: [] })
  }
}

/** Adds an operand to the innermost group and closes finished groups. Returns the value once it is complete. */
function reduce(draft: Draft, groups: Group[], operand: SetSyntax): SetSyntax | undefined {
  let value = operand
  let parenthesised = false
  for (;;) {
    const group = groups.at(-1)!
    if (group.call !== undefined) {
      group.operands.push(value)
      if (takeSymbol(draft, ',')) return undefined
      expectSymbol(draft, ')')
      checkOperandCount(draft, group.call, group.operands.length)
      checkNesting(draft, group.call, group.operands)
      value = { kind: 'call', name: group.call, operands: group.operands }
      parenthesised = false
    } else {
      if (group.pending !== undefined) {
        checkNesting(draft, group.pending.sign, [group.pending.left, value])
        value = { kind: 'arithmetic', ...group.pending, right: value }
        parenthesised = false
      } else if (beginArithmetic(draft, group, value)) return undefined
      if (!group.parenthesis) return value
      expectSymbol(draft, ')')
      if (parenthesised) throw redundantParentheses(draft)
      parenthesised = true
    }
    groups.pop()
  }
}

/** Reads the sign after an operand, if one follows. */
function beginArithmetic(draft: Draft, group: Group, left: SetSyntax): boolean {
  const sign = takeSymbol(draft, '+') ? '+' : takeSymbol(draft, '-') ? '-' : undefined
  if (sign === undefined) return false
  draft.operators++
  group.pending = { sign, left }
  return true
}
