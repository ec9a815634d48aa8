/** Combines identity, session and resource policies by AWS's evaluation logic. */
import { type Match, Named, type Policy, type PolicyKind, type PolicyRequest } from './policy.ts'

export type Policies = {
  identity?: Policy
  session?: Policy
  /** The policy of a table or stream, or the trust policy of a role. */
  resource?: Policy
  isCrossAccount?: boolean
  /** A role can be assumed only if its trust policy agrees, even within its account. */
  needsTrust?: boolean
}

/** Without `statement`, the request is denied because no policy of the kind `policy` allows it. */
export type Decision = { isAllowed: boolean; policy: PolicyKind; statement: string | undefined }

/** Errors: BudgetExceeded. */
export function decide(policies: Policies, request: PolicyRequest): Decision {
  const identity = policies.identity?.match(request)
  if (identity?.statement.effect === 'Deny') return decidedBy(identity)
  const resource = policies.resource?.match(request)
  if (resource?.statement.effect === 'Deny') return decidedBy(resource)
  const session = policies.session?.match(request)
  if (session?.statement.effect === 'Deny') return decidedBy(session)

  if (!resource && policies.needsTrust) return notAllowedBy('trust')
  if (!resource && policies.isCrossAccount) return notAllowedBy('resource')
  const named = resource && !policies.isCrossAccount ? resource.named : Named.not
  const grant = named >= Named.byRole ? resource : identity
  if (!grant) return notAllowedBy('identity')
  if (policies.session && !session && named !== Named.directly) return notAllowedBy('session')
  return decidedBy(grant)
}

function decidedBy({ policy, statement }: Match): Decision {
  return { isAllowed: statement.effect === 'Allow', policy, statement: statement.id }
}

function notAllowedBy(policy: PolicyKind): Decision {
  return { isAllowed: false, policy, statement: undefined }
}

const WORDING: Record<PolicyKind, [article: string, name: string]> = {
  identity: ['an', 'identity-based policy'],
  resource: ['a', 'resource-based policy'],
  session: ['a', 'session policy'],
  trust: ['the', 'role trust policy'],
}

/** Returns the end of AWS's message for a denial. */
export function denialReason({ policy, statement }: Decision, action: string): string {
  const [article, name] = WORDING[policy]
  if (statement === undefined) return `because no ${name} allows the ${action} action`
  return `with an explicit deny in ${article} ${name}`
}
