/** Parses IAM policy documents. Anything unknown is an error, because ignoring it could widen access. */
import { parseJson } from '../model/json.ts'
import { type Condition, compileCondition } from './conditions.ts'
import { PolicyError, quote } from './context.ts'
import { parsePolicyJson } from './numbers.ts'
import { Pattern } from './pattern.ts'
import { Policy, type PolicyKind, type Principals, type Statement } from './policy.ts'
import { likeAny, likeUnder, type Matcher } from './values.ts'
import { READ_LIMIT_KEYS } from './vocabulary.ts'

type Json = Record<string, unknown>

/** The limits count characters of JSON without white space. */
const MAX_CHARACTERS: Record<PolicyKind, number> = { identity: 20_480, resource: 65_536, trust: 20_480, session: 2048 }
const MAX_TEXT_CHARACTERS = 131_072

const COMMON = ['Sid', 'Effect', 'Action', 'NotAction', 'Condition']
const MEMBERS: Record<PolicyKind, string[]> = {
  identity: [...COMMON, 'Resource', 'NotResource'],
  session: [...COMMON, 'Resource', 'NotResource'],
  resource: [...COMMON, 'Resource', 'NotResource', 'Principal', 'NotPrincipal'],
  trust: [...COMMON, 'Principal'],
}

/** `source` is JSON text or a parsed document. Errors: PolicyError. */
export function parsePolicy(source: unknown, kind: PolicyKind): Policy {
  const document = objectOf(readDocument(source, MAX_CHARACTERS[kind]), 'A policy', ['Version', 'Id', 'Statement'])
  const { Version = '2008-10-17', Statement = [] } = document
  if (Version !== '2012-10-17' && Version !== '2008-10-17') throw new PolicyError('Version must be "2012-10-17"')
  const statements = [Statement].flat().map((given, i) => parseStatement(given, i, kind, Version === '2012-10-17'))
  if (statements.length === 0) throw new PolicyError('A policy needs at least one Statement')
  if (new Set(statements.map(({ id }) => id)).size < statements.length) throw new PolicyError('Each Sid must be unique')
  return new Policy(kind, statements)
}

function readDocument(source: unknown, limit: number): unknown {
  const tooLarge = `The policy is too large: the limit is ${limit} characters without white space`
  const isText = typeof source === 'string'
  if (isText && source.length > MAX_TEXT_CHARACTERS) throw new PolicyError(tooLarge)
  let compact: string
  try {
    compact = JSON.stringify(isText ? parsePolicyJson(source) : (source ?? null))
  } catch {
    throw new PolicyError('The policy is not valid JSON')
  }
  if (compact.length > limit) throw new PolicyError(tooLarge)
  if (isText && countMembers(source) > countMembers(compact))
    throw new PolicyError('An object in the policy has the same member twice')
  return parseJson(compact)
}

function countMembers(json: string): number {
  return json.replaceAll(/"(?:[^"\\]|\\.)*"|[^:"]+/g, '').length
}

function parseStatement(given: unknown, index: number, kind: PolicyKind, hasVariables: boolean): Statement {
  const statement = objectOf(given, 'A statement', MEMBERS[kind])
  const { Sid = '', Effect, Condition = {} } = statement
  if (typeof Sid !== 'string') throw new PolicyError('Sid must be a string')
  if (Effect !== 'Allow' && Effect !== 'Deny') throw new PolicyError('Effect must be "Allow" or "Deny"')
  const resources = kind === 'trust' ? ['*'] : stringsOf(oneOf(statement, 'Resource'), 'Resource')
  const extent = (Effect === 'Deny') === 'Resource' in statement ? 'some' : 'all'
  let under: Matcher | undefined
  return {
    id: Sid || `#${index + 1}`,
    effect: Effect,
    actions: stringsOf(oneOf(statement, 'Action'), 'Action').map(parseAction),
    isNotAction: 'NotAction' in statement,
    listedActions: 'Action' in statement ? stringsOf(statement.Action, 'Action').map(name => name.toLowerCase()) : [],
    resources: likeAny(resources.map(checkedResource), hasVariables),
    resourcesUnder: (prefix, context) => (under ??= likeUnder(resources, hasVariables, extent))(prefix, context),
    isNotResource: 'NotResource' in statement,
    principals: MEMBERS[kind].includes('Principal') ? parsePrincipals(oneOf(statement, 'Principal')) : undefined,
    isNotPrincipal: 'NotPrincipal' in statement,
    conditions: parseConditions(Condition, hasVariables),
    limitsReads:
      Effect === 'Allow' && keysOf(Condition as Record<string, Json>).some(key => READ_LIMIT_KEYS.includes(key)),
  }
}

function parseAction(action: string): Pattern {
  if (/^(\*|[\w*?-]+:[\w*?-]+)$/.test(action)) return new Pattern(action.toLowerCase()).checked()
  throw new PolicyError(`The action ${quote(action)} must be "*" or have the form "dynamodb:GetItem"`)
}

function checkedResource(resource: string): string {
  if (resource === '*' || resource.startsWith('arn:')) return resource
  throw new PolicyError(`The resource ${quote(resource)} must be "*" or an ARN`)
}

function parsePrincipals(given: unknown): Principals {
  const types =
    given === '*' ? { AWS: '*' } : objectOf(given, 'Principal', ['AWS', 'Federated', 'Service', 'CanonicalUser'])
  if (Object.keys(types).length === 0) throw new PolicyError('Principal must not be empty')
  const named = (type: string) => (type in types ? stringsOf(types[type], 'Principal') : [])
  return { aws: new Set(named('AWS').map(normalizedPrincipal)), federated: new Set(named('Federated')) }
}

/** The ARN of an account's root stands for the account. */
function normalizedPrincipal(principal: string): string {
  if (/^(\*|\d{12}|arn:[^*?]+)$/.test(principal)) return principal.replace(/^arn:aws:iam::(\d{12}):root$/, '$1')
  throw new PolicyError(`The principal ${quote(principal)} must be "*", an account ID or an ARN without wildcards`)
}

function parseConditions(given: unknown, hasVariables: boolean): Condition[] {
  return Object.entries(objectOf(given, 'Condition')).flatMap(([operator, keys]) =>
    Object.entries(objectOf(keys, quote(operator))).map(([key, values]) => {
      const texts = [values].flat().map(value => (typeof value === 'object' ? value : String(value)))
      return compileCondition(operator, key, stringsOf(texts, quote(key)), hasVariables)
    }),
  )
}

function keysOf(conditions: Record<string, Json>): string[] {
  return Object.values(conditions).flatMap(tests => Object.keys(tests).map(key => key.toLowerCase()))
}

function oneOf(statement: Json, name: string): unknown {
  const present = [name, `Not${name}`].filter(member => member in statement)
  if (present.length !== 1) throw new PolicyError(`A statement needs either ${name} or Not${name}`)
  return statement[present[0]!]
}

function stringsOf(value: unknown, what: string): string[] {
  const list = [value].flat()
  if (list.length > 0 && list.every(text => typeof text === 'string')) return list
  throw new PolicyError(`${what} must be a string or a non-empty list of strings`)
}

function objectOf(value: unknown, what: string, members?: string[]): Json {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw new PolicyError(`${what} must be an object`)
  const unknown = members && Object.keys(value).find(name => !members.includes(name))
  if (unknown !== undefined) throw new PolicyError(`${what} cannot have the member ${quote(unknown)}`)
  return value as Json
}
