/**
 * Bound expressions have their placeholders resolved and have passed all checks that need no item. They are plain data,
 * so that a partition in another process can evaluate them.
 */
import type { AttributeType, AttributeValue } from '../model/item.ts'

/** An attribute name, then map keys (strings) and list indexes (numbers). Never empty; begins with a string. */
export type Path = (string | number)[]

export type Operand =
  | { path: Path }
  | { value: AttributeValue }
  /** The function `size`. */
  | { size: Operand }

export type Comparator = '=' | '<>' | '<' | '<=' | '>' | '>='

export type Condition =
  | { kind: 'and' | 'or'; terms: Condition[] }
  | { kind: 'not'; term: Condition }
  | { kind: 'compare'; comparator: Comparator; left: Operand; right: Operand }
  | { kind: 'between'; operand: Operand; low: Operand; high: Operand }
  | { kind: 'in'; operand: Operand; choices: Operand[] }
  | { kind: 'exists'; path: Path }
  | { kind: 'notExists'; path: Path }
  | { kind: 'type'; operand: Operand; type: AttributeType }
  | { kind: 'beginsWith'; operand: Operand; prefix: Operand }
  | { kind: 'contains'; operand: Operand; needle: Operand }

/** The right-hand side of a SET. */
export type SetValue =
  | { path: Path }
  | { value: AttributeValue }
  | { ifNotExists: Path; otherwise: SetValue }
  | { append: [SetValue, SetValue] }
  | { sign: '+' | '-'; left: SetValue; right: SetValue }

export type Update = {
  set: { path: Path; value: SetValue }[]
  remove: Path[]
  add: { path: Path; value: AttributeValue }[]
  delete: { path: Path; value: AttributeValue }[]
  /** Marks an update from AttributeUpdates, which has its own type errors and whose ADD can append to lists. */
  legacy?: boolean
}

export type ProjectionPaths = Path[]

/** One condition on one key attribute, before the key schema is known. */
export type KeyConditionTerm = {
  attribute: string
  operator: '=' | '<' | '<=' | '>' | '>=' | 'BETWEEN' | 'begins_with'
  /** BETWEEN has two values, and other operators have one. */
  values: AttributeValue[]
}
