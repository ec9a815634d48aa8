/** Translates literals and parameters. A fault names its place within the value, such as `root.a[0]`. */
import { MAX_DEPTH } from '../expression/paths.ts'
import { reworded } from '../model/error-texts.ts'
import { DynamoError } from '../model/errors.ts'
import { type AttributeValue, type Item, setOwn } from '../model/item.ts'
import { normalizeNumber } from '../model/number.ts'
import { validateValue } from '../model/value.ts'
import { StatementFault } from './faults.ts'
import type { Token } from './lexer.ts'
import type { Template } from './syntax.ts'
import { positioned, type Translation } from './translation.ts'
import type { Term, TermOf } from './tree.ts'

const ZERO_DECIMAL = /^(?=.*[.e])[0.]+(?:e|$)/i

/** A parameter may be a whole value, but not a part of one. */
export function templateOf(translation: Translation, term: Term): Template {
  if (term.kind === 'parameter') return { kind: 'parameter', number: term.number }
  const value = literalOf(translation, term, ['root'])
  validateValue(value)
  return { kind: 'constant', value }
}

/** Translates the members of a map, whose names must differ. */
export function membersOf<T>({ members }: TermOf<'map'>, translate: (value: Term, name: string) => T): Map<string, T> {
  const translated = new Map<string, T>()
  for (const [name, value] of members) {
    if (translated.has(name.text)) throw new StatementFault(name, `Duplicate keys in a map: ${name.text}`)
    translated.set(name.text, translate(value, name.text))
  }
  return translated
}

function literalOf(translation: Translation, term: Term, place: string[]): AttributeValue {
  if (place.length > MAX_DEPTH) throw under(term.token, 'Nesting Levels have exceeded supported limits', place)
  switch (term.kind) {
    case 'scalar':
      return term.value
    case 'number':
      return { N: numberOf(translation, term, place) }
    case 'list':
      return { L: term.elements.map((element, i) => literalOf(translation, element, [...place, `[${i}]`])) }
    case 'map': {
      const map: Item = {}
      const members = membersOf(term, (value, name) => literalOf(translation, value, [...place, `.${name}`]))
      for (const [name, value] of members) setOwn(map, name, value)
      return { M: map }
    }
    case 'bag':
      return setOf(translation, term, place)
    default:
      throw positioned(translation, term.token, `Unsupported data type: ${term.token.text} under key ${place.join('')}`)
  }
}

function under(token: Token, message: string, place: string[]): StatementFault {
  return new StatementFault(token, `${message} under ${place.join('')}`)
}

function written(term: Term): string {
  return (term.kind === 'number' && term.negative ? '-' : '') + term.token.text
}

function numberOf(translation: Translation, term: TermOf<'number'>, place: string[]): string {
  if (term.negative && ZERO_DECIMAL.test(term.token.text)) {
    throw positioned(translation, term.token, `Negative zero decimal is not supported under key ${place.join('')}`)
  }
  try {
    return reworded('PartiQL', () => normalizeNumber(written(term)))
  } catch (error) {
    throw error instanceof DynamoError ? under(term.token, error.message, place) : error
  }
}

function setOf(translation: Translation, { token, elements }: TermOf<'bag'>, place: string[]): AttributeValue {
  if (elements.length === 0) throw new StatementFault(token, 'Empty bags are not supported')
  const numbers = elements.flatMap(element => (element.kind === 'number' ? numberOf(translation, element, place) : []))
  const strings = elements.flatMap(element => (element.kind === 'scalar' ? (element.value.S ?? []) : []))
  const members = numbers.length > 0 ? numbers : strings
  if (members.length < elements.length) {
    const message = 'Unsupported data type in Bag. DynamoDB only supports either numbers or strings in bags'
    throw new StatementFault(token, message)
  }
  if (new Set(members).size < members.length) {
    const collection = `Input collection [${elements.map(written).join(', ')}]`
    throw under(token, `One or more parameter values were invalid: ${collection} contains duplicates!`, place)
  }
  return members === numbers ? { NS: numbers } : { SS: strings }
}
