/** Translates names and document paths. */
import { MAX_DEPTH } from '../expression/paths.ts'
import type { PathSyntax } from '../expression/syntax.ts'
import { StatementFault } from './faults.ts'
import type { Token } from './lexer.ts'
import { positioned, type Translation } from './translation.ts'
import type { Term } from './tree.ts'

const MAX_INDEX = 2 ** 31 - 1
const NO_COMPONENT = 'Unexpected path component'

export function nameOf(token: Token): string {
  if (token.text === '') throw new StatementFault(token, 'Path component cannot be an empty string')
  return token.text
}

export function pathOf(translation: Translation, term: Term): PathSyntax {
  if (term.kind !== 'path') throw positioned(translation, term.token, NO_COMPONENT)
  const elements = [nameOf(term.token), ...term.steps.map(step => stepOf(translation, step))]
  if (elements.length > MAX_DEPTH) {
    const message = `The document path has too many nesting levels; nesting levels: ${elements.length}`
    throw new StatementFault(term.token, message)
  }
  return { kind: 'path', elements, literal: true }
}

function stepOf(translation: Translation, step: Term): string | number {
  const { token } = step
  if (step.kind === 'scalar' && step.value.S !== undefined) return nameOf(token)
  if (step.kind !== 'number' || !/^[0-9]+$/.test(token.text)) throw positioned(translation, token, NO_COMPONENT)
  if (!step.negative && Number(token.text) <= MAX_INDEX) return Number(token.text)
  const index = `${step.negative ? '-' : ''}${token.text}`
  throw positioned(translation, token, `List index is not within the allowable range; index: [${index}]`)
}
