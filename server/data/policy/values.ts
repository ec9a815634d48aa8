/** Compiles the text values of a policy, with their wildcards and variables, into matchers. */
import { type Budget, type Context, PolicyError, quote } from './context.ts'
import { Pattern, type Piece } from './pattern.ts'

/** Tells whether a value of the request matches at least one of the policy's values. */
export type Matcher = (value: string, context: Context) => boolean

type Variable = { key: string; fallback: string | undefined }
type Template = (Piece | Variable)[]
type Test = { matches(value: string, budget: Budget): boolean }

const ARN_FIELDS = 6
/** Building a pattern costs about this many times as much as matching it. */
const COMPILE_STEPS = 16

export function equalsAny(values: string[], hasVariables: boolean, fold = (text: string) => text): Matcher {
  const join = (pieces: Piece[]) => fold(pieces.map(({ text }) => text).join(''))
  const templates = values.map(value => parseTemplate(value, hasVariables))
  const constants = new Set(templates.filter(isConstant).map(join))
  const variable = anyOf(
    templates.filter(template => !isConstant(template)),
    pieces => ({ matches: value => value === join(pieces) }),
  )
  return (value, context) => {
    const folded = fold(value)
    return constants.has(folded) || variable(folded, context)
  }
}

export function likeAny(values: string[], hasVariables: boolean): Matcher {
  if (values.length === 1 && values[0] === '*') return () => true
  return anyOf(patternTemplates(values, hasVariables), pieces => new Pattern(pieces))
}

/** Like `likeAny`, but the request's value is a prefix. Either some or all of the texts under it must match. */
export function likeUnder(values: string[], hasVariables: boolean, extent: 'some' | 'all'): Matcher {
  return anyOf(patternTemplates(values, hasVariables), pieces => {
    const pattern = new Pattern(pieces)
    return {
      matches: (prefix, budget) =>
        extent === 'some' ? pattern.matchesSomeUnder(prefix, budget) : pattern.matchesAllUnder(prefix, budget),
    }
  })
}

/**
 * Wildcards stay within each of the six fields of an ARN. As in IAM, a shorter pattern ignores the remaining fields,
 * and one without a colon, even `*`, matches nothing.
 */
export function arnLikeAny(values: string[], hasVariables: boolean): Matcher {
  return anyOf(patternTemplates(values, hasVariables), pieces => {
    const patterns = arnFields(pieces).map(field => new Pattern(field))
    return {
      matches(value, budget) {
        budget.spend(value.length)
        const fields = /^([^:]*):([^:]*):([^:]*):([^:]*):([^:]*):(.*)$/s.exec(value)
        if (!fields || patterns.length === 1) return false
        return patterns.every((pattern, i) => pattern.matches(fields[i + 1]!, budget))
      },
    }
  })
}

function arnFields(pieces: Piece[]): Piece[][] {
  const fields: Piece[][] = [[]]
  for (const { text, isLiteral } of pieces) {
    for (const token of text.split(/(:)/)) {
      if (token === ':' && fields.length < ARN_FIELDS) fields.push([])
      else fields.at(-1)!.push({ text: token, isLiteral })
    }
  }
  return fields
}

function patternTemplates(values: string[], hasVariables: boolean): Template[] {
  const templates = values.map(value => parseTemplate(value, hasVariables))
  for (const template of templates) new Pattern(template.filter(part => 'text' in part)).checked()
  return templates
}

function anyOf(templates: Template[], compile: (pieces: Piece[]) => Test): Matcher {
  const constants = templates.filter(isConstant).map(compile)
  const variables = templates.filter(template => !isConstant(template))
  return (value, context) => {
    for (const test of constants) if (test.matches(value, context.budget)) return true
    for (const template of variables) {
      const pieces = resolve(template, context)
      if (pieces && compile(pieces).matches(value, context.budget)) return true
    }
    return false
  }
}

function isConstant(template: Template): template is Piece[] {
  return template.every(part => 'text' in part)
}

/** Returns undefined if a variable has no single value. Such a template matches nothing. */
function resolve(template: Template, context: Context): Piece[] | undefined {
  const pieces: Piece[] = []
  for (const part of template) {
    const text = 'text' in part ? part.text : (context.get(part.key) ?? part.fallback)
    context.budget.spend(COMPILE_STEPS * (typeof text === 'string' ? text.length + 1 : 1))
    if (typeof text !== 'string') return undefined
    pieces.push('text' in part ? part : { text, isLiteral: true })
  }
  return pieces
}

function parseTemplate(value: string, hasVariables: boolean): Template {
  const [head = '', ...rest] = hasVariables ? value.split('${') : [value]
  const template: Template = [{ text: head, isLiteral: false }]
  for (const part of rest) {
    const end = part.indexOf('}')
    if (end < 0) throw new PolicyError(`A variable in ${quote(value)} has no closing brace`)
    template.push(parseVariable(part.slice(0, end).trim()), { text: part.slice(end + 1), isLiteral: false })
  }
  return template
}

function parseVariable(text: string): Piece | Variable {
  if (text === '*' || text === '?' || text === '$') return { text, isLiteral: true }
  const match = /^([^,]+)(?:, *'([^']*)')?$/.exec(text)
  if (!match) throw new PolicyError(`The variable ${quote(text)} must be a key, optionally followed by , 'default'`)
  return { key: match[1]!.trim().toLowerCase(), fallback: match[2] }
}
