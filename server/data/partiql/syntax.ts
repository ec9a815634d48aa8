/**
 * The syntax tree of a statement. Conditions and updates reuse the syntax of expressions and refer to values in
 * `constants`. The tree contains nothing of a particular request, so it can be cached.
 */
import type { Path } from '../expression/bound.ts'
import type { ClauseSyntax, ConditionSyntax, Parsed } from '../expression/syntax.ts'
import type { AttributeValue } from '../model/item.ts'

/** A literal value, which may contain parameters. */
export type Template =
  | { kind: 'constant'; value: AttributeValue }
  /** Parameters are numbered from 0. */
  | { kind: 'parameter'; number: number }
  | { kind: 'list'; elements: Template[] }
  | { kind: 'map'; members: [name: string, value: Template][] }

/** The table as written, by name or ARN. */
export type StatementTarget = { table: string; index: string | undefined }

/** One path of a SELECT, and the name under which its value is returned. */
export type Selected = { name: string; path: Path }

export type OrderTerm = { attribute: string; descending: boolean }

export type Where = Parsed<ConditionSyntax> | undefined

export type Returning = { of: 'ALL' | 'MODIFIED'; state: 'OLD' | 'NEW' }

export type Action =
  /** A SELECT returns whole items if `selected` is undefined. */
  | { kind: 'select'; target: StatementTarget; selected: Selected[] | undefined; where: Where; order: OrderTerm[] }
  | { kind: 'exists'; target: StatementTarget; where: Where }
  | { kind: 'insert'; target: StatementTarget; item: Template & { kind: 'map' | 'constant' } }
  | {
      kind: 'update'
      target: StatementTarget
      clauses: Parsed<ClauseSyntax[]>
      where: Where
      returning: Returning | undefined
    }
  | { kind: 'delete'; target: StatementTarget; where: Where; returning: Returning | undefined }

export type Statement = {
  action: Action
  /** The literal values, by the names under which conditions and updates refer to them. */
  constants: Map<string, Template>
  /** The constants that are operands of SET_ADD or SET_DELETE. */
  sets: [name: string, of: 'SET_ADD' | 'SET_DELETE'][]
  /** The number of `?` placeholders. */
  parameters: number
}
