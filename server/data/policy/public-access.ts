/** Recognizes resource policies that are open to everybody, by the rules of DynamoDB's Block Public Access. */
import { documentOf, type KeyTest, type StatementDocument, testsOf } from './outline.ts'

/** A fixed value of one of these keys identifies the callers, and a stranger cannot choose it. */
const TRUSTED_KEYS = new Set(
  [
    'PrincipalAccount',
    'PrincipalArn',
    'PrincipalOrgID',
    'PrincipalOrgPaths',
    'PrincipalServiceName',
    'PrincipalServiceNamesList',
    'UserId',
    'SourceAccount',
    'SourceArn',
    'SourceOrgID',
    'SourceOrgPaths',
    'SourceVpc',
    'SourceVpce',
    'Ec2InstanceSourceVpc',
  ].map(name => `aws:${name.toLowerCase()}`),
)

/** Negated operators, `ForAllValues` and `IfExists` are left out, because they hold for a caller without the key. */
const EQUALITY = /^(?:ForAnyValue:)?(?:String(?:Equals|EqualsIgnoreCase|Like)|Arn(?:Equals|Like))$/
const WILDCARD_OR_VARIABLE = /[*?]|\$\{/
const ARN_FIELDS = 6

/** `document` must be in canonical form, as it is stored. Each Allow is judged alone, whatever the Denies say. */
export function isPublicPolicy(document: string): boolean {
  return documentOf(document).Statement.some(isPublic)
}

function isPublic(statement: StatementDocument): boolean {
  const { Effect, Principal, NotPrincipal } = statement
  const isEverybody = NotPrincipal !== undefined || Principal === '*' || [Principal?.AWS].flat().includes('*')
  return Effect === 'Allow' && isEverybody && !testsOf(statement).some(identifiesCallers)
}

function identifiesCallers(test: KeyTest): boolean {
  const { operator } = test
  const key = test.key.toLowerCase()
  const values = test.values.map(String)
  if (key === 'aws:principalisawsservice') return operator === 'Bool' && values.every(value => /^true$/i.test(value))
  if (!TRUSTED_KEYS.has(key) || !EQUALITY.test(operator)) return false
  // The fields that a short ARN leaves out match anything.
  const isShort = (value: string) => operator.includes('Arn') && value.split(':').length < ARN_FIELDS
  return !values.some(value => WILDCARD_OR_VARIABLE.test(value) || isShort(value))
}
