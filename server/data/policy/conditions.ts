/** The condition operators of IAM. */
import { compareNumbers, normalizeNumber } from '../model/number.ts'
import { type Context, PolicyError, quote } from './context.ts'
import { isInNetworks, parseNetwork } from './network.ts'
import { arnLikeAny, equalsAny, likeAny, type Matcher } from './values.ts'

export type Condition = (context: Context) => boolean

type Compiler = (values: string[], hasVariables: boolean) => Matcher

const ORDERINGS: Record<string, (difference: number) => boolean> = {
  Equals: difference => difference === 0,
  LessThan: difference => difference < 0,
  LessThanEquals: difference => difference <= 0,
  GreaterThan: difference => difference > 0,
  GreaterThanEquals: difference => difference >= 0,
}

const OPERATORS = new Map<string, Compiler>([
  ['StringEquals', equalsAny],
  ['StringEqualsIgnoreCase', equalsIgnoringCase],
  ['StringLike', likeAny],
  ['ArnEquals', arnLikeAny],
  ['ArnLike', arnLikeAny],
  ['Bool', booleanEquals],
  ['BinaryEquals', values => equalsAny(values, false, text => Buffer.from(text, 'base64').toString('latin1'))],
  ['IpAddress', inNetworks],
  ...orderedOperators('Numeric', 'a number', parseNumber, compareNumbers),
  ...orderedOperators('Date', 'an ISO 8601 date or epoch seconds', parseDate, (a, b) => a - b),
])

const NEGATED = /^(?:(?:String|Arn|Numeric|Date)Not(?:Equals|EqualsIgnoreCase|Like)|NotIpAddress)$/
/** Parsing a number, date or address costs about as much as comparing this many characters. */
const PARSE_STEPS = 500

/** Compiles the test of one key. Errors: PolicyError. */
export function compileCondition(operator: string, name: string, values: string[], hasVariables: boolean): Condition {
  const key = name.toLowerCase()
  const [, quantifier, base = '', ifExists] = /^(?:(ForAllValues|ForAnyValue):)?(\w+?)(IfExists)?$/.exec(operator) ?? []
  if (operator === 'Null') return nullCondition(key, values)
  const isNegated = NEGATED.test(base)
  const matcher = OPERATORS.get(isNegated ? base.replace('Not', '') : base)?.(values, hasVariables)
  if (!matcher) throw new PolicyError(`${quote(operator)} is not a condition operator`)
  const ifMissing = ifExists !== undefined || (quantifier === undefined ? isNegated : quantifier === 'ForAllValues')

  return context => {
    const holds = (value: string) => {
      context.budget.spend(value.length)
      return matcher(value, context) !== isNegated
    }
    const value = context.get(key)
    if (typeof value === 'string') return holds(value)
    if (value === undefined || value.length === 0) return ifMissing
    // As in AWS, a multivalued key never matches without a set operator.
    if (quantifier === undefined) return false
    return quantifier === 'ForAllValues' ? value.every(holds) : value.some(holds)
  }
}

function nullCondition(key: string, values: string[]): Condition {
  const expected = new Set(parseAll(values, 'true or false', parseBoolean))
  return context => {
    const value = context.get(key)
    return expected.has(value === undefined || (Array.isArray(value) && value.length === 0))
  }
}

function equalsIgnoringCase(values: string[], hasVariables: boolean): Matcher {
  return equalsAny(values, hasVariables, text => text.toLowerCase())
}

function booleanEquals(values: string[], hasVariables: boolean): Matcher {
  parseAll(
    values.filter(value => !value.includes('${')),
    'true or false',
    parseBoolean,
  )
  return equalsIgnoringCase(values, hasVariables)
}

function inNetworks(values: string[]): Matcher {
  const networks = parseAll(values, 'an IP address or a CIDR range', parseNetwork)
  return (value, { budget }) => {
    budget.spend(PARSE_STEPS + 8 * networks.length)
    return isInNetworks(value, networks)
  }
}

function orderedOperators<T>(
  family: string,
  expected: string,
  parse: (text: string) => T | undefined,
  compare: (a: T, b: T) => number,
): [string, Compiler][] {
  return Object.entries(ORDERINGS).map(([name, holds]) => [
    family + name,
    values => {
      const bounds = parseAll(values, expected, parse)
      return (text, { budget }) => {
        budget.spend(PARSE_STEPS * (1 + bounds.length))
        const value = parse(text)
        return value !== undefined && bounds.some(bound => holds(compare(value, bound)))
      }
    },
  ])
}

function parseAll<T>(values: string[], expected: string, parse: (text: string) => T | undefined): T[] {
  return values.map(text => {
    const value = parse(text)
    if (value === undefined) throw new PolicyError(`The condition value ${quote(text)} must be ${expected}`)
    return value
  })
}

function parseBoolean(text: string): boolean | undefined {
  return /^(true|false)$/i.test(text) ? text.toLowerCase() === 'true' : undefined
}

/** Numbers are compared exactly, because partition keys have up to 38 digits. */
function parseNumber(text: string): string | undefined {
  try {
    return normalizeNumber(text)
  } catch {
    return undefined
  }
}

function parseDate(text: string): number | undefined {
  if (/^\d{1,12}$/.test(text)) return Number(text) * 1000
  const match = /^\d{4}-\d\d(?:-\d\d(T[\d:.]{5,18})?(Z|[+-]\d\d:?\d\d)?)?$/.exec(text)
  if (!match) return undefined
  const time = Date.parse(match[1] && !match[2] ? `${text}Z` : text)
  return Number.isNaN(time) ? undefined : time
}
