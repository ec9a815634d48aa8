/** Translates SET and REMOVE into the syntax of update expressions. SET_ADD becomes ADD, and SET_DELETE becomes DELETE. */
import { samePath } from '../expression/paths.ts'
import type { ClauseSyntax, PathSyntax, SetSyntax } from '../expression/syntax.ts'
import { miscountText } from '../model/error-texts.ts'
import { CONDITION_FUNCTIONS } from './conditions.ts'
import { StatementFault } from './faults.ts'
import { templateOf } from './literals.ts'
import { pathOf } from './paths.ts'
import { addConstant, countOperators, positioned, type Translation } from './translation.ts'
import type { Change, Term, TermOf } from './tree.ts'

const SET_FUNCTIONS = new Map<string, 'ADD' | 'DELETE'>([
  ['set_add', 'ADD'],
  ['set_delete', 'DELETE'],
])

export function clauseOf(translation: Translation, change: Change): ClauseSyntax {
  const path = pathOf(translation, change.path)
  const { value } = change
  if (value === undefined) return { section: 'REMOVE', path }
  if (value.kind === 'call' && SET_FUNCTIONS.has(value.name)) return setFunctionOf(translation, path, value)
  return { section: 'SET', path, value: dataOf(translation, value) }
}

/** Translates `SET path = SET_ADD(path, <<..>>)`, or the same with SET_DELETE. */
function setFunctionOf(translation: Translation, path: PathSyntax, call: TermOf<'call'>): ClauseSyntax {
  countOperators(translation, call.token)
  const name = call.name.toUpperCase()
  if (call.operands.length !== 2) throw positioned(translation, call.token, `${name} must have exactly two arguments`)
  const [first, second] = call.operands as [Term, Term]
  if (first.kind !== 'path' || !samePath(pathOf(translation, first).elements, path.elements)) {
    throw positioned(translation, call.token, `The first argument to ${name} must equal the assignment value`)
  }
  const noSet = positioned(translation, first.token, `The second argument to ${name} must be a value with type SET`)
  if (second.kind !== 'bag' && second.kind !== 'parameter') throw noSet
  const value = addConstant(translation, templateOf(translation, second))
  translation.sets.push([value.name, noSet.message])
  return { section: SET_FUNCTIONS.get(call.name)!, path, value }
}

function dataOf(translation: Translation, term: Term): SetSyntax {
  switch (term.kind) {
    case 'path':
      return pathOf(translation, term)
    case 'operator':
      return sumOf(translation, term)
    case 'call':
      return callOf(translation, term)
    default:
      return addConstant(translation, templateOf(translation, term))
  }
}

function sumOf(translation: Translation, { token, name, operands }: TermOf<'operator'>): SetSyntax {
  countOperators(translation, token)
  if (name !== '+' && name !== '-') {
    throw new StatementFault(token, `Unsupported operator in Update Expression. Operator: ${name}`)
  }
  if (operands.length !== 2) throw new StatementFault(token, miscountText(name, operands.length))
  const [left, right] = operands.map(operand => dataOf(translation, operand))
  return { kind: 'arithmetic', sign: name, left: left!, right: right! }
}

function callOf(translation: Translation, { token, name, operands: terms }: TermOf<'call'>): SetSyntax {
  countOperators(translation, token)
  const operands = terms.map(term => dataOf(translation, term))
  if (CONDITION_FUNCTIONS.has(name)) {
    throw new StatementFault(token, `The function is not allowed in an update expression; function: ${name}`)
  }
  if (SET_FUNCTIONS.has(name)) throw new StatementFault(token, misuse(name))
  if (name !== 'list_append' && name !== 'if_not_exists') {
    throw positioned(translation, token, `Unrecognized function: ${token.text}`)
  }
  if (operands.length !== 2) throw new StatementFault(token, miscountText(name, operands.length))
  const fallback = name === 'if_not_exists' ? operands[1] : undefined
  if (fallback?.kind === 'call' && fallback.name === 'list_append')
    throw new StatementFault(token, misuse(fallback.name))
  return { kind: 'call', name, operands }
}

function misuse(name: string): string {
  return `The function is not allowed to be used this way in an expression; function: ${name}`
}
