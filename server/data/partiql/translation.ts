/** Holds what the translation of a statement collects. */
import type { ValueSyntax } from '../expression/syntax.ts'
import { StatementFault } from './faults.ts'
import { positionOf, type Token } from './lexer.ts'
import type { Statement, Template } from './syntax.ts'

/** The WHERE clause may have this many operators and calls, and so may the values of SET. */
const MAX_OPERATORS = 300

export type Translation = Pick<Statement, 'constants' | 'sets'> & {
  text: string
  /** The operators and calls of the current clause so far. */
  operators: number
  /** The number of conditions that have been written out twice, because their result is used as a value. */
  splits: number
}

/** Returns an error whose message ends with the position of the token. */
export function positioned({ text }: Translation, token: Token, message: string): StatementFault {
  return new StatementFault(token, `${message} at ${positionOf(text, token)}`)
}

/** Counts operators before their operands are visited, which also bounds the recursion along a chain of them. */
export function countOperators(translation: Translation, token: Token, count = 1): void {
  translation.operators += count
  if (translation.operators <= MAX_OPERATORS) return
  throw new StatementFault(token, `The expression contains too many operators; operator count: ${MAX_OPERATORS + 1}`)
}

/** Registers a value that an expression refers to. */
export function addConstant({ constants }: Translation, template: Template): ValueSyntax {
  const name = `:${constants.size}`
  constants.set(name, template)
  return { kind: 'value', name }
}
