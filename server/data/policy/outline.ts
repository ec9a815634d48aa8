/** Gives checks that do not evaluate a policy a uniform view of its document. The policy must be valid. */
import { parsePolicyJson } from './numbers.ts'

type OneOrMany<T> = T | T[]

export type StatementDocument = {
  Sid?: string
  Effect: 'Allow' | 'Deny'
  Principal?: '*' | { AWS?: OneOrMany<string>; Federated?: OneOrMany<string> }
  NotPrincipal?: StatementDocument['Principal']
  Action?: OneOrMany<string>
  NotAction?: OneOrMany<string>
  Resource?: OneOrMany<string>
  NotResource?: OneOrMany<string>
  Condition?: Record<string, Record<string, OneOrMany<string | number | boolean>>>
}

export type PolicyDocument = { Version?: string; Statement: StatementDocument[] }

export type KeyTest = { operator: string; key: string; values: (string | number | boolean)[] }

/** `source` is JSON text or a parsed document. */
export function documentOf(source: unknown): PolicyDocument {
  const { Version, Statement } = (typeof source === 'string' ? parsePolicyJson(source) : source) as PolicyDocument
  return { Version, Statement: [Statement].flat() }
}

export function testsOf({ Condition = {} }: StatementDocument): KeyTest[] {
  return Object.entries(Condition).flatMap(([operator, keys]) =>
    Object.entries(keys).map(([key, values]) => ({ operator, key, values: [values].flat() })),
  )
}
