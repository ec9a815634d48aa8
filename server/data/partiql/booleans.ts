/**
 * PartiQL can use the result of a condition as a value, which expressions cannot. Such a use is written out for both
 * results: `contains(l, c)` becomes `c AND contains(l, true) OR NOT c AND contains(l, false)`.
 */
import type { ConditionSyntax, OperandSyntax } from '../expression/syntax.ts'
import { addConstant, type Translation } from './translation.ts'

/** A translated term is either an operand or a condition. */
export type Value =
  | { operand: OperandSyntax; condition?: undefined }
  | { operand?: undefined; condition: ConditionSyntax }

export function not(term: ConditionSyntax): ConditionSyntax {
  return { kind: 'not', term }
}

export function booleanConstant(translation: Translation, BOOL: boolean): OperandSyntax {
  return addConstant(translation, { kind: 'constant', value: { BOOL } })
}

/** Builds a condition from a value that may itself be a condition. */
export function withOperand(
  translation: Translation,
  { operand, condition }: Value,
  build: (operand: OperandSyntax) => ConditionSyntax,
): ConditionSyntax {
  if (operand !== undefined) return build(operand)
  translation.splits++
  const outcome = (result: boolean): ConditionSyntax => ({
    kind: 'and',
    terms: [result ? condition : not(condition), build(booleanConstant(translation, result))],
  })
  return { kind: 'or', terms: [outcome(true), outcome(false)] }
}

/** Builds `left IN [choices]`, where any of the values may be a condition. */
export function isAmong(translation: Translation, left: Value, choices: Value[]): ConditionSyntax {
  const literal = choices.length === 1 ? literalBoolean(translation, choices[0]!) : undefined
  if (left.condition && literal !== undefined) return literal ? left.condition : not(left.condition)
  return withOperand(translation, left, operand => {
    const operands = choices.flatMap(choice => choice.operand ?? [])
    // The result stands on the left, so that the planner does not take it for the value of a key.
    const terms = choices
      .filter(choice => choice.condition)
      .map(choice => withOperand(translation, choice, result => ({ kind: 'in', operand: result, choices: [operand] })))
    if (operands.length > 0) terms.unshift({ kind: 'in', operand, choices: operands })
    return terms.length === 1 ? terms[0]! : { kind: 'or', terms }
  })
}

function literalBoolean({ constants }: Translation, { operand }: Value): boolean | undefined {
  const template = operand?.kind === 'value' ? constants.get(operand.name) : undefined
  return template?.kind === 'constant' ? template.value.BOOL : undefined
}
