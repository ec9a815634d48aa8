/** Syntax trees with unresolved placeholders. They contain nothing specific to a request, so they can be cached. */
import type { Comparator, Path } from './bound.ts'

/**
 * A `literal` path is used as it is. Any other has a `#name` or a reserved word. A bare name never begins with `#`, so
 * elements need no tag.
 */
export type PathSyntax = { kind: 'path'; elements: Path; literal: boolean }

export type ValueSyntax = { kind: 'value'; name: string }

export type CallSyntax = { kind: 'call'; name: string; operands: OperandSyntax[] }

/** An operand of a condition. */
export type OperandSyntax = PathSyntax | ValueSyntax | CallSyntax

export type ConditionSyntax =
  | { kind: 'and' | 'or'; terms: ConditionSyntax[] }
  | { kind: 'not'; term: ConditionSyntax }
  | { kind: 'compare'; comparator: Comparator; left: OperandSyntax; right: OperandSyntax }
  | { kind: 'between'; operand: OperandSyntax; low: OperandSyntax; high: OperandSyntax }
  | { kind: 'in'; operand: OperandSyntax; choices: OperandSyntax[] }
  | CallSyntax

/** The right-hand side of a SET. */
export type SetSyntax =
  | PathSyntax
  | ValueSyntax
  | { kind: 'call'; name: string; operands: SetSyntax[] }
  | { kind: 'arithmetic'; sign: '+' | '-'; left: SetSyntax; right: SetSyntax }

export type Section = 'SET' | 'REMOVE' | 'ADD' | 'DELETE'

/** One action of an update, in the order of the text. */
export type ClauseSyntax = (
  | { section: 'SET'; path: PathSyntax; value: SetSyntax }
  | { section: 'REMOVE'; path: PathSyntax }
  | { section: 'ADD' | 'DELETE'; path: PathSyntax; value: ValueSyntax }
) & {
  /** Marks the last action of a section whose keyword has appeared before. */
  endsRepeatedSection?: boolean
}

export type Parsed<Root> = {
  root: Root
  /** Every `#name` and `:value`, once each, in the order of the text. */
  references: string[]
  /** The number of operators and calls. PartiQL counts its own. */
  operators?: number
  /** The message for a wrong operand count. It is deferred because undefined placeholders are reported first. */
  miscount?: string
}
