/**
 * Finds the parts of a valid policy that probably do not do what their author meant. IAM accepts them too, but a Deny
 * with an unknown action never applies, and `ForAllValues` with an unknown key always holds.
 */
import { Budget, quote } from './context.ts'
import { documentOf, type KeyTest, type StatementDocument, testsOf } from './outline.ts'
import { Pattern } from './pattern.ts'
import { ACTIONS, isKnownKey, MULTIVALUED_KEYS } from './vocabulary.ts'

/** The actions of other services are not judged, because policies are often shared with AWS. */
const JUDGED_ACTION = /^(?:(?:sts|tavola|dy[\w-]*|d\w{0,8}db):|(?!dax:).*:(?:\w*item|partiql\w+)$)/
const MAX_ACTION_LENGTH = 128

/** `source` is JSON text or a parsed document. Each warning is a phrase that follows the name of the policy. */
export function policyWarnings(source: unknown): string[] {
  const { Version, Statement } = documentOf(source)
  const warnings = Statement.flatMap(statement => [
    ...actionWarnings(statement),
    ...testsOf(statement).flatMap(keyWarnings),
    ...variableWarnings(statement, Version === '2012-10-17'),
  ])
  return [...new Set(warnings)]
}

function actionWarnings({ Action, NotAction }: StatementDocument): string[] {
  const unknown = [Action ?? NotAction ?? []].flat().filter(action => {
    const name = action.toLowerCase()
    if (!JUDGED_ACTION.test(name)) return false
    if (name.length > MAX_ACTION_LENGTH) return true
    const pattern = new Pattern(name)
    const budget = new Budget()
    return !ACTIONS.some(known => pattern.matches(known, budget))
  })
  return unknown.map(action => `names the action ${quote(action)}, which no request needs`)
}

function keyWarnings({ operator, key, values }: KeyTest): string[] {
  if (!isKnownKey(key)) return [`tests the condition key ${quote(key)}, which no request has`]
  if (MULTIVALUED_KEYS.includes(key.toLowerCase()) && !/^(For|Null$)/.test(operator))
    return [`tests ${quote(key)} without ForAllValues or ForAnyValue, so no value matches`]
  if (operator.includes('Arn') && values.some(value => !String(value).includes(':') && !String(value).includes('${')))
    return [
      `compares ${quote(key)} with an ARN pattern that has no colon, which matches nothing: use arn:* for any ARN`,
    ]
  if (operator.includes('String') && values.some(value => typeof value === 'number'))
    return [`compares ${quote(key)} as text with an unquoted number, whose spelling is lost: 007 becomes 7`]
  if (values.some(value => String(value) !== String(value).normalize()))
    return [`compares ${quote(key)} with text that is not in Unicode form NFC, and so differs from typed text`]
  return []
}

function variableWarnings(statement: StatementDocument, hasVariables: boolean): string[] {
  const texts = [statement.Resource ?? statement.NotResource ?? [], ...testsOf(statement).map(({ values }) => values)]
  const keys = texts
    .flat()
    .flatMap(text => Array.from(String(text).matchAll(/\$\{([^$},]+)/g), ([, key]) => key!.trim()))
  if (!hasVariables) return keys.length > 0 ? ['has variables, which need "Version": "2012-10-17"'] : []
  return keys
    .filter(key => !/^[*?]$/.test(key) && !isKnownKey(key))
    .map(key => `has the variable ${quote(key)}, which no request has`)
}
