/** The parse tree of a statement. It covers more of PartiQL than DynamoDB supports. */
import type { AttributeValue } from '../model/item.ts'
import type { Token } from './lexer.ts'
import type { Returning } from './syntax.ts'

/** An expression. Errors are located at `token`, which is its first token, its operator, or a number's digits. */
export type Term = { token: Token } & (
  | { kind: 'scalar'; value: AttributeValue }
  | { kind: 'number'; negative: boolean }
  | { kind: 'missing' | 'star' | 'subquery' }
  /** Parameters are numbered from 0. */
  | { kind: 'parameter'; number: number }
  /** `token` is the attribute's name. The step `.a` is the same as `['a']`. */
  | { kind: 'path'; steps: Term[] }
  | { kind: 'list'; elements: Term[] }
  | { kind: 'bag'; elements: Term[] }
  | { kind: 'map'; members: [name: Token, value: Term][] }
  /** `name` is in lower case. */
  | { kind: 'call'; name: string; operands: Term[] }
  | { kind: 'operator'; name: string; operands: Term[] }
  | { kind: 'is'; operand: Term; type: Token }
)

export type TermOf<Kind extends Term['kind']> = Term & { kind: Kind }

/** What follows FROM, INTO or UPDATE. */
export type Source = { names: Token[]; alias: Token | undefined }

export type SelectTree = {
  kind: 'select' | 'exists'
  source: Source
  /** This is undefined for `*`. */
  results: { term: Term; alias: Token | undefined }[] | undefined
  where: Term | undefined
  order: { term: Term; descending: boolean }[]
  limit: Term | undefined
}

/** An action of SET, or one of REMOVE if it has no value. */
export type Change = { path: Term; value: Term | undefined }

export type Tree =
  | SelectTree
  | { kind: 'insert'; source: Source; item: TermOf<'map'> }
  | { kind: 'update'; source: Source; changes: Change[]; where: Term | undefined; returning: Returning | undefined }
  | { kind: 'delete'; source: Source; where: Term | undefined; returning: Returning | undefined }
