/** The four operations of STS. Unverified callers get random credentials, which are as good as any others to them. */

import { DynamoError, service } from '../../data/model/errors.ts'
import { Budget, BudgetExceeded, type ContextValue } from '../../data/policy/context.ts'
import { type Decision, decide, denialReason } from '../../data/policy/decide.ts'
import type { AccessControl } from '../../gateway/access/access-control.ts'
import { accessDenied, type Caller, callerArn } from '../../gateway/access/caller.ts'
import { sessionArn, tagKeys } from '../../gateway/access/credential.ts'
import { type Role, uniqueId } from '../../gateway/access/identities.ts'
import { type Permission, PermissionRequest, type Resource } from '../../gateway/access/permission.ts'
import { newAccessKey } from '../../gateway/access/records.ts'
import { MAX_TOKEN_LENGTH, type Session } from '../../gateway/access/session-tokens.ts'
import type { XmlMembers } from '../../gateway/protocols/query.ts'
import { type Parameters, validationError } from './parameters.ts'
import { type RoleRequest, readRoleRequest, readTags, SESSION_NAME } from './role-request.ts'
import type { WebIdentity } from './web-identity.ts'

export type VerifyWebIdentity = (token: string) => Promise<WebIdentity>

type SessionDetails = Pick<Session, 'role' | 'policy' | 'keys' | 'subject'>

type Requester = Caller & Required<Pick<Caller, 'newSession'>>

const MAX_CHAINED_SECONDS = 3600
const WEB_ACTION = 'sts:AssumeRoleWithWebIdentity'
const NOT_TRUSTED: Decision = { isAllowed: false, policy: 'trust', statement: undefined }

export class Sts {
  readonly #access: AccessControl
  readonly #verifyWebIdentity: VerifyWebIdentity

  constructor(access: AccessControl, verifyWebIdentity: VerifyWebIdentity) {
    this.#access = access
    this.#verifyWebIdentity = verifyWebIdentity
  }

  getCallerIdentity(caller: Caller): XmlMembers {
    this.#access.authorize(caller, [{ action: 'sts:GetCallerIdentity', resource: { arn: '*' }, rule: 'owner' }])
    const { credential, account } = caller
    return { Arn: callerArn(caller), UserId: credential?.keys.get('aws:userid') ?? account, Account: account }
  }

  async getSessionToken(sender: Caller, parameters: Parameters): Promise<XmlMembers> {
    const caller = requester(sender, callerArn(sender))
    const seconds = parameters.integer('DurationSeconds', 900, 129_600) ?? 43_200
    if (caller.credential?.session) throw accessDenied('Cannot call GetSessionToken with session credentials')
    this.#access.authorize(caller, [{ action: 'sts:GetSessionToken', resource: { arn: '*' }, rule: 'owner' }])
    return { Credentials: await this.#issue(caller, seconds, caller.credential && {}) }
  }

  async assumeRole(sender: Caller, parameters: Parameters): Promise<XmlMembers> {
    const wanted = readRoleRequest(parameters)
    const caller = requester(sender, sessionArn(wanted, wanted.sessionName))
    const tags = readTags(parameters)
    const sourceIdentity = sourceIdentityOf(caller, parameters)
    const keys = new Map<string, ContextValue>([
      ['sts:rolesessionname', wanted.sessionName],
      ['sts:externalid', parameters.optional('ExternalId', { min: 2, max: 1224 })],
      ['sts:sourceidentity', sourceIdentity],
      ['aws:tagkeys', Object.keys(tags)],
      ...Object.entries(tagKeys('aws:requesttag', tags)),
    ])
    const actions = ['sts:AssumeRole']
    if (Object.keys(tags).length > 0) actions.push('sts:TagSession')
    if (sourceIdentity) actions.push('sts:SetSourceIdentity')
    const role = caller.credential && this.#access.directory.findRole(wanted.arn)
    const trust = caller.credential?.identity.isAdministrator ? role?.trustPolicy : role?.tenantTrustPolicy
    const resource = { ...roleResource(wanted, role), policy: trust }
    this.#access.authorize(
      caller,
      actions.map(action => ({ action, resource, keys, rule: 'trust' })),
    )

    const parent = caller.credential?.session
    if (parent?.role && wanted.seconds > MAX_CHAINED_SECONDS)
      throw validationError(
        'The requested DurationSeconds exceeds the 1 hour session limit for roles assumed by role chaining.',
      )
    const sessionKeys = tagKeys('aws:principaltag', tags)
    if (sourceIdentity) sessionKeys['aws:sourceidentity'] = sourceIdentity
    const result = await this.#startSession(caller, wanted, role, { keys: sessionKeys, subject: parent?.subject })
    return { ...result, SourceIdentity: sourceIdentity }
  }

  async assumeRoleWithWebIdentity(sender: Caller, parameters: Parameters): Promise<XmlMembers> {
    const wanted = readRoleRequest(parameters)
    const caller = requester(sender, sessionArn(wanted, wanted.sessionName))
    const token = parameters.required('WebIdentityToken', { min: 4, max: 20_000 })
    if (this.#access.mode === 'open') return this.#startSession(caller, wanted, undefined, {})
    const identity = await this.#verifyWebIdentity(token.trim()).catch(error => {
      if (error instanceof DynamoError) this.#access.audit.unauthenticated(sender, error.code)
      throw error
    })
    const { subject, audience } = identity
    const provider = `arn:aws:iam::${wanted.account}:oidc-provider/${identity.provider}`
    const keys = { ...claimKeys(identity), 'aws:federatedprovider': provider }
    const role = this.#trustingRole(caller, wanted, { provider, subject, keys })
    const result = await this.#startSession(caller, wanted, role, { keys, subject })
    return { ...result, SubjectFromWebIdentityToken: subject, Provider: provider, Audience: audience }
  }

  /** Errors: AccessDeniedException unless the role exists and trusts the web identity. */
  #trustingRole(
    caller: Caller,
    wanted: RoleRequest,
    identity: { provider: string; subject: string; keys: Record<string, string> },
  ): Role {
    const { provider, subject } = identity
    const { directory, audit } = this.#access
    const role = directory.findRole(wanted.arn)
    const keys = new Map(Object.entries(identity.keys)).set('sts:rolesessionname', wanted.sessionName)
    const permission: Permission = { action: WEB_ACTION, resource: roleResource(wanted, role), keys }
    const principal = { account: wanted.account, arn: provider, isFederated: true }
    const decision = role
      ? decideTrust(role, subject, new PermissionRequest(caller, principal, permission, new Budget()))
      : NOT_TRUSTED
    const details = { account: role?.account, resourceAccount: undefined, principal: provider, subject }
    if (!role || !decision.isAllowed) {
      audit.denied(caller, { permission, decision, denial: denialReason(decision, WEB_ACTION) }, details)
      throw accessDenied(`Not authorized to perform ${WEB_ACTION}`)
    }
    audit.allowed(caller, [{ permission, decision }], { ...details, result: 'allowed' })
    return role
  }

  async #startSession(
    caller: Requester,
    wanted: RoleRequest,
    role: Role | undefined,
    details: SessionDetails,
  ): Promise<XmlMembers> {
    const { arn, sessionName, seconds, policy } = wanted
    if (role && seconds > role.maxSessionSeconds)
      throw validationError('The requested DurationSeconds exceeds the MaxSessionDuration set for this role.')
    const id = role?.id ?? uniqueId('AROA', arn)
    return {
      Credentials: await this.#issue(caller, seconds, role && { ...details, policy, role: { arn, id, sessionName } }),
      AssumedRoleUser: { AssumedRoleId: `${id}:${sessionName}`, Arn: caller.newSession.arn },
    }
  }

  /** Without `details`, the credentials are random and prove nothing. */
  async #issue(
    { time, credential, newSession }: Requester,
    seconds: number,
    details: SessionDetails | undefined,
  ): Promise<XmlMembers> {
    const { accessKeyId } = newSession
    const expiresAt = (Math.floor(time / 1000) + seconds) * 1000
    const session = { ...details, accessKeyId, issuedAt: time, expiresAt, origin: credential?.session?.origin }
    const { secretAccessKey, sessionToken } = details
      ? await this.#access.tokens.issue(session, credential?.session ? undefined : credential)
      : { ...newAccessKey(), sessionToken: 'unverified' }
    if (sessionToken.length > MAX_TOKEN_LENGTH)
      throw service('PackedPolicyTooLarge', 'The session policy and tags do not fit into a session token.')
    const Expiration = new Date(expiresAt).toISOString().replace('.000', '')
    return { AccessKeyId: accessKeyId, SecretAccessKey: secretAccessKey, SessionToken: sessionToken, Expiration }
  }
}

/** The session's key ID is chosen first, so that the audit entry of the decision can name it. */
function requester(caller: Caller, arn: string): Requester {
  return { ...caller, newSession: { accessKeyId: newAccessKey('ASIA').accessKeyId, arn } }
}

function roleResource({ arn, account }: RoleRequest, role: Role | undefined): Resource {
  const tags = Object.entries(role?.tags ?? {}).map(([Key, Value]) => ({ Key, Value }))
  return { arn, account, tags }
}

/** A source identity stays the same through a chain of roles. */
function sourceIdentityOf({ credential }: Caller, parameters: Parameters): string | undefined {
  const inherited = credential?.keys.get('aws:sourceidentity')
  const given = parameters.optional('SourceIdentity', SESSION_NAME)
  if (inherited && given && given !== inherited)
    throw validationError('The source identity of a session cannot be changed.')
  return inherited ?? given
}

/** The tags have the names that EKS Pod Identity uses, so policies written for it work unchanged. */
function claimKeys({ provider, subject, audience }: WebIdentity): Record<string, string> {
  const [, namespace, name] = /^system:serviceaccount:([^:]+):([^:]+)$/.exec(subject) ?? []
  const prefix = provider.toLowerCase()
  const claims = { [`${prefix}:sub`]: subject, [`${prefix}:aud`]: audience }
  if (!namespace || !name) return claims
  return {
    ...claims,
    ...tagKeys('aws:principaltag', { 'kubernetes-namespace': namespace, 'kubernetes-service-account': name }),
  }
}

/** The role's list of service accounts counts unless a statement of the trust policy decides. */
function decideTrust(role: Role, subject: string, request: PermissionRequest): Decision {
  try {
    const decision = decide({ resource: role.trustPolicy, needsTrust: true }, request)
    if (decision.statement !== undefined) return decision
    const isListed = role.subjects.some(pattern => pattern.matches(subject, request.budget))
    return isListed ? { isAllowed: true, policy: 'trust', statement: 'serviceAccounts' } : NOT_TRUSTED
  } catch (error) {
    if (error instanceof BudgetExceeded) return NOT_TRUSTED
    throw error
  }
}
