/**
 * A statement that DynamoDB supports. Conditions and updates reuse the syntax of expressions and refer to values in
 * `constants`. The tree contains nothing of a particular request, so it can be cached.
 */
import type { Path } from '../expression/bound.ts'
import type { ClauseSyntax, ConditionSyntax, Parsed } from '../expression/syntax.ts'
import type { AttributeValue } from '../model/item.ts'

/** A literal or a parameter. */
export type Template =
  | { kind: 'constant'; value: AttributeValue }
  /** Parameters are numbered from 0. */
  | { kind: 'parameter'; number: number }

/** The table as written, by name or ARN. */
export type StatementTarget = { table: string; index: string | undefined }

/** One path of a SELECT, and the name under which its value is returned. */
export type Selected = { name: string; path: Path }

export type OrderTerm = { attribute: string; descending: boolean }

export type Where = ConditionSyntax | undefined

export type Returning = { of: 'ALL' | 'MODIFIED'; state: 'OLD' | 'NEW' }

export type Action =
  /** A SELECT returns whole items if `selected` is undefined. */
  | { kind: 'select'; target: StatementTarget; selected: Selected[] | undefined; where: Where; order: OrderTerm[] }
  | { kind: 'exists'; target: StatementTarget; where: Where }
  | { kind: 'insert'; target: StatementTarget; item: Map<string, Template> }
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
  /** The constants that are operands of SET_ADD or SET_DELETE, each with the error for a value that is no set. */
  sets: [name: string, refusal: string][]
  /** The number of `?` placeholders. */
  parameters: number
}
