/** Decides whether a caller has a permission. */
import { BoundedCache } from '../../base/collections/bounded-cache.ts'
import { Budget, BudgetExceeded } from '../../data/policy/context.ts'
import { type Decision, decide, denialReason } from '../../data/policy/decide.ts'
import { parsePolicy } from '../../data/policy/parse.ts'
import type { Policy } from '../../data/policy/policy.ts'
import type { Caller } from './caller.ts'
import type { Credential } from './credential.ts'
import { type Permission, PermissionRequest } from './permission.ts'

/** `denial` completes the sentence "... is not authorized to perform ...". It is absent if the action is allowed. */
export type AccessDecision = { permission: Permission; decision?: Decision; denial?: string }

/** The capacity counts characters, because a compiled policy can be a hundred times as large as its text. */
const resourcePolicies = new BoundedCache<Policy>(500_000)

/** A stored policy that cannot be evaluated might have denied anything, so only its repair is left possible. */
const INVALID_POLICY = {
  Statement: {
    Sid: 'InvalidPolicy',
    Effect: 'Deny',
    Principal: '*',
    NotAction: 'dynamodb:*ResourcePolicy',
    Resource: '*',
  },
}

export function checkPermission(caller: Caller, permission: Permission, budget: Budget): AccessDecision {
  const { credential } = caller
  const { rule, resource, action } = permission
  const isForeign = resource.account !== undefined && resource.account !== caller.account
  const isShared = !caller.isActing && (rule === 'shared' || rule === 'trust')
  if (isForeign && !(credential && (isShared || restsOnConsent(permission)))) {
    const denial =
      rule === 'owner' || rule === 'unlessDenied'
        ? 'because it belongs to another account'
        : `because no resource-based policy allows the ${action} action`
    return { permission, denial }
  }
  if (rule === 'administrator' && !credential?.identity.isAdministrator)
    return { permission, denial: 'because the action is reserved for administrators' }
  if (!credential || rule === 'owner') return { permission }
  try {
    const decision = evaluate(caller, credential, permission, isForeign && !permission.followsConsent, budget)
    if (rule === 'unlessDenied' && decision.statement === undefined)
      return withoutStatement(caller, permission, decision)
    return { permission, decision, denial: decision.isAllowed ? undefined : denialReason(decision, action) }
  } catch (error) {
    if (!(error instanceof BudgetExceeded)) throw error
    return {
      permission,
      denial: 'because the request has too many values to compare with the patterns of its policies',
    }
  }
}

/** Decides an `unlessDenied` permission that no statement allows or denies. */
function withoutStatement(caller: Caller, permission: Permission, decision: Decision): AccessDecision {
  const { implied, action } = permission
  // Their number depends on the account and not on the request, so each gets its own budget.
  const isGranted = (other: Permission) => checkPermission(caller, other, new Budget()).denial === undefined
  if (!implied || implied.by().every(isGranted)) return { permission }
  return {
    permission,
    decision,
    denial: `${denialReason(decision, action)}, which is needed without ${implied.description}`,
  }
}

function evaluate(
  caller: Caller,
  credential: Credential,
  permission: Permission,
  isCrossAccount: boolean,
  budget: Budget,
): Decision {
  const isGuest = caller.isActing && restsOnConsent(permission)
  const policies = {
    identity: credential.identity.policy,
    session: credential.sessionPolicy,
    // A resource policy must not lock out the operator, or the administrator who comes to repair it.
    resource: caller.isActing && !isGuest ? undefined : compiled(permission.resource.policy),
    isCrossAccount,
    needsTrust: permission.rule === 'trust',
  }
  // Towards another account, an administrator stands for the account in which it acts.
  const { account } = caller
  const principal = isGuest ? { account, arn: `arn:aws:iam::${account}:root` } : credential.principal
  return decide(policies, new PermissionRequest(caller, principal, permission, budget))
}

function restsOnConsent({ rule, followsConsent }: Permission): boolean {
  return rule === 'consent' || followsConsent === true
}

function compiled(policy: string | Policy | undefined): Policy | undefined {
  if (typeof policy !== 'string') return policy
  try {
    return resourcePolicies.get(policy) ?? resourcePolicies.put(policy, parsePolicy(policy, 'resource'), policy.length)
  } catch {
    // A stored policy that this version cannot read denies everything, because it may have held a Deny.
    return resourcePolicies.put(policy, parsePolicy(INVALID_POLICY, 'resource'), policy.length)
  }
}
