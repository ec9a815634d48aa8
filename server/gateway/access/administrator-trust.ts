/**
 * Tenants write their own policies, and some share the account of the administrators. An administrator role therefore
 * admits other callers only if its trust policy names their ARN.
 */
import { documentOf, type PolicyDocument, type StatementDocument, testsOf } from '../../data/policy/outline.ts'

const PERSONAL_ARN = /^arn:[^:*?$]+:(iam|sts)::\d{12}:(?!root$)[^*?$]+$/
const EQUALITY = /^(ForAnyValue:)?(String|Arn)(Equals|Like)$/

/** Returns a valid trust policy without the grants to accounts and to `*`, or undefined if nothing is left. */
export function personalTrust(trustPolicy: unknown): PolicyDocument | undefined {
  const { Version, Statement } = documentOf(trustPolicy)
  const statements = Statement.flatMap((given, i) => {
    // The audit log names a statement by its original position.
    const statement = { ...given, Sid: given.Sid || `#${i + 1}` }
    if (statement.Effect === 'Deny') return statement
    const AWS = principalsOf(statement).filter(principal => isPersonal(principal, statement))
    return AWS.length > 0 ? { ...statement, Principal: { AWS } } : []
  })
  return statements.length > 0 ? { Version, Statement: statements } : undefined
}

/** Tells whether a valid trust policy has grants that `personalTrust` drops. */
export function hasImpersonalTrust(trustPolicy: unknown): boolean {
  return documentOf(trustPolicy).Statement.some(
    statement => statement.Effect === 'Allow' && !principalsOf(statement).every(name => isPersonal(name, statement)),
  )
}

function principalsOf({ Principal }: StatementDocument): string[] {
  return Principal === '*' ? ['*'] : [Principal?.AWS ?? []].flat()
}

/** A condition with complete values for `aws:PrincipalArn` names callers as well as a principal does. */
function isPersonal(principal: string, statement: StatementDocument): boolean {
  if (principal !== '*') return PERSONAL_ARN.test(principal)
  return testsOf(statement).some(
    ({ operator, key, values }) =>
      key.toLowerCase() === 'aws:principalarn' &&
      EQUALITY.test(operator) &&
      values.every(value => PERSONAL_ARN.test(String(value))),
  )
}
